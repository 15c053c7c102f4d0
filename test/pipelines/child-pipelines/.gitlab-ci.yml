# A push generates a child, the web form tests forwarding, and a schedule starts children that fail.
variables:
  GLOBAL: parent

.push:
  rules:
    - if: $CI_PIPELINE_SOURCE == "push"

.web:
  variables: { OWN: trigger }
  trigger: { include: ci/show.yml, strategy: depend }
  rules:
    - if: $CI_PIPELINE_SOURCE == "web"

.schedule:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"

generate:
  extends: .push
  stage: build
  script:
    - sed s/PART/engine/ ci/template.yml > generated.yml
    - echo "written by $CI_JOB_NAME" > note.txt
  artifacts:
    paths: [generated.yml, note.txt]

generated:
  extends: .push
  variables: { PARENT_ID: $CI_PIPELINE_ID }
  trigger:
    include:
      - { artifact: generated.yml, job: generate }
    strategy: depend

default forwarding:
  extends: .web

reversed forwarding:
  extends: .web
  trigger:
    forward: { yaml_variables: false, pipeline_variables: true }

not inherited:
  extends: .web
  inherit: { variables: false }

nested:
  extends: .web
  trigger: { include: ci/middle.yml }

detached:
  extends: .schedule
  trigger: { include: ci/break.yml }

attached:
  extends: .schedule
  trigger: { include: ci/break.yml, strategy: depend }

empty:
  extends: .schedule
  trigger: { include: ci/empty.yml }

after detached:
  extends: .schedule
  needs: [detached]
  script: echo "ran $CI_JOB_NAME"

after attached:
  extends: after detached
  needs: [attached]
