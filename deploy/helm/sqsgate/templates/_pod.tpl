{{/* The pod template of both modes. */}}
{{- define "sqsgate.pod" -}}
{{- $secrets := .Values.secrets -}}
{{- $mounted := dict "auth-keys" $secrets.authKeys "sqs-tls" $secrets.sqsTLS "admin-tls" $secrets.adminTLS -}}
{{- $scheme := empty $secrets.adminTLS | ternary "HTTP" "HTTPS" -}}
metadata:
  labels:
    {{- include "sqsgate.labels" . | nindent 4 }}
    {{- with .Values.podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations:
    checksum/config: {{ toYaml .Values.config | sha256sum | quote }}
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  automountServiceAccountToken: false
  # Service links would define SQSGATE_* variables.
  enableServiceLinks: false
  securityContext: {{- toYaml .Values.podSecurityContext | nindent 4 }}
  {{- range $key := list "terminationGracePeriodSeconds" "serviceAccountName" "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" }}
  {{- with get $.Values $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- if and .Values.ydb (not .Values.topologySpreadConstraints) }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "sqsgate.selector" . | nindent 10 }}
  {{- end }}
  containers:
    - name: sqsgate
      image: "{{ .Values.image.repository }}:{{ include "sqsgate.tag" . }}"
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [serve]
      env: {{- include "sqsgate.env" . | nindent 8 }}
      {{- with .Values.envFrom }}
      envFrom: {{- toYaml . | nindent 8 }}
      {{- end }}
      ports:
        - {name: sqs, containerPort: 9324}
        - {name: admin, containerPort: 9325}
        {{- if .Values.ydb }}
        - {name: peer, containerPort: 9330}
        {{- else if .Values.embedded.topicAPI }}
        - {name: topic, containerPort: 2136}
        {{- end }}
      # Recovery of a large store can take minutes.
      startupProbe:
        httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 300
      livenessProbe:
        httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /readyz, port: admin, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 3
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext: {{- toYaml .Values.securityContext | nindent 8 }}
      volumeMounts:
        - {name: config, mountPath: /etc/sqsgate/config, readOnly: true}
        {{- range $name, $secret := $mounted }}
        {{- if $secret }}
        - {name: {{ $name }}, mountPath: /etc/sqsgate/{{ $name }}, readOnly: true}
        {{- end }}
        {{- end }}
        {{- if not .Values.ydb }}
        - {name: data, mountPath: /data}
        {{- end }}
        {{- with .Values.volumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - name: config
      configMap: {name: {{ include "sqsgate.name" . }}}
    {{- range $name, $secret := $mounted }}
    {{- if $secret }}
    - name: {{ $name }}
      secret: {secretName: {{ quote $secret }}, defaultMode: 288} # 0440
    {{- end }}
    {{- end }}
    {{- with .Values.volumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end -}}
