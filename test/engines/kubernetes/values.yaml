# Everything on one small node.
members:
  separateNodes: false
  resources:
    requests: { cpu: 50m, memory: 256Mi }
  storage: 1Gi
  env: { QUORATE_ELECTION: 2s }
pools:
  default:
    machine: { cpu: 1, memory: 1GiB }
    max: 2
    idleTime: 5s
    driver:
      template:
        spec:
          containers:
            - name: worker
              resources:
                requests: { cpu: 50m }
