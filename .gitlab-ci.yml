# The steps of scripts/test side by side: `scripts/quorate pipeline run`. The machines need Node 20 or newer with npm.
stages: [install, check, test]

workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_OPEN_MERGE_REQUESTS
      when: never
    - when: always

variables:
  # Some tests need a short path that other users can enter.
  TMPDIR: /tmp
  # What the compilers and linters read. A job that lists its inputs is reused until they change (docs/guides/reuse.md).
  CODE: '** !**/*.md !docs'

default:
  interruptible: true
  cache: &packages
    key: { files: [package-lock.json] }
    paths: [node_modules]
    policy: pull

install:
  stage: install
  cache: { <<: *packages, policy: pull-push }
  script: sh scripts/install.sh

.check:
  stage: check
  script: scripts/test "$CI_JOB_NAME"

format: { extends: .check }
lint: { extends: .check }
types: { extends: .check, variables: { QUORATE_INPUTS: $CODE } }
unused: { extends: .check, variables: { QUORATE_INPUTS: $CODE } }
sim:
  extends: .check
  variables:
    QUORATE_INPUTS: package*.json scripts src node raft layers test/{sim,src,node,raft,support,run}

unit:
  stage: test
  parallel: 2
  script:
    - sh scripts/install.sh
    - export PATH="$PWD/node_modules/.bin:$PATH"
    - vitest run --project core:computing --project core:spawning --maxWorkers 1 --shard "$CI_NODE_INDEX/$CI_NODE_TOTAL"
      --reporter default --reporter junit --outputFile junit.xml
  artifacts:
    reports: { junit: junit.xml }

e2e:
  stage: test
  script: scripts/test e2e

# These need root, to install the programs that they use.
system:
  stage: test
  parallel:
    matrix:
      - STEP: [clusters, computing, slow, seeds]
  script: [scripts/test install, scripts/test "$STEP"]
  rules:
    - if: $CI_COMMIT_TAG || $CI_PIPELINE_SOURCE == "schedule"
    - when: manual
      allow_failure: true
