{{/* Takes a flat map to fill, a prefix, and a map whose keys may have dots or sections. */}}
{{- define "murder.flatten" -}}
{{- range $key, $value := index . 2 -}}
{{- $name := print (index $ 1) $key -}}
{{- if not (regexMatch "^[a-z][a-z0-9_]*(\\.[a-z][a-z0-9_]*)*$" $name) -}}
{{- fail (printf "settings: %q is not the name of a setting; see murderd.conf(5)" $name) -}}
{{- else if kindIs "map" $value -}}
{{- include "murder.flatten" (list (first $) (print $name ".") $value) -}}
{{- else -}}
{{- $_ := set (first $) $name $value -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* A value in the syntax of murderd.conf. */}}
{{- define "murder.value" -}}
{{- if kindIs "map" . -}}
{ {{ range $key, $value := . }}{{ $key }} = {{ include "murder.value" $value }}; {{ end }}}
{{- else if kindIs "slice" . -}}
{{- $items := list -}}
{{- range . }}{{ $items = append $items (include "murder.value" .) }}{{ end -}}
{{- if and . (kindIs "map" (first .)) }}( {{ join ", " $items }} ){{ else }}[ {{ join ", " $items }} ]{{ end -}}
{{- else -}}
{{ toRawJson . }}
{{- end -}}
{{- end }}

{{/* murderd.conf. It is the same for all pods, and for any number of them from three on. */}}
{{- define "murder.settings" -}}
{{- $members := list -}}
{{- range until (min .Values.replicas 3 | int) -}}
{{- $members = append $members (printf "%s-%d%s" (include "murder.name" $) . (include "murder.addressSuffix" $)) -}}
{{- end -}}
{{- $all := dict "bootstrap.members" $members "bootstrap.secret_file" "/run/secrets/bootstrap/secret" -}}

{{- range $port := (include "murder.ports" . | fromYaml).ports -}}
{{- $address := printf "*:%d" (int .target) -}}
{{- if and (eq .from "clients") $.Values.service.proxyNetworks -}}
{{- $address = print $address " proxy_protocol" -}}
{{- end -}}
{{- range .listen }}{{ $_ := set $all (print "listen." .) (list $address) }}{{ end -}}
{{- end -}}
{{- with .Values.service.proxyNetworks }}{{ $_ := set $all "proxy.trusted_networks" . }}{{ end -}}
{{- /* The addresses of pods change, so by default the NetworkPolicy names the MTA. */ -}}
{{- if not (or .Values.mta.networks .Values.networkPolicy.enabled) -}}
{{- fail "mta.networks is required without networkPolicy.enabled: LMTP takes mail only from the MTA" -}}
{{- end -}}
{{- $_ := set $all "mta.trusted_networks" (.Values.mta.networks | default (list "0.0.0.0/0" "::/0")) -}}

{{- if .Values.tls.secretName -}}
{{- $_ := set $all "tls.certificate" "/run/secrets/tls/tls.crt" -}}
{{- $_ := set $all "tls.key" "/run/secrets/tls/tls.key" -}}
{{- end -}}
{{- $acme := .Values.tls.acme -}}
{{- if $acme.directory -}}
{{- $_ := set $all "tls.acme.directory" $acme.directory -}}
{{- $_ := set $all "tls.acme.names" $acme.names -}}
{{- $_ := set $all "tls.acme.agree_to_terms" $acme.agreeToTerms -}}
{{- with $acme.email }}{{ $_ := set $all "tls.acme.email" . }}{{ end -}}
{{- end -}}

{{- range list "sent" "drafts" "trash" "junk" "archive" -}}
{{- $_ := set $all (print "default_folders." .) (title .) -}}
{{- end -}}

{{- /* Clients such as mbsync prefer SCRAM, which takes no application password. */ -}}
{{- $_ := set $all "login.mechanisms" (list "PLAIN" "LOGIN" "OAUTHBEARER" "XOAUTH2" "GSSAPI") -}}

{{- $own := dict -}}
{{- include "murder.flatten" (list $own "" .Values.settings) -}}
{{- range $name, $value := $own -}}
{{- if has $name (list "data" "admin_socket" "user" "cluster_address" "listen.cluster" "listen.monitor" "bootstrap.members" "bootstrap.secret_file" "bootstrap.name" "bootstrap.roles") -}}
{{- fail (printf "settings: %s cannot be changed, as the chart depends on it" $name) -}}
{{- end -}}
{{- $_ := set $all $name $value -}}
{{- end -}}

{{- range $name, $value := $all -}}
{{- if not (kindIs "invalid" $value) -}}
{{ $name }} = {{ include "murder.value" $value }};
{{ end -}}
{{- end -}}
{{- end }}
