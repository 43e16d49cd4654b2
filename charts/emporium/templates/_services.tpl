{{/* The two Services of a role, its account, its disruption budget. */}}

{{- define "emporium.headless" -}}
{{- $own := index .root.Values .role -}}
apiVersion: v1
kind: Service
metadata:
  name: "{{ include "emporium.roleName" . }}-headless"
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" . | nindent 4 }}
    emporium/service: headless
spec:
  clusterIP: None
  # A replica has to be found before it is ready: it needs the others to get ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "emporium.selector" . | nindent 4 }}
  ports:
    {{- range include "emporium.listeners" . | fromYamlArray }}
    - name: {{ .name }}
      port: {{ .port }}
      targetPort: {{ .name }}
      appProtocol: {{ .scheme }}
    {{- end }}
    - name: internal
      port: {{ add $own.port .root.Values.ports.internalOffset }}
      targetPort: internal
    - name: health
      port: {{ add $own.port .root.Values.ports.healthOffset }}
      targetPort: health
      appProtocol: http
{{- end }}

{{- define "emporium.service" -}}
{{- $own := index .root.Values .role -}}
{{- $type := (get $own.service "type") | default "ClusterIP" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "emporium.roleName" . | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" . | nindent 4 }}
  {{- $annotations := dict }}
  {{- if and (eq .role "frontend") .root.Values.ingress.serversTransport .root.Values.tls.httpsBackend }}
  {{- /* Traefik collapses repeated hyphens in its names. */}}
  {{- $transport := regexReplaceAll "-+" (printf "%s-%s@kubernetescrd" .root.Release.Namespace (include "emporium.roleName" .)) "-" }}
  {{- $_ := set $annotations "traefik.ingress.kubernetes.io/service.serverstransport" $transport }}
  {{- end }}
  {{- with mergeOverwrite $annotations ($own.service.annotations | default dict) }}
  annotations:
    {{- include "emporium.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $type | quote }}
  {{- if ne $type "ClusterIP" }}
  externalTrafficPolicy: {{ $own.service.externalTrafficPolicy | quote }}
  {{- end }}
  {{- if and (eq $type "LoadBalancer") $own.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- include "emporium.list" $own.service.loadBalancerSourceRanges | nindent 4 }}
  {{- end }}
  selector:
    {{- include "emporium.selector" . | nindent 4 }}
  # Targets are named, so that during a rollout each port leads only to the pods that have it.
  ports:
    {{- if .root.Values.tls.plainHttp }}
    - name: public
      port: {{ int ((get $own.service "port") | default $own.port) }}
      targetPort: public
      appProtocol: http
      {{- if ne $type "ClusterIP" }}
      {{- with get $own.service "nodePort" }}
      nodePort: {{ int . }}
      {{- end }}
      {{- end }}
    {{- end }}
    {{- with include "emporium.serviceHttpsPort" . }}
    - name: https
      port: {{ . }}
      targetPort: https
      appProtocol: https
      {{- if and (ne $type "ClusterIP") $own.service.httpsNodePort }}
      nodePort: {{ int $own.service.httpsNodePort }}
      {{- end }}
    {{- end }}
{{- end }}

{{/* The HTTPS port of a role's Service, if any. The default never opens a port outside the cluster,
and never takes the number of the plain port. */}}
{{- define "emporium.serviceHttpsPort" -}}
{{- $own := index .root.Values .role -}}
{{- $default := add $own.port .root.Values.ports.httpsOffset -}}
{{- if include "emporium.tlsSecret" . -}}
{{- if $own.service.httpsPort -}}
{{- int $own.service.httpsPort -}}
{{- else if and (eq ($own.service.type | default "ClusterIP") "ClusterIP") (ne $default (int $own.service.port)) -}}
{{- $default -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "emporium.account" -}}
{{- if not (get .root.Values.serviceAccount.existing .role) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "emporium.roleName" . | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" . | nindent 4 }}
  {{- with .root.Values.serviceAccount.annotations }}
  annotations:
    {{- include "emporium.strings" . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- end }}

{{/* One pod of a role at a time may be evicted. A group's pods aren't its voters: with three voters and two
learners three pods that are left may be one voter. So no majority is counted here, and a pod that
isn't ready stays a pod that is away. One replica has no budget: it could never be drained. */}}
{{- define "emporium.budget" -}}
{{- $replicas := int (index .root.Values .role).replicas -}}
{{- if and .root.Values.podDisruptionBudget.enabled (gt $replicas 1) -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "emporium.roleName" . | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  {{- if not (has .role (list "catalog" "order")) }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels:
      {{- include "emporium.selector" . | nindent 6 }}
{{- end }}
{{- end }}

{{/* The port of the frontend's Service that the Ingress and the HTTPRoute use. */}}
{{- define "emporium.backendPort" -}}
{{- ternary (include "emporium.serviceHttpsPort" (dict "root" . "role" "frontend")) (int .Values.frontend.service.port) .Values.tls.httpsBackend -}}
{{- end }}
