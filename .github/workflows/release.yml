# Builds packages of a new version for each platform and attaches them to the release with their checksums.
# To start it, push a tag with the version in Cargo.toml:
#
#   git tag v0.6.0 && git push origin v0.6.0
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  package:
    strategy:
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel]
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup default 1.100
      - name: the tag is the version
        run: test "$GITHUB_REF_NAME" = "v$(cargo pkgid --package wrack | sed 's/.*[#@]//')"
      - run: bash ci/package.sh
      - run: bash ci/packages-test.sh
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.machine }}
          path: target/packages
          if-no-files-found: error
  release:
    needs: package
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: packages
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          ADDRESS: ${{ github.server_url }}/${{ github.repository }}/releases/download/${{ github.ref_name }}
        run: |
          cat packages/*/SHA256SUMS > SHA256SUMS
          {
            echo "To pin this version, with its checksum, for the templates in \`ci/\`:"
            awk -v address="$ADDRESS" '/whl$/ { print "\n    " address "/" $2 "#sha256=" $1 }' SHA256SUMS
          } > notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md SHA256SUMS packages/*/wrack*
