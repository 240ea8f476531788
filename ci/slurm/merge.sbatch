#!/usr/bin/env bash
# Merges all shards into one sweep, and runs the gate on it; see ci/slurm/submit.sh.
#SBATCH --job-name=wrack-merge
#SBATCH --cpus-per-task=1
#SBATCH --output=wrack-merge-%j.log
set -euo pipefail
: "${CI_FOLDER:?the folder of merge.sh}"
JOBS=${SLURM_CPUS_PER_TASK:-1} exec bash "$CI_FOLDER/merge.sh"
