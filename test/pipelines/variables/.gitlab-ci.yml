# Each level overrides one variable fewer than the level below it.
workflow:
  rules:
    - if: $CI_COMMIT_BRANCH
      variables: { B: workflow, C: workflow, D: workflow }

variables:
  A: { value: global, description: Only a pipeline variable overrides this one. }
  B: global
  C: global
  D: global
  LABEL: from-$D

precedence:
  variables: { C: job, D: job }
  script:
    - echo "$A $B $C $D"
    - echo "label=$LABEL"
  rules:
    - if: $B == "workflow" && $C == "job"
      variables: { D: rule }

.push:
  rules:
    - if: $CI_PIPELINE_SOURCE == "push"

expansion:
  extends: .push
  variables:
    OUTER: ${MIDDLE}-outer
    MIDDLE: $INNER-middle
    INNER: 7
    GAP: a${UNSET}b
    OUTPUT: $CI_PROJECT_DIR/out
  script:
    - echo "$OUTER $GAP $LABEL"
    - test "$OUTPUT" = "$CI_PROJECT_DIR/out"

literals:
  extends: .push
  variables:
    ESCAPED: $$A is $A
    RAW: { value: $A and $$A, expand: false }
    QUOTED: it's "quoted" `pwd` \n *
  script:
    - printf '%s\n' "escaped=$ESCAPED" "raw=$RAW" "quoted=$QUOTED"

isolated:
  extends: .push
  inherit: { variables: false }
  variables:
    OWN: own$A
  script: echo "[$A] [$OWN] [$CI_PROJECT_NAME]"
