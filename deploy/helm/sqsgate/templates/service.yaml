apiVersion: v1
kind: Service
metadata:
  name: {{ include "sqsgate.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sqsgate.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "sqsgate.selector" . | nindent 4 }}
  ports:
    - {name: sqs, port: {{ .Values.service.port }}, targetPort: sqs}
    {{- if and (not .Values.ydb) .Values.embedded.topicAPI }}
    - {name: topic, port: 2136, targetPort: topic}
    {{- end }}
---
# The admin port has its own Service, so that a load balancer never exposes it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sqsgate.name" . }}-admin
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sqsgate.labels" . | nindent 4 }}
    app.kubernetes.io/component: admin
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "sqsgate.selector" . | nindent 4 }}
  ports:
    - {name: admin, port: 9325, targetPort: admin}
