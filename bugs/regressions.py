"""Measures whether kept regressions fail after harmless edits, and pass after the fix.

See docs/results/trust.md.
"""

import argparse
import json
import shutil
import subprocess
import sys
import tomllib
from dataclasses import dataclass, field
from pathlib import Path
from threading import Event
from typing import Any

import known
from edits import LANGUAGES, harmless
from packages import CACHE, Failure, environment, install, run_main
from search import Search, program

SMALL = known.HERE / "mutations"
SYSTEM, KEPT = "system.toml", "kept/001-bug.toml"
RED_SHARE_MIN = 0.95
HEAD = """\
| bug | language | variations that failed when kept | red | by the exact run | after the fix |
|---|---|---|---|---|---|"""


@dataclass(frozen=True)
class Verdict:
    code: int
    has_bug: bool
    is_exact: bool

    def __str__(self) -> str:
        return "red" if self.has_bug else f"exit code {self.code}" if self.code else "green"


@dataclass
class Row:
    name: str
    language: str
    rate: str
    broken: list[Verdict] = field(default_factory=list)
    fixed: Verdict | None = None

    def __str__(self) -> str:
        red = [one for one in self.broken if one.has_bug]
        counts = f"{len(red)} of {len(self.broken)} | {sum(one.is_exact for one in red)}"
        return f"| {self.name} | {self.language} | {self.rate} | {counts} | {self.fixed} |"


class Project:
    """A folder with a system, in which Wrack runs as it does for a user."""

    def __init__(self, name: str, sources: Path, options: argparse.Namespace) -> None:
        self.folder: Path = options.results.resolve() / name
        self.options, self.packages = options, self.folder
        shutil.rmtree(self.folder, ignore_errors=True)
        shutil.copytree(sources, self.folder)

    def wrack(self, step: str, *words: str) -> int:
        with (self.folder / f"{step}.txt").open("w") as log:
            command, variables = [self.options.wrack, *words], environment(self.packages)
            return subprocess.call(command, cwd=self.folder, env=variables, stdout=log, stderr=log)

    def written(self, step: str, pattern: str) -> Path:
        if not (files := sorted(self.folder.glob(pattern))):
            raise Failure(f"a step has failed: see {self.folder / step}.txt")
        return files[0]

    def find(self, codes: tuple[str, ...], says: str) -> Path:
        outcome = Search(
            wrack=self.options.wrack,
            flags=(),
            system=self.folder / SYSTEM,
            packages=self.packages,
            codes=codes,
            says=says,
            first_seed=self.options.first_seed,
            budget_s=self.options.budget,
            folder=self.folder / "search",
        ).outcome(Event())
        if not outcome.seed:
            raise Failure(outcome.error or f"the search has missed the bug of {self.folder}")
        system = ("--system", SYSTEM, "--time", "virtual", "--jobs", "1")
        self.wrack("run", "run", "search/system", *system, "--seed", outcome.seed, "--out", "found")
        return self.written("run", "found/**/result.json").parent

    def keep(self, codes: tuple[str, ...], says: str) -> str:
        """Finds, shrinks and keeps the bug, and returns its rate."""
        found = self.find(codes, says)
        if runs := self.options.shrink_runs:
            limits = ("--max-runs", str(runs), "--jobs", "1")
            self.wrack("shrink", "shrink", str(found), *limits, "--out", "shrunk")
            found = self.written("shrink", "shrunk/**/*.toml")
        self.wrack("keep", "keep", str(found), "--out", "kept", "--name", "bug")
        rate = tomllib.loads(self.written("keep", KEPT).read_text())["regression"]
        return f"{rate['failed']} of {rate['variations']}"

    def gate(self, step: str, codes: tuple[str, ...]) -> Verdict:
        shutil.rmtree(self.folder / "gate", ignore_errors=True)
        code = self.wrack(step, "gate", KEPT, "--jobs", "1", "--out", "gate")
        (case,) = json.loads(self.written(step, "gate/gate.json").read_text())["cases"]
        names = {finding["name"].removesuffix(" (too many)") for finding in case["findings"]}
        has_bug = code == 1 and not names.isdisjoint(codes)
        verdict = Verdict(code, has_bug, is_exact="regression" not in names)
        print(f"{self.folder.name}, {step}: {verdict}", file=sys.stderr)
        return verdict


def mutated(name: str, bug: dict[str, Any], options: argparse.Namespace) -> Row:
    source, codes = SMALL / bug["program"], tuple(bug["codes"])
    project, language = Project(name, source.parent, options), LANGUAGES[source.suffix]
    text, system = source.read_text(), (SMALL / f"systems/{bug['system']}.toml").read_text()

    def build(text: str, system: str) -> None:
        (project.folder / source.name).write_text(text)
        (project.folder / SYSTEM).write_text(system)
        if language.build:
            subprocess.check_call([*language.build, source.name], cwd=project.folder)

    build(text, system)
    row = Row(name, language.name, project.keep(codes, ""))
    for step, edit in harmless(language).items():
        build(edit(text), system)
        row.broken.append(project.gate(step, codes))
    build(text.replace(*bug["fix"]), system.replace(*bug["fix"]))
    row.fixed = project.gate("fix", codes)
    return row


def released(bug: known.Bug, options: argparse.Namespace) -> Row:
    project = Project(bug.name, bug.subject.system.parent, options)

    def use(subject: known.Subject) -> None:
        project.packages = install(subject.packages, options.cache.resolve())
        shutil.copy(subject.system, project.folder / SYSTEM)

    assert bug.control
    use(bug.subject)
    row = Row(bug.name, bug.language, project.keep(bug.codes, bug.says))
    row.broken.append(project.gate("broken", bug.codes))
    use(bug.control)
    row.fixed = project.gate("fix", bug.codes)
    return row


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    names = "a bug of mutations/list.toml (by default all), or one of list.toml with a control"
    parser.add_argument("names", nargs="*", metavar="NAME", help=names)
    for name, default, meaning in (
        ("--wrack", "wrack", "the program"),
        ("--first-seed", 0, "of each search"),
        ("--budget", 120.0, "seconds of processor time for each search"),
        ("--shrink-runs", 30, "runs of `wrack shrink`; 0 keeps the run as it was found"),
        ("--results", Path("wrack-regressions"), "folder for the projects and their output"),
        ("--cache", CACHE, "folder of packages"),
    ):
        shown = f"{meaning} (%(default)s)"
        parser.add_argument(name, type=type(default), default=default, help=shown)
    options = parser.parse_args()
    options.wrack = program(options.wrack)
    return options


def main() -> int:
    options, small = parse(), tomllib.loads((SMALL / "list.toml").read_text())
    pairs = {bug.name: bug for bug in known.read() if bug.control}
    if unknown := [name for name in options.names if name not in small | pairs]:
        raise Failure(f"there is no bug {unknown[0]}: choose from {', '.join(small | pairs)}")
    print(HEAD, flush=True)
    rows = []
    for name in options.names or small:
        bug = small.get(name)
        rows.append(mutated(name, bug, options) if bug else released(pairs[name], options))
        print(rows[-1], flush=True)
    red = [one.has_bug for row in rows for one in row.broken]
    green = [row.fixed is not None and row.fixed.code == 0 for row in rows]
    print(f"\n{sum(red)} of {len(red)} red with the bug, {sum(green)} of {len(green)} fixes green")
    return int(sum(red) < RED_SHARE_MIN * len(red) or not all(green))


if __name__ == "__main__":
    run_main(main)
