{{- if and .Values.ydb .Values.gateways.disruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "sqsgate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sqsgate.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.gateways.disruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "sqsgate.selector" . | nindent 6 }}
{{- end }}
