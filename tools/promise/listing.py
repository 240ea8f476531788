"""Lists the public items of crates from rustdoc's JSON, and follows re-exports into other crates.

A listing maps each path to a description. If users can depend on all members of a type, as in a
literal or a full match, the description names them, so that a new member changes it. Hidden items
are not listed, and neither are types that occur in signatures but have no public path.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass

from signature import Json, Signatures, tagged

Listing = dict[str, str]

# Describes a further path of an item, whose first path follows.
SAME_AS = "same as "
# Follows the path of a type, whose traits are the description.
IMPLEMENTS = " implements"
NON_EXHAUSTIVE = "#[non_exhaustive] "

# Functions and macros can have the name of a module.
SUFFIXES = {"function": "()", "macro": "!"}
# Traits that the compiler implements and that users cannot name.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "UnsafeUnpin"}


class Crate:
    """The output of rustdoc for one crate."""

    def __init__(self, document: Json) -> None:
        self.index, self.paths = document["index"], document["paths"]
        self.root = Item(self, self.index[str(document["root"])])
        self.write = Signatures(self.paths)
        own = {id_: place for id_, place in self.paths.items() if place["crate_id"] == 0}
        self.ids = {(*place["path"], place["kind"]): id_ for id_, place in own.items()}
        # The traits that other crates implement for a type of this one, by the id of the type.
        self.traits_from_outside: dict[str, set[str]] = {}

    def items(self, ids: list[int | None]) -> list[Item]:
        """The items that are public and not hidden."""
        return [Item(self, self.index[str(id_)]) for id_ in ids if str(id_) in self.index]


@dataclass
class Item:
    """An item of a crate."""

    crate: Crate
    json: Json

    def __post_init__(self) -> None:
        self.name: str = self.json["name"]
        self.kind, self.inner = tagged(self.json["inner"])

    def step(self, name: str = "") -> str:
        """The last part of its path, under this name or its own."""
        separator = "." if self.kind == "struct_field" else "::"
        return separator + (name or self.name) + SUFFIXES.get(self.kind, "")

    def lines(self, path: str) -> Iterator[tuple[str, str]]:
        """The paths and descriptions of the item and its members."""
        yield path, self.description()
        for member in self.members():
            yield from member.lines(path + member.step())
        traits = set(self.crate.traits_from_outside.get(str(self.json["id"]), ()))
        for block in self.crate.items(
            self.inner["impls"] if self.kind in ("struct", "enum") else []
        ):
            if block.inner["trait"] is None:
                for member in self.crate.items(block.inner["items"]):
                    yield from member.lines(path + member.step())
            elif not block.inner["blanket_impl"] and not block.inner["is_negative"]:
                traits.add(block.implemented_by(self))
        if traits:
            yield path + IMPLEMENTS, "; ".join(sorted(traits - UNSTABLE_TRAITS))

    def implemented_by(self, owner: Item) -> str:
        """The trait of this `impl`, and its type unless that is the owner."""
        trait, type_ = self.crate.write.path(self.inner["trait"]), self.inner["for"]
        is_of_owner = type_.get("resolved_path", {}).get("id") == owner.json["id"]
        return trait if is_of_owner else f"{trait} for {self.crate.write.type(type_)}"

    def members(self) -> list[Item]:
        """Fields, variants, or the items of a trait."""
        match self.kind:
            case "struct" | "variant":
                _, fields = tagged(self.inner["kind"])
                return self.crate.items(
                    fields["fields"] if isinstance(fields, dict) else fields or []
                )
            case "enum":
                return self.crate.items(self.inner["variants"])
            case "trait":
                return self.crate.items(self.inner["items"])
        return []

    def description(self) -> str:
        """What must stay as it is."""
        write, inner = self.crate.write, self.inner
        match self.kind:
            case "struct" | "enum" | "variant":
                return self.shape()
            case "trait":
                required = ", ".join(
                    sorted(one.name for one in self.members() if one.is_required())
                )
                bounds = f": {write.bounds(inner['bounds'])}" if inner["bounds"] else ""
                return f"trait{write.generics(inner['generics'])}{bounds} requires {{{required}}}"
            case "function":
                return write.function(inner)
            case "struct_field":
                return write.type(inner)
            case "constant" | "static" | "assoc_const":
                return f"value of {write.type(inner['type'])}"
            case "type_alias":
                return f"type{write.generics(inner['generics'])} = {write.type(inner['type'])}"
            case "assoc_type":
                return f"type: {write.bounds(inner['bounds']) or 'any'}"
        return self.kind

    def shape(self) -> str:
        """A struct, enum or variant, with the names of its members if users can depend on all."""
        head = self.kind
        if self.kind != "variant":
            head += self.crate.write.generics(self.inner["generics"])
        if "non_exhaustive" in self.json["attrs"]:
            return NON_EXHAUSTIVE + head
        if self.kind == "enum":
            has_others = self.inner["has_stripped_variants"]
        else:
            form, fields = tagged(self.inner["kind"])
            if fields is None:
                return head
            has_others = None in fields if form == "tuple" else fields["has_stripped_fields"]
        names = [".."] if has_others else sorted(member.name for member in self.members())
        return f"{head} {{{', '.join(names)}}}"

    def is_required(self) -> bool:
        """Whether this item of a trait lacks a default."""
        default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[self.kind]
        return not self.inner[default]


class Crates:
    """Crates that can re-export each other's items."""

    def __init__(self, documents: dict[str, Json]) -> None:
        self.crates = {name: Crate(document) for name, document in documents.items()}
        for crate in self.crates.values():
            self.add_traits_for_other_crates(crate)

    def add_traits_for_other_crates(self, crate: Crate) -> None:
        """Lists `impl From<Own> for Other` with `Other`, whose crate does not know of it."""
        for item in crate.index.values():
            block = item["inner"].get("impl")
            if not block or not block["trait"] or block["blanket_impl"]:
                continue
            place = crate.paths.get(str(block["for"].get("resolved_path", {}).get("id")))
            if place and place["crate_id"] != 0 and (owner := self.crates.get(place["path"][0])):
                id_ = owner.ids.get((*place["path"], place["kind"]), "")
                traits = owner.traits_from_outside.setdefault(id_, set())
                traits.add(crate.write.path(block["trait"]))

    def listing(self, roots: list[str]) -> Listing:
        """All items that users of these crates can name, each described at its shortest path."""
        listing: Listing = {}
        first_paths: dict[int, str] = {}
        queue: deque[tuple[str, Item | str]] = deque((one, self.crates[one].root) for one in roots)
        while queue:
            path, item = queue.popleft()
            if isinstance(item, str):
                listing[path] = item
            elif (first := first_paths.setdefault(id(item.json), path)) != path:
                listing[path] = SAME_AS + first
            else:
                listing.update(item.lines(path))
                if item.kind == "module":
                    children = self.children(item)
                    queue.extend((path + step, children[step]) for step in sorted(children))
        return dict(sorted(listing.items()))

    def children(self, module: Item) -> dict[str, Item | str]:
        """The items of a module by their steps. A text describes what is defined elsewhere."""
        named: dict[str, Item | str] = {}
        of_globs: dict[str, Item | str] = {}
        for item in module.crate.items(module.inner["items"]):
            if item.kind != "use":
                named[item.step()] = item
            elif (target := self.target(item)) is None:
                name = "*" if item.inner["is_glob"] else item.inner["name"]
                named[f"::{name}"] = "re-export"
            elif item.inner["is_glob"]:
                of_globs.update(self.children(target))
            else:
                named[target.step(item.inner["name"])] = target
        return of_globs | named

    def target(self, use: Item) -> Item | None:
        """The item that is re-exported; `None` if it is hidden or belongs to a foreign crate."""
        crate, id_ = use.crate, str(use.inner["id"])
        place = crate.paths.get(id_)
        if place and place["crate_id"] != 0:
            if place["path"][0] not in self.crates:
                return None
            crate = self.crates[place["path"][0]]
            id_ = crate.ids.get((*place["path"], place["kind"]), "")
        return Item(crate, crate.index[id_]) if id_ in crate.index else None
