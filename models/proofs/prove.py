#!/usr/bin/env python3
"""Checks with z3 that the specifications of the reference locks make tokens increase.

Usage: prove.py [--exhaustive] [ttl] [two-phase] [raft]

A proof is a file in this directory, which continues its lock's `spec.smt2`. It defines `initial`,
`step`, `issues`, and any number of `invariant.NAME` and `lemma.NAME`. Its assertions are its
assumptions, and must have names. It includes `history.smt2`, which defines `theorem` as the premise
of the fencing theorem. That history must have every grant of the specification's `grants`, whose
arguments are the state after a step, optionally the request, and the token. The file of the same
name in `tests` continues the proof. These annotations direct the checks:

  (set-info :include (FILE NAME ...))             another file, or only these definitions from it
  (set-info :prove (GOAL from FACT ...))          the next goal, and the invariants and lemmas it uses
  (set-info :given (FACT ...))                    proved lemmas that every later goal uses
  (set-info :choice (FACT REASON))                a fact that needs no proof, because it only chooses
                                                  values for constants that nothing else constrains
  (set-info :execution (NAME STEP ...))           an execution that must be possible, as a formula per step
  (set-info :weakening (NAME OLD NEW))            a change to rules or assumptions with which the proof must fail
  (set-info :counterexample (NAME STEP ...))      an execution that violates the theorem, given a
                                                  weakening or a rule to remove
  (set-info :members (SORT TERM ...))             the only members of a sort in those executions
  (set-info :instance DEFINITION)                 the meaning of a declared name in those executions
  (set-info :per-step (FUNCTION ...))             functions whose meaning differs between their steps
  (set-info :unneeded (RULE ...))                 the rules without which the proof still succeeds
  (set-info :tolerated (RULE (OLD NEW) ...))      the generated weakenings with which it still succeeds

The proof must fail without any other rule, without any assumption, and with any other weakening
that `weaken.py` generates. Those of Raft take minutes, and are tried only with `--exhaustive`.
"""

import re
import shutil
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from smtlib import ProofError, Term, instantiate, load, named, parse, show, solve
from weaken import Weakener

HERE = Path(__file__).resolve().parent
LOCKS = {"ttl": "redis/ttl", "two-phase": "classic/two_phase", "raft": "consensus/raft"}
SLOW_TO_WEAKEN = {"raft"}

# The limit counts the solver's own steps, so a result does not depend on the machine's speed.
PROVING = ["smt.mbqi=false", "smt.auto_config=false", "rlimit=5000000"]
SEARCHING = ["rlimit=2000000000"]
COMPARING = ["rlimit=5000000"]

# In an execution of known length, `records-grants` has this solution, which z3 is too slow to find.
UNROLLED_HISTORY = (
    "(define-fun granted ((w World) (r Request) (t Int)) Bool (or EARLIER (and (= w next) (issues r t))))"
)


@dataclass(frozen=True)
class Obligation:
    """Assertions that must be unsatisfiable together with the rules."""

    name: str
    assertions: str


def complete_history(specification: list[list[Term]]) -> list[Obligation]:
    """Requires that the history has each grant of a step, however the proof defines `issues`."""
    arities = [len(command[2]) for command in specification if command[1] == "grants"]
    issued = {
        3: "(forall ((r Request) (t Int)) (=> (grants after r t) (issues r t)))",
        2: "(forall ((t Int)) (=> (grants after t) (exists ((r Request)) (issues r t))))",
    }
    if len(arities) != 1 or arities[0] not in issued:
        raise ProofError("the specification must have `(grants State Request Int)` or `(grants State Int)`")
    goals = {
        "that `issues` has every grant of the specification": issued[arities[0]],
        "that the history records `issues`": "(forall ((r Request) (t Int)) (=> (issues r t) (granted next r t)))",
    }
    return [Obligation(name, f"(assert advances) (assert (not {goal}))") for name, goal in goals.items()]


