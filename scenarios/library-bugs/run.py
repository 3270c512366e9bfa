#!/usr/bin/env python3
"""Runs `locklab test` on the pinned libraries of cases.toml and prints a table of the results.

Outside the blind group, a case ends once its known bug is found.
A case that already has a result for the same limits is skipped, so an interrupted campaign resumes.
The CPU time of a case excludes its installation, and is meaningful on a shared machine too.
Exits with 3 if a result differs from the expected one. Needs Python 3.15 and micromamba.
"""

import argparse
import json
import os
import re
import resource
import shlex
import shutil
import subprocess
import sys
import time
import tomllib
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
Case = dict[str, Any]
BENCHMARK = tomllib.loads((HERE / "cases.toml").read_text())
CASES: dict[str, Case] = {case["name"]: case for case in BENCHMARK["case"]}

# Many of the pinned releases do not install or start on a later one.
LIBRARY_PYTHON = "python=3.11"


def library_python(work: Path) -> Path:
    """Installs the interpreter for the pinned packages, and returns its directory."""
    prefix = work.resolve() / "python"
    if not (prefix / "bin" / "pip").exists():
        create = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix)]
        channel = ["--override-channels", "--channel", "conda-forge"]
        subprocess.run([*create, *channel, LIBRARY_PYTHON, "pip"], check=True, stdout=sys.stderr)
    return prefix / "bin"


def install(case: Case, work: Path) -> dict[str, str]:
    """Installs the pinned packages, and returns an environment in which adapters find them."""
    pins: list[str] = [*case.get("pip", []), *case.get("npm", [])]
    target = work / "packages" / re.sub(r"[^\w.-]+", "_", "+".join(pins) or "none")
    environment = dict(os.environ)
    if "pip" in case:
        environment["PATH"] = f"{library_python(work)}{os.pathsep}{environment['PATH']}"
    if pins and not target.exists():
        partial = target.with_name(f"{target.name}.{os.getpid()}")
        partial.mkdir(parents=True)
        pip = ["python3", "-m", "pip", "install", "-q", "--disable-pip-version-check"]
        npm = ["npm", "install", "--silent", "--no-audit", "--no-fund", "--ignore-scripts"]
        command = (
            [*pip, "--target"] if "pip" in case else [*npm, "--no-update-notifier", "--prefix"]
        )
        subprocess.run([*command, str(partial), *pins], env=environment, check=True)
        if target.exists():  # Another invocation installed them meanwhile.
            shutil.rmtree(partial)
        else:
            partial.rename(target)
    return {**environment, "PYTHONPATH": str(target), "NODE_PATH": str(target / "node_modules")}


def pin_maven(pins: list[str], adapter: Path) -> None:
    """Replaces the libraries in pom.xml. The kit's dependencies and all exclusions stay."""
    pom = adapter / "pom.xml"
    shipped = re.findall(r"<dependency>.*?</dependency>", pom.read_text(), re.DOTALL)
    dependencies = [it for it in shipped if re.search("gson|slf4j", it)]
    exclusions = "".join(re.findall(r"<exclusion>.*?</exclusion>", "".join(shipped)))
    for pin in pins:
        group, artifact, version = pin.split(":")
        dependencies.append(
            f"<dependency><groupId>{group}</groupId><artifactId>{artifact}</artifactId>"
            f"<version>{version}</version><exclusions>{exclusions}</exclusions></dependency>"
        )
    element = f"<dependencies>{''.join(dependencies)}</dependencies>"
    pom.write_text(re.sub(r"(?s)<dependencies>.*</dependencies>", element, pom.read_text()))


def pin_go(pins: list[str], adapter: Path) -> None:
    """Replaces the requirements in go.mod."""
    module = adapter / "go.mod"
    text = re.sub(r"(?s)require \(.*?\)\n", "", module.read_text())
    requirements = [f"require {pin.replace('@', ' ')}\n" for pin in pins]
    module.write_text(text + "".join(requirements))
    subprocess.run(["go", "mod", "tidy"], cwd=adapter, check=True, stdout=sys.stderr)


