# What the parent forwarded is a pipeline variable here, so it goes further only on request.
keep:
  trigger: { include: ci/show.yml, strategy: depend }

pass on:
  extends: keep
  trigger:
    forward: { pipeline_variables: true }
