# GitLab CI: the gate on every merge request, and a comparison and a search in a scheduled pipeline. Copy this file to
# .gitlab-ci.yml, delete the jobs that you do not need, and add a nightly schedule under Build > Pipeline schedules.
# It expects Locklab as a submodule in locklab/. Do not add `--quiet`: GitLab drops a job that prints nothing for an hour.
stages: [build, test, merge]

workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" || $CI_PIPELINE_SOURCE == "schedule"

default:
  image: rust:1.100
  before_script:
    - export PATH="$CI_PROJECT_DIR/.locklab/bin:$PATH"
  retry: { max: 2, when: runner_system_failure }

.nightly:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"

build:
  stage: build
  variables: { GIT_SUBMODULE_STRATEGY: recursive }
  cache: { key: locklab, paths: [.locklab] }
  script:
    - |
      sources=$(locklab/reports/ci/action/sources.sh)-$CI_JOB_IMAGE
      if [ "$(cat .locklab/sources 2> /dev/null)" != "$sources" ]; then
        cargo install --locked --force --path locklab/reports --root .locklab
        echo "$sources" > .locklab/sources
      fi
  artifacts: { paths: [.locklab/bin], expire_in: 3 days }

# Write the baseline with `locklab gate --baseline baseline.json --update`, and commit it.
gate:
  stage: test
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - locklab gate --baseline baseline.json --junit junit.xml --markdown gate.md
  artifacts: { when: always, paths: [gate.md], reports: { junit: junit.xml } }

# Each pipeline compares 1,000 new seeds. A retried job keeps its seeds.
compare:
  extends: .nightly
  stage: test
  parallel: 8
  timeout: 2h
  script:
    - |
      locklab compare --seeds 1000 --first-seed $((CI_PIPELINE_IID * 1000)) \
        --shard "$CI_NODE_INDEX/$CI_NODE_TOTAL" --json "part-$CI_NODE_INDEX.json"
  artifacts: { paths: [part-*.json], expire_in: 3 days }

merge-comparison:
  extends: .nightly
  stage: merge
  needs: [build, compare]
  script:
    - locklab merge part-*.json -o report.json --html report.html --junit junit.xml
  # report.json is left out, because it can exceed GitLab's limit on the size of artifacts.
  artifacts: { when: always, paths: [report.html], reports: { junit: junit.xml } }

search:
  extends: .nightly
  stage: test
  parallel: 4
  timeout: 2h
  cache: { key: corpus-$CI_NODE_INDEX, paths: [corpus] }
  script:
    # Each night and each shard needs its own seed range, or they would all generate the same scenarios.
    # Exit codes 1 and 3 are verdicts, which `merge` gives for all shards together.
    - |
      first=$(((CI_PIPELINE_IID * 1000 + CI_NODE_INDEX) * 100000000))
      locklab search --time 1h --corpus corpus --first-seed "$first" \
        --out "findings-$CI_NODE_INDEX" --json "search-$CI_NODE_INDEX.json" || [[ $? == [13] ]]
  artifacts: { when: always, paths: [findings-*, search-*.json] }

# This fails if a shard has a finding, or is lost.
merge-search:
  stage: merge
  needs: [build, search]
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
      when: always
  script:
    - locklab merge search-*.json --expect 4 -o search.json --html search.html --junit junit.xml
  artifacts: { when: always, paths: [search.json, search.html], reports: { junit: junit.xml } }
