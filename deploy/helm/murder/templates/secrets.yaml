{{- /*
Takes the root, a suffix, a key and a length. The Secret outlives the release, as the
volumes do, and keeps its value.
*/ -}}
{{- define "murder.secret" -}}
{{- $root := first . -}}
{{- $key := index . 2 -}}
{{- $old := lookup "v1" "Secret" $root.Release.Namespace (print (include "murder.name" $root) (index . 1)) -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "murder.metadata" (list $root (index . 1)) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
type: Opaque
data:
  {{ $key }}: {{ dig "data" $key "" $old | default (randAlphaNum (index . 3) | b64enc) | quote }}
{{- end -}}

{{- if not .Values.bootstrap.existingSecret }}
---
{{ include "murder.secret" (list . "-bootstrap" "secret" 48) }}
{{- end }}
{{- if and .Values.initial.admin (not .Values.initial.existingSecret) }}
---
{{ include "murder.secret" (list . "-admin" "password" 24) }}
{{- end }}
