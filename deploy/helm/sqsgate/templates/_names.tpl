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

{{/* YAML turns an unquoted tag into a float64, which loses trailing zeros and prints a long number with an exponent. */}}
{{- define "sqsgate.tag" -}}
{{- $tag := .Values.image.tag -}}
{{- if not (kindIs "float64" $tag) -}}
{{ $tag }}
{{- else if or (eq $tag 0.1) (eq $tag 1.0) -}}
{{ fail (printf "image.tag is the number %v, because YAML reads 0.10 as 0.1 and 1.0 as 1; put the tag in quotes, or use --set-string" $tag) }}
{{- else if eq $tag (floor $tag) -}}
{{ printf "%.0f" $tag }}
{{- else -}}
{{ $tag }}
{{- end -}}
{{- end -}}
