{{- /* Mistakes for which values.schema.json could give no clear message. */ -}}
{{- $name := include "murder.name" . -}}
{{- $acme := .Values.tls.acme -}}

{{- if not .Values.image.repository -}}
{{- fail "image.repository is required: build the image from the Containerfile, push it to your registry, and name it here" -}}
{{- end -}}
{{- if eq (int .Values.replicas) 2 -}}
{{- fail "replicas must be 1, or 3 and more: two nodes have no failover" -}}
{{- end -}}
{{- /* A pod's label controller-revision-hash has this name and 11 more of its 63 characters. */ -}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q must be a DNS label of up to 52 characters that begins with a letter; set fullnameOverride" $name) -}}
{{- end -}}
{{- if not (has true (values .Values.protocols)) -}}
{{- fail "protocols: turn on at least one" -}}
{{- end -}}
{{- if and .Values.tls.secretName $acme.directory -}}
{{- fail "set tls.secretName or tls.acme, not both" -}}
{{- end -}}
{{- if and (or $acme.directory $acme.names) (not (and $acme.directory $acme.names $acme.agreeToTerms)) -}}
{{- fail "tls.acme needs directory, names, and agreeToTerms: true once you have read the authority's terms" -}}
{{- end -}}

{{- /* A second pod that goes without `leave` could take a majority with it. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if lt (int $.Values.replicas) (sub .spec.replicas 1) -}}
{{- fail (printf "replicas cannot fall from %v to %v at once: run `murderctl leave` for the last pod, and lower it by one" .spec.replicas $.Values.replicas) -}}
{{- end -}}
{{- /* A new pod would wait for the older ones, and they for it. */ -}}
{{- $running := dig "metadata" "labels" "app.kubernetes.io/version" "0.26.0" . -}}
{{- if and (gt (int .spec.replicas) 1) (semverCompare "<0.26.0-0" $running) -}}
{{- fail (printf "release %s cannot be upgraded pod by pod: upgrade to 0.26 first, or run `kubectl -n %s scale statefulset/%s --replicas=0`, wait until the pods are gone, and upgrade again" $running $.Release.Namespace $name) -}}
{{- end -}}
{{- end -}}
