# Runs ci/test.sh --all every night, and on request.
name: nightly
on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  all:
    uses: ./.github/workflows/test.yml
    with:
      all: true
