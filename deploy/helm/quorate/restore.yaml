# Restores a backup onto the volume of the first member, before the members are installed.
# The steps: docs/operations/pools/kubernetes.md, "Restore a backup".
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  # The StatefulSet uses the claim with this name.
  name: data-quorate-0
  labels: { app.kubernetes.io/name: quorate }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 20Gi } }
---
apiVersion: v1
kind: Pod
metadata:
  name: quorate-restore
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: restore
      image: registry.example.com/quorate:VERSION
      # Add --take-over if the original cluster is gone.
      args: [restore, 's3://BUCKET/PREFIX', --data, /data]
      envFrom:
        - secretRef: { name: quorate-restore }
      resources:
        requests: { cpu: '1', memory: 2Gi }
        limits: { memory: 2Gi }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - { name: data, persistentVolumeClaim: { claimName: data-quorate-0 } }
    - { name: tmp, emptyDir: {} }
