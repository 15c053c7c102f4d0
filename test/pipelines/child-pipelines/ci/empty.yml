# The source of a child is always parent_pipeline.
nightly:
  script: exit 0
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
