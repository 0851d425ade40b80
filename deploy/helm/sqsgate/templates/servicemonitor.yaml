{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "sqsgate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sqsgate.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "sqsgate.selector" . | nindent 6 }}
      app.kubernetes.io/component: admin
  endpoints:
    - port: admin
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if .Values.secrets.adminTLS }}
      scheme: https
      tlsConfig: {{- required "serviceMonitor.tlsConfig must be set with secrets.adminTLS, because Prometheus connects to pod addresses" (.Values.serviceMonitor.tlsConfig | default "") | toYaml | nindent 8 }}
      {{- end }}
      {{- with .Values.secrets.adminToken }}
      authorization:
        credentials: {name: {{ quote . }}, key: token}
      {{- end }}
{{- end }}
