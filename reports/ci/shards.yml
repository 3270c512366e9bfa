# GitHub Actions: a large nightly comparison on 16 machines. Copy this file to .github/workflows/.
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
        number: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]
    steps:
      - uses: actions/checkout@v4
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      # A shard is not checked against expectations, because a rare violation may be in another
      # shard. `merge` checks the full report.
      - run: locklab compare --seeds 10000 --shard ${{ matrix.number }}/16 --quiet --json part-${{ matrix.number }}.json
      - uses: actions/upload-artifact@v4
        with: { name: "part-${{ matrix.number }}", path: "part-${{ matrix.number }}.json" }
  merge:
    needs: part
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      - uses: actions/download-artifact@v4
        with: { pattern: "part-*", merge-multiple: true }
      - run: locklab merge part-*.json -o report.json
      - if: always()
        uses: actions/upload-artifact@v4
        with: { name: report, path: report.json }
