{{/*
The open ports, for the settings, the container, the Services and the NetworkPolicy.
"from" is who uses one, "port" is the Service's, and "listen" names the settings.
*/}}
{{- define "murder.ports" -}}
{{- $on := .Values.protocols -}}
ports:
  - { name: cluster, from: nodes, port: 2005, target: 2005, listen: [cluster] }
  - { name: monitor, from: monitoring, port: 8080, target: 8080, listen: [monitor] }
  - { name: admin, from: admin, port: 8444, target: 8444, listen: [apis] }
  - { name: lmtp, from: mta, port: 24, target: 2024, listen: [lmtp] }
{{- if .Values.mta.networks }}
  - { name: auth, from: mta, port: 12345, target: 12345, listen: [auth] }
  - { name: socketmap, from: mta, port: 12346, target: 12346, listen: [socketmap] }
  - { name: policy, from: mta, port: 12340, target: 12340, listen: [policy] }
{{- end }}
{{- if $on.imap }}
  - { name: imap, from: clients, port: 143, target: 1143, listen: [imap] }
{{- end }}
{{- if $on.imaps }}
  - { name: imaps, from: clients, port: 993, target: 1993, listen: [imaps] }
{{- end }}
{{- if $on.pop3 }}
  - { name: pop3, from: clients, port: 110, target: 1110, listen: [pop3] }
{{- end }}
{{- if $on.pop3s }}
  - { name: pop3s, from: clients, port: 995, target: 1995, listen: [pop3s] }
{{- end }}
{{- if $on.sieve }}
  - { name: sieve, from: clients, port: 4190, target: 4190, listen: [sieve] }
{{- end }}
{{- if or $on.dav $on.jmap }}
  - name: https
    from: clients
    port: 443
    target: 8443
    listen: [{{ if $on.dav }}davs, {{ end }}{{ if $on.jmap }}jmaps{{ end }}]
{{- end }}
{{- if .Values.tls.acme.directory }}
  - { name: acme, from: clients, port: 80, target: 8081, listen: [acme] }
{{- end }}
{{- end }}

{{/* Takes the root, and the users whose ports the Service has. */}}
{{- define "murder.servicePorts" -}}
{{- range (include "murder.ports" (first .) | fromYaml).ports }}
{{- if has .from (rest $) }}
- name: {{ .name }}
  port: {{ .port }}
  targetPort: {{ .name }}
{{- end }}
{{- end }}
{{- end }}

{{/* The same for an ingress rule. */}}
{{- define "murder.policyPorts" -}}
{{- range (include "murder.ports" (first .) | fromYaml).ports }}
{{- if has .from (rest $) }}
- port: {{ .target }}
{{- end }}
{{- end }}
{{- end }}
