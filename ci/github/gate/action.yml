name: wrack gate
description: CI gate that runs scenarios and fails on new problems
inputs:
  scenarios:
    description: Scenario files or folders, separated by spaces
    default: scenarios
  policy:
    description: The policy file; optional
    default: ""
  baseline:
    description: The baseline file; optional
    default: ""
  out:
    description: The folder for reports
    default: wrack-gate
  package:
    description: The wheel to install, with its checksum; optional
    default: ""
  wrack:
    description: The wrack command
    default: wrack
outputs:
  code:
    description: The exit code of the gate
    value: ${{ steps.gate.outputs.code }}
runs:
  using: composite
  steps:
    # This fails in a job's container. Designs run all the same, and for a system Wrack names the remedy.
    - name: Allow the namespaces of running systems
      if: ${{ runner.os == 'Linux' && runner.environment == 'github-hosted' }}
      shell: bash
      run: sudo sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0 || true
    - id: gate
      shell: bash
      env:
        SCENARIOS: ${{ inputs.scenarios }}
        POLICY: ${{ inputs.policy }}
        BASELINE: ${{ inputs.baseline }}
        OUT: ${{ inputs.out }}
        PACKAGE: ${{ inputs.package }}
        WRACK: ${{ inputs.wrack }}
      run: |
        set -uo pipefail
        [ -z "$PACKAGE" ] || pipx install --force "$PACKAGE"
        words=(--out "$OUT")
        [ -z "$POLICY" ] || words+=(--policy "$POLICY")
        [ -z "$BASELINE" ] || words+=(--baseline "$BASELINE")
        code=0
        "$WRACK" gate $SCENARIOS "${words[@]}" || code=$?
        echo "code=$code" >> "$GITHUB_OUTPUT"
        if [ -f "$OUT/annotations.txt" ]; then cat "$OUT/annotations.txt"; fi
        if [ -f "$OUT/summary.md" ]; then cat "$OUT/summary.md" >> "$GITHUB_STEP_SUMMARY"; fi
        exit "$code"
