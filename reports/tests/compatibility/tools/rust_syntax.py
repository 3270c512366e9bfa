"""Print the types and generics of rustdoc's JSON output (format 57) as Rust source."""

import re
from collections.abc import Callable, Iterator
from typing import Any

Json = Any

# rustdoc reports where an item is defined, which may be a private module.
REEXPORTED_CRATES = {
    "serde": "locklab::serde",
    "serde_core": "locklab::serde",
    "schemars": "locklab::schemars",
    "proptest": "locklab::proptest",
}
PUBLIC_MODULES = {
    "Path": "std::path",
    "Schema": "locklab::schemars",
    "Strategy": "locklab::proptest::strategy",
    "BoxedStrategy": "locklab::proptest::strategy",
    "AtomicBool": "std::sync::atomic",
    "AtomicU64": "std::sync::atomic",
}
PRELUDE = {
    *("AsRef", "Box", "Clone", "Copy", "Default", "Eq", "Fn", "FnMut", "FnOnce", "From", "Into"),
    *("IntoIterator", "Iterator", "Option", "Ord", "PartialEq", "PartialOrd", "Send", "Sized"),
    *("String", "Sync", "TryFrom", "Vec"),
}
UNCHECKED_TRAITS = {
    *("Deserialize", "Drop", "Freeze", "RefUnwindSafe", "StructuralPartialEq", "Unpin"),
    *("UnsafeUnpin", "UnwindSafe"),
}


class UnnameableError(Exception):
    """A type is private, or belongs to a crate that Locklab does not re-export."""


def public_path(path: list[str]) -> str:
    crate, name = path[0], path[-1]
    if crate.startswith("locklab"):
        return "::".join(path)
    if crate not in ("core", "alloc", "std", *REEXPORTED_CRATES):
        raise UnnameableError
    if name in PRELUDE or path == ["core", "result", "Result"]:
        return name
    if name in PUBLIC_MODULES:
        return f"{PUBLIC_MODULES[name]}::{name}"
    return "::".join([REEXPORTED_CRATES.get(crate, "std"), *path[1:-1][:1], name])


