# Signing exists only for tags.
.job:
  script: echo "ran $CI_JOB_NAME"

pack: { extends: .job, stage: build }

sign:
  extends: .job
  stage: build
  parallel: 2
  needs: [pack]
  rules:
    - if: $CI_COMMIT_TAG

verify:
  extends: .job
  needs:
    - { job: sign, optional: true }

publish:
  extends: .job
  stage: deploy
  needs: [pack]
  rules:
    - if: $CI_COMMIT_TAG
      needs: [verify]
    - if: $CI_COMMIT_BRANCH
