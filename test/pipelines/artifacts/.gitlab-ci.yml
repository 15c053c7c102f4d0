# The last stage lists the files that it received.
produce:
  stage: build
  variables: { TOOLS: out/bin }
  script:
    - mkdir -p out/bin out/lib/deep out/logs/old
    - touch out/bin/.hidden out/bin/tool out/bin/tool.o out/lib/a.so out/lib/deep/b.so out/lib/c.a
    - touch out/logs/.new.txt out/logs/old/old.txt
    - chmod +x out/bin/tool
    - echo produce > origin.txt
  artifacts:
    paths: [$TOOLS/, "out/lib/**/*.so", "out/logs/*.txt", origin.txt, absent/]
    exclude: ["out/**/*.o"]

.failing:
  stage: build
  allow_failure: true
  script: exit 1
  after_script:
    - mkdir -p out
    - touch "out/$CI_JOB_NAME"
  artifacts:
    paths: [out/]

lost:
  extends: .failing

kept:
  extends: .failing
  artifacts: { when: on_failure }

passed:
  extends: kept
  allow_failure: false
  script: exit 0

amend:
  dependencies: [produce]
  script:
    - test -x out/bin/tool
    - echo amend > origin.txt
  artifacts:
    paths: [origin.txt]
    when: always

.list:
  stage: deploy
  script:
    - mkdir -p out
    - echo "origin=$(cat origin.txt)"
    - echo files $(find out -type f | LC_ALL=C sort) end

everything: { extends: .list }

nothing: { extends: .list, dependencies: [] }

narrowed: { extends: .list, needs: [produce, amend], dependencies: [amend] }
