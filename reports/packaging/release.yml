# GitHub Actions: for a version tag, builds the packages, creates a release, and publishes the manual.
# Copy it to .github/workflows/ and set the source of GitHub Pages to Actions. The github-pages
# environment accepts only the default branch at first: allow tags `v*` in Settings > Environments.
name: release
on:
  push:
    tags: ["v*"]
permissions: { contents: write }
jobs:
  program:
    strategy:
      matrix:
        include:
          - { on: ubuntu-24.04, target: x86_64-unknown-linux-gnu }
          - { on: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu }
          - { on: macos-latest, target: aarch64-apple-darwin }
    runs-on: ${{ matrix.on }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup target add ${{ matrix.target }}
      - uses: actions/setup-python@v6
        with: { python-version: "3.15" }
      - run: |
          python3 -m venv "$RUNNER_TEMP/tools"
          "$RUNNER_TEMP/tools/bin/pip" install 'maturin[zig]>=1.17,<2'
          echo "$RUNNER_TEMP/tools/bin" >> "$GITHUB_PATH"
      - run: reports/packaging/package-kit.sh python --target ${{ matrix.target }} --strip
      - if: runner.os == 'Linux'
        run: ls target/packages/locklab-*-manylinux_2_28_*.whl
      # The archive has the wheel's program, so it does not depend on the runner's glibc either.
      - run: |
          pip install --no-index target/packages/locklab-*.whl
          PROGRAM=$RUNNER_TEMP/tools/bin/locklab reports/packaging/package.sh ${{ matrix.target }}
      - uses: actions/upload-artifact@v7
        with: { name: "package-${{ matrix.target }}", path: target/packages/* }
  kits:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: "25" }
      - run: for kit in node java go; do reports/packaging/package-kit.sh "$kit"; done
      - uses: actions/upload-artifact@v7
        with: { name: package-kits, path: target/packages/* }
  release:
    needs: [program, kits]
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with: { pattern: package-*, path: packages, merge-multiple: true }
      - env: { GH_TOKEN: "${{ github.token }}" }
        run: |
          reports/packaging/notes.sh "${GITHUB_REF_NAME#v}" > notes.md
          gh release create "$GITHUB_REF_NAME" --title "Locklab ${GITHUB_REF_NAME#v}" --notes-file notes.md packages/* reports/results/*
  site:
    runs-on: ubuntu-latest
    permissions: { contents: read, pages: write, id-token: write }
    environment: { name: github-pages, url: "${{ steps.site.outputs.page_url }}" }
    steps:
      - uses: actions/checkout@v7
      - run: cargo install --locked mdbook
      - run: reports/packaging/book.sh
        env: { REPOSITORY: "${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}" }
      - run: cargo run --release --locked -- compare --quiet --html target/book/report.html
      - uses: actions/upload-pages-artifact@v5
        with: { path: target/book }
      - id: site
        uses: actions/deploy-pages@v5
