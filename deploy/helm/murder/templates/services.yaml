{{- /* The pods' names must resolve before they are ready: they need each other for that. */ -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "murder.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "murder.selector" . | nindent 4 }}
  ports:
    {{- include "murder.servicePorts" (list . "nodes" "monitoring") | trim | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "murder.metadata" (list . "-internal") | nindent 2 }}
spec:
  type: ClusterIP
  selector:
    {{- include "murder.selector" . | nindent 4 }}
  ports:
    {{- include "murder.servicePorts" (list . "mta" "admin") | trim | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "murder.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: {{ .Values.service.externalTrafficPolicy }}
  {{- end }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    {{- include "murder.selector" . | nindent 4 }}
  ports:
    {{- include "murder.servicePorts" (list . "clients") | trim | nindent 4 }}
