# GitHub Actions: the lock's own tests, then a gate that fails when a verdict gets worse.
on: [push, pull_request]

jobs:
  faults:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: cargo test
      # Exit codes 1 and 3 are verdicts, which the gate evaluates.
      - run: cargo run -- compare row-lock --json report.json --html report.html || [[ $? == [13] ]]
      - run: cargo run -- gate --baseline baseline.json --report report.json --markdown gate.md
      - if: always() && hashFiles('gate.md') != ''
        run: cat gate.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: report, path: report.html }
