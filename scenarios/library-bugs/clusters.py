#!/usr/bin/env python3
"""Runs `locklab test` on the clusters of clusters.toml until it has saved each published result.

Prints the time to each result, and replays it. A cluster that has finished is skipped, so an
interrupted campaign resumes. Exits with 3 if a result is missed or does not replay.
"""

import argparse
import contextlib
import json
import re
import shutil
import signal
import subprocess
import sys
import time
import tomllib
from pathlib import Path

from run import HERE, Case, build, create_adapter

CLUSTERS: list[Case] = tomllib.loads((HERE / "clusters.toml").read_text())["cluster"]


def matching(findings: Path, patterns: list[str]) -> Path | None:
    """Returns a saved run whose files match all patterns."""
    for scenario in sorted(findings.rglob("scenario.toml")):
        # A run is written in a hidden directory, and an unshrunk one is removed later.
        parts = scenario.relative_to(findings).parts
        if any(part.startswith(".") or "-unshrunk-" in part for part in parts):
            continue
        text = scenario.with_name("case.json").read_text() + scenario.read_text()
        if all(re.search(pattern, text, re.DOTALL) for pattern in patterns):
            return scenario.parent
    return None


def search(cluster: Case, directory: Path, arguments: argparse.Namespace) -> dict[str, str]:
    """Returns the outcome of each result that the test finds."""
    locklab, findings = arguments.locklab, directory / "findings"
    adapter = create_adapter(cluster, directory, locklab)
    build(adapter, locklab, directory)
    library = [
        "--adapter",
        adapter,
        "--server",
        cluster["server"].format(adapters=HERE / "adapters"),
    ]
    command = [locklab, "test", *library[1:], "--time", arguments.time, "--out", str(findings)]
    shutil.rmtree(findings, ignore_errors=True)
    found: dict[str, tuple[float, Path]] = {}
    with (directory / "test.log").open("w") as log:
        started = time.monotonic()
        test = subprocess.Popen([*command, "--jobs", arguments.jobs], stdout=log, stderr=log)
        while test.returncode is None and len(found) < len(cluster["results"]):
            time.sleep(1)
            test.poll()
            for name, patterns in cluster["results"].items():
                with contextlib.suppress(FileNotFoundError):  # A run is being replaced.
                    if name not in found and (saved := matching(findings, patterns)):
                        found[name] = time.monotonic() - started, saved
        test.send_signal(signal.SIGINT)
        if test.wait() == 2:
            raise OSError(f"the test could not run; see {log.name}")
    return {name: f"{at:.0f} s{replay(locklab, run, library)}" for name, (at, run) in found.items()}


def replay(locklab: str, run: Path, library: list[str]) -> str:
    """Returns a remark, unless the run repeats with its recorded trace hash."""
    command = [locklab, "replay", str(run), *library]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    is_exact = done.returncode in (0, 1) and "differs from the recorded" not in done.stdout
    return "" if is_exact else ", NOT REPLAYED"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("select", nargs="*", help="names of clusters [default: all]")
    parser.add_argument("--time", default="10m", help="the time for each cluster")
    parser.add_argument("--jobs", default="2", help="the number of threads")
    parser.add_argument("--locklab", default="locklab", help="the executable")
    parser.add_argument("--work", type=Path, default=HERE.parents[1] / "target/clusters")
    arguments = parser.parse_args()
    if unknown := set(arguments.select) - {it["name"] for it in CLUSTERS}:
        parser.error(f"not in clusters.toml: {', '.join(sorted(unknown))}")
    print("| Cluster | Result | Found after |\n| --- | --- | --- |", flush=True)
    failed = False
    for cluster in CLUSTERS:
        if arguments.select and cluster["name"] not in arguments.select:
            continue
        directory = arguments.work.resolve() / cluster["name"]
        directory.mkdir(parents=True, exist_ok=True)
        results = directory / f"{arguments.time}-{arguments.jobs}.json"
        if not results.exists():
            results.write_text(json.dumps(search(cluster, directory, arguments)))
        for name in cluster["results"]:
            outcome = json.loads(results.read_text()).get(name, "MISSED")
            failed |= not outcome.endswith(" s")
            print(f"| {cluster['name']} | {name} | {outcome} |", flush=True)
    return 3 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)
