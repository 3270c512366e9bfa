#!/usr/bin/env bash
# Lints every shell script with shellcheck, and checks each CI template with its platform's schema or linter.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
top=$PWD

tools=$top/target/workflow-linters
PATH=$tools/python/bin:$tools/conda/bin:$PATH:$tools/slurm/bin

# from_conda DIRECTORY PACKAGE...
from_conda() {
    command -v micromamba > /dev/null || { echo "install ${*:2}, or micromamba" >&2; exit 1; }
    micromamba create --yes --quiet --prefix "$tools/$1" --override-channels --channel conda-forge "${@:2}" > /dev/null
}
{ command -v actionlint && command -v shellcheck; } > /dev/null || from_conda conda actionlint shellcheck
command -v sbatch > /dev/null || from_conda slurm slurm
if [ ! -x "$tools/python/bin/kubernetes-validate" ]; then
    python3 -m venv "$tools/python"
    # Both contain their schemas.
    "$tools/python/bin/pip" install --quiet --disable-pip-version-check check-jsonschema==0.40.0 kubernetes-validate==1.37.0
fi

# The fixtures are copies of released files, and cannot change.
git grep --null --files-with-matches --extended-regexp '^(#!.*sh|# shellcheck shell=.*)$' -- ':!*.md' ':!*.rs' ':!reports/tests/compatibility/fixtures' |
    xargs --null shellcheck --external-sources

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

check-jsonschema --builtin-schema vendor.gitlab-ci reports/ci/gitlab-ci.yml
check-jsonschema --builtin-schema vendor.github-actions reports/ci/action/action.yml
# The oldest version that the templates support, and a recent one.
for version in 1.29 1.37; do
    kubernetes-validate --quiet --strict --kubernetes-version $version reports/ci/*-kubernetes.yaml
done

# The schemas accept any text as a script, and a container without resources.
"$tools/python/bin/python" - "$scratch" reports/ci/gitlab-ci.yml reports/ci/*-kubernetes.yaml <<'PYTHON'
import pathlib, sys, yaml

def scripts(node, file):
    if isinstance(node, dict):
        if "script" in node:
            yield "\n".join(["#!/bin/bash", *node["script"]])
        for container in node.get("containers", []):
            if not {"cpu", "memory"} <= set(container.get("resources", {}).get("requests", {})):
                sys.exit(f"{file}: the container `{container['name']}` must request cpu and memory")
            yield "\n".join(["#!/bin/sh", *container["args"]])
        node = list(node.values())
    for child in node if isinstance(node, list) else []:
        yield from scripts(child, file)

for file in map(pathlib.Path, sys.argv[2:]):
    for number, script in enumerate(scripts(list(yaml.safe_load_all(file.read_text())), file)):
        pathlib.Path(sys.argv[1], f"{file.stem}-{number}.sh").write_text(script)
PYTHON
shellcheck "$scratch"/*.sh

# sbatch parses the options before `--version`, and then exits without contacting a controller.
printf 'ClusterName=none\nSlurmctldHost=localhost\n' > "$scratch/slurm.conf"
for template in reports/ci/*.sbatch; do
    sed -n 's/^#SBATCH //p' "$template" | SLURM_CONF=$scratch/slurm.conf xargs sh -c 'sbatch "$@" --version' - > /dev/null
done

# actionlint reads a composite action only through a workflow that uses it, inside a repository.
mkdir -p "$scratch/.git" "$scratch/.github/workflows" "$scratch/locklab/reports/ci"
cp -R reports/ci/action "$scratch/locklab/reports/ci"
cp reports/ci/*.yml reports/packaging/release.yml reports/examples/row-lock/ci.yml "$scratch/.github/workflows"
rm "$scratch/.github/workflows/gitlab-ci.yml"
cat > "$scratch/.github/workflows/uses-the-action.yml" <<'YAML'
on: pull_request
jobs:
  gate:
    runs-on: ubuntu-latest
    steps:
      - id: gate
        uses: ./locklab/reports/ci/action
        with: { baseline: b.json, compare: --seeds 1, locklab: locklab, name: one, comment: "false", token: none }
      - run: echo "${{ steps.gate.outputs.folder }} ${{ steps.gate.outputs.artifact }}"
YAML
cd "$scratch"
actionlint
