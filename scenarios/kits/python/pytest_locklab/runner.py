"""Runs the `locklab` program and turns its reports into test results."""

from __future__ import annotations

import enum
import json
import os
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

EXIT_VIOLATION = 1
EXIT_INCONCLUSIVE = 3

Json = dict[str, Any]


class Status(enum.Enum):
    """How a test ends."""

    PASSED = enum.auto()
    #: A guarantee was violated, but the adapter does not promise it in this scenario.
    EXPECTED_VIOLATION = enum.auto()
    FAILED = enum.auto()


@dataclass(frozen=True)
class Result:
    """The status of a test and the message to show for it."""

    status: Status
    message: str = ""


def check_adapter(adapter: Path) -> Result:
    """Runs `locklab adapter check`."""
    return _succeeds(["adapter", "check", str(adapter)])


def find_bugs(adapter: Path, extra_args: Sequence[str] = ()) -> Result:
    """Runs `locklab test`, which saves its findings next to the adapter."""
    out = [] if "--out" in extra_args else ["--out", str(adapter.with_name("findings"))]
    return _succeeds(["test", str(adapter), *out, *extra_args])


def replay(adapter: Path, finding: Path) -> Result:
    """Runs `locklab replay`, which succeeds once the finding is fixed."""
    return _succeeds(["replay", str(finding), "--adapter", str(adapter)])


def _succeeds(args: Sequence[str]) -> Result:
    process = _locklab(args)
    if process.returncode == 0:
        return Result(Status.PASSED)
    return Result(Status.FAILED, process.stdout)


def run_scenario(adapter: Path, scenario: str, extra_args: Sequence[str] = ()) -> Result:
    """Runs `locklab real` for one scenario."""
    with tempfile.TemporaryDirectory(prefix="pytest-locklab-") as directory:
        path = Path(directory, "report.json")
        args = ["real", str(adapter), "--scenario", scenario, "--json", str(path)]
        process = _locklab([*args, *extra_args])
        if not path.exists():
            return Result(Status.FAILED, process.stdout)
        report = json.loads(path.read_text(encoding="utf-8"))
    return evaluate(report, process.returncode, process.stdout)


def evaluate(report: Json, exit_code: int, output: str) -> Result:
    """Decides a test from the report, exit code and output of `locklab real`."""
    violated = [cell for cell in report["cells"] if cell["broken_runs"] > 0]
    names = ", ".join(dict.fromkeys(cell["guarantee"] for cell in violated))
    unexpected = [cell for cell in violated if cell["standing"] != "as-expected"]
    if exit_code == EXIT_VIOLATION and unexpected:
        reasons = "\n".join(cell["why"] for cell in unexpected)
        return Result(Status.FAILED, f"{reasons}\n\n{_stories(report)}")
    if exit_code == EXIT_INCONCLUSIVE:
        return Result(Status.FAILED, f"the run was inconclusive\n\n{output}")
    if exit_code != 0:
        return Result(Status.FAILED, output)
    if not violated:
        return Result(Status.PASSED)
    # Without promises `locklab real` accepts every violation, which would make a useless test.
    has_promises = any(lock["promises"] for lock in report["protocols"])
    if not has_promises and any(cell["expected"] is None for cell in violated):
        return Result(
            Status.FAILED,
            f"violated: {names}\n\n{_stories(report)}\n\n"
            "adapter.toml has no [[promise]], so every violation fails the test. "
            "Add promises to state which faults the lock is meant to tolerate.",
        )
    return Result(Status.EXPECTED_VIOLATION, f"violated, but not promised here: {names}")


def _stories(report: Json) -> str:
    return "\n\n".join(_story(failure) for failure in report["failures"])


def _story(failure: Json) -> str:
    lines = [
        f"{line['at'] // 1_000_000 / 1000:8.3f} s  {line.get('node') or '':<7} {line['text']}"
        for line in failure["story"]
    ]
    title = f"{failure['protocol']} in {failure['scenario']}:"
    return "\n".join([title, *lines, f"To repeat: {failure['replay']}"])


def _locklab(args: Sequence[str]) -> subprocess.CompletedProcess[str]:
    # The adapter's `python3` must be the interpreter that runs pytest, even when its virtual
    # environment is not activated.
    directories = [sysconfig.get_path("scripts"), str(Path(sys.executable).parent)]
    path = os.pathsep.join([*directories, os.environ.get("PATH", os.defpath)])
    program = shutil.which("locklab", path=path)
    if program is None:
        raise FileNotFoundError("the `locklab` program is not on PATH; reinstall the wheel")
    return subprocess.run(
        [program, *args],
        env={**os.environ, "PATH": path, "NO_COLOR": "1"},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
