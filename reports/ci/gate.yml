# GitHub Actions: run the gate on every pull request. Copy this file to .github/workflows/.
# It expects Locklab as a submodule in locklab/. To use a fork instead, write `uses: OWNER/locklab/reports/ci/action@COMMIT`.
name: locks
on: [pull_request]
permissions: { contents: read }
jobs:
  gate:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      # Write the baseline with `locklab gate --baseline baseline.json --update`, and commit it.
      - run: locklab gate --baseline baseline.json --markdown gate.md
      - if: always() && hashFiles('gate.md') != ''
        run: cat gate.md >> "$GITHUB_STEP_SUMMARY"
