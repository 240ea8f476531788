# Distributes a sweep over several machines, merges the shards, and runs the gate on them. The artifact wrack-gate has the
# gate's reports, including JUnit and SARIF. Copy this file to .github/workflows/wrack-sweep.yml and call it
# from another workflow. The repository must contain Wrack's ci/ folder.
name: wrack sweep
on:
  workflow_call:
    inputs:
      scenarios:
        description: Scenario files or folders; by default `scenarios`, or the general search of the system
        type: string
        default: ""
      system:
        description: The system file, to test real programs; optional
        type: string
        default: ""
      seeds:
        description: Range of seeds A..B, without B; by default 0..1000, or as many as the time allows
        type: string
        default: ""
      time-limit:
        description: The time of each shard, such as 10m; optional
        type: string
        default: ""
      policy:
        description: The policy file; optional
        type: string
        default: ""
      baseline:
        description: The baseline file; optional
        type: string
        default: ""
      code-scanning:
        description: Whether to upload the findings to code scanning. The caller must grant the permission to write security-events
        type: boolean
        default: false
      shards:
        description: Number of machines
        type: number
        default: 4
      package:
        description: The wheel to install, with its checksum
        type: string
        default: https://packages.example.com/wrack-0.6.0-py3-none-manylinux_2_28_x86_64.whl#sha256=CHECKSUM
      install:
        description: The command that installs wrack
        type: string
        default: pipx install --force "$WRACK_PACKAGE"
env:
  WRACK_PACKAGE: ${{ inputs.package }}
  SYSTEM: ${{ inputs.system }}
jobs:
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions: {}
    outputs:
      shards: ${{ steps.plan.outputs.shards }}
    steps:
      - id: plan
        env:
          SHARDS: ${{ inputs.shards }}
        run: |
          if [ "$SHARDS" -lt 1 ] || [ "$SHARDS" -gt 256 ]; then
            echo "::error::shards must be from 1 to 256, the maximum number of jobs in a matrix"
            exit 64
          fi
          echo "shards=[$(seq -s, "$SHARDS")]" >> "$GITHUB_OUTPUT"
  shard:
    needs: plan
    runs-on: ubuntu-latest
    timeout-minutes: 120
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.plan.outputs.shards) }}
    steps:
      - uses: actions/checkout@v7
      - run: ${{ inputs.install }}
      - name: Allow the namespaces of running systems
        if: ${{ runner.environment == 'github-hosted' }}
        run: sudo sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0
      - env:
          SCENARIOS: ${{ inputs.scenarios }}
          SEEDS: ${{ inputs.seeds }}
          TIME_LIMIT: ${{ inputs.time-limit }}
          SHARD: ${{ matrix.shard }}
          SHARDS: ${{ inputs.shards }}
        run: bash ci/shard.sh "$SHARD" "$SHARDS"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: wrack-shard-${{ matrix.shard }}
          path: wrack-shards
          # A job that runs again replaces its result.
          overwrite: true
  # This job inherits the caller's permissions, because only code scanning needs more than read access.
  merge:
    needs: shard
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: ${{ inputs.install }}
      - name: Allow the namespaces of running systems
        if: ${{ runner.environment == 'github-hosted' }}
        run: sudo sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/download-artifact@v8
        with:
          pattern: wrack-shard-*
          path: wrack-shards
          # Each artifact contains a folder with the number of its shard.
          merge-multiple: true
      - name: Merge the shards and run the gate
        env:
          POLICY: ${{ inputs.policy }}
          BASELINE: ${{ inputs.baseline }}
          SHARDS_RESULT: ${{ needs.shard.result }}
        run: |
          code=0
          bash ci/merge.sh || code=$?
          # A shard that failed in a repeated job may have left the artifact of its earlier attempt.
          if [ "$SHARDS_RESULT" != success ] && [ "$code" -eq 0 ]; then
            echo "::error::a shard did not finish: see its log, and run it again"
            code=2
          fi
          if [ -f wrack-gate/annotations.txt ]; then cat wrack-gate/annotations.txt; fi
          if [ -f wrack-gate/summary.md ]; then cat wrack-gate/summary.md >> "$GITHUB_STEP_SUMMARY"; fi
          exit "$code"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: wrack-merged
          path: wrack-merged
          overwrite: true
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: wrack-gate
          path: wrack-gate
          overwrite: true
      - uses: github/codeql-action/upload-sarif@v4
        if: ${{ !cancelled() && inputs.code-scanning && hashFiles('wrack-gate/wrack.sarif') != '' }}
        with:
          sarif_file: wrack-gate/wrack.sarif
          category: wrack-sweep
