# One template is included directly and, for tags, through another file.
include:
  - local: ci/check.yml
    inputs: { part: core, stage: build }
  - local: ci/release.yml
    inputs: { part: installer }
    rules:
      - if: $CI_COMMIT_BRANCH
        when: never
      - exists: [ci/check.yml]
  - local: ci/unwanted.yml
    rules:
      - if: $FROM_FILE == "set"
      - exists: [absent.txt]

variables:
  FROM_FILE: set
