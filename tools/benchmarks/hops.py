"""Compares the CPU time of one hop in an architecture with that of one hop in `single-writer`.

usage: hops.py WRACK

A hop is a request with its response, so a run has half as many hops as messages.
"""

import json
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

REPEATS = 5
SERVICES = 9
COMMON = 'title = "t"\nstory = "s"\nhypothesis = "h"\nphases = { faults = "55s", quiet = "5s" }\n'
SINGLE_WRITER = """design.name = "single-writer"
[workload]
name = "register"
rate = "1000/s"
keys = 1000
arrivals = "poisson"
mix = { read = 1, write = 1 }
"""


def chain() -> str:
    """Services that each call the next one."""
    lines = ['workload.rate = "1000/s"']
    for number in range(1, SERVICES + 1):
        calls = f'["s{number + 1}"]' if number < SERVICES else "[]"
        lines.append(f'service.s{number} = {{ time = "1ms", workers = 64, calls = {calls} }}')
    return "\n".join(lines)


def cpu_seconds(wrack: Path, scenario: Path, keep: str) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [str(wrack), "run", scenario.name, "--keep", keep, "--jobs", "1", "--format", "json"]
    subprocess.run(command, cwd=scenario.parent, check=True, capture_output=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> None:
    wrack = Path(sys.argv[1]).resolve()
    texts = {"single-writer": SINGLE_WRITER, "architecture": chain()}
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        hops = {}
        for case, text in texts.items():
            (folder / f"{case}.toml").write_text(COMMON + text)
            cpu_seconds(wrack, folder / f"{case}.toml", "all")
            result = folder / "wrack-out" / case / "reference" / "0" / "result.json"
            hops[case] = json.loads(result.read_text())["messages"] / 2
        costs: dict[str, list[float]] = {case: [] for case in texts}
        for _ in range(REPEATS):
            for case in texts:
                costs[case].append(cpu_seconds(wrack, folder / f"{case}.toml", "none") / hops[case])
    for case in texts:
        print(f"{case}: {min(costs[case]) * 1e6:.2f} µs for each of {hops[case]:,.0f} hops")
    print(f"ratio: {min(costs['architecture']) / min(costs['single-writer']):.2f}")


if __name__ == "__main__":
    main()