class Proof:
    def __init__(self, lock: str) -> None:
        specification = HERE.parents[1] / "protocols/locks" / LOCKS[lock] / "spec.smt2"
        rules, proof = load(specification), load(HERE / f"{lock}.smt2")
        tests = load(HERE / "tests" / f"{lock}.smt2")
        self.rules, self.assumptions = named(rules), named(proof)
        if named(tests):
            raise ProofError("a test must not assert anything")
        if any(command not in proof for command in load(HERE / "history.smt2")):
            raise ProofError("the proof does not include `history.smt2`")
        self.weakener = Weakener(rules)
        self.complete_history = complete_history(rules)
        self.uses: dict[Obligation, list[str]] = {}
        commands = rules + proof + tests
        self.annotations = [command for command in commands if command[0] == "set-info"]
        self.commands = [command for command in commands if command[0] not in ("set-info", "assert")]
        self.choices = {str(name): str(reason) for name, reason in self.annotated(":choice")}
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
        yield Obligation("the theorem in the initial state", "(assert starts) (assert (not initial-theorem))")
        for name in invariants:
            yield Obligation(f"{name} in the initial state", f"(assert starts) (assert (not ({name} now)))")
        yield from self.complete_history
        proved: list[str] = []
        given: list[Term] = []
        for _, key, value in self.annotations:
            given += value if key == ":given" else []
            if key != ":prove" or isinstance(value, str):
                continue
            goal, _, *used = value
            name, facts = self.goal_named(goal), ["advances"]
            for fact in [*map(self.goal_named, [*given, *used]), name]:
                if fact in invariants:
                    facts += [f"({fact} now)"] + [f"({fact} next)"] * (fact in proved)
                elif fact in proved or fact in self.choices:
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

    def formulas(self, changed: dict[str, Term]) -> dict[str, Term]:
        """Returns the assumptions and the rules, after a change to some of them."""
        return {name: it for name, it in (self.assumptions | self.rules | changed).items() if it != "true"}

    def premises_used(self, obligation: Obligation, changed: dict[str, Term]) -> list[str] | None:
        """Returns the rules and assumptions from which z3 proves an obligation; None if it fails or gives up."""
        commands = [show(command) for command in self.commands]
        commands += [f"(assert (! {show(it)} :named {name}))" for name, it in self.formulas(changed).items()]
        query = "\n".join([*commands, obligation.assertions, "(check-sat) (get-unsat-core)"])
        verdict, core = solve(query, [*PROVING, "unsat_core=true"])
        if verdict == "unsat" and not core.startswith(("(|", "()")):
            raise ProofError(f"z3 printed: {core}")
        return re.findall(r"\|[^|]*\|", core) if verdict == "unsat" else None

    def check_induction(self) -> str:
        for obligation in self.obligations():
            if (used := self.premises_used(obligation, {})) is None:
                raise ProofError(f"z3 does not prove {obligation.name}")
            self.uses[obligation] = used
        return f"tokens increase ({len(self.uses)} obligations)"

    def survives(self, changed: dict[str, Term]) -> bool:
        """Repeats the obligations whose proofs used a changed formula."""
        for obligation, used in list(self.uses.items()):
            if changed.keys() & used and self.premises_used(obligation, changed) is None:
                # The next change is likely to fail at the same place, so try that first.
                self.uses = {obligation: used} | self.uses
                return False
        return True

    def needed_rules(self) -> list[str]:
        unneeded = [str(rule) for rules in self.annotated(":unneeded") for rule in rules]
        for rule in set(unneeded).difference(self.rules):
            raise ProofError(f"there is no rule {rule}")
        return [rule for rule in self.rules if rule not in unneeded]

    def check_removals(self) -> str:
        needed = self.needed_rules()
        for name in [*self.rules, *self.assumptions]:
            survives = self.survives({name: "true"})
            if survives == (name in needed or name in self.assumptions):
                raise ProofError(f"the proof {'succeeds' if survives else 'fails'} without {name}")
        assumptions = f", or of the {len(self.assumptions)} assumptions" if self.assumptions else ""
        return f"the proof fails without any one of {len(needed)} of the {len(self.rules)} rules{assumptions}"

    def check_partial_history(self) -> str:
        """Tests that a history which stops at some token is noticed."""
        complete, issues = self.commands, self.definitions["issues"]
        partial: list[Term] = [*issues[:4], ["and", issues[4], ["<=", issues[2][-1][0], "1000"]]]
        self.commands = [partial if command == issues else command for command in complete]
        is_noticed = any(self.premises_used(it, {}) is None for it in self.complete_history)
        self.commands = complete
        if not is_noticed:
            raise ProofError("the proof succeeds if its history leaves out large tokens")
        return "the proof fails if its history leaves out large tokens"

    def is_valid(self, formula: Term, commands: Iterable[Term]) -> bool:
        query = [*map(show, commands), f"(assert (not {show(formula)})) (check-sat)"]
        return solve("\n".join(query), COMPARING)[0] == "unsat"

    def require_weaker(self, changed: dict[str, Term]) -> None:
        for rule, formula in changed.items():
            if not self.is_valid(["=>", self.formulas({})[rule], formula], self.commands):
                raise ProofError(f"z3 does not prove that this is weaker than {rule}: {show(formula)}")

    def change_named(self, wanted: Term) -> dict[str, Term]:
        """Returns the rules that a listed weakening changes, or the removal of the rule with this name."""
        if isinstance(wanted, str) and wanted in self.rules:
            return {wanted: "true"}
        for name, old, new in self.annotated(":weakening"):
            if name == wanted:
                formulas = self.formulas({})
                rewritten = {rule: self.weakener.rewrite(it, old, new) for rule, it in formulas.items()}
                if changed := {rule: it for rule, it in rewritten.items() if it != formulas[rule]}:
                    return changed
                raise ProofError(f"the weakening {name} matches no rule")
        raise ProofError(f"{wanted} is neither a rule nor a weakening")

    def check_listed_weakenings(self) -> Iterator[str]:
        for name, *_ in self.annotated(":weakening"):
            self.require_weaker(changed := self.change_named(name))
            if self.survives(changed):
                raise ProofError(f"the proof succeeds if {name}")
            yield f"the proof fails if {str(name).strip('|')}"

    def check_generated_weakenings(self) -> str:
        tolerated = Counter(f"{rule} {show(it)}" for rule, *changes in self.annotated(":tolerated") for it in changes)
        survivors: Counter[str] = Counter()
        total = 0
        for rule in self.needed_rules():
            for old, new, formula in self.weakener.changes(self.rules[rule]):
                total += 1
                if self.survives({rule: formula}):
                    survivors[f"{rule} {show([old, new])}"] += 1
                else:
                    self.require_weaker({rule: formula})
        wrong = [f"the proof succeeds with {it}" for it in (survivors - tolerated).elements()]
        wrong += [f"the proof fails with, or there is no, {it}" for it in (tolerated - survivors).elements()]
        if wrong:
            raise ProofError("\n  ".join(["the list of tolerated weakenings is wrong:", *wrong]))
        return (
            f"the proof fails with {total - survivors.total()} of {total} generated weakenings, and the rest are listed"
        )

    def is_possible(self, steps: list[Term], changed: dict[str, Term]) -> bool:
        """Gives each step its own copy of the constants, definitions and rules, and chains the copies."""
        query: list[str] = []
        local: list[Term] = []
        members = {str(sort): terms for sort, *terms in self.annotated(":members")}
        per_step = [name for names in self.annotated(":per-step") for name in names]
        instance = {str(definition[1]): definition for definition in self.annotated(":instance")}
        commands = [instance.get(str(command[1]), command) for command in self.commands]
        # An assumption that the instance satisfies by itself would only slow the search down.
        changed = changed | {name: "true" for name, it in self.assumptions.items() if self.is_valid(it, commands)}
        for declared, command in zip(self.commands, commands, strict=True):
            if command[1] == "granted":
                local += parse(UNROLLED_HISTORY)
            elif declared[0] in ("declare-const", "define-fun") or declared[1] in per_step:
                local.append(instantiate(command, members))
            else:
                query.append(show(command))
        names = [str(command[1]) for command in local]
        local += [["assert", instantiate(it, members)] for it in self.formulas(changed).values()]
        for number, formula in enumerate(steps):
            renamed = {name: f"{name}@{number}" for name in names}
            renamed["EARLIER"] = f"(granted@{number - 1} next@{number - 1} r t)" if number else "false"
            query += [show(command, renamed) for command in local]
            start = f"(= now@{number} next@{number - 1})" if number else "initial@0"
            query.append(f"(assert (and {start} step@{number} {show(formula, renamed)}))")
        return solve("\n".join([*dict.fromkeys(query), "(check-sat)"]), SEARCHING)[0] == "sat"

    def check_executions(self) -> Iterator[str]:
        for name, *steps in self.annotated(":execution"):
            if not self.is_possible(steps, {}):
                raise ProofError(f"z3 does not find the execution with {name}")
            yield f"{str(name).strip('|')} is possible ({len(steps)} steps)"
        for name, *steps, last in self.annotated(":counterexample"):
            cause = f"without the rule {name}" if name in list(self.rules) else f"if {str(name).strip('|')}"
            if not self.is_possible([*steps, ["and", last, ["not", "theorem"]]], self.change_named(name)):
                raise ProofError(f"z3 does not find the counterexample {cause}")
            yield f"an execution violates the theorem {cause} ({len(steps) + 1} steps)"

    def check(self, generate: bool) -> Iterator[str]:
        """Yields the result of each check."""
        yield self.check_induction()
        yield from (f"assumes that {name.strip('|')}" for name in [*self.assumptions, *self.choices.values()])
        yield self.check_removals()
        yield self.check_partial_history()
        yield from self.check_listed_weakenings()
        yield self.check_generated_weakenings() if generate else "generated weakenings are skipped without --exhaustive"
        yield from self.check_executions()


def main(arguments: list[str]) -> int:
    locks = [argument for argument in arguments if argument != "--exhaustive"]
    if unknown := [lock for lock in locks if lock not in LOCKS]:
        print(f"error: `{unknown[0]}` has no proof; name any of {', '.join(LOCKS)}", file=sys.stderr)
        return 2
    if not shutil.which("z3"):
        print("error: z3 is not installed; `.ci/steps/proofs.sh` installs it and runs the proofs", file=sys.stderr)
        return 2
    for lock in locks or LOCKS:
        try:
            for result in Proof(lock).check(generate="--exhaustive" in arguments or lock not in SLOW_TO_WEAKEN):
                print(f"{lock}: {result}", flush=True)
        except ProofError as error:
            print(f"{lock}: {error}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
