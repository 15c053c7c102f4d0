apiVersion: v1
kind: ServiceAccount
metadata:
  name: quorate
  annotations: {{ toJson .Values.members.serviceAccountAnnotations }}
---
# The first member stores the admin token here. Helm keeps this Secret like the volumes: without it, a quorate-0 that
# has lost its volume would create a second cluster.
apiVersion: v1
kind: Secret
metadata:
  name: quorate-admin
  labels: { app.kubernetes.io/name: quorate }
  annotations: { helm.sh/resource-policy: keep }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate
rules:
  - { apiGroups: [''], resources: [secrets], resourceNames: [quorate-admin], verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: quorate }
subjects:
  - { kind: ServiceAccount, name: quorate, namespace: {{ quote .Release.Namespace }} }
{{- if .Values.workers.createNamespace }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ include "quorate.workers" . | quote }}
  labels: { pod-security.kubernetes.io/enforce: restricted }
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate-pools
  namespace: {{ include "quorate.workers" . | quote }}
rules:
  - { apiGroups: [''], resources: [pods], verbs: [create, list, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate-pools
  namespace: {{ include "quorate.workers" . | quote }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: quorate-pools }
subjects:
  - { kind: ServiceAccount, name: quorate, namespace: {{ quote .Release.Namespace }} }
