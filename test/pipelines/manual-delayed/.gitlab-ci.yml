# Branches deploy to a review environment; tags wait for approval.
.job:
  script: echo "ran $CI_JOB_NAME"

preview: { extends: .job, stage: build, when: manual }

warm up: { extends: .job, stage: build, when: delayed, start_in: 1 second }

inspect: { extends: .job, needs: [preview] }

record: { extends: .job, needs: [preview, warm up], when: always }

approve:
  extends: .job
  rules:
    - if: $CI_COMMIT_TAG
      when: manual

deploy:
  stage: deploy
  variables:
    SITE: $CI_COMMIT_REF_SLUG
  resource_group: site-$CI_COMMIT_REF_SLUG
  environment:
    name: review/$SITE
    url: https://$CI_COMMIT_REF_SLUG.example.org
    deployment_tier: testing
    on_stop: stop
  script: echo "$CI_ENVIRONMENT_ACTION $CI_ENVIRONMENT_NAME $CI_ENVIRONMENT_TIER $CI_ENVIRONMENT_URL"

stop:
  extends: .job
  stage: deploy
  needs: []
  when: manual
  environment:
    name: review/$SITE
    action: stop
  variables:
    SITE: $CI_COMMIT_REF_SLUG

canary:
  stage: deploy
  needs: [record]
  environment: { name: staging, action: verify }
  script: echo "$CI_ENVIRONMENT_ACTION $CI_ENVIRONMENT_SLUG"
  rules:
    - if: $CI_COMMIT_TAG
      when: delayed
      start_in: 1 second

audit:
  extends: .job
  stage: deploy
  needs: [approve]
  rules:
    - if: $CI_COMMIT_TAG
      when: always

unlock:
  extends: .job
  stage: .post
  when: always
  resource_group: site-$CI_COMMIT_REF_SLUG
