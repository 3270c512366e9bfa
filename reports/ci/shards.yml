# GitHub Actions: a nightly comparison of 1,000 new seeds on eight machines. Copy this file to .github/workflows/.
# To repeat only a failed shard, use "Re-run failed jobs".
# It expects Locklab as a submodule in locklab/. To use a fork instead, write `uses: OWNER/locklab/reports/ci/action@COMMIT`.
name: locks at large
on:
  schedule: [{ cron: "0 2 * * *" }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  part:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        number: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v7
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      # A shard is not checked against expectations, because a rare violation may be in another
      # shard. `merge` checks the full report.
      # A repeated job keeps its run number, and so its seeds.
      - run: |
          locklab compare --seeds 1000 --first-seed $((GITHUB_RUN_NUMBER * 1000)) \
            --shard ${{ matrix.number }}/8 --json part-${{ matrix.number }}.json
      - uses: actions/upload-artifact@v7
        with: { name: "part-${{ matrix.number }}", path: "part-${{ matrix.number }}.json", overwrite: true, retention-days: 3 }
  merge:
    needs: part
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      - uses: actions/download-artifact@v8
        with: { pattern: "part-*", merge-multiple: true }
      - run: locklab merge part-*.json -o report.json --html report.html --junit junit.xml
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: report
          overwrite: true
          path: |
            report.json
            report.html
            junit.xml
