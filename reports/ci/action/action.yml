# A GitHub Action that runs `locklab test` on an application or an adapter, or gates `locklab compare` on a baseline, and publishes the verdict.
# Use `OWNER/locklab/reports/ci/action@COMMIT`, or `./reports/ci/action` in a clone of this repository.
name: Locklab
description: Injects faults into locks, and fails if the results are worse than a baseline.
inputs:
  test:
    description: >-
      The arguments for `locklab test`, such as `./my-app --time 5m`. They can have quotes and span lines. Its findings are uploaded
    default: ""
  baseline:
    description: The baseline file in your repository, written by `locklab gate --update`. It is optional with `test`
    default: ""
  compare:
    description: >-
      The arguments for `locklab compare` that the baseline was made with, such as `raft --scenario calm`
    default: ""
  locklab:
    description: >-
      The command to run as `locklab`, such as `cargo run --release --` in a crate with its own locks. By default,
      Locklab is built from this repository
    default: ""
  install-only:
    description: Only build Locklab and put it on the path, for the later steps of the job
    default: "false"
  name:
    description: >-
      The name of the uploaded artifact; by default `locklab-` and a random suffix. Runs with different names or
      baselines keep separate comments
    default: ""
  comment:
    description: >-
      Comment on the pull request. This needs `pull-requests: write`, is skipped for forks, and never fails the job
    default: "true"
  token:
    description: The token for commenting
    default: ${{ github.token }}
outputs:
  folder:
    description: The directory with the gate's verdict (gate.txt, junit.xml, comment.md) and the report (report.json, report.html)
    value: ${{ steps.gate.outputs.folder }}
  artifact:
    description: The name of the uploaded artifact
    value: ${{ steps.gate.outputs.artifact }}
runs:
  using: composite
  steps:
    - id: sources
      if: inputs.locklab == ''
      shell: bash
      run: |
        hash=$("$GITHUB_ACTION_PATH/sources.sh")
        # A program that was built on a newer image may need a newer C library.
        echo "hash=${ImageOS:-}-$hash" >> "$GITHUB_OUTPUT"
        echo "$HOME/.cache/locklab/bin" >> "$GITHUB_PATH"
    - id: built
      if: inputs.locklab == ''
      uses: actions/cache@v6
      with:
        path: ~/.cache/locklab
        key: locklab-${{ runner.os }}-${{ runner.arch }}-${{ steps.sources.outputs.hash }}
    - if: inputs.locklab == '' && steps.built.outputs.cache-hit != 'true'
      shell: bash
      run: cargo install --locked --path "$GITHUB_ACTION_PATH/../.." --root ~/.cache/locklab
    - id: gate
      if: inputs.install-only != 'true'
      shell: bash
      env:
        LOCKLAB: ${{ inputs.locklab }}
        BASELINE: ${{ inputs.baseline }}
        ARGUMENTS: ${{ inputs.test || inputs.compare }}
        RUN: ${{ inputs.test && 'test' || 'compare' }}
        NAME: ${{ inputs.name }}
      run: '"$GITHUB_ACTION_PATH/run.sh"'
    - if: always() && steps.gate.outputs.folder != ''
      shell: bash
      env:
        COMMENT: ${{ steps.gate.outputs.folder }}/comment.md
      run: '[ ! -e "$COMMENT" ] || cat "$COMMENT" >> "$GITHUB_STEP_SUMMARY"'
    # The token of a pull request from a fork is read-only. The job summary has the same text.
    - if: >-
        always() && steps.gate.outputs.folder != '' && inputs.comment == 'true' && github.event_name == 'pull_request'
        && github.event.pull_request.head.repo.full_name == github.repository
      shell: bash
      env:
        COMMENT: ${{ steps.gate.outputs.folder }}/comment.md
        GH_TOKEN: ${{ inputs.token }}
        PULL_REQUEST: ${{ github.event.pull_request.number }}
      run: |
        "$GITHUB_ACTION_PATH/comment.sh" "$COMMENT" ||
          echo "::warning::Locklab could not comment; the job needs the permission pull-requests: write"
    - if: always() && steps.gate.outputs.folder != ''
      uses: actions/upload-artifact@v7
      with:
        name: ${{ steps.gate.outputs.artifact }}
        path: ${{ steps.gate.outputs.folder }}
