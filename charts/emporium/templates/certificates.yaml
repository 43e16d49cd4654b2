{{- include "emporium.applyDefaults" . -}}
{{- if .Values.tls.certManager.enabled }}
{{- $root := . }}
{{- $issuer := .Values.tls.certManager.issuer }}
{{- $authority := printf "%s-authority" (include "emporium.fullname" .) }}
{{- $installed := dict }}
{{- if and $issuer.name (.Capabilities.APIVersions.Has "cert-manager.io/v1") }}
{{- $installed = lookup "cert-manager.io/v1" "Certificate" .Release.Namespace (include "emporium.roleName" (dict "root" . "role" "catalog")) }}
{{- if ne $issuer.name (dig "spec" "issuerRef" "name" "" $installed) }}{{ include "emporium.checkIssuer" . }}{{ end }}
{{- end }}
{{- /* A company's issuer may reject names outside the cluster's domain, so it is asked only for those
that clients may already use. localhost is for port-forwards. */}}
{{- $shortNames := eq .Values.tls.certManager.shortNames "always" }}
{{- if eq .Values.tls.certManager.shortNames "auto" }}
{{- $shortNames = or (not $issuer.name) (has "localhost" (dig "spec" "dnsNames" list $installed)) }}
{{- end }}
{{- if not $issuer.name }}
{{- $issuer = dict "name" $authority "kind" "Issuer" "group" "cert-manager.io" }}
# An authority of this release alone: it signs itself, then the roles.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: "{{ $authority }}-itself"
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.storeLabels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $authority | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.storeLabels" . | nindent 4 }}
spec:
  isCA: true
  commonName: {{ $authority | quote }}
  secretName: {{ $authority | quote }}
  # Ten years: pods trust one authority at a time.
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    # Certificates from before and after its renewal must verify each other.
    rotationPolicy: Never
  issuerRef:
    name: "{{ $authority }}-itself"
    kind: Issuer
    group: cert-manager.io
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $authority | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.storeLabels" . | nindent 4 }}
spec:
  ca:
    secretName: {{ $authority | quote }}
{{- end }}
{{- range splitList " " (include "emporium.roles" .) }}
{{- $role := dict "root" $root "role" . }}
---
# Processes check the URI against the role that a peer says it has.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "emporium.roleName" $role | quote }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $role | nindent 4 }}
spec:
  secretName: {{ include "emporium.tlsSecret" $role | quote }}
  uris: ["emporium:{{ . }}"]
  {{- $service := include "emporium.roleName" $role }}
  {{- $namespace := $root.Release.Namespace }}
  {{- $domain := printf "%s.svc.%s" $namespace $root.Values.clusterDomain }}
  {{- $names := list (printf "*.%s-headless.%s" $service $domain) (printf "%s.%s" $service $domain) }}
  {{- if $shortNames }}
  {{- $names = concat $names (list (printf "%s.%s.svc" $service $namespace) (printf "%s.%s" $service $namespace) $service "localhost") }}
  {{- end }}
  {{- if eq . "frontend" }}{{ $names = concat $names $root.Values.tls.dnsNames }}{{ end }}
  dnsNames:
    {{- include "emporium.list" (uniq $names) | nindent 4 }}
  usages: [digital signature, server auth, client auth]
  {{- include "emporium.certificateOptions" (dict "root" $root "authority" $authority) | nindent 2 }}
  issuerRef:
    {{- include "emporium.strings" $issuer | nindent 4 }}
{{- end }}
{{- end }}
