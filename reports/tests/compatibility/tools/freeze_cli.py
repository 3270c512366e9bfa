#!/usr/bin/env python3
"""List one accepted command line for each command, flag and enumerated value of a release.

Usage: freeze_cli.py PATH_TO_LOCKLAB [HIDDEN_COMMAND]... > commands.txt

A line counts as accepted if the program exits with 0 when `--help` is appended, so nothing runs.
"""

import re
import subprocess
import sys
from collections.abc import Iterator

SAMPLE_VALUES = ["2", "3", "2000", "2s", "1/2", "a=b", "mutex", "127.0.0.1:1", "zone-1", "calm"]
SAMPLE_VALUES += ["client=pod", "progress"]
OPTION = re.compile(r"^ +(?:(-\w), )?(--[\w-]+)( <)?")
POSITIONAL = re.compile(r"^  [<\[][A-Z]")


def run(program: str, words: list[str], flag: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([program, *words, flag], capture_output=True, text=True, check=False)


def entries(help_text: str, heading: str = r"[^\n]*") -> Iterator[str]:
    """Yield the entries below the matching headings, each joined into one line."""
    for section in re.findall(rf"^{heading}:\n((?: .*\n)+)", help_text, re.MULTILINE):
        for entry in re.split(r"\n(?= {2}\S| {6}--)", section):
            yield re.sub(r"\n +", " ", entry).rstrip()


def values(program: str, words: list[str], entry: str) -> list[str]:
    if listed := re.search(r"\[possible values: ([^\]]*)\]", entry):
        return listed[1].split(", ")
    for value in SAMPLE_VALUES:
        if run(program, [*words, value], "--help").returncode == 0:
            return [value]
    sys.exit(f"no sample value is accepted after `{' '.join(words)}`; add one to SAMPLE_VALUES")


def command_lines(program: str, command: list[str]) -> Iterator[list[str]]:
    help_text, positionals = run(program, command, "-h").stdout, command
    yield command
    for entry in entries(help_text, "Arguments"):
        if POSITIONAL.match(entry) and "[COMMAND]" not in entry:
            accepted = [[*positionals, value] for value in values(program, positionals, entry)]
            yield from accepted
            positionals = accepted[-1]
    for entry in entries(help_text):
        if (option := OPTION.match(entry)) and option[2] != "--help":
            for flag in filter(None, option.group(1, 2)):
                words = [*command, flag]
                if option[3]:
                    yield from ([*words, value] for value in values(program, words, entry))
                else:
                    yield words
    # The top-level help groups its commands under several headings.
    heading = "Commands" if command else r"(?!Options|Exit codes|Examples)\w[^\n]*"
    for entry in entries(help_text, heading):
        if (name := entry.split()[0]) != "help":
            yield from command_lines(program, [*command, name])


def main() -> None:
    program, *hidden = sys.argv[1:]
    roots = [[], *([name] for name in hidden)]
    for words in (line for root in roots for line in command_lines(program, root) if line):
        if run(program, words, "--help").returncode != 0:
            sys.exit(f"`{' '.join(words)}` is in the help but is not accepted")
        print(*words)


if __name__ == "__main__":
    main()
