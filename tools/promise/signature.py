"""Writes the types of rustdoc's JSON as Rust.

A type has only its name, without its module, so that a move does not change a signature.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

Json = Any


def tagged(value: Json) -> tuple[str, Json]:
    """The variant of an enum of rustdoc, and its content."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def listed(opening: str, texts: Iterable[str], closing: str = "") -> str:
    """The texts with commas between brackets; nothing if there are none."""
    joined = ", ".join(texts)
    return f"{opening}{joined}{closing}" if joined else ""


@dataclass
class Signatures:
    """Writes types of one crate."""

    # The places where items are defined, by their ids.
    paths: Json

    def type(self, value: Json) -> str:
        """Any type."""
        kind, inner = tagged(value)
        match kind:
            case "primitive" | "generic" | "lifetime":
                return str(inner)
            case "resolved_path":
                return self.path(inner)
            case "borrowed_ref" | "raw_pointer":
                lifetime = f"{inner['lifetime']} " if inner.get("lifetime") else ""
                sign = "&" if kind == "borrowed_ref" else "*"
                return f"{sign}{lifetime}{'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
            case "tuple":
                return f"({', '.join(map(self.type, inner))})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "function_pointer":
                return f"fn{self.call(inner['sig'])}"
            case "impl_trait":
                return f"impl {self.bounds(inner)}"
            case "dyn_trait":
                return "dyn " + " + ".join(self.path(one["trait"]) for one in inner["traits"])
            case "qualified_path":
                return f"{self.type(inner['self_type'])}::{inner['name']}"
            case "type":
                return self.type(inner)
            case "const":
                return str(inner["expr"])
        raise ValueError(f"unknown kind of type: {value}")

    def path(self, path: Json) -> str:
        """A named type or trait with its arguments."""
        known = self.paths.get(str(path["id"]))
        name: str = known["path"][-1] if known else path["path"].rpartition("::")[2]
        if path["args"] is None:
            return name
        kind, inner = tagged(path["args"])
        if kind == "parenthesized":
            return name + self.type({"tuple": inner["inputs"]}) + self.result(inner["output"])
        constraints = map(self.constraint, inner["constraints"])
        return name + listed("<", [*map(self.type, inner["args"]), *constraints], ">")

    def constraint(self, constraint: Json) -> str:
        """`Item = u8`, or `Item: Clone`."""
        kind, inner = tagged(constraint["binding"])
        rest = f" = {self.type(inner)}" if kind == "equality" else f": {self.bounds(inner)}"
        return f"{constraint['name']}{rest}"

    def bounds(self, bounds: Json) -> str:
        """`Clone + 'static`."""
        return " + ".join(sorted(self.bound(*tagged(bound)) for bound in bounds))

    def bound(self, kind: str, inner: Json) -> str:
        """A trait, a lifetime, or the generics that an `impl Trait` captures."""
        if kind == "trait_bound":
            return ("?" if inner["modifier"] == "maybe" else "") + self.path(inner["trait"])
        if kind == "use":
            return f"use<{', '.join(tagged(one)[1] for one in inner)}>"
        return str(inner)

    def generics(self, generics: Json) -> str:
        """The parameters and all their bounds: `<T, T: Clone>`."""
        names, bounds = [], []
        for parameter in generics["params"]:
            _, inner = tagged(parameter["kind"])
            if not inner.get("is_synthetic"):
                names.append(parameter["name"] + " = _" * bool(inner.get("default")))
                if inner.get("bounds"):
                    bounds.append(f"{parameter['name']}: {self.bounds(inner['bounds'])}")
        for kind, inner in map(tagged, generics["where_predicates"]):
            if kind == "bound_predicate":
                bounds.append(f"{self.type(inner['type'])}: {self.bounds(inner['bounds'])}")
        return listed("<", names + sorted(bounds), ">")

    def function(self, function: Json) -> str:
        """`const fn<T>(&Self, T) -> bool`."""
        words = [word for word in ("const", "async", "unsafe") if function["header"][f"is_{word}"]]
        generics = self.generics(function["generics"])
        return " ".join([*words, f"fn{generics}{self.call(function['sig'])}"])

    def call(self, signature: Json) -> str:
        """The types of parameters and result."""
        inputs = [type_ for _, type_ in signature["inputs"]]
        return self.type({"tuple": inputs}) + self.result(signature["output"])

    def result(self, output: Json) -> str:
        """` -> bool`, or nothing."""
        return f" -> {self.type(output)}" if output else ""
