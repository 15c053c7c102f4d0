# Two jobs compute variables for the others.
version:
  stage: build
  script: printf 'VERSION=3.1\nOWNER=report\n' > version.env
  artifacts:
    reports: { dotenv: version.env }

channel:
  stage: build
  allow_failure: true
  script:
    - echo "CHANNEL=name=beta" > channel.env
    - exit 2
  artifacts:
    reports: { dotenv: channel.env }

.show:
  variables: { VERSION: none, FILE: app-$VERSION }
  script:
    - echo "version=$VERSION channel=[$CHANNEL] file=$FILE owner=$OWNER"
    - test ! -e version.env

by stage:
  extends: .show

by needs:
  extends: .show
  needs:
    - version
    - { job: channel, artifacts: false }

by dependencies:
  extends: .show
  dependencies: [channel]

no dependencies:
  extends: .show
  dependencies: []

indirect:
  extends: .show
  needs: [by needs]

by rule:
  extends: .show
  rules:
    - if: $CHANNEL
