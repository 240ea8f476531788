"""Runs each seed of faults.toml twice on systems in virtual time, and prints a table.

usage: runtimes.py WRACK FOLDER SEEDS [SYSTEM...]

The first run of each seed is alone, and gives the speed. The second one shares the machine with a
run on every other core. FOLDER must contain the stores that need a compiler: Store.class, store-go
and store-tokio, which is the example `store` of wrack-cluster.
"""

import collections
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
STORES = {
    "python": f"python3 {HERE}/store.py",
    "node": f"node {HERE}/store.js",
    "java": "java -cp {here} Store",
    "go": "{here}/store-go",
    "tokio": "{here}/store-tokio",
}
BUILT_IN = ["redis", "etcd", "postgresql", "mariadb-serializable"]
CLIENT = """[system.client]
url = "http://{address}:8080"
read = { request = "GET /{key}" }
write = { request = "PUT /{key}/{value}" }
"""


def run(system: str, out: Path, jobs: int) -> list[Path]:
    """Returns the folders of the results."""
    shutil.rmtree(out, ignore_errors=True)
    scenario = folder / f"{out.parent.name}-faults.toml"
    text = (HERE / "faults.toml").read_text()
    scenario.write_text(
        text.replace('"register"', '"transactions-lists"') if "mariadb" in system else text
    )
    words = [
        wrack,
        "run",
        str(scenario),
        "--system",
        system,
        "--time",
        "virtual",
        "--seeds",
        f"0..{seeds}",
    ]
    done = subprocess.run(
        [*words, "--jobs", str(jobs), "--keep", "all", "--out", out],
        capture_output=True,
        check=False,
    )
    results = sorted(path.parent for path in out.rglob("result.json"))
    if len(results) != int(seeds):
        sys.exit(done.stderr.decode())
    return results


def row(name: str) -> str:
    system = name
    if name in STORES:
        system = str(folder / f"{name}.toml")
        Path(system).write_text(f'[system]\nnodes = 1\ncommand = "{STORES[name]}"\n{CLIENT}')
    # One job uses one core. The CPU time of children would miss the programs that were killed.
    began = time.monotonic()
    alone = run(system, folder / name / "alone", 1)
    seconds = time.monotonic() - began
    beside = run(system, folder / name / "beside", os.cpu_count() or 1)
    results = [
        [json.loads((one / "result.json").read_text()) for one in runs] for runs in (alone, beside)
    ]
    histories = [[(one / "history.jsonl").read_bytes() for one in runs] for runs in (alone, beside)]
    pairs = zip(*results, *histories, strict=True)
    equal = sum(
        one["trace_hash"] == other["trace_hash"] and this == that
        for one, other, this, that in pairs
    )
    verdicts = collections.Counter(one["verdict"] for one in results[0])
    # A run with an anomaly is repeated.
    virtual = sum(
        one["phases"]["end_ns"] / 1e9 * (2 if one["verdict"] == "invalid" else 1)
        for one in results[0]
    )
    counts = ", ".join(f"{count} {verdict}" for verdict, count in verdicts.most_common())
    return f"| {name} | {equal} of {seeds} | {counts} | {virtual / seconds:.1f} |"


wrack, place, seeds, *names = sys.argv[1:]
folder = Path(place).resolve()
print("| system | equal | verdicts | virtual seconds per second |\n|---|---|---|---|")
for name in names or [*BUILT_IN, *STORES]:
    print(row(name), flush=True)
