"""Searches the correct systems of correct.toml. See bugs/README.md."""

import argparse
import json
import shutil
import signal
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from threading import Event
from typing import Any

from known import HERE, read
from packages import CACHE, Failure, install, run_main
from processor import Meter
from search import OUTPUT, RUNS, SAMPLE_S, complete_lines, end, program, start
from table import markdown

# The exit codes of a sweep that has judged its runs.
JUDGED = (0, 1, 2)


@dataclass(frozen=True)
class System:
    name: str
    hard: str
    description: Path
    packages: Path


@dataclass(frozen=True)
class Tally:
    runs: list[dict[str, Any]]
    cpu_s: float
    is_complete: bool

    def findings(self) -> int:
        return sum(map(has_finding, self.runs))

    def cells(self) -> list[str]:
        unknown = sum(run["verdict"] == "unknown" and not has_finding(run) for run in self.runs)
        error = "" if self.is_complete else ", **incomplete**"
        found = f"{self.findings()} of {len(self.runs)}{error}"
        return [found, str(unknown), f"{self.cpu_s:.0f} s"]


def has_finding(run: dict[str, Any]) -> bool:
    return run["verdict"] == "invalid" or bool(run.get("exits"))


def seed_range(text: str) -> range:
    first, after = map(int, text.split(".."))
    if not 0 <= first < after:
        raise ValueError(text)
    return range(first, after)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a system; by default all")
    parser.add_argument("--controls", action="store_true", help="the blind bugs' controls instead")
    for name, kind, default, meaning in (
        ("--wrack", str, "wrack", "the program"),
        ("--seeds", seed_range, "0..50", "the seeds of each system"),
        ("--jobs", int, 1, "sweeps side by side"),
        ("--results", Path, "wrack-false-alarms", "folder of the sweeps"),
        ("--cache", Path, CACHE, "folder of packages"),
        ("--list", Path, HERE / "correct.toml", "the list of systems"),
    ):
        parser.add_argument(name, type=kind, default=default, help=f"{meaning} (%(default)s)")
    options = parser.parse_intermixed_args()
    if options.jobs <= 0:
        parser.error("--jobs must be above 0")
    return options


def controls() -> dict[str, Any]:
    """The controls of the blind bugs, as entries of correct.toml."""
    return {
        bug.name: {
            "hard": f"the control of a bug in {bug.program}",
            "system": bug.control.system,
            "packages": bug.control.packages,
        }
        for bug in read()
        if bug.is_blind and bug.control
    }


def install_chosen(options: argparse.Namespace) -> list[System]:
    names = options.names
    file = options.list.resolve()
    entries = controls() if options.controls else tomllib.loads(file.read_text(encoding="utf-8"))
    if unknown := [name for name in names if name not in entries]:
        raise Failure(f"there is no system {unknown[0]}: choose from {', '.join(entries)}")
    systems = []
    for name in dict.fromkeys(names or entries):
        entry = entries[name]
        packages = install(tuple(entry["packages"]), options.cache.resolve())
        print(f"{name}: packages in {packages}", file=sys.stderr)
        systems.append(System(name, entry["hard"], file.parent / entry["system"], packages))
    return systems


def measure(system: System, wrack: Path, seeds: range, results: Path, stop: Event) -> Tally:
    if stop.is_set():
        return Tally([], 0, is_complete=False)
    folder = results / system.name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    flags = ("--seeds", f"{seeds.start}..{seeds.stop}")
    sweep = start(wrack, system.description, flags, system.packages, folder)
    meter, cpu_s = Meter(sweep.pid), 0.0
    try:
        while sweep.poll() is None and not stop.wait(SAMPLE_S):
            cpu_s = meter.seconds()
    finally:
        end(sweep)
    runs = [json.loads(line) for line in complete_lines(folder / RUNS, 0)]
    tally = Tally(runs, cpu_s, sweep.returncode in JUDGED and len(runs) == len(seeds))
    found, unknown, time = tally.cells()
    figures = f"findings in {found}; {unknown} unknown; {time}"
    print(f"{system.name}: {figures}; see {folder / OUTPUT}", file=sys.stderr)
    return tally


def main() -> int:
    options, stop = parse(), Event()
    wrack, results = program(options.wrack), options.results.resolve()
    systems = install_chosen(options)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.set())
    with ThreadPoolExecutor(options.jobs) as pool:
        tallies = [*pool.map(lambda s: measure(s, wrack, options.seeds, results, stop), systems)]
    total = Tally(
        [run for tally in tallies for run in tally.runs],
        sum(tally.cpu_s for tally in tallies),
        all(tally.is_complete for tally in tallies),
    )
    head = ["system", "what makes it hard", "seeds with a finding", "seeds unknown", "CPU time"]
    rows = [[s.name, s.hard, *tally.cells()] for s, tally in zip(systems, tallies, strict=True)]
    print(markdown(head, [*rows, ["all", "", *total.cells()]]), end="")
    return 130 if stop.is_set() else int(not total.is_complete)


if __name__ == "__main__":
    run_main(main)
