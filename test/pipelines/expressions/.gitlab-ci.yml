# Each job tests one property of rules:if.
variables:
  EMPTY: ""
  ZERO: "0"
  WORD: "false"
  OPERATORS: "a && (b || c)"
  HOTFIX: '/^hotfix\/\d+$/i'

.job:
  script: echo "ran $CI_JOB_NAME"

empty is not null:
  extends: .job
  rules:
    - if: $EMPTY != null && $EMPTY == "" && $UNSET == null && $UNSET != "" && $UNSET == $ABSENT

text is true:
  extends: .job
  rules:
    - if: $ZERO && $WORD && $OPERATORS == 'a && (b || c)'

and before or:
  extends: .job
  rules:
    - if: $ZERO || $EMPTY && $UNSET

patterns:
  extends: .job
  rules:
    - if: $CI_COMMIT_BRANCH =~ $HOTFIX && $WORD =~ /als/ && $UNSET !~ /.+/

re2 syntax:
  extends: .job
  rules:
    - if: $CI_COMMIT_BRANCH =~ /(?i)\Ahotfix\/[[:digit:]]+\z/

all false:
  extends: .job
  rules:
    - if: $EMPTY
    - if: ($ZERO || $EMPTY) && $UNSET
    - if: $CI_COMMIT_BRANCH =~ /^hotfix/
    - if: $WORD =~ /$WORD/
    - if: $WORD == "$WORD"
    - if: $ZERO == "00"

port:
  extends: .job
  parallel:
    matrix:
      - SYSTEM: [linux, plan9]
  rules:
    - if: $SYSTEM == "plan9"
      when: never
    - when: on_success