def create_adapter(case: Case, directory: Path, locklab: str) -> str:
    """Returns the adapter argument: a shipped adapter, a modified copy of one, or a local script."""
    shipped, script = case.get("shipped"), case.get("script")
    if shipped and not case.keys() & {"script", "edit", "maven", "go"}:
        return str(shipped)
    adapter = directory / case["name"]
    shutil.rmtree(adapter, ignore_errors=True)
    if shipped:
        command = [locklab, "adapter", "new", str(adapter), "--from", shipped]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    else:
        adapter.mkdir()
        command = ["python3" if "pip" in case else "node", str(script)]
        fields = {"name": case["name"], "command": command, "servers": [case["server"]]}
        lines = [f"{key} = {json.dumps(value)}\n" for key, value in fields.items()]
        (adapter / "adapter.toml").write_text("".join(lines))
    if script:
        for source in [*adapter.glob("*.java"), *adapter.glob("*.go")]:
            source.unlink()
        shutil.copy(HERE / "adapters" / script, adapter)
    for file, pattern, replacement in case.get("edit", []):
        text, count = re.subn(pattern, replacement, (adapter / file).read_text())
        if count == 0:
            sys.exit(f"{case['name']}: `{pattern}` is not in {file}; update cases.toml")
        (adapter / file).write_text(text)
    if "maven" in case:
        pin_maven(case["maven"], adapter)
    if "go" in case:
        pin_go(case["go"], adapter)
    return str(adapter)


def build(adapter: str, locklab: str, directory: Path) -> None:
    """Builds an adapter into the user's cache, so that the test's CPU time excludes the build."""
    source = Path(adapter)
    if not source.is_absolute():
        source = directory / "build"
        shutil.rmtree(source, ignore_errors=True)
        command = [locklab, "adapter", "new", str(source), "--from", adapter]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    if steps := tomllib.loads((source / "adapter.toml").read_text()).get("build"):
        subprocess.run(steps, cwd=source, check=True, stdout=sys.stderr)


def children_cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def has_saved(findings: Path, guarantees: list[str]) -> bool:
    """Whether a finding in this directory, or a variant of one, violates one of the guarantees."""
    try:
        saved = [json.loads(file.read_text()) for file in findings.glob("[!.]*/case.json")]
    except OSError, ValueError:  # A finding is being replaced.
        return False
    cases = [case for finding in saved for case in [finding, *finding.get("variants", [])]]
    return any(case["guarantee"] in guarantees for case in cases)


def wait_for(test: subprocess.Popen[bytes], findings: Path, expected: list[str]) -> bool:
    """Waits until a test ends or has found the expected bug. Returns whether it has a result."""
    while test.poll() is None:
        if has_saved(findings, expected):
            test.terminate()
            return test.wait() in (1, 130)
        time.sleep(0.2)
    return test.returncode in (0, 1, 3)


def run_case(case: Case, arguments: argparse.Namespace, limits: list[str]) -> Case | None:
    """Returns the case's JSON report, or None if the test could not run."""
    directory = arguments.work / case["name"]
    report = directory / ("".join(limits).replace("--", "_").lstrip("_") + ".json")
    if not report.exists():
        directory.mkdir(parents=True, exist_ok=True)
        environment = install(case, arguments.work)
        partial = report.with_suffix(".partial")
        adapter = create_adapter(case, directory, arguments.locklab)
        build(adapter, arguments.locklab, directory)
        command = [arguments.locklab, "test", adapter, "--server", case["server"], *limits]
        command += ["--json", str(partial), "--out", str(directory / "findings")]
        command += [f"--option={option}" for option in case.get("options", [])]
        shutil.rmtree(directory / "findings", ignore_errors=True)
        cpu_before = children_cpu_seconds()
        with report.with_suffix(".log").open("w") as log:
            test = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
        # The libraries of the blind trial have other bugs that violate the same guarantees.
        expected = [] if case["group"] == "blind" else case.get("expect", [])
        if not wait_for(test, directory / "findings", expected):
            print(report.with_suffix(".log").read_text(), file=sys.stderr)
            return None
        cpu = {"cpu_seconds": children_cpu_seconds() - cpu_before}
        partial.write_text(json.dumps(json.loads(partial.read_text()) | cpu, indent=2))
        partial.rename(report)
    result: Case = json.loads(report.read_text())
    return result


def replay(finding: Path, case: Case, arguments: argparse.Namespace) -> int:
    """Replays a finding on a case whose adapter sends more requests. Returns the exit code."""
    file = case.get("script", "main.go")
    changed = case | {"edit": [*case.get("edit", []), [file, *BENCHMARK["harmless"][file]]]}
    directory = finding.parents[1] / "replay"
    directory.mkdir(exist_ok=True)
    adapter = create_adapter(changed, directory, arguments.locklab)
    command = [arguments.locklab, "replay", str(finding), "--adapter", adapter]
    command += [f"--option={option}" for option in case.get("options", [])]
    environment = install(case, arguments.work)
    with (directory / f"{case['name']}.log").open("w") as log:
        return subprocess.call(command, env=environment, stdout=log, stderr=log)


