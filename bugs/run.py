"""Searches for the real bugs of list.toml, and prints a table. See bugs/README.md.

Words after `--` go to `wrack sweep`.
"""

import argparse
import signal
import sys
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from threading import Event

import known
from known import Bug, Subject
from packages import CACHE, Failure, install, run_main
from search import SEEDS, Outcome, Search, program
from table import Row, effort, table


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)

    def option(name: str, default: object, meaning: str) -> None:
        shown = f"{meaning} (%(default)s)"
        parser.add_argument(name, type=type(default), default=default, help=shown)

    parser.add_argument("names", nargs="*", metavar="NAME", help="a bug; by default all known ones")
    parser.add_argument("--blind", action="store_true", help="the blind bugs in their place")
    parser.add_argument("--install", action="store_true", help="only install, and name the folders")
    option("--wrack", "wrack", "the program")
    option("--searches", 3, "searches for each bug")
    option("--first-seed", 0, f"of the first search; each further one begins {SEEDS} later")
    option("--budget", 300.0, "seconds of processor time for each search")
    option("--control-budget", 300.0, "the same for each control; 0 leaves them out")
    option("--jobs", 1, "searches side by side")
    option("--results", Path("wrack-bugs"), "folder of finished searches")
    option("--cache", CACHE, "folder of packages")
    option("--list", known.HERE / "list.toml", "the list of bugs")
    end = words.index("--") if "--" in words else len(words)
    options = parser.parse_intermixed_args(words[:end])
    options.flags = tuple(words[end + 1 :])
    options.seeds = [options.first_seed + index * SEEDS for index in range(options.searches)]
    if min(options.searches, options.jobs, options.budget) <= 0 or options.first_seed < 0:
        parser.error("--searches, --jobs and --budget must be above 0, and --first-seed not below")
    return options


def chosen(options: argparse.Namespace) -> list[Bug]:
    bugs = {bug.name: bug for bug in known.read(options.list.resolve())}
    if unknown := [name for name in options.names if name not in bugs]:
        raise Failure(f"there is no bug {unknown[0]}: choose from {', '.join(bugs)}")
    usual = [name for name, bug in bugs.items() if bug.is_blind == options.blind]
    return [bugs[name] for name in dict.fromkeys(options.names or usual)]


def install_all(bugs: list[Bug], cache: Path) -> dict[Subject, Path]:
    folders = {}
    for bug in bugs:
        for label, subject in ((bug.name, bug.subject), (f"{bug.name}, control", bug.control)):
            if subject:
                folders[subject] = install(subject.packages, cache.resolve())
                print(f"{label}: packages in {folders[subject]}", file=sys.stderr)
    return folders


def measure(bugs: list[Bug], options: argparse.Namespace, stop: Event) -> list[Row]:
    wrack = program(options.wrack)
    folders = install_all(bugs, options.cache)
    # From here on, a signal lets the sweeps end in order.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.set())

    def search(bug: Bug, subject: Subject, seed: int) -> Outcome:
        if stop.is_set():
            return Outcome()
        is_control = subject is bug.control
        name = f"{bug.name}/{'control' if is_control else 'search'}-{seed}"
        outcome = Search(
            wrack=wrack,
            flags=options.flags,
            system=subject.system,
            packages=folders[subject],
            codes=bug.codes,
            says=bug.says,
            first_seed=seed,
            budget_s=options.control_budget if is_control else options.budget,
            folder=options.results.resolve() / name,
        ).outcome(stop)
        found = f"{outcome.code} with seed {outcome.seed}" if outcome.code else "not found"
        if not stop.is_set():
            print(f"{name}: {outcome.error or found}; {effort(outcome)}", file=sys.stderr)
        return outcome

    with ThreadPoolExecutor(options.jobs) as pool:
        # Seed by seed, so that a benchmark that is stopped has tried every bug.
        searches = [[pool.submit(search, b, b.subject, at) for b in bugs] for at in options.seeds]
        controls: list[Future[Outcome] | None] = [
            pool.submit(search, bug, bug.control, options.first_seed)
            if bug.control and options.control_budget > 0
            else None
            for bug in bugs
        ]
    return [
        Row(bug, [one.result() for one in own], control.result() if control else None)
        for bug, control, *own in zip(bugs, controls, *searches, strict=True)
    ]


def main() -> int:
    options, stop = parse(sys.argv[1:]), Event()
    if options.install:
        install_all(chosen(options), options.cache)
        return 0
    rows = measure(chosen(options), options, stop)
    if stop.is_set():
        print("interrupted: the same command continues", file=sys.stderr)
        return 130
    print(table(rows, options.seeds), end="")
    return int(any(one and one.error for row in rows for one in (*row.searches, row.control)))


if __name__ == "__main__":
    run_main(main)
