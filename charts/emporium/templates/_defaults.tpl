{{/*
`helm upgrade --reuse-values` replaces this chart's defaults with the installed chart's, so newer keys
are absent. Every template starts by restoring them. Templates cannot read values.yaml, so
`make chart-render` copies it to defaults.json.
*/}}
{{- define "emporium.applyDefaults" -}}
{{- if not (hasKey .Values "chartDefaults") -}}
{{- /* These keys were released together, so the security context can only be missing because of a null. */ -}}
{{- if and .Values.reads .Values.backup .Values.serviceAccount (kindIs "invalid" .Values.podSecurityContext) -}}
{{- fail "podSecurityContext is null: it must be a map. To remove a field, set that field to null" -}}
{{- end -}}
{{- include "emporium.dropReleasedDnsDefault" .Values.networkPolicy -}}
{{- include "emporium.dropReleasedReadinessDefault" (.Values.probes | default dict) -}}
{{- $defaults := .Files.Get "defaults.json" | mustFromJson -}}
{{- /* If other keys are absent too, the section was added to reused values and never had resources. */ -}}
{{- if and .Values.archive (lt (len (omit .Values.archive "resources")) (len (omit $defaults.archive "resources"))) -}}
{{- $_ := merge .Values.archive (pick $defaults.archive "resources" | deepCopy) -}}
{{- end -}}
{{- include "emporium.addMissingKeys" (dict "values" .Values "defaults" $defaults) -}}
{{- $_ := set .Values "chartDefaults" $defaults -}}
{{- include "emporium.resolveAutomatic" . -}}
{{- include "emporium.resolveBackups" . -}}
{{- end -}}
{{- end }}

{{/* Chart 0.1.0 allowed DNS only to kube-system, which blocks OpenShift's and node-local resolvers.
Its reused defaults lack dnsPorts, which distinguishes them from the same selector set by a user. */}}
{{- define "emporium.dropReleasedDnsDefault" -}}
{{- $released := `[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}}}]` -}}
{{- if and (not .dnsPorts) (eq (toJson .dnsTo) $released) -}}
{{- $_ := unset . "dnsTo" -}}
{{- end -}}
{{- end }}

{{/* Charts up to 0.7.0 made a pod unready after 2 s. On Kubernetes 1.37, a short stall during a rollout
then replaces a whole group, so reused values must not keep that default. */}}
{{- define "emporium.dropReleasedReadinessDefault" -}}
{{- if eq (toJson .readiness) `{"failureThreshold":2,"periodSeconds":1,"timeoutSeconds":2}` -}}
{{- $_ := unset . "readiness" -}}
{{- end -}}
{{- end }}

{{/* Helm also drops keys that are set to null. That is how users remove resources, labels and fields
of the security context, so those stay absent. */}}
{{- define "emporium.addMissingKeys" -}}
{{- range $key, $default := omit .defaults "resources" "labels" -}}
{{- $value := index $.values $key -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := set $.values $key $default -}}
{{- else if and (kindIs "map" $default) (kindIs "map" $value) (ne $key "podSecurityContext") -}}
{{- include "emporium.addMissingKeys" (dict "values" $value "defaults" $default) -}}
{{- end -}}
{{- end -}}
{{- end }}