class Syntax:
    """Prints one item. Named lifetimes become `'static`, and `impl Trait` arguments generics."""

    def __init__(self, path_of: Callable[[int], list[str]], self_type: str) -> None:
        self.path_of = path_of
        self.self_type = self_type
        self.anonymous: list[str] | None = None
        self.bound_lifetimes: set[str] = set()

    def inferred(self, type_: Json) -> str:
        """A type inside a function body, where `_` can stand for what cannot be named."""
        anonymous, self.anonymous = self.anonymous, None
        try:
            return self.type(type_)
        except UnnameableError:
            return "_"
        finally:
            self.anonymous = anonymous

    def argument(self, type_: Json) -> str:
        self.anonymous = self.anonymous or []
        try:
            return self.type(type_)
        except UnnameableError:
            if "impl_trait" in str(type_):
                raise
            return "_"

    def type(self, type_: Json) -> str:
        ((form, inner),) = type_.items()
        match form:
            case "primitive":
                return "_" if inner == "never" else str(inner)
            case "generic":
                return self.self_type if inner == "Self" else str(inner)
            case "resolved_path":
                return self.path(inner)
            case "tuple":
                return "(" + "".join(f"{self.type(part)}," for part in inner) + ")"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                target = self.type(inner["type"])
                lifetime = inner["lifetime"]
                prefix = f"{lifetime} " if lifetime in self.bound_lifetimes else ""
                return f"&{prefix}{'mut ' if inner['is_mutable'] else ''}{target}"
            case "dyn_trait":
                traits = [self.binder(t) + self.path(t["trait"]) for t in inner["traits"]]
                return f"(dyn {' + '.join(traits)})"
            case "function_pointer":
                inputs = [type_ for _, type_ in inner["sig"]["inputs"]]
                return self.binder(inner) + "fn" + self.call(inputs, inner["sig"]["output"])
            case "qualified_path":
                owner = self.type(inner["self_type"])
                if inner["trait"] is None or not inner["trait"]["path"]:
                    return f"{owner}::{inner['name']}"
                return f"<{owner} as {self.path(inner['trait'])}>::{inner['name']}"
            case "impl_trait" if self.anonymous is not None:
                bounds = self.bounds(inner)
                self.anonymous.append(f"I{len(self.anonymous)}: {bounds}")
                return f"I{len(self.anonymous) - 1}"
        raise UnnameableError

    def call(self, inputs: list[Json], output: Json) -> str:
        arrow = f" -> {self.type(output)}" if output else ""
        return f"({', '.join(map(self.type, inputs))}){arrow}"

    def binder(self, owner: Json) -> str:
        names = [parameter["name"] for parameter in owner["generic_params"]]
        self.bound_lifetimes.update(names)
        return f"for<{', '.join(names)}> " if names else ""

    def path(self, path: Json) -> str:
        name, arguments = public_path(self.path_of(path["id"])), path["args"] or {}
        if sugar := arguments.get("parenthesized"):
            return name + self.call(sugar["inputs"], sugar["output"])
        angled = arguments.get("angle_bracketed", {"args": [], "constraints": []})
        parts = [self.generic_argument(argument) for argument in angled["args"]]
        for constraint in angled["constraints"]:
            if bounds := constraint["binding"].get("constraint"):
                parts.append(f"{constraint['name']}: {self.bounds(bounds)}")
                continue
            value = self.type(constraint["binding"]["equality"]["type"])
            value = re.sub(r"&(?!')", "&'static ", value)
            parts.append(f"{constraint['name']} = {value}")
        return f"{name}<{', '.join(parts)}>" if parts else name

    def generic_argument(self, argument: Json) -> str:
        if "lifetime" in argument:
            lifetime = str(argument["lifetime"])
            return lifetime if lifetime in {"'_", *self.bound_lifetimes} else "'static"
        return self.type(argument["type"]) if "type" in argument else argument["const"]["expr"]

    def stable_trait(self, path: Json) -> str | None:
        """An implemented trait, unless it is unstable, incidental or cannot be named."""
        try:
            name = self.path(path)
        except UnnameableError:
            return None
        is_checked = self.path_of(path["id"])[-1] not in UNCHECKED_TRAITS and "&" not in name
        return name if is_checked and "'_" not in name else None

    def bounds(self, bounds: list[Json]) -> str:
        traits = [bound["trait_bound"] for bound in bounds if "trait_bound" in bound]
        names = [self.binder(t) + self.path(t["trait"]) for t in traits if t["modifier"] == "none"]
        return " + ".join([*names, "'static"])

    @staticmethod
    def declared(generics: Json) -> Iterator[tuple[str, str, Json]]:
        for parameter in generics["params"]:
            ((form, inner),) = parameter["kind"].items()
            if form != "lifetime" and not inner.get("is_synthetic"):
                yield parameter["name"], form, inner

    def turbofish(self, generics: Json) -> str:
        names = [name for name, _, _ in self.declared(generics)]
        return f"::<{', '.join(names)}>" if names else ""

    def generics(self, scopes: list[Json]) -> tuple[str, str]:
        """The parameter list and the `where` clause of a function inside these scopes."""
        parameters, predicates = list(self.anonymous or []), []
        for scope in scopes:
            if "implementor" in scope:
                parameters.append(f"This: {scope['implementor']} + 'static")
            for name, form, inner in self.declared(scope):
                if form == "const":
                    parameters.append(f"const {name}: {self.type(inner['type'])}")
                else:
                    parameters.append(f"{name}: {self.bounds(inner['bounds'])}")
            for predicate in scope["where_predicates"]:
                if bound := predicate.get("bound_predicate"):
                    subject = self.binder(bound) + self.type(bound["type"])
                    predicates.append(f"{subject}: {self.bounds(bound['bounds'])}")
        where = f" where {', '.join(predicates)}" if predicates else ""
        return (f"<{', '.join(parameters)}>" if parameters else ""), where


class ImplSyntax(Syntax):
    """Prints the items of a trait for an `impl` block, with their lifetimes and `impl Trait` types.

    The associated type `Self::Name` becomes the type parameter `TheName`.
    """

    def type(self, type_: Json) -> str:
        ((form, inner),) = type_.items()
        if form == "impl_trait":
            return f"impl {self.bounds(inner)}"
        if form == "qualified_path" and inner["self_type"] == {"generic": "Self"}:
            return f"The{inner['name']}"
        return super().type(type_)

    def bounds(self, bounds: list[Json]) -> str:
        names = [bound["outlives"] for bound in bounds if "outlives" in bound]
        for it in (bound["trait_bound"] for bound in bounds if "trait_bound" in bound):
            maybe = "?" if it["modifier"] == "maybe" else ""
            names.append(maybe + self.binder(it) + self.path(it["trait"]))
        return " + ".join(names)

    def predicates(self, generics: Json) -> Iterator[str]:
        for name, _, inner in self.declared(generics):
            yield f"{name}: {self.bounds(inner['bounds'])}"
        for predicate in generics["where_predicates"]:
            bound = predicate["bound_predicate"]
            yield f"{self.binder(bound)}{self.type(bound['type'])}: {self.bounds(bound['bounds'])}"

    def signature(self, name: str, function: Json) -> str:
        generics, signature = function["generics"], function["sig"]
        lifetimes = [it["name"] for it in generics["params"] if "lifetime" in it["kind"]]
        self.bound_lifetimes.update(["'static", *lifetimes])
        parameters = ", ".join([*lifetimes, *(name for name, _, _ in self.declared(generics))])
        inputs = ", ".join(
            f"{'self' if name == 'self' else '_'}: {self.type(type_)}"
            for name, type_ in signature["inputs"]
        )
        output = f" -> {self.type(signature['output'])}" if signature["output"] else ""
        keyword = "async fn" if function["header"]["is_async"] else "fn"
        where = ", ".join(self.predicates(generics))
        return f"{keyword} {name}<{parameters}>({inputs}){output} where {where}"
