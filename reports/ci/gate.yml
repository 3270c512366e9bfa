# GitHub Actions: run the gate on every pull request. Copy this file to .github/workflows/.
name: locks
on: [pull_request]
permissions: { contents: read }
jobs:
  gate:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: cargo build --release --locked --bin locklab
      - run: target/release/locklab gate --baseline reports/baseline.json --markdown gate.md
      - if: always() && hashFiles('gate.md') != ''
        run: cat gate.md >> "$GITHUB_STEP_SUMMARY"
