# Runs new seeds every night. Each finding that fails the gate gets one issue, with the command that replays it; later
# nights add comments.
# Copy this file to .github/workflows/wrack-nightly.yml, beside wrack-sweep.yml.
name: wrack nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      seeds: ${{ steps.plan.outputs.seeds }}
    steps:
      # Each night has its own seeds, which follow from the number of the workflow run.
      - id: plan
        env:
          RUN: ${{ github.run_number }}
        run: echo "seeds=$((RUN * 1000))..$((RUN * 1000 + 1000))" >> "$GITHUB_OUTPUT"
  sweep:
    needs: plan
    uses: ./.github/workflows/wrack-sweep.yml
    with:
      seeds: ${{ needs.plan.outputs.seeds }}
      # Set `system` to search real programs. To search for a fixed time, replace `seeds` with `time-limit`.
      system: ""
      policy: ci/gate.toml
      baseline: ""
  report:
    needs: sweep
    if: ${{ failure() }}
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      issues: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: wrack-gate
          path: wrack-gate
      - env:
          GH_TOKEN: ${{ github.token }}
        run: bash ci/issues.sh wrack-gate/gate.json
