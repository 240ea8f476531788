# Runs Wrack's own tests. The templates for testing your system with Wrack are in ci/github.
name: test
on:
  push:
  pull_request:
  workflow_call:
    inputs:
      all:
        description: Run ci/test.sh with --all instead of --ci
        type: boolean
        default: false
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.all && 360 || 150 }}
    steps:
      - uses: actions/checkout@v7
        with:
          # The compatibility tests read earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Free disk space for the builds
        run: |
          sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/dotnet /usr/share/swift \
            /opt/hostedtoolcache/CodeQL
          df -h .
      - name: Allow ordinary users to create namespaces
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install micromamba, which fetches cargo-deny and the programs with known bugs
        uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      # Debian 12's Node.js is too old for ESLint, so the container gets this one.
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # The tests expect Debian 12's packages, and the Slurm test needs root. The container is started here, because
      # with `container:` the steps above could not prepare the host.
      #   --privileged   allows namespaces and ptrace
      #   --init         reaps orphans, since tests check that no process is left behind
      #   /tmp, /var/tmp are volumes, because an overlay cannot keep its changes on Docker's own overlay
      #   CI=true        installs missing programs, and turns a skipped test into a failure
      - name: Run the tests
        env:
          TIER: ${{ inputs.all && '--all' || '--ci' }}
        run: |
          docker run --rm --privileged --init --shm-size 2g --env CI=true --env TIER \
            --volume /tmp --volume /var/tmp \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --volume "$(dirname "$(dirname "$(command -v node)")"):/opt/node:ro" \
            --volume "$PWD:/src/wrack" --workdir /src/wrack \
            rust:1.100-bookworm bash -euc '
              git config --system safe.directory "*"
              export PATH=/opt/node/bin:$PATH
              rustup component add clippy rustfmt
              bash ci/test.sh "$TIER"
            '
      - name: Make the logs readable
        if: ${{ always() }}
        run: if [ -d target/artifacts ]; then sudo chmod -R a+rX target/artifacts; fi
      - uses: actions/upload-artifact@v7
        if: ${{ always() }}
        with:
          name: logs-and-reports
          path: target/artifacts
          retention-days: 14
