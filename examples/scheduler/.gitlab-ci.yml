# The archive of the client comes from: scripts/package client examples/scheduler
variables:
  TASKS: sh list-tasks.sh

tasks:
  image: node:26
  script:
    - npm install --no-save --no-audit --no-fund ./quorate-client-*.tgz
    - node scheduler.ts "$TASKS"
  artifacts:
    when: always
    paths: [results]
