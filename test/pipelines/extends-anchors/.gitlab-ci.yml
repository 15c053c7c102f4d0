# The same templates are reused in different ways.
default:
  before_script:
    - echo "default setup for $CI_JOB_NAME"

.base: &base
  variables: { COLOR: red, SIZE: small }
  script:
    - echo "color=[$COLOR] size=[$SIZE] shape=[$SHAPE]"

.blue:
  extends: .base
  variables: { COLOR: blue }

.round:
  variables: { COLOR: green, SHAPE: round }
  before_script:
    - echo "round setup for $CI_JOB_NAME"

.disabled:
  rules:
    - when: never

.steps: &steps
  - STEPS=one
  - STEPS="$STEPS two"

deep:
  extends: [.round, .blue]
  variables: { SIZE: large }

diamond:
  extends: [.blue, .base]

shallow:
  <<: *base
  variables: { SHAPE: square }

removed:
  extends: [.base, .disabled]
  variables: null
  rules: null

replaced:
  extends: deep
  script:
    - *steps
    - echo "$STEPS $SIZE"

disabled:
  extends: [.base, .disabled]
