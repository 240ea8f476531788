"""Measures whether the kept regressions of broken designs fail in their variations.

See docs/results/trust.md.
"""

import argparse
import json
import re
import shutil
import subprocess
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from packages import Failure, run_main
from search import program

DESIGNS = ("single-writer", "outbox", "crdt", "raft")
FAILING_SHARE_MIN = 0.9
HEAD = """\
| design | broken variant | variations that fail | gate with the correct design |
|---|---|---|---|"""


@dataclass(frozen=True)
class Result:
    failed: int
    variations: int
    correct_design: str

    def is_false_alarm(self) -> bool:
        """If no variation fails with the bug, the gate is right not to confirm a fix."""
        return self.correct_design != "passes" if self.failed else self.correct_design == "failure"


def broken_variants(design: str, options: argparse.Namespace) -> list[dict[str, Any]]:
    """Each broken variant, with the first scenario that expects it to fail."""
    seeds = f"{options.seed}..{options.seed + 1}"
    command = [options.wrack, "scoreboard", design, "--seeds", seeds, "--format", "json"]
    ran = subprocess.run(command, capture_output=True, text=True, check=False)
    if not ran.stdout:
        raise Failure(ran.stderr)
    first: dict[str, dict[str, Any]] = {}
    for row in json.loads(ran.stdout)["variants"]:
        first.setdefault(row["variant"], row)
    return list(first.values())


def with_correct_design(kept: str, variant: str) -> str:
    """The regression as it is after a fix: the reference runs with the variant's parameters."""
    parameters = tomllib.loads(kept)["variants"][variant].get("parameters", {})
    lines = [f"parameters.{name} = {json.dumps(value)}" for name, value in parameters.items()]
    rest = re.sub(r"^\[variants\..*\n(.+\n)*", "", kept, flags=re.MULTILINE)
    return "\n".join([rest, "[variants.reference]", 'expect = "valid"', *lines, ""])


def measure(row: dict[str, Any], options: argparse.Namespace) -> Result:
    folder: Path = options.results.resolve() / row["design"] / row["variant"]
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)

    def wrack(step: str, *words: object, writes: str) -> Path:
        command = [options.wrack, step, *map(str, words), "--out", step]
        with (folder / f"{step}.txt").open("w") as log:
            subprocess.call(command, cwd=folder, stdout=log, stderr=log)
        if not (files := sorted((folder / step).rglob(writes))):
            raise Failure(f"`wrack {step}` failed: see {folder / step}.txt")
        return files[0]

    case = (row["scenario"], "--variant", row["variant"], "--seed", options.seed)
    found = wrack("run", *case, writes="result.json").parent
    shrunk = wrack("shrink", found, "--max-runs", options.shrink_runs, writes="*.toml")
    kept = wrack("keep", shrunk, writes="*.toml").read_text()
    (folder / "fixed.toml").write_text(with_correct_design(kept, row["variant"]))
    gate = json.loads(wrack("gate", "fixed.toml", writes="gate.json").read_text())
    # The gate gives this name to its notes about variations, such as another anomaly.
    warns = any(finding["name"] == "revision" for finding in gate["cases"][0]["findings"])
    passes = gate["level"] in ("note", "warning") and not warns
    rate = tomllib.loads(kept)["regression"]
    return Result(rate["failed"], rate["variations"], "passes" if passes else gate["level"])


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("designs", nargs="*", metavar="DESIGN", help=f"({', '.join(DESIGNS)})")
    for name, default, meaning in (
        ("--wrack", "wrack", "the program"),
        ("--seed", 0, "seed of the run that is shrunk"),
        ("--shrink-runs", 1000, "maximum number of runs of `wrack shrink`"),
        ("--results", Path("wrack-regressions"), "folder for the output of each step"),
    ):
        shown = f"{meaning} (%(default)s)"
        parser.add_argument(name, type=type(default), default=default, help=shown)
    options = parser.parse_args()
    options.wrack = program(options.wrack)
    return options


def main() -> int:
    options = parse()
    print(HEAD, flush=True)
    results = []
    for design in options.designs or DESIGNS:
        for row in broken_variants(design, options):
            result = measure(row, options)
            results.append(result)
            rate = f"{result.failed} of {result.variations}"
            print(f"| {design} | {row['variant']} | {rate} | {result.correct_design} |", flush=True)
    failing = sum(result.failed > 0 for result in results)
    passing = sum(result.correct_design == "passes" for result in results)
    print(f"\n{failing} of {len(results)} fail in a variation; the correct design passes {passing}")
    has_false_alarm = any(result.is_false_alarm() for result in results)
    return int(failing < FAILING_SHARE_MIN * len(results) or has_false_alarm)


if __name__ == "__main__":
    run_main(main)
