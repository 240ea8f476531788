#!/usr/bin/env bash
# Submits a sweep as an array of jobs, and a job that then merges the shards and runs the gate. Waits for the gate and
# returns its exit code. To repeat lost shards, list them in ARRAY; the others stay unchanged.
#
# usage: ci/slurm/submit.sh N [ARRAY]     ARRAY in the notation of Slurm, such as 3,7; by default 1-N
# environment: as ci/shard.sh and ci/merge.sh; OUT must be on a file system that all nodes share
set -euo pipefail
CI_FOLDER=$(cd "$(dirname "$0")/.." && pwd)
SHARDS=$1
export CI_FOLDER SHARDS
if [ $# -lt 2 ]; then
    # The merge also runs if the array is cancelled before it starts. It must not pass on an earlier build's results.
    mkdir -p "${OUT:-wrack-shards}"
    for shard in $(seq "$SHARDS"); do touch "${OUT:-wrack-shards}/unfinished-$shard"; done
fi
array=$(sbatch --parsable --array="${2:-1-$SHARDS}" "$CI_FOLDER/slurm/sweep.sbatch")
sbatch --wait --dependency="afterany:$array" "$CI_FOLDER/slurm/merge.sbatch"
