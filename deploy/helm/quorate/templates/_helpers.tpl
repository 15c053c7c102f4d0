{{- define "quorate.image" -}}
{{ required "set image to an image that was built from the Dockerfile" .Values.image }}
{{- end }}

{{- define "quorate.workers" -}}
{{- $name := .Values.workers.namespace | default (printf "%s-workers" .Release.Namespace) }}
{{- if eq $name .Release.Namespace }}
{{- fail "workers.namespace must not be the namespace of the members: a worker's Pod could mount their volumes and Secret" }}
{{- end }}
{{- $name }}
{{- end }}

{{- define "quorate.url" -}}
http://quorate.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:8750
{{- end }}

{{- define "quorate.pullSecrets" -}}
[{{ range .Values.imagePullSecrets }}{ name: {{ quote . }} },{{ end }}]
{{- end }}
