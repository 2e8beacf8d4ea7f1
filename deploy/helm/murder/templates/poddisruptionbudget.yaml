{{- if gt (int .Values.replicas) 1 -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "murder.metadata" (list . "") | nindent 2 }}
spec:
  # A group has three voters, however many pods there are.
  maxUnavailable: 1
  # A pod that is not ready may still vote.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      {{- include "murder.selector" . | nindent 6 }}
{{- end }}
