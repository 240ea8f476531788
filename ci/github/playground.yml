# Builds the playground and publishes it with GitHub Pages, where it replaces the repository's whole site.
# Copy this file to .github/workflows/playground.yml of Wrack's repository, choose "GitHub Actions" as the source under
# Settings > Pages, and start the workflow:
#
#   gh workflow run playground
name: playground
on:
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: pages
jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup default 1.100 && rustup target add wasm32-unknown-unknown
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: bash tools/playground.sh target/site/index.html
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site
  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v5
