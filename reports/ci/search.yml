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
      - uses: actions/checkout@v4
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      # `actions/cache` saves only if the job succeeds, and a finding fails it. So restore and save separately.
      - uses: actions/cache/restore@v4
        with:
          path: corpus
          key: corpus-${{ matrix.number }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: corpus-${{ matrix.number }}-
      # Each night and each shard needs its own seed range, or they would all generate the same scenarios.
      - run: |
          mkdir -p findings
          first=$(((GITHUB_RUN_NUMBER * 4 + ${{ matrix.number }}) * 100000000))
          locklab search --time 1h --quiet --corpus corpus --out findings --first-seed "$first" \
            --json findings/search-${{ matrix.number }}.json
      - if: always()
        uses: actions/cache/save@v4
        with:
          path: corpus
          key: corpus-${{ matrix.number }}-${{ github.run_id }}-${{ github.run_attempt }}
      - if: always()
        uses: actions/upload-artifact@v4
        with: { name: "findings-${{ matrix.number }}", path: findings, if-no-files-found: ignore }
  page:
    needs: search
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: { submodules: true }
      - uses: ./locklab/reports/ci/action
        with: { install-only: true }
      - uses: actions/download-artifact@v4
        with: { pattern: "findings-*", path: parts }
      # With a finding, `merge` exits with 1 but still writes the page.
      - run: locklab merge parts/*/search-*.json -o search.json --html search.html || [ -s search.html ]
      - uses: actions/upload-artifact@v4
        with: { name: search, path: search.html }
