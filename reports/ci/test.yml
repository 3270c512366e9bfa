# GitHub Actions: test an application or a lock library on every pull request. Copy this file to .github/workflows/.
# It expects Locklab as a submodule in locklab/. To use a fork instead, write `uses: OWNER/locklab/reports/ci/action@COMMIT`.
name: faults
on: [pull_request]
permissions: { contents: read, pull-requests: write }
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with: { submodules: true }
      # Install the servers that your app.toml or adapter.toml names, and create the `.env` that it refers to.
      - run: sudo apt-get update && sudo apt-get install --yes redis-server
      - uses: ./locklab/reports/ci/action
        with:
          # The directory of that file, and any options of `locklab test`.
          test: |
            .
            --time 10m
