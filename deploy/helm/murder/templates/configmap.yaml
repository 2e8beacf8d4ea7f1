apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "murder.metadata" (list . "") | nindent 2 }}
data:
  murderd.conf: |
    {{- include "murder.settings" . | trim | nindent 4 }}
