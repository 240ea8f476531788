# Gate and sweep for GitLab: `include` this file, or copy it into .gitlab-ci.yml. The repository must contain
# Wrack's ci/ folder.
# Jobs with running systems need a privileged runner, such as those for Linux on GitLab.com. Your own needs `privileged = true`
# in [runners.docker] or [runners.kubernetes] of its config.toml.
stages: [test, merge]

variables:
  # The wheel that all jobs install, with its checksum. Build it with Wrack's ci/package.sh, and put it on your server.
  WRACK_PACKAGE: https://packages.example.com/wrack-0.6.0-py3-none-manylinux_2_28_x86_64.whl#sha256=CHECKSUM
  # What the shards test: by default the folder `scenarios`, or else the general search of the system file in SYSTEM.
  SCENARIOS: ""
  SYSTEM: ""
  # The budget: a range of seeds (0..1000 by default), or the time of each shard, such as 10m.
  SEEDS: ""
  TIME_LIMIT: ""
  POLICY: ci/gate.toml
  # The baseline of the merged shards. The job wrack:gate runs fewer seeds, so it has its own.
  BASELINE: ""
  QUICK_BASELINE: ""

.wrack:
  image: python:3.13
  before_script:
    - pip install "$WRACK_PACKAGE"

wrack:gate:
  extends: .wrack
  stage: test
  script:
    - wrack gate ${SCENARIOS:-scenarios} --policy "$POLICY" ${QUICK_BASELINE:+--baseline "$QUICK_BASELINE"} --out wrack-gate
  artifacts:
    when: always
    paths: [wrack-gate]
    reports:
      junit: wrack-gate/junit.xml
      codequality: wrack-gate/gl-code-quality.json

wrack:shard:
  extends: .wrack
  stage: test
  parallel: 4
  # Only failures of the runner are retried, never verdicts.
  retry:
    max: 1
    when: [runner_system_failure, stuck_or_timeout_failure]
  script:
    - bash ci/shard.sh "$CI_NODE_INDEX" "$CI_NODE_TOTAL"
  artifacts:
    when: always
    paths: [wrack-shards]

# Merges the shards, and runs the gate on all their seeds.
wrack:merge:
  extends: .wrack
  stage: merge
  needs: ["wrack:shard"]
  when: always
  script:
    - bash ci/merge.sh
  artifacts:
    when: always
    paths: [wrack-merged, wrack-gate]
    reports:
      junit: wrack-gate/junit.xml
      codequality: wrack-gate/gl-code-quality.json

# Runs the regressions and the search of the system of a compose file, if the variable SYSTEM names its description.
# Without a builder, each service needs an `image` in a registry.
wrack:compose:
  extends: .wrack
  stage: test
  rules:
    - if: $SYSTEM
  script:
    - wrack gate --system "$SYSTEM" ${SYSTEM_SEEDS:+--seeds "$SYSTEM_SEEDS"} --out wrack-search
  artifacts:
    when: always
    paths: [wrack-search]
    reports:
      junit: wrack-search/junit.xml
      codequality: wrack-search/gl-code-quality.json
