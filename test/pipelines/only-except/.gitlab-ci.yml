# A project from before rules existed.
.job:
  script: echo "ran $CI_JOB_NAME"

branches:
  extends: .job
  only: [branches]
  except: [schedules]

version pattern:
  extends: .job
  only: ['/^V\d+\./i']

partial name:
  extends: .job
  only: [mai, schedules]

review:
  extends: .job
  only: [merge_requests]

not main:
  extends: .job
  except: [main]

all keys:
  extends: .job
  only:
    refs: [main, merge_requests]
    variables: [$UNSET, $CI_PROJECT_NAME == "demo"]
    changes: [src/*.c]

any key:
  extends: .job
  except:
    refs: [tags]
    variables: [$CI_COMMIT_BRANCH == "main"]
