{{- if .Values.ydb }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "sqsgate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sqsgate.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.gateways.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {{- include "sqsgate.selector" . | nindent 6 }}
  template: {{- include "sqsgate.pod" . | nindent 4 }}
{{- end }}
