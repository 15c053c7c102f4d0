# The members of a cluster. The Helm chart adapts these objects to its values; `kubectl apply` can also use them as they are.
# How to start, add, replace and remove nodes: docs/operations/pools/kubernetes.md, "Members without Helm".
apiVersion: v1
kind: Service
metadata:
  name: quorate-peers
  labels: { app.kubernetes.io/name: quorate }
spec:
  clusterIP: None
  # Peers must find each other before they are ready: becoming ready takes a leader.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: quorate }
  ports:
    - { name: p2p, port: 8751 }
    - { name: bulk, port: 8753 }
---
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: { app.kubernetes.io/name: quorate }
spec:
  selector: { app.kubernetes.io/name: quorate }
  ports:
    - { name: http, port: 8750 }
    - { name: grpc, port: 8752 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels: { app.kubernetes.io/name: quorate }
spec:
  serviceName: quorate-peers
  # Without `replicas`, an apply keeps the number that `kubectl scale` set.
  # After an outage all pods must start together, because none becomes ready before a majority has a leader.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: quorate }
  template:
    metadata:
      labels: { app.kubernetes.io/name: quorate }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A node that stops ends its jobs and reports them, which takes up to about half a minute.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Without this policy, each start makes all files of the volume readable by the group, even keys and tokens.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: quorate }
      containers:
        - name: quorate
          image: quorate:0.6.0
          command: [tini, --, sh, -c]
          # Only quorate-0 creates a cluster, and only while there is no join token. If there is a token, a pod that has
          # lost its volume joins as a new member. It also contacts the first three pods, because the node that made the
          # token may be gone.
          args:
            - |
              if grep -qs '"clusterId":"' "$QUORATE_DATA/format.json"; then
                : # It is a member already, perhaps of a cluster that was recovered, which the token does not know.
              elif [ -n "${JOIN_TOKEN:-}" ]; then
                QUORATE_JOIN=$JOIN_TOKEN
                for pod in 0 1 2; do QUORATE_JOIN=$QUORATE_JOIN,quorate-$pod.quorate-peers:8751; done
                export QUORATE_JOIN
              elif [ "$POD_NAME" = quorate-0 ]; then
                export QUORATE_BOOTSTRAP=true
              fi
              exec quorate up
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: JOIN_TOKEN
              valueFrom: { secretKeyRef: { name: quorate-join, key: token, optional: true } }
            # The tokens of a new cluster are in /data/admin.token and /data/join.token, and not in the log of the pod.
            - { name: QUORATE_NO_PRINT_TOKENS, value: 'true' }
            - { name: QUORATE_ADVERTISE, value: '$(POD_NAME).quorate-peers:8751' }
            - { name: QUORATE_ADVERTISE_URL, value: 'http://$(POD_NAME).quorate-peers.$(NAMESPACE).svc:8750' }
            # Jobs cannot outlive the pod. They get their grace period and are queued again.
            - { name: QUORATE_KILL_JOBS, value: 'true' }
            # Jobs in this pod can read the keys of the cluster. Set 'true' unless all users are administrators.
            - { name: QUORATE_NO_RUNNER, value: 'false' }
            # Requests with another Host header are refused. Change cluster.local if your cluster has another domain.
            - name: QUORATE_ALLOW_HOST
              value: >-
                quorate,
                quorate.$(NAMESPACE),
                quorate.$(NAMESPACE).svc,
                quorate.$(NAMESPACE).svc.cluster.local,
                $(POD_NAME).quorate-peers,
                $(POD_NAME).quorate-peers.$(NAMESPACE),
                $(POD_NAME).quorate-peers.$(NAMESPACE).svc,
                $(POD_NAME).quorate-peers.$(NAMESPACE).svc.cluster.local
          ports:
            - { name: http, containerPort: 8750 }
            - { name: p2p, containerPort: 8751 }
            - { name: grpc, containerPort: 8752 }
            - { name: bulk, containerPort: 8753 }
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
          # The node offers these limits to jobs. To leave room for the node itself, set QUORATE_CPU and QUORATE_MEMORY
          # to less.
          resources:
            requests: { cpu: '2', memory: 4Gi }
            limits: { cpu: '2', memory: 4Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
