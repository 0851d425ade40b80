{{- if not .Values.ydb }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "sqsgate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sqsgate.labels" . | nindent 4 }}
spec:
  # Each further replica would be a separate server with its own queues.
  replicas: 1
  {{- with .Values.embedded.podManagementPolicy }}
  podManagementPolicy: {{ . }}
  {{- end }}
  serviceName: {{ include "sqsgate.name" . }}-admin
  selector:
    matchLabels: {{- include "sqsgate.selector" . | nindent 6 }}
  template: {{- include "sqsgate.pod" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.embedded.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.embedded.storage }}}
{{- end }}
