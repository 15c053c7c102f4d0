break:
  script: exit 6
