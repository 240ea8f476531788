#!/usr/bin/env bash
# Runs the sweep in sweep.yaml and then the merge and the gate in merge.yaml, in kubectl's current namespace. Exits with 1
# as soon as either Job fails. `kubectl wait --for=condition=complete` would wait for a failed Job until its timeout.
#
# usage: ci/kubernetes/run.sh
set -euo pipefail
here=$(dirname "$0")

# run_job NAME LINES: runs a Job until it ends or reaches its deadline, and prints the last lines of each pod.
run_job() {
    local job=wrack-$1 conditions errors=0
    kubectl apply --filename "$here/$1.yaml"
    while true; do
        if conditions=$(kubectl get job "$job" --output 'jsonpath={.status.conditions[?(@.status=="True")].type}'); then
            errors=0
        elif ((++errors == 6)); then
            exit 1
        fi
        case " $conditions " in *" Complete "* | *" Failed "*) break ;; esac
        sleep 10
    done
    kubectl logs --selector "job-name=$job" --tail="$2" || true
    if [[ " $conditions " == *" Failed "* ]]; then
        echo "the Job $job failed: see the log above, and \`kubectl describe job $job\`" >&2
        exit 1
    fi
}

# Applying a finished Job again starts nothing, and it would still report the outcome of the earlier build.
kubectl delete job wrack-sweep wrack-merge --ignore-not-found --cascade=foreground
run_job sweep 20
run_job merge -1
