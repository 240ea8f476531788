# Tests the system of a compose file: its kept regressions, and then the general search. Give the services that a pull
# request changes `pull_policy: build` if they also have an `image`: otherwise the published image is tested.
# Copy this file to .github/workflows/wrack-compose.yml. `wrack new compose.yaml` writes the description.
name: wrack compose
on: [pull_request]
permissions:
  contents: read
env:
  # The wheel to install, with its checksum. Build it with Wrack's ci/package.sh, and put it on your server.
  WRACK_PACKAGE: https://packages.example.com/wrack-0.6.0-py3-none-manylinux_2_28_x86_64.whl#sha256=CHECKSUM
  SYSTEM: system.toml
  TIME_LIMIT: 10m
jobs:
  search:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - name: Allow the namespaces of running systems
        if: ${{ runner.environment == 'github-hosted' }}
        run: sudo sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0
      - run: pipx install --force "$WRACK_PACKAGE"
      - name: Test
        run: wrack gate --system "$SYSTEM" --time-limit "$TIME_LIMIT" --out wrack-gate
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: wrack-results
          path: wrack-gate
