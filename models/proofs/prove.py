#!/usr/bin/env python3
"""Checks with z3 that the specifications of the reference locks make tokens increase.

Usage: prove.py [ttl] [two-phase] [raft]

A proof is a file in this directory, which continues its lock's `spec.smt2`. It defines `initial`,
`step`, `theorem`, and any number of `invariant.NAME` and `lemma.NAME`. These annotations direct
the checks:

  (set-info :prove (GOAL from FACT ...))          the next goal, and the invariants and lemmas it uses
  (set-info :execution (STEP ...))                an execution that must be possible, as a formula per step
  (set-info :counterexample (RULE STEP ...))      one that violates the theorem once a rule is removed
  (set-info :members (SORT TERM ...))             the only members of a sort in those executions
  (set-info :unneeded (RULE ...))                 the rules without which the proof still succeeds

The proof must fail without any one of the other rules.
"""

import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import TypeAlias

Term: TypeAlias = "str | list[Term]"

HERE = Path(__file__).resolve().parent
LOCKS = {"ttl": "redis/ttl", "two-phase": "classic/two_phase", "raft": "consensus/raft"}

# The limit counts the solver's own steps, so a result does not depend on the machine's speed.
PROVING = ["smt.mbqi=false", "smt.auto_config=false", "rlimit=5000000"]
SEARCHING = ["rlimit=2000000000"]


class ProofError(Exception):
    """A check had the wrong result, or a proof is malformed."""


def parse(text: str) -> list[list[Term]]:
    """Returns the commands of an SMT-LIB file."""
    open_lists: list[list[Term]] = [[]]
    for token in re.findall(r";.*|\|[^|]*\||[()]|[^\s();]+", text):
        if token == "(":
            open_lists.append([])
        elif token == ")":
            closed = open_lists.pop()
            open_lists[-1].append(closed)
        elif not token.startswith(";"):
            open_lists[-1].append(token)
    if len(open_lists) != 1:
        raise ProofError("a parenthesis is not closed")
    return [command for command in open_lists[0] if isinstance(command, list)]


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


def rule_name(command: list[Term]) -> str | None:
    match command:
        case ["assert", ["!", _, ":named", str(name)]]:
            return name
    return None


def solve(query: str, options: list[str]) -> tuple[str, str]:
    """Returns z3's verdict, and what it printed after that."""
    output = subprocess.run(["z3", "-in", *options], input=query, capture_output=True, text=True, check=False).stdout
    verdict, _, rest = output.partition("\n")
    if verdict not in ("sat", "unsat", "unknown"):
        raise ProofError(f"z3 printed: {output}")
    return verdict, rest


@dataclass(frozen=True)
class Obligation:
    """Assertions that must be unsatisfiable together with the rules."""

    name: str
    assertions: str