def check_replays(case: Case, report: Case, arguments: argparse.Namespace) -> str | None:
    """Returns what is wrong, unless the known bug replays until the library is fixed."""
    found = next(it for it in report["findings"] if violates(it, case["expect"]))
    finding = Path(shlex.split(found["replay"])[-1])
    if (code := replay(finding, case, arguments)) != 1:
        return f"the replay on the buggy version exits with {code}"
    if "fixed" in case and (code := replay(finding, CASES[case["fixed"]], arguments)) != 0:
        return f"the replay on the fixed version exits with {code}"
    return None


def violates(finding: Case, guarantees: list[str]) -> bool:
    return any(it["guarantee"] in guarantees for it in [finding, *finding["variants"]])


def is_tolerated(finding: Case, names: list[str]) -> bool:
    """Whether each of a finding's signatures has all the parts of one of the names."""
    signatures = [signature["name"].split(", ") for signature in finding["signatures"]]
    return all(any({*name.split(", ")} <= {*parts} for name in names) for parts in signatures)


def label(finding: Case) -> str:
    qualifier = [finding["qualifier"]] if "qualifier" in finding else []
    return "-".join([finding["guarantee"], *finding["faults"], *qualifier])


def evaluate(case: Case, report: Case) -> tuple[str, str]:
    """Returns the result of a case, and the other columns of its row."""
    findings = {label(it): it for it in report["findings"]}
    runs = report["suite"]["done"] + report["boundaries"]["done"] + report["search_runs"]
    expected = case.get("expect", [])
    found = [it for it in findings.values() if violates(it, expected)]
    tolerated = case.get("tolerate", [])
    if any(row["guarantee"] in tolerated for row in report["guarantees"]):
        sys.exit(f"{case['name']}: `tolerate` names a whole guarantee; list a signature instead")
    others = [it for it in findings.values() if not is_tolerated(it, tolerated)]
    is_complete = report["suite"]["done"] == report["suite"]["planned"]
    if case.get("missed"):
        result = "known miss, but its guarantee is violated" if found else "known miss"
    elif expected:
        result = "ok" if found else "MISSED"
    else:
        result = "UNEXPECTED FINDING" if others else "ok" if is_complete else "INCONCLUSIVE"
    first = "-"
    if found:
        first = f"{found[0]['found_after_seconds']:.0f} s, run {found[0]['found_after_runs']}"
    columns = [report["library"], ", ".join(findings) or "none", first, str(runs)]
    columns.append(f"{report['cpu_seconds']:.0f} s" if "cpu_seconds" in report else "-")
    return result, " | ".join(columns)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("select", nargs="*", help="names of cases or groups [default: all]")
    parser.add_argument("--list", action="store_true", help="only print the names of the cases")
    parser.add_argument("--time", default="5m", help="the time for each case")
    parser.add_argument("--runs", help="the maximum number of runs for each case")
    parser.add_argument("--jobs", help="the number of threads")
    parser.add_argument("--first", action="store_true", help="stop each case at its first bug")
    parser.add_argument(
        "--replay",
        action="store_true",
        help="replay each known bug after a harmless change, on its buggy and its fixed version",
    )
    parser.add_argument("--locklab", default="locklab", help="the executable")
    parser.add_argument("--work", type=Path, default=HERE.parents[1] / "target/library-bugs")
    arguments = parser.parse_args()
    arguments.work = arguments.work.resolve()
    cases = CASES.values()
    names = {case[key] for case in cases for key in ("name", "group")}
    if unknown := set(arguments.select) - names:
        parser.error(f"not in cases.toml: {', '.join(sorted(unknown))}")
    selected = [it for it in cases if {it["name"], it["group"]} & set(arguments.select or names)]
    if arguments.list:
        print(*(case["name"] for case in selected), sep="\n")
        return 0
    values = {key: getattr(arguments, key) for key in ("time", "runs", "jobs")}
    limits = [f"--{key}={value}" for key, value in values.items() if value]
    limits += ["--first"] * arguments.first

    print("| Case | Library | Findings | Expected bug found after | Runs | CPU | Result |")
    print("| --- | --- | --- | --- | --- | --- | --- |", flush=True)
    failures = 0
    for case in selected:
        report = run_case(case, arguments, limits)
        result, row = evaluate(case, report) if report else ("ERROR", "- | - | - | - | -")
        if report and result == "ok" and arguments.replay and "expect" in case:
            result = check_replays(case, report, arguments) or result
        failures += result != "ok" and not result.startswith("known miss")
        print(f"| {case['name']} | {row} | {result} |", flush=True)
    return 3 if failures else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)
