{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "murder.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "murder.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- include "murder.policyPorts" (list . "clients") | trim | nindent 8 }}
    - from:
        - podSelector:
            matchLabels:
              {{- include "murder.selector" . | nindent 14 }}
      ports:
        {{- include "murder.policyPorts" (list . "nodes") | trim | nindent 8 }}
    {{- /* A rule with an empty "from" would admit everyone. */}}
    {{- range $who := list "mta" "admin" "monitoring" }}
    {{- with get $.Values.networkPolicy $who }}
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        {{- include "murder.policyPorts" (list $ $who) | trim | nindent 8 }}
    {{- end }}
    {{- end }}
{{- end }}
