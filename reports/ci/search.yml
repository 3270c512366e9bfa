# GitHub Actions: a nightly search on four machines, each continuing from its own corpus. Copy this file to
# .github/workflows/.
# It expects Locklab as a submodule in locklab/. To use a fork instead, write `uses: OWNER/locklab/reports/ci/action@COMMIT`.
name: search for failures
on:
  schedule: [{ cron: "0 1 * * *" }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  search:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        number: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v7
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      - uses: actions/cache@v6
        with:
          path: corpus
          key: corpus-${{ matrix.number }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: corpus-${{ matrix.number }}-
      # Each night and each shard needs its own seed range, or they would all generate the same scenarios.
      # Exit codes 1 and 3 are verdicts, which `merge` gives for all shards together.
      - run: |
          first=$(((GITHUB_RUN_NUMBER * 1000 + ${{ matrix.number }}) * 100000000))
          locklab search --time 1h --corpus corpus --out findings --first-seed "$first" \
            --json findings/search-${{ matrix.number }}.json || [[ $? == [13] ]]
      - if: always()
        uses: actions/upload-artifact@v7
        with: { name: "findings-${{ matrix.number }}", path: findings, if-no-files-found: ignore, overwrite: true }
  merge:
    needs: search
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      - uses: actions/download-artifact@v8
        with: { pattern: "findings-*", path: parts }
      # This fails if a shard has a finding, or is lost.
      - run: locklab merge parts/*/search-*.json --expect 4 -o search.json --html search.html --junit junit.xml
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: search
          overwrite: true
          path: |
            search.json
            search.html
            junit.xml
