# The guide: docs/operations/pools/kubernetes.md.

# Of members and workers. Required: build it from the Dockerfile and push it to your registry.
image: ''
# Names of Secrets, which must exist in the namespaces of both members and workers.
imagePullSecrets: []
clusterDomain: cluster.local

members:
  count: 3
  # Each member on a node of its own.
  separateNodes: true
  # Evenly in at least three zones, so that the loss of one leaves a majority. Volumes cannot change their zone later.
  separateZones: false
  resources:
    requests: { cpu: '1', memory: 2Gi }
    limits: { memory: 2Gi }
  storage: 20Gi
  storageClass: ''
  nodeSelector: {}
  tolerations: []
  # Also of the Job that sets the pools, which never ends if an injected container keeps running.
  # For Istio without native sidecars, set the label sidecar.istio.io/inject: 'false'.
  podLabels: {}
  podAnnotations: {}
  # Such as eks.amazonaws.com/role-arn, for backups.
  serviceAccountAnnotations: {}
  # Further host names of the API, such as that of an Ingress.
  hosts: []
  # Further settings of `quorate up`, such as QUORATE_BLOB_SPACE.
  env: {}

workers:
  # Default: the namespace of the release, followed by -workers.
  namespace: ''
  createNamespace: true

# Pool files by name. The chart supplies `url`, and `kind`, `image` and `namespace` of `driver`.
pools:
  default:
    # Without `disk`, a job can fill the disk of its node.
    machine: { cpu: 2, memory: 4GiB }
    max: 10
