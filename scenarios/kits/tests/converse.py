#!/usr/bin/env python3
"""Check that an adapter reproduces a dialogue.

Usage: converse.py TRANSCRIPT COMMAND...

In the transcript, `>` starts a request and `<` a line that the adapter must write. That line may
have more keys, may omit those that are false, and its `why` need only contain the given text.
"""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any


def matches(expected: dict[str, Any], actual: dict[str, Any]) -> bool:
    def agrees(key: str, value: Any) -> bool:
        if key not in actual:
            return value is False
        return bool(value in actual[key] if key == "why" else value == actual[key])

    return all(agrees(key, value) for key, value in expected.items())


def main() -> None:
    transcript, *command = sys.argv[1:]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True) as adapter:
        assert adapter.stdin and adapter.stdout
        for number, line in enumerate(Path(transcript).read_text().splitlines(), 1):
            if line.startswith(">"):
                print(line[2:], file=adapter.stdin, flush=True)
            elif line.startswith("<"):
                actual = adapter.stdout.readline()
                if not actual or not matches(json.loads(line[2:]), json.loads(actual)):
                    adapter.kill()
                    sys.exit(f"{transcript}:{number}: expected {line[2:]}, got {actual!r}")


if __name__ == "__main__":
    main()
