# The build fails on every branch but main.
.job:
  script: echo "ran $CI_JOB_NAME"

compile:
  stage: build
  script:
    - export LOCAL=script
    - test "$CI_COMMIT_BRANCH" = main || (exit 4)
    - echo "finished $CI_JOB_NAME"
  after_script:
    - echo "status=$CI_JOB_STATUS local=[$LOCAL]"
    - exit 9

style:
  extends: .job
  stage: build
  allow_failure: true
  before_script: [exit 5]
  after_script:
    - echo "status=$CI_JOB_STATUS"

unit: { extends: .job }

diagnose: { extends: .job, needs: [compile], when: on_failure }

after style: { extends: .job, needs: [style] }

fix style: { extends: .job, needs: [style], when: on_failure }

send diagnosis: { extends: .job, stage: deploy, needs: [diagnose] }

revert: { extends: .job, stage: deploy, needs: [compile, unit], when: on_failure }

alert: { extends: .job, stage: deploy, when: on_failure }

collect: { extends: .job, stage: deploy, needs: [unit, diagnose], when: always }

ship: { extends: .job, stage: deploy, when: manual }

clean: { extends: .job, stage: .post, when: always }
