read PART:
  needs:
    - { pipeline: $PARENT_ID, job: generate }
  script: cat note.txt

clean PART:
  script: test ! -e note.txt
