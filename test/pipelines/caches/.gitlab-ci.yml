# Each job shows who wrote its caches and then writes its own name to them.
default:
  cache: &packages
    key: packages-$CI_COMMIT_REF_SLUG
    paths: [packages/]

.job:
  script:
    - mkdir -p packages tools
    - touch packages/writer tools/writer
    - echo "packages=[$(cat packages/writer)] tools=[$(cat tools/writer)]"
    - echo "$CI_JOB_NAME" | tee packages/writer > tools/writer
    - exit "${CODE:-0}"

fill:
  extends: .job
  stage: build
  cache:
    - *packages
    - &tools
      key: { files: [tools.txt], prefix: linux }
      paths: [tools/]

crash:
  extends: .job
  stage: build
  allow_failure: true
  variables: { CODE: "1" }
  cache:
    - { key: unsaved, paths: [packages/] }
    - { key: saved, paths: [packages/], when: always }

pull:
  extends: .job
  variables: { POLICY: pull }
  cache:
    - { <<: *packages, policy: $POLICY }
    - { <<: *tools, policy: pull }

fall back:
  extends: .job
  cache:
    - key: absent
      fallback_keys: [unsaved, saved, packages-main]
      paths: [packages/]
      policy: pull
    - key: { files: [tools.txt], prefix: bsd }
      paths: [tools/]
      policy: pull

disabled: { extends: .job, cache: [] }

inherited: { extends: .job, stage: deploy }

push:
  extends: .job
  stage: deploy
  cache: { <<: *tools, policy: push }

last:
  extends: .job
  stage: .post
  cache: [*packages, *tools]
