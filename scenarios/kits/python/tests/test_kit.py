"""Dialogues with adapters that use the Python kit."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

Ask = Callable[..., dict[str, Any]]
Start = Callable[[str], Ask]

INIT = {"client": 1, "life": 1, "locks": [], "endpoints": [], "lease_ms": 1000}
HEADER = """
import asyncio, contextvars, threading
from locklab_adapter import Adapter, run, within
free, undone, owner = threading.Event(), threading.Event(), contextvars.ContextVar("owner")
class Lock(Adapter):
"""


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    processes = []

    def start(methods: str) -> Ask:
        file = tmp_path / "adapter.py"
        file.write_text(f"{HEADER}{methods}\nrun(Lock())\n")
        pipe = subprocess.PIPE
        process = subprocess.Popen([sys.executable, file], stdin=pipe, stdout=pipe, bufsize=0)
        processes.append(process)

        def ask(*ops: str, **fields: object) -> dict[str, Any]:
            for op in ops:
                request = {"id": 1, "op": op, "lock": "L1", "wait_ms": 0, **fields}
                process.stdin.write(json.dumps(request).encode() + b"\n")
            return json.loads(process.stdout.readline())

        ask("init", options={"lacks": ["check", "timed-acquire"]}, **INIT)
        return ask

    yield start
    for process in processes:
        process.communicate()


def test_booleans_and_bugs_in_the_adapter(start: Start) -> None:
    ask = start("""
    def acquire(self, lock, wait): return lock == "free"
    def release(self, lock): return {}[lock]""")
    assert ask("acquire") == {"id": 1, "result": "refused", "definite": True}
    assert ask("acquire", lock="free")["result"] == "granted"
    assert ask("check")["result"] == "held"
    assert ask("release")["why"].startswith("adapter bug at adapter.py:")


def test_a_late_grant_is_undone(start: Start) -> None:
    ask = start("""
    def acquire(self, lock, wait): within(wait, free.wait, undone.set)
    def release(self, lock): return free.set() or undone.wait()""")
    assert ask("acquire")["definite"] is False
    assert ask("release")["outcome"] == "done"
    assert ask("acquire", wait_ms=60_000)["result"] == "granted"


def test_a_holder_keeps_its_context_through_a_cancellation(start: Start) -> None:
    ask = start("""
    async def acquire(self, lock, wait): owner.set(lock); await asyncio.sleep(wait)
    async def check(self, lock): return owner.get(None) == lock""")
    assert ask("acquire", "cancel", wait_ms=60_000)["result"] == "cancelled"
    assert ask("check")["result"] == "held"
    assert ask("check", holder=2)["result"] == "lost"
