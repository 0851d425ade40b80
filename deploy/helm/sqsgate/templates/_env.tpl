{{/* The settings that the chart owns. They are variables, like the image's defaults that they replace. */}}
{{- define "sqsgate.env" -}}
- {name: SQSGATE_CONFIG, value: /etc/sqsgate/config/sqsgate.yaml}
- {name: SQSGATE_LISTEN, value: ":9324"}
- {name: SQSGATE_ADMIN_LISTEN, value: ":9325"}
{{- if .Values.ydb }}
- {name: SQSGATE_YDB, value: {{ quote .Values.ydb }}}
- {name: SQSGATE_TOPIC_LISTEN, value: ""}
- name: POD_IP
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
- {name: SQSGATE_PEER_LISTEN, value: ":9330"}
# Peers connect before a pod is ready, so they use its address. The brackets suit IPv4 and IPv6.
- {name: SQSGATE_PEER_ADVERTISE, value: "[$(POD_IP)]:9330"}
- name: SQSGATE_PEER_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: SQSGATE_PEER_SECRET
  valueFrom:
    secretKeyRef:
      name: {{ required "gateways.peerSecret must name a Secret with the key `secret` when ydb is set" .Values.gateways.peerSecret | quote }}
      key: secret
{{- else }}
- {name: SQSGATE_DATA_DIR, value: /data/sqsgate-data}
- {name: SQSGATE_TOPIC_LISTEN, value: {{ .Values.embedded.topicAPI | ternary ":2136" "127.0.0.1:2136" | quote }}}
{{- with .Values.secrets.topicLogin }}
- name: SQSGATE_TOPICD_USER
  valueFrom: {secretKeyRef: {name: {{ quote . }}, key: username}}
- name: SQSGATE_TOPICD_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}
{{- end }}
{{- end }}
{{- if .Values.secrets.authKeys }}
- {name: SQSGATE_AUTH_MODE, value: sigv4}
- {name: SQSGATE_AUTH_KEYS_FILE, value: /etc/sqsgate/auth-keys/keys.yaml}
{{- end }}
{{- with .Values.secrets.adminToken }}
- name: SQSGATE_ADMIN_TOKEN
  valueFrom: {secretKeyRef: {name: {{ quote . }}, key: token}}
{{- end }}
{{- if .Values.secrets.sqsTLS }}
- {name: SQSGATE_SQS_TLS_CERT, value: /etc/sqsgate/sqs-tls/tls.crt}
- {name: SQSGATE_SQS_TLS_KEY, value: /etc/sqsgate/sqs-tls/tls.key}
{{- end }}
{{- if .Values.secrets.adminTLS }}
- {name: SQSGATE_ADMIN_TLS_CERT, value: /etc/sqsgate/admin-tls/tls.crt}
- {name: SQSGATE_ADMIN_TLS_KEY, value: /etc/sqsgate/admin-tls/tls.key}
{{- end }}
{{- $inherit := and ((.Values.resources).requests).memory (not ((.Values.resources).limits).memory) (not (.Values.config).available_memory) }}
{{- range .Values.env }}
{{- if eq .name "SQSGATE_AVAILABLE_MEMORY" }}{{ $inherit = false }}{{ end }}
{{- end }}
{{- if $inherit }}
# Without a limit, the memory budgets follow the request instead of the node.
- name: SQSGATE_AVAILABLE_MEMORY
  valueFrom: {resourceFieldRef: {resource: requests.memory}}
{{- end }}
{{- with .Values.env }}
{{ toYaml . }}
{{- end }}
{{- end -}}