class Proof:
    def __init__(self, lock: str) -> None:
        specification = HERE.parents[1] / "protocols/locks" / LOCKS[lock] / "spec.smt2"
        commands = parse(specification.read_text()) + parse((HERE / f"{lock}.smt2").read_text())
        self.annotations = [command for command in commands if command[0] == "set-info"]
        self.commands = [command for command in commands if command[0] != "set-info"]
        self.rules = [name for name in map(rule_name, commands) if name]
        self.definitions = {str(command[1]): command for command in commands if command[0] == "define-fun"}

    def annotated(self, key: str) -> list[list[Term]]:
        return [value for _, name, value in self.annotations if name == key and isinstance(value, list)]

    def goal_named(self, name: Term) -> str:
        for known in (f"invariant.{name}", f"lemma.{name}", name):
            if isinstance(known, str) and known in self.definitions:
                return known
        raise ProofError(f"`{name}` is not defined")

    def obligations(self) -> Iterator[Obligation]:
        """Yields the base case, and then the inductive step in the order of the annotations."""
        invariants = [name for name in self.definitions if name.startswith("invariant.")]
        for name in invariants:
            yield Obligation(f"{name} in the initial state", f"(assert initial) (assert (not ({name} now)))")
        proved: list[str] = []
        for goal, _, *used in self.annotated(":prove"):
            name, facts = self.goal_named(goal), ["step"]
            for fact in [*map(self.goal_named, used), name]:
                if fact in invariants:
                    facts += [f"({fact} now)"] + [f"({fact} next)"] * (fact in proved)
                elif fact in proved:
                    facts.append(fact)
                elif fact != name:
                    raise ProofError(f"`{name}` uses `{fact}` before it is proved")
            assumed = " ".join(f"(assert {fact})" for fact in facts)
            body = self.definitions[name][4]
            for number, part in enumerate(body[1:] if body[0] == "and" else [body], start=1):
                yield Obligation(f"part {number} of {name}", f"{assumed} (assert (not (let ((w next)) {show(part)})))")
            proved.append(name)
        for name in {*invariants, "theorem"}.difference(proved):
            raise ProofError(f"`{name}` is never proved")

    def rules_used(self, obligation: Obligation, without: str | None = None) -> list[str] | None:
        """Returns the rules from which z3 proves an obligation; None if it fails."""
        commands = [show(command) for command in self.commands if not without or rule_name(command) != without]
        query = "\n".join([*commands, obligation.assertions, "(check-sat) (get-unsat-core)"])
        verdict, core = solve(query, [*PROVING, "unsat_core=true"])
        return re.findall(r"\|[^|]*\|", core) if verdict == "unsat" else None

    def check_induction(self) -> dict[Obligation, list[str]]:
        uses = {}
        for obligation in self.obligations():
            if (rules := self.rules_used(obligation)) is None:
                raise ProofError(f"z3 does not prove {obligation.name}")
            uses[obligation] = rules
        return uses

    def check_rules_are_needed(self, uses: dict[Obligation, list[str]]) -> int:
        unneeded = [rule for rules in self.annotated(":unneeded") for rule in rules]
        for rule in self.rules:
            affected = [obligation for obligation, rules in uses.items() if rule in rules]
            fails = any(self.rules_used(obligation, without=rule) is None for obligation in affected)
            if fails == (rule in unneeded):
                raise ProofError(f"the proof {'fails' if fails else 'succeeds'} without the rule {rule}")
        return len(self.rules) - len(unneeded)

    def is_possible(self, steps: list[Term], without: Term = "") -> bool:
        """Gives each step its own copy of the constants, definitions and rules, and chains the copies."""
        query: list[str] = []
        axioms: list[str] = []
        local: list[list[Term]] = []
        members = {str(sort): terms for sort, *terms in self.annotated(":members")}
        for original in self.commands:
            match command := instantiate(original, members):
                case ["assert", ["!", rule, ":named", name]]:
                    local += [["assert", rule]] * (name != without)
                case ["declare-const" | "define-fun", *_] as definition:
                    local.append(definition)
                case ["assert", _]:
                    axioms.append(show(command))
                case _:
                    query.append(show(command))
        for number, formula in enumerate(steps):
            renamed = {str(name): f"{name}@{number}" for keyword, name, *_ in local if keyword != "assert"}
            query += [show(command, renamed) for command in local]
            start = f"(= now@{number} next@{number - 1})" if number else "initial@0"
            query.append(f"(assert (and {start} step@{number} {show(formula, renamed)}))")
        return solve("\n".join([*query, *axioms, "(check-sat)"]), SEARCHING)[0] == "sat"

    def check_executions(self) -> Iterator[str]:
        for steps in self.annotated(":execution"):
            if not self.is_possible(steps):
                raise ProofError("z3 does not find the execution with a second grant after a crash")
            yield f"a second grant after a crash is possible ({len(steps)} steps)"
        for rule, *steps, last in self.annotated(":counterexample"):
            if not self.is_possible([*steps, ["and", last, ["not", "theorem"]]], without=rule):
                raise ProofError(f"z3 does not find the counterexample without the rule {rule}")
            yield f"a token repeats without the rule {rule} ({len(steps) + 1} steps)"


def main(locks: list[str]) -> int:
    if unknown := [lock for lock in locks if lock not in LOCKS]:
        print(f"error: `{unknown[0]}` has no proof; name any of {', '.join(LOCKS)}", file=sys.stderr)
        return 2
    if not shutil.which("z3"):
        print("error: z3 is not installed; `.ci/steps/proofs.sh` installs it and runs the proofs", file=sys.stderr)
        return 2
    for lock in locks or LOCKS:
        try:
            proof = Proof(lock)
            uses = proof.check_induction()
            print(f"{lock}: tokens increase ({len(uses)} obligations)", flush=True)
            needed = proof.check_rules_are_needed(uses)
            print(f"{lock}: the proof fails without any one of {needed} of the {len(proof.rules)} rules", flush=True)
            for result in proof.check_executions():
                print(f"{lock}: {result}", flush=True)
        except ProofError as error:
            print(f"{lock}: {error}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
