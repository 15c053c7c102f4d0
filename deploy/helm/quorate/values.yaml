# The guide to this chart is docs/operations/pools/kubernetes.md.

# The image of members and workers, which is required. Build it from the Dockerfile and push it to your registry.
image: ''
# Names of Secrets, which must exist in the namespaces of both members and workers.
imagePullSecrets: []
clusterDomain: cluster.local

members:
  count: 3
  # Whether each member must run on a Kubernetes node of its own.
  separateNodes: true
  # Whether members are spread evenly over at least three zones, so that the loss of one zone leaves a majority.
  # Volumes cannot change their zone later.
  separateZones: false
  resources:
    requests: { cpu: '1', memory: 2Gi }
    limits: { memory: 2Gi }
  storage: 20Gi
  storageClass: ''
  nodeSelector: {}
  tolerations: []
  # Labels and annotations of the members' Pods, and of the Job that sets the bucket and the pools. That Job never ends
  # if an injected container keeps running. For Istio without native sidecars, set the label
  # sidecar.istio.io/inject: 'false'.
  podLabels: {}
  podAnnotations: {}
  # Annotations of the members' service account, such as eks.amazonaws.com/role-arn for backups and the bucket.
  serviceAccountAnnotations: {}
  # Further host names of the API, such as that of an Ingress.
  hosts: []
  # Further settings of `quorate up`, such as QUORATE_BLOB_SPACE.
  env: {}

# Keeps the content in S3, so that the volumes are only a cache: docs/operations/object-storage.md.
bucket:
  # The address has the form s3://BUCKET/PREFIX. Once it is set, the bucket and the prefix cannot be changed or removed.
  address: ''
  # The most space that the content may use. By default the cluster keeps its current limit, which starts at 10TiB.
  space: ''
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and with AWS_REGION or AWS_ENDPOINT_URL if needed.
  # Default: the members use their own credentials, such as the role of their service account.
  credentialsSecret: ''

workers:
  # The namespace of the workers' Pods. Default: the namespace of the release, followed by -workers.
  namespace: ''
  createNamespace: true

# Pool files by name. The chart supplies `url`, and `kind`, `image` and `namespace` of `driver`.
pools:
  default:
    # Without `disk`, a job can fill the disk of its node.
    machine: { cpu: 2, memory: 4GiB }
    max: 10
