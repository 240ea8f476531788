"""Runs one scenario on real etcd and on the reference Raft, and prints both sets of results."""

import argparse
import csv
import json
import subprocess
import sys
from collections import defaultdict
from datetime import date, timedelta
from pathlib import Path
from statistics import mean, median, quantiles

HERE = Path(__file__).resolve().parent
REGIONS = ["east", "west", "europe"]
# Latency is measured after the start and before the crash.
CALM_NS = range(3 * 10**9, 9 * 10**9)


def output_of(*command: str | Path) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(done.stdout + done.stderr)
    return done.stdout


def etcd_options(seed: int) -> list[str | Path]:
    # All seeds share one startup, in which etcd picks its election timeouts. The date varies them.
    day = date(2025, 1, 1) + timedelta(days=seed)
    # Stalls in memory can be turned off, unlike stalls at system calls.
    settings = ["--set", f'system.date="{day}"', "--set", "phases.stalls=0%"]
    return ["--system", HERE / "etcd.toml", *settings]


def p99(values: list[float]) -> float:
    return quantiles(values, n=100, method="inclusive")[98]


def measure(wrack: str, folder: Path, seeds: int, system: str) -> dict[str, float]:
    """Returns each metric in milliseconds."""
    latencies = defaultdict(list)
    unstalled = defaultdict(list)
    failovers = []
    for seed in range(seeds):
        options = etcd_options(seed) if system == "etcd" else []
        output_of(wrack, "run", HERE / "scenario.toml", f"--seed={seed}", "--out", folder, *options)
        [result] = folder.glob(f"**/reference/{seed}/result.json")
        [failover] = json.loads(result.read_text())["slos"]
        failovers.append(failover["measured"]["number"] / 1e6)
        logs = result.parent.glob("members/*.log")
        has_stalls = any("wrack: etcd stalls" in log.read_text() for log in logs)
        for row in csv.DictReader(output_of(wrack, "export", "csv", result.parent).splitlines()):
            if row["function"] == "write" and int(row["invoked_ns"]) in CALM_NS:
                took_ms = int(row["took_ns"]) / 1e6
                latencies[row["region"]].append(took_ms)
                if not has_stalls:
                    unstalled[row["region"]].append(took_ms)
    metrics = {}
    for region in REGIONS:
        metrics[f"median write latency, {region}"] = median(latencies[region])
        metrics[f"p99 write latency, {region}"] = p99(latencies[region])
        if unstalled:
            metrics[f"p99 in seeds without stalls, {region}"] = p99(unstalled[region])
    metrics["shortest failover time"] = min(failovers)
    metrics["median failover time"] = median(failovers)
    metrics["mean failover time"] = mean(failovers)
    metrics["longest failover time"] = max(failovers)
    return metrics


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("wrack", help="the path of the program")
    parser.add_argument("folder", type=Path, help="where the results are stored")
    parser.add_argument("seeds", type=int, help="the number of seeds")
    parser.add_argument("--json", action="store_true", help="print JSON instead of a table")
    arguments = parser.parse_args()
    results = {
        name: measure(arguments.wrack, arguments.folder / name, arguments.seeds, name)
        for name in ["etcd", "raft"]
    }
    if arguments.json:
        print(json.dumps(results))
        return
    print("| metric | etcd | reference Raft | difference |\n|---|---|---|---|")
    for metric, etcd in results["etcd"].items():
        raft = results["raft"][metric]
        print(f"| {metric} | {etcd:,.0f} ms | {raft:,.0f} ms | {raft / etcd - 1:+.0%} |")


if __name__ == "__main__":
    main()
