"""Compares the public API with that of the last release, which released-api.txt lists.

usage: tools/promise/api.py check|release CARGO_OPTION...

`check` names each change that can break a user's program. `release` writes the list again.

cargo-semver-checks and cargo-public-api do not follow re-exports into other crates, and nearly all
of `wrack` is re-exported. Both would also compile the workspace a second time.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from built import CANNOT_RUN, ROOT, Library, libraries
from listing import IMPLEMENTS, NON_EXHAUSTIVE, SAME_AS, Crates, Listing
from signature import Json

RELEASED = Path(__file__).with_name("released-api.txt")
# The crates that users depend on.
PUBLIC = ["wrack", "wrack_check", "wrack_clock", "wrack_io", "wrack_test"]
# The version of rustdoc's JSON, which is unstable, that these scripts read.
FORMAT = 61
# Released paths that contradict an earlier release. Each is an upgrade step in CHANGELOG.md.
WITHDRAWN: set[str] = set()


def document(library: Library) -> Json:
    """Rustdoc's JSON of a library."""
    options = library.options("--crate-name", "--cfg", "--extern", "-L")
    # Only a nightly rustdoc writes JSON, or one with this variable.
    environment = {**os.environ, **library.environment, "RUSTC_BOOTSTRAP": "1"}
    with tempfile.TemporaryDirectory() as folder:
        output = ["-Zunstable-options", "--output-format=json", "--cap-lints=allow", "-o", folder]
        command = ["rustdoc", "--edition=2024", *library.values("--test"), *options, *output]
        subprocess.run(command, cwd=ROOT, env=environment, check=True)
        return json.loads(next(Path(folder).glob("*.json")).read_text(encoding="utf-8"))


def exporters(document: Json) -> set[str]:
    """The crates that define what this one re-exports."""
    uses = [item["inner"]["use"] for item in document["index"].values() if "use" in item["inner"]]
    places = [document["paths"].get(str(use["id"])) for use in uses]
    return {place["path"][0] for place in places if place}


def documents(built: dict[str, Library], roots: list[str]) -> dict[str, Json]:
    """The JSON of these crates, and of all crates of the workspace that they re-export from."""
    found: dict[str, Json] = {}
    wanted = roots
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        while wanted:
            found.update(
                zip(wanted, pool.map(document, map(built.__getitem__, wanted)), strict=True)
            )
            named = {name for one in found.values() for name in exporters(one)}
            wanted = sorted(named & built.keys() - found.keys())
    return found


def features(name: str, library: Library) -> Listing:
    """The features of a crate."""
    manifest = Path(library.environment["CARGO_MANIFEST_PATH"]).read_text(encoding="utf-8")
    return {f"{name}/{one}": "feature" for one in tomllib.loads(manifest).get("features", {})}


def steps(path: str) -> list[str]:
    """The parts of a path: `wrack`, `::Judgement`, `.code`."""
    return re.split(r"(?=::|[. ])", path)


def first_path(listing: Listing, path: str) -> str:
    """The path under which the listing describes the item with this path."""
    first = ""
    for step in steps(path):
        first += step
        if listing.get(first, "").startswith(SAME_AS):
            first = listing[first].removeprefix(SAME_AS)
    return first


def described(listing: Listing, path: str, seen: tuple[str, ...] = ()) -> Iterator[tuple[str, str]]:
    """All paths that begin with this one, including those through aliases, with descriptions."""
    first = first_path(listing, path)
    for member, description in listing.items():
        if member.startswith(first) and (rest := member[len(first) :])[:1] in ("", *":. /"):
            if not description.startswith(SAME_AS):
                yield path + rest, description
            elif member not in seen:
                yield from described(listing, path + rest, (*seen, member))


def is_compatible(path: str, then: str, now: str) -> bool:
    """Whether programs that used the released item still compile."""
    if path.endswith(IMPLEMENTS):
        return set(then.split("; ")) <= set(now.split("; "))
    return now in (then, f"const {then}")


def breaks(released: Listing, today: Listing) -> list[str]:
    """The changes that break the promise, each once."""
    roots = [path for path in released if path.isidentifier()]
    promised = {path: then for root in roots for path, then in described(released, root)}
    places = {path: first_path(today, path) for path in promised}
    removed = {path for path in promised if places[path] not in today}
    found: dict[str, str] = {}
    for path, then in promised.items():
        name = first_path(released, path)
        if path in removed:
            if "".join(steps(path)[:-1]) not in removed and path not in WITHDRAWN:
                found.setdefault(name, f"{path} was removed")
        elif not is_compatible(path, then, today[places[path]]):
            found[name] = f"{name} changed\n  was: {then}\n  now: {today[places[path]]}"
    for path in today.keys() - places.values():
        if re.match(r"(struct|enum)\b", today[path]):
            found[path] = f"{path} is new, and must be {NON_EXHAUSTIVE.strip()}"
    return [found[name] for name in sorted(found)]


def main(command: str, cargo_options: list[str]) -> int:
    """Runs the command, and returns the exit code."""
    built = libraries(cargo_options)
    found = documents(built, PUBLIC)
    if (version := found["wrack"]["format_version"]) != FORMAT:
        print(f"rustdoc writes format {version}, not {FORMAT}: use the Rust version of Cargo.toml")
        return CANNOT_RUN
    today = Crates(found).listing(PUBLIC)
    for name in PUBLIC:
        today |= features(name, built[name])
    if command == "release":
        RELEASED.write_text("".join(f"{path}\t{today[path]}\n" for path in sorted(today)))
        return 0
    released = dict(line.split("\t") for line in RELEASED.read_text().splitlines())
    broken = breaks(released, today)
    print(*broken, f"{len(released)} released items, {len(broken)} broken", sep="\n")
    return int(bool(broken))


if __name__ == "__main__":
    if sys.argv[1:2] not in (["check"], ["release"]):
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], sys.argv[2:]))
