spec:
  inputs:
    part: { regex: "^[a-z]+$" }
    stage: { default: test, options: [build, test] }
    optional: { type: boolean, default: false }
    after: { type: array, default: [] }
    target: { default: $CI_PROJECT_NAME }
---
check $[[ inputs.part ]]:
  stage: $[[ inputs.stage ]]
  allow_failure: $[[ inputs.optional ]]
  needs: $[[ inputs.after ]]
  script:
    - >-
      echo '$[[ inputs.part ]] on $[[ inputs.target | expand_vars ]],
      short $[[ inputs.part | truncate(0,2) ]], optional $[[ inputs.optional ]]'
