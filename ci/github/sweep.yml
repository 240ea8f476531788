# Distributes a sweep over several machines. Copy this file to .github/workflows/wrack-sweep.yml and call it
# from another workflow. The repository must contain Wrack's ci/ folder.
name: wrack sweep
on:
  workflow_call:
    inputs:
      scenarios:
        description: Scenario files or folders
        type: string
        default: scenarios
      seeds:
        description: Range of seeds A..B, without B
        type: string
        required: true
      shards:
        description: Number of machines
        type: number
        default: 4
      package:
        description: The wheel to install, with its checksum
        type: string
        default: https://packages.example.com/wrack-0.5.0-py3-none-manylinux_2_28_x86_64.whl#sha256=CHECKSUM
      install:
        description: The command that installs wrack
        type: string
        default: pipx install --force "$WRACK_PACKAGE"
permissions:
  contents: read
env:
  WRACK_PACKAGE: ${{ inputs.package }}
jobs:
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 5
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
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.plan.outputs.shards) }}
    steps:
      - uses: actions/checkout@v4
      - run: ${{ inputs.install }}
      - name: Allow the namespaces of running systems
        if: ${{ runner.environment == 'github-hosted' }}
        run: sudo sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0
      - env:
          SCENARIOS: ${{ inputs.scenarios }}
          SEEDS: ${{ inputs.seeds }}
          SHARD: ${{ matrix.shard }}
          SHARDS: ${{ inputs.shards }}
        run: bash ci/shard.sh "$SHARD" "$SHARDS"
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: wrack-shard-${{ matrix.shard }}
          path: wrack-shards
          # A job that runs again replaces its result.
          overwrite: true
  merge:
    needs: shard
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: ${{ inputs.install }}
      - uses: actions/download-artifact@v4
        with:
          pattern: wrack-shard-*
          path: wrack-shards
          # Each artifact contains a folder with the number of its shard.
          merge-multiple: true
      - run: |
          set -o pipefail
          bash ci/merge.sh | tee merged.txt
      - if: ${{ !cancelled() }}
        run: |
          { echo '```'; head --bytes=900K merged.txt; echo '```'; } >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: wrack-merged
          path: wrack-merged
          overwrite: true
