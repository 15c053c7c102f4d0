{{- /* The objects of members.yaml, adapted to the values. */}}
{{- $members := .Values.members }}
{{- range splitList "\n---\n" (.Files.Get "members.yaml") }}
{{- $object := fromYaml . }}
{{- if eq $object.kind "StatefulSet" }}
  {{- $_ := set $object.spec "replicas" $members.count }}

  {{- $claim := (first $object.spec.volumeClaimTemplates).spec }}
  {{- $_ = set $claim.resources.requests "storage" $members.storage }}
  {{- with $members.storageClass }}{{ $_ = set $claim "storageClassName" . }}{{ end }}

  {{- $metadata := $object.spec.template.metadata }}
  {{- with $members.podLabels }}{{ $_ = merge $metadata.labels . }}{{ end }}
  {{- with $members.podAnnotations }}{{ $_ = set $metadata "annotations" . }}{{ end }}

  {{- $pod := $object.spec.template.spec }}
  {{- $_ = set $pod "serviceAccountName" "quorate" }}
  {{- $_ = set $pod "automountServiceAccountToken" true }}
  {{- $_ = set $pod "imagePullSecrets" (include "quorate.pullSecrets" $ | fromYamlArray) }}
  {{- $_ = set $pod "nodeSelector" $members.nodeSelector }}
  {{- $_ = set $pod "tolerations" $members.tolerations }}
  {{- $_ = set $pod "volumes" (append $pod.volumes (dict "name" "chart" "configMap" (dict "name" "quorate-setup"))) }}
  {{- if not $members.separateNodes }}{{ $_ = unset $pod "affinity" }}{{ end }}
  {{- if $members.separateZones }}
    {{- $spread := dict "topologyKey" "topology.kubernetes.io/zone" "maxSkew" 1 "minDomains" 3 "whenUnsatisfiable" "DoNotSchedule" "labelSelector" $object.spec.selector }}
    {{- $_ = set $pod "topologySpreadConstraints" (list $spread) }}
  {{- end }}

  {{- $container := first $pod.containers }}
  {{- $_ = set $container "image" (include "quorate.image" $) }}
  {{- $_ = set $container "resources" $members.resources }}
  {{- $_ = set $container "volumeMounts" (append $container.volumeMounts (dict "name" "chart" "mountPath" "/chart")) }}
  {{- $_ = set $container "args" (list (printf "JOIN_TOKEN=`node /chart/setup.mjs join` || exit\nnode /chart/setup.mjs publish &\n%s" (first $container.args))) }}

  {{- $given := merge (dict "QUORATE_NO_RUNNER" "true") $members.env (dict "QUORATE_ENGINE" "kubernetes" "SERVICE_URL" (include "quorate.url" $)) }}
  {{- $env := list }}
  {{- range $container.env }}
    {{- if eq .name "QUORATE_ALLOW_HOST" }}
      {{- $_ = set . "value" (prepend $members.hosts (replace "cluster.local" $.Values.clusterDomain .value) | join ", ") }}
    {{- end }}
    {{- if not (or (hasKey $given .name) (eq .name "JOIN_TOKEN")) }}{{ $env = append $env . }}{{ end }}
  {{- end }}
  {{- range $name, $value := $given }}{{ $env = append $env (dict "name" $name "value" $value) }}{{ end }}
  {{- $_ = set $container "env" $env }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
