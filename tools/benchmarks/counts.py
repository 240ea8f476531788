"""Counts the work for one request to the shop, which does not depend on the machine's load.

It runs each build under callgrind, and prints the table of "Work for each request" in
docs/results/speed.md. Build with `--config profile.release.strip=false` to keep the symbols.
"""

import argparse
import re
import subprocess
import tempfile
from collections import Counter
from pathlib import Path

from performance import Rows, print_table, program

# The difference between two lengths leaves out the start of the program and the final reads.
SECONDS = (2, 12)
# The calls that are counted, by their caller and their callee. None of them can be inlined.
CALLS = {
    "events": ("", r"as wrack_sim::engine::nodes::Nodes>::on_"),
    "polls of tasks": (r"tasks::Executor>::poll", r"^<?wrack_parts::.*\{closure"),
    "allocations": (r"^(?!_?mi_)", r"^mi_\w*(malloc|zalloc|realloc)"),
}


def read_profile(text: str) -> Counter[str]:
    """Adds up the instructions and the calls in a file of callgrind."""
    counts: Counter[str] = Counter()
    caller = callee = ""
    for line in text.splitlines():
        key, _, value = line.partition("=")
        if key == "fn":
            caller = value
        elif key == "cfn":
            callee = value
        elif key == "calls":
            for name, (of_caller, of_callee) in CALLS.items():
                if re.search(of_caller, caller) and re.search(of_callee, callee):
                    counts[name] += int(value.split()[0])
        elif line.startswith("totals:"):
            counts["instructions"] = int(line.split()[1])
    return counts


def count(wrack: str, seconds: int, folder: Path) -> Counter[str]:
    profile = folder / "callgrind.out"
    valgrind = ["valgrind", "--tool=callgrind", "--compress-strings=no"]
    phases = [f"--set=phases.faults={seconds}s", "--set=phases.quiet=1s"]
    run = [wrack, "run", "architectures/shop", "--keep=none", "--jobs=1", *phases]
    words = [*valgrind, f"--callgrind-out-file={profile}", *run]
    output = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=True).stdout
    counts = read_profile(profile.read_text())
    counts["requests"] = int(re.findall(r"([\d,]+) operations", output)[0].replace(",", ""))
    return counts


def rows(builds: list[str], folder: Path) -> Rows:
    names = [*CALLS, "instructions"]
    yield ["build", *names]
    for wrack in builds:
        short, long = (count(wrack, seconds, folder) for seconds in SECONDS)
        added = long - short
        yield [wrack, *(f"{added[name] / added['requests']:,.1f}" for name in names)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("wrack", type=program, nargs="+")
    with tempfile.TemporaryDirectory() as folder:
        print_table("Work for each request", rows(parser.parse_args().wrack, Path(folder)))


if __name__ == "__main__":
    main()
