from __future__ import annotations

import pytest

from pytest_locklab.runner import Json, Status, evaluate

pytest_plugins = ["pytester"]

ADAPTER = 'name = "mine"\ncommand = ["python3", "adapter.py"]\nservers = ["redis"]\n'
STORY_LINE = "   1.032 s  c3      is granted L1"


def report(*, broken: int, standing: str = "as-expected", promises: bool = True) -> Json:
    cell = {
        "guarantee": "mutual-exclusion",
        "broken_runs": broken,
        "standing": standing,
        "expected": None,
        "why": "mutual-exclusion is promised",
    }
    failure = {
        "protocol": "mine",
        "scenario": "calm",
        "story": [{"at": 1_032_959_600, "node": "c3", "text": "is granted L1"}],
        "replay": "locklab real mine",
    }
    return {
        "protocols": [{"promises": [{}] if promises else []}],
        "cells": [cell],
        "failures": [failure] * broken,
    }


def test_clean_run_passes() -> None:
    assert evaluate(report(broken=0), 0, "").status is Status.PASSED


def test_violated_promise_fails_with_the_story() -> None:
    result = evaluate(report(broken=1, standing="regression"), 1, "")
    assert result.status is Status.FAILED
    assert STORY_LINE in result.message.splitlines()


def test_unpromised_violation_is_not_a_plain_pass() -> None:
    assert evaluate(report(broken=1), 0, "").status is Status.EXPECTED_VIOLATION


def test_any_violation_fails_an_adapter_without_promises() -> None:
    result = evaluate(report(broken=1, promises=False), 0, "")
    assert result.status is Status.FAILED
    assert STORY_LINE in result.message.splitlines()


@pytest.mark.parametrize("exit_code", [1, 2, 3, 130])
def test_unsuccessful_run_fails_with_its_output(exit_code: int) -> None:
    result = evaluate(report(broken=0), exit_code, "the cause")
    assert result.status is Status.FAILED
    assert "the cause" in result.message


def collected(pytester: pytest.Pytester, *args: str) -> list[str]:
    items, _ = pytester.inline_genitems(*args)
    return [item.name for item in items]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_collects_the_configured_scenarios(pytester: pytest.Pytester, encoding: str) -> None:
    (pytester.path / "adapter.toml").write_text(ADAPTER, encoding=encoding)
    pytester.makeini("[pytest]\nlocklab_scenarios = calm own.toml")
    assert collected(pytester) == ["check", "find-bugs", "calm", "own.toml"]
    assert collected(pytester, "--locklab-scenario=half-open")[2:] == ["half-open"]


def test_ignores_files_of_other_tools(pytester: pytest.Pytester) -> None:
    (pytester.path / "adapter.toml").write_text("rank = 8\n")
    assert collected(pytester) == []


def test_unknown_scenario_fails_with_the_cause(pytester: pytest.Pytester) -> None:
    (pytester.path / "adapter.toml").write_text(ADAPTER)
    result = pytester.runpytest("--locklab-scenario=clam", "-k", "clam")
    result.assert_outcomes(failed=1, deselected=2)
    result.stdout.fnmatch_lines(["*`calm`*"])
