"""Derives weaker rules from the rules of a specification."""

from collections.abc import Iterator

from smtlib import Term

INTEGER_SORTS = ("Int", "Index", "Attempt")


class Weakener:
    def __init__(self, specification: list[list[Term]]) -> None:
        self.predicates: dict[str, tuple[list[Term], Term]] = {}
        self.integers: set[str] = set()
        for command in specification:
            match command:
                case ["define-fun", str(name), list(parameters), "Bool", body]:
                    self.predicates[name] = ([parameter[0] for parameter in parameters], body)
                case ["declare-fun" | "define-fun", str(name), _, sort, *_] if sort in INTEGER_SORTS:
                    self.integers.add(name)

    def unfold(self, term: Term) -> Term:
        """Replaces one use of a predicate with its body, so that a change affects only this use."""
        name, *arguments = [term] if isinstance(term, str) else term
        if not isinstance(name, str) or name not in self.predicates:
            return term
        parameters, body = self.predicates[name]
        bindings: list[Term] = [[parameter, it] for parameter, it in zip(parameters, arguments, strict=True)]
        return ["let", bindings, body] if bindings else body

    def rewrite(self, term: Term, old: Term, new: Term) -> Term:
        """Replaces a formula in a rule, and in the predicates that the rule uses."""
        if term == old:
            return new
        if (body := self.unfold(term)) != term:
            changed = self.rewrite(body, old, new)
            return term if changed == body else changed
        return term if isinstance(term, str) else [self.rewrite(part, old, new) for part in term]

    def is_integer(self, term: Term) -> bool:
        return term.isdigit() if isinstance(term, str) else str(term[0]) in self.integers

    def comparisons(self, term: Term, weaker: bool) -> list[Term]:
        """Returns the nearest weaker, or stronger, forms of a comparison."""
        match term, weaker:
            case ["<", left, right], True:
                return [["<=", left, right]]
            case ["<=", left, right], True:
                return [["<=", left, ["+", right, "1"]]]
            case ["=", left, right], True if self.is_integer(left) or self.is_integer(right):
                return [["<=", left, right], [">=", left, right]]
            case ["<=", left, right], False:
                return [["<", left, right]]
            case ["<", left, right], False:
                return [["<", ["+", left, "1"], right]]
        return []

    def changes(self, term: Term, weaker: bool = True) -> Iterator[tuple[Term, Term, Term]]:
        """Yields each smallest weakening of a formula: the old part, the new part, and the new formula.

        It drops one conjunct, or relaxes one comparison. A premise or a negated part gets stronger instead.
        """
        if (body := self.unfold(term)) != term:
            yield from self.changes(body, weaker)
            return
        if isinstance(term, str):
            return
        for new in self.comparisons(term, weaker):
            yield term, new, new
        operator, last = term[0], len(term) - 1
        if operator in ("<", "<=") and last > 2:
            links: list[Term] = [[operator, term[at], term[at + 1]] for at in range(1, last)]
            yield from self.changes(["and", *links], weaker)
        for at, part in enumerate(term[1:], start=1):
            is_branch = operator == "ite" and at > 1
            if is_branch or operator == ("and" if weaker else "or"):
                neutral = "true" if weaker else "false"
                yield part, neutral, [*term[:at], neutral, *term[at + 1 :]]
            if operator == "not" or (operator == "=>" and at < last):
                inner = self.changes(part, not weaker)
            elif (
                is_branch or operator in ("and", "or") or (operator in ("=>", "forall", "exists", "let") and at == last)
            ):
                inner = self.changes(part, weaker)
            else:
                continue
            for old, new, changed in inner:
                yield old, new, [*term[:at], changed, *term[at + 1 :]]
