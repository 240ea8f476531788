# Hooks for pre-commit. Copy this file to .pre-commit-hooks.yaml at the root of a repository that other
# projects use, or copy the hooks into a configuration with `repo: local`. They need `wrack` on the path, and
# .wrack in .gitignore. With `repo: local`, pre-commit can also install Wrack: in each hook, replace
# `language: system` by
#
#   language: python
#   additional_dependencies: ["wrack @ https://packages.example.com/wrack-0.6.0-py3-none-manylinux_2_28_x86_64.whl#sha256=CHECKSUM"]
- id: wrack-run
  name: all variants of changed scenarios, one seed
  entry: wrack run --variant all --keep none --out .wrack/pre-commit
  language: system
  files: ^scenarios/.*\.toml$
  require_serial: true
- id: wrack-determinism
  name: determinism of changed scenarios
  entry: wrack verify-determinism
  language: system
  files: ^scenarios/.*\.toml$
  require_serial: true
  stages: [pre-push]
