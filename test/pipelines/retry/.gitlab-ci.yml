# Every attempt exits with 7, or with 8 if it finds a file of an earlier attempt.
default:
  retry: 2

.job:
  script:
    - test ! -e leftover || exit 8
    - touch leftover
    - exit 7

inherited: { extends: .job, allow_failure: true }

disabled: { extends: .job, retry: 0 }

other reason:
  extends: .job
  retry: { max: 2, when: runner_system_failure }

other code:
  extends: .job
  retry: { max: 2, exit_codes: 75 }

code matches:
  extends: .job
  retry: { max: 1, when: runner_system_failure, exit_codes: [7, 75] }

reason matches:
  extends: .job
  retry: { max: 1, when: [script_failure], exit_codes: 75 }

report:
  stage: deploy
  when: on_failure
  script: echo "ran $CI_JOB_NAME"
