{{- define "murder.name" -}}
{{- if .Values.fullnameOverride -}}
{{ .Values.fullnameOverride }}
{{- else if contains "murder" .Release.Name -}}
{{ .Release.Name }}
{{- else -}}
{{ .Release.Name }}-murder
{{- end -}}
{{- end }}

{{- define "murder.selector" -}}
app.kubernetes.io/name: murder
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "murder.labels" -}}
{{ include "murder.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{/* Takes the root, and the suffix of the object's name. */}}
{{- define "murder.metadata" -}}
{{- $root := index . 0 -}}
name: {{ print (include "murder.name" $root) (index . 1) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "murder.labels" $root | nindent 2 }}
{{- end }}

{{/* What follows a pod's name in its cluster address. */}}
{{- define "murder.addressSuffix" -}}
.{{ include "murder.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:2005
{{- end }}

{{- define "murder.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "murder.adminSecret" -}}
{{ .Values.initial.existingSecret | default (print (include "murder.name" .) "-admin") }}
{{- end }}
