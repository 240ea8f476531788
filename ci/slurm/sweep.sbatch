#!/usr/bin/env bash
# One job for each shard of a sweep; see ci/slurm/submit.sh.
#SBATCH --job-name=wrack-sweep
#SBATCH --cpus-per-task=1
#SBATCH --output=wrack-sweep-%A-%a.log
#SBATCH --requeue
set -euo pipefail
# SLURM_ARRAY_TASK_COUNT would be wrong here: it is 1 if a single shard is submitted again.
: "${SHARDS:?the number of shards}" "${CI_FOLDER:?the folder of shard.sh}"
JOBS=${SLURM_CPUS_PER_TASK:-1} exec bash "$CI_FOLDER/shard.sh" "$SLURM_ARRAY_TASK_ID" "$SHARDS"
