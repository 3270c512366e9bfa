"""Reads and writes SMT-LIB, and runs z3."""

import re
import resource
import subprocess
from pathlib import Path
from typing import TypeAlias

Term: TypeAlias = "str | list[Term]"

# Only a safety net: each query has a limit on z3's own steps, which it reaches much earlier.
CPU_SECONDS = 60


class ProofError(Exception):
    """A check had the wrong result, or a proof is malformed."""


def parse(text: str) -> list[list[Term]]:
    """Returns the commands of an SMT-LIB file."""
    open_lists: list[list[Term]] = [[]]
    for token in re.findall(r';.*|\|[^|]*\||"[^"]*"|[()]|[^\s();]+', text):
        if token == "(":
            open_lists.append([])
        elif token == ")":
            if len(open_lists) == 1:
                raise ProofError("a parenthesis is not opened")
            closed = open_lists.pop()
            open_lists[-1].append(closed)
        elif not token.startswith(";"):
            open_lists[-1].append(token)
    if len(open_lists) != 1:
        raise ProofError("a parenthesis is not closed")
    return [command for command in open_lists[0] if isinstance(command, list)]


def load(path: Path) -> list[list[Term]]:
    """Returns the commands of a file, with those that it includes."""
    commands: list[list[Term]] = []
    for command in parse(path.read_text()):
        match command:
            case ["set-info", ":include", [str(file), *names]]:
                included = load(path.parent / file)
                commands += [it for it in included if not names or (it[0] == "define-fun" and it[1] in names)]
            case _:
                commands.append(command)
    return commands


def show(term: Term, renamed: dict[str, str] | None = None) -> str:
    if isinstance(term, str):
        return (renamed or {}).get(term, term)
    return "(" + " ".join(show(part, renamed) for part in term) + ")"


def instantiate(term: Term, members: dict[str, list[Term]]) -> Term:
    """Replaces each quantifier over one of these sorts with its instances."""
    match term:
        case ["!", body, ":pattern", _]:
            return instantiate(body, members)
        case ["forall" | "exists" as quantifier, [[variable, str(sort)], *others], body]:
            inner = instantiate([quantifier, others, body] if others else body, members)
            if sort not in members:
                return [quantifier, [[variable, sort]], inner]
            instances: list[Term] = [["let", [[variable, member]], inner] for member in members[sort]]
            return ["and" if quantifier == "forall" else "or", *instances]
    return term if isinstance(term, str) else [instantiate(part, members) for part in term]


def named(commands: list[list[Term]]) -> dict[str, Term]:
    """Returns the named assertions among the commands."""
    formulas = {}
    for command in commands:
        match command:
            case ["assert", ["!", formula, ":named", str(name)]]:
                formulas[name] = formula
            case ["assert", *_]:
                raise ProofError(f"an assertion has no name: {show(command)}")
    return formulas


def limit_cpu() -> None:
    resource.setrlimit(resource.RLIMIT_CPU, (CPU_SECONDS, CPU_SECONDS))


def solve(query: str, options: list[str]) -> tuple[str, str]:
    """Returns z3's verdict, and what it printed after that. An error or a killed z3 is never a verdict."""
    command = ["z3", "-in", *options]
    done = subprocess.run(command, input=query, capture_output=True, text=True, check=False, preexec_fn=limit_cpu)
    verdict, _, rest = done.stdout.partition("\n")
    if done.returncode < 0:
        raise ProofError(f"z3 was killed by signal {-done.returncode}; a query may use {CPU_SECONDS} CPU seconds")
    if verdict not in ("sat", "unsat", "unknown"):
        raise ProofError(f"z3 printed: {done.stdout}{done.stderr}")
    return verdict, rest
