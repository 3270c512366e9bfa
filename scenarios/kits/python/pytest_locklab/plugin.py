"""Collects each `adapter.toml` as tests: conformance, saved findings, new bugs and scenarios."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from .runner import Result, Status, check_adapter, find_bugs, replay, run_scenario

DEFAULT_SCENARIOS = [
    "calm",
    "gc-pause-past-lease",
    "holder-crash",
    "server-restart",
    "cut-both-ways",
    "connection-reset",
]


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("locklab")
    group.addoption(
        "--locklab-scenario",
        action="append",
        metavar="SCENARIO",
        help="Run this scenario (a name or a file) instead of locklab_scenarios. Repeatable.",
    )
    group.addoption(
        "--locklab-args",
        metavar="ARGS",
        help="Extra arguments for `locklab real`, instead of locklab_args.",
    )
    group.addoption(
        "--locklab-test-args",
        metavar="ARGS",
        help="Extra arguments for `locklab test`, instead of locklab_test_args.",
    )
    parser.addini("locklab_test_args", "Extra arguments for `locklab test`.", type="args")
    parser.addini(
        "locklab_scenarios",
        "Scenarios to run against each adapter: names, or files relative to the rootdir.",
        type="args",
        default=DEFAULT_SCENARIOS,
    )
    parser.addini("locklab_args", "Extra arguments for `locklab real`.", type="args")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "locklab: runs a lock adapter on real servers")


def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> AdapterFile | None:
    if file_path.name == "adapter.toml" and _is_locklab_adapter(file_path):
        return AdapterFile.from_parent(parent, path=file_path)
    return None


def _is_locklab_adapter(path: Path) -> bool:
    """Other tools use the same file name. Dropping NUL bytes makes UTF-16 searchable."""
    content = path.read_bytes().replace(b"\0", b"")
    return re.search(rb"""\b(command|servers)["']?\s*=\s*\[""", content) is not None


def _scenarios(config: pytest.Config) -> Iterator[tuple[str, str]]:
    """Yields the test name and the `--scenario` argument of each selected scenario."""
    selected = config.getoption("locklab_scenario")
    base = config.invocation_params.dir if selected else config.rootpath
    for scenario in selected or config.getini("locklab_scenarios"):
        yield scenario, str(base / scenario) if scenario.endswith(".toml") else scenario


def _arguments(config: pytest.Config, name: str) -> list[str]:
    given = config.getoption(name)
    return list(config.getini(name)) if given is None else shlex.split(given)


class AdapterFile(pytest.File):
    """The tests of one adapter."""

    def collect(self) -> Iterator[AdapterTest]:
        args = _arguments(self.config, "locklab_args")
        yield AdapterTest.from_parent(self, name="check", run=partial(check_adapter, self.path))
        for case in sorted(self.path.parent.glob("findings/*/case.json")):
            run = partial(replay, self.path, case.parent)
            yield AdapterTest.from_parent(self, name=f"replay[{case.parent.name}]", run=run)
        run = partial(find_bugs, self.path, _arguments(self.config, "locklab_test_args"))
        yield AdapterTest.from_parent(self, name="find-bugs", run=run)
        for name, scenario in _scenarios(self.config):
            run = partial(run_scenario, self.path, scenario, args)
            yield AdapterTest.from_parent(self, name=name, run=run)


class AdapterTest(pytest.Item):
    """One invocation of `locklab`."""

    def __init__(self, *, run: Callable[[], Result], **kwargs: Any) -> None:  # noqa: ANN401
        super().__init__(**kwargs)
        self._run = run
        self.add_marker("locklab")

    def runtest(self) -> None:
        result = self._run()
        if result.status is Status.FAILED:
            pytest.fail(result.message, pytrace=False)
        if result.status is Status.EXPECTED_VIOLATION:
            pytest.xfail(result.message)

    def reportinfo(self) -> tuple[Path, int, str]:
        return self.path, 0, f"{self.path.parent.name}: {self.name}"
