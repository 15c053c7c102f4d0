spec:
  inputs:
    part:
    mirrors: { type: number, default: 2 }
---
include:
  - local: ci/check.yml
    inputs:
      part: $[[ inputs.part ]]
      optional: true
      after: [check core]

upload:
  stage: deploy
  parallel: $[[ inputs.mirrors ]]
  script: echo "mirror $CI_NODE_INDEX of $[[ inputs.mirrors ]]"
