# Jobs depend on which files changed and which exist.
variables:
  CHARTS: deploy/charts

.job:
  script: echo "ran $CI_JOB_NAME"

top level:
  extends: .job
  rules:
    - changes: ["*.md"]

sources:
  extends: .job
  rules:
    - changes:
        paths: ["src/**/*.{c,h}"]

charts:
  extends: .job
  rules:
    - changes: [$CHARTS/*]

all clauses:
  extends: .job
  rules:
    - if: $CI_COMMIT_BRANCH
      changes: ["guide/**/*"]
      exists: [absent.txt, "**/*.toml"]

missing files:
  extends: .job
  rules:
    - exists: ["*.toml"]
    - changes: ["**/*"]
      exists: [absent.txt]
