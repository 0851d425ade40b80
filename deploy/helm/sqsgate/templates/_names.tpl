{{/* Contains "sqsgate", which the alert rules look for in the job label, and leaves room for suffixes. */}}
{{- define "sqsgate.name" -}}
{{- $release := .Release.Name | trunc 44 | trimSuffix "-" -}}
{{- contains "sqsgate" $release | ternary $release (printf "%s-sqsgate" $release) -}}
{{- end -}}

{{- define "sqsgate.selector" -}}
app.kubernetes.io/name: sqsgate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "sqsgate.labels" -}}
{{ include "sqsgate.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}
