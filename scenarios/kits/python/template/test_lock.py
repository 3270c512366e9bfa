"""Replays the saved findings, and looks for new ones. Run it with `python3 -m unittest`."""

import subprocess
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).parent


@unittest.skipIf("pytest_locklab.plugin" in sys.modules, "the pytest plugin runs these tests")
class LockTest(unittest.TestCase):
    def locklab(self, *args: str) -> None:
        result = subprocess.run(
            ["locklab", *args], cwd=HERE, capture_output=True, text=True, check=False
        )
        if result.returncode != 0:
            self.fail(result.stdout + result.stderr)

    def test_findings_are_fixed(self) -> None:
        for case in sorted(HERE.glob("findings/*/case.json")):
            with self.subTest(case.parent.name):
                self.locklab("replay", str(case.parent), "--adapter", ".")

    def test_lock_has_no_bugs(self) -> None:
        self.locklab("test", ".")
