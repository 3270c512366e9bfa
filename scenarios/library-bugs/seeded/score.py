#!/usr/bin/env python3
"""Scores `locklab test` on the mistakes and the valid designs of variants.toml.

A variant that has a result for the same program, source and number of runs is skipped, so an
interrupted campaign resumes. Exits with 3 after a miss or a false alarm. Needs Python 3.15 and Redis.
"""

import argparse
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
Table = dict[str, Any]
VARIANTS: dict[str, Table] = {
    f"{lock}.{name}": variant
    for lock, variants in tomllib.loads((HERE / "variants.toml").read_text()).items()
    for name, variant in variants.items()
}


def sources(name: str) -> dict[str, str]:
    """The files of a variant's adapter."""
    files = {file.name: file.read_text() for file in sorted((HERE / "locks").glob("*.py"))}
    for old, new in VARIANTS[name].get("edit", []):
        if sum(text.count(old) for text in files.values()) != 1:
            raise ValueError(f"{name}: `{old}` must occur once in locks/; update variants.toml")
        files = {file: text.replace(old, new) for file, text in files.items()}
    lock = name.partition(".")[0]
    adapter = {
        "name": "seeded",
        "command": [sys.executable, "-S", "adapter.py", lock],
        "servers": ["redis-five" if lock == "quorum" else "redis"],
        "several_names": lock == "fixed",
        **VARIANTS[name].get("adapter", {}),
    }
    for old, new in VARIANTS[name].get("servers", []):
        text = files.get("servers.toml") or (ROOT / "scenarios/servers/redis.toml").read_text()
        files["servers.toml"], adapter["servers"] = text.replace(old, new), ["servers.toml"]
    lines = [f"{key} = {json.dumps(value)}\n" for key, value in adapter.items()]
    return files | {"adapter.toml": "".join(lines)}


def report_of(name: str, arguments: argparse.Namespace) -> Table:
    files, directory = sources(name), arguments.work / name
    inputs = (files, arguments.runs, os.stat(arguments.locklab).st_mtime)
    report = directory / f"{hashlib.sha256(repr(inputs).encode()).hexdigest()[:16]}.json"
    if not report.exists():
        directory.mkdir(parents=True, exist_ok=True)
        for file, text in files.items():
            (directory / file).write_text(text)
        command = [arguments.locklab, "test", ".", "--first", "--jobs=1", "--time=1h"]
        command += [f"--runs={arguments.runs}", "--json=latest.json"]
        with (directory / "log").open("w") as log:
            code = subprocess.call(command, cwd=directory, stdout=log, stderr=log)
        if code not in (0, 1):
            raise ValueError(f"{name}: the test exited with {code}; see {log.name}")
        (directory / "latest.json").rename(report)
    result: Table = json.loads(report.read_text())
    return result


def check_coverage() -> None:
    """Requires a variant for each guarantee and rule of the manual that breaks just that one."""
    page = (ROOT / "docs/reference/test.md").read_text().partition("## Bugs and limits")[0]
    expected = [variant.get("expect") for variant in VARIANTS.values()]
    for rule in re.findall(r"(?m)^\| `([a-z-]+)` \|", page):
        if [rule] not in expected:
            raise ValueError(f"no variant expects only `{rule}`; add one to variants.toml")


def score(name: str, report: Table) -> bool:
    """Prints a variant's row, and returns whether its result is right."""
    expected = VARIANTS[name].get("expect")
    found = [finding["rule"] for finding in report["findings"]]
    broken = {*found, *(finding["guarantee"] for finding in report["findings"])}
    is_right = bool(broken & {*expected}) if expected else not found
    runs = report["suite"]["done"] + report["boundaries"]["done"] + report["search_runs"]
    result = "ok" if is_right else "MISSED" if expected else "FALSE ALARM"
    row = [name, ", ".join(found) or "none", str(runs), f"{report['seconds']:.0f} s", result]
    print(f"| {' | '.join(row)} |", flush=True)
    return is_right


def groups(name: str) -> set[str]:
    return {name, name.partition(".")[0], "mistakes" if "expect" in VARIANTS[name] else "valid"}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("select", nargs="*", help="LOCK, LOCK.VARIANT, mistakes or valid")
    parser.add_argument("--runs", type=int, default=400, help="the runs for each variant")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="variants at a time")
    parser.add_argument("--locklab", default="locklab", help="the executable")
    parser.add_argument("--work", type=Path, default=ROOT / "target/seeded")
    arguments = parser.parse_args()
    arguments.locklab = os.path.abspath(shutil.which(arguments.locklab) or arguments.locklab)
    selected = set(arguments.select or VARIANTS)
    if unknown := selected.difference(*map(groups, VARIANTS)):
        parser.error(f"not in variants.toml: {', '.join(sorted(unknown))}")
    check_coverage()
    # Even a sample checks that every edit still applies.
    names = [name for name in VARIANTS if sources(name) and groups(name) & selected]

    print("| Variant | Finding | Runs | Time | Result |\n| --- | --- | --- | --- | --- |")
    with ThreadPoolExecutor(arguments.jobs) as pool:
        reports = pool.map(lambda name: (name, report_of(name, arguments)), names)
        results = [(name, score(name, report)) for name, report in reports]
    mistakes = [is_right for name, is_right in results if "mistakes" in groups(name)]
    valid = [is_right for name, is_right in results if "valid" in groups(name)]
    print(f"\nFound {sum(mistakes)} of {len(mistakes)} mistakes.")
    print(f"Passed {sum(valid)} of {len(valid)} valid locks.")
    return 0 if all(mistakes + valid) else 3


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, ValueError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)
