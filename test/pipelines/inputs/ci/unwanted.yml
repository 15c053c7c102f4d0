unwanted:
  script: exit 1
