{{/*
The configuration file. Helm reads an unquoted off as false, even in a key, so this restores the word
where sqsgate expects it. A setting can be written in its group, or as one key with its whole path.
*/}}
{{- define "sqsgate.config" -}}
{{- $config := (deepCopy .Values).config }}
{{- include "sqsgate.restoreOff" (dict "settings" $config "prefix" "") }}
{{- range $group, $settings := $config }}
  {{- if kindIs "map" $settings }}
    {{- include "sqsgate.restoreOff" (dict "settings" $settings "prefix" (print $group "-")) }}
  {{- end }}
{{- end }}
{{- toYaml $config }}
{{- end }}

{{/* Changes the map .settings in place. Its keys are the names of flags without .prefix. */}}
{{- define "sqsgate.restoreOff" -}}
{{- range $key, $value := .settings }}
  {{- $flag := print $.prefix $key | replace "." "-" | replace "_" "-" }}
  {{- if and (has $flag (list "auth-policies" "topicd-write-quota")) (eq (toJson $value) "false") }}
    {{- $_ := set $.settings $key "off" }}
  {{- else if eq $flag "console-false" }}
    {{- $_ := unset $.settings $key }}
    {{- /* --set keeps the key off, and overrides a file. */}}
    {{- if not (hasKey $.settings "off") }}
      {{- $_ := set $.settings "off" $value }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
