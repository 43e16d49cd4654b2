{{- include "emporium.applyDefaults" . -}}
{{- $v := .Values }}
{{- $archive := dict "root" . "role" "archive" }}
{{- $catalog := dict "root" . "role" "catalog" }}
{{- if and $v.networkPolicy.enabled $v.archive.url }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "emporium.roleName" $archive | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $archive | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "emporium.selector" $archive | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress:
    {{- include "emporium.dns" . | nindent 4 }}
    - to:
        {{- include "emporium.peer" $catalog | nindent 8 }}
      ports:
        {{- include "emporium.publicPorts" $catalog | nindent 8 }}
    {{- include "emporium.archiveEgress" . | nindent 4 }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "{{ include "emporium.roleName" $catalog }}-archive"
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $catalog | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "emporium.selector" $catalog | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- include "emporium.peer" $archive | nindent 8 }}
      ports:
        {{- include "emporium.publicPorts" $catalog | nindent 8 }}
{{- end }}
{{- if and $v.networkPolicy.enabled (include "emporium.restoreSource" .) }}
{{- $health := add $v.catalog.port $v.ports.healthOffset }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "{{ include "emporium.roleName" $catalog }}-restore"
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $catalog | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "emporium.selector" $catalog | nindent 6 }}
  policyTypes: [Ingress, Egress]
  # A replica with an empty volume asks its peers whether the store already exists.
  ingress:
    - from:
        {{- include "emporium.peer" $catalog | nindent 8 }}
      ports:
        - protocol: TCP
          port: {{ $health }}
  egress:
    - to:
        {{- include "emporium.peer" $catalog | nindent 8 }}
      ports:
        - protocol: TCP
          port: {{ $health }}
    {{- include "emporium.archiveEgress" . | nindent 4 }}
{{- if include "emporium.restoreIsOptional" . }}
{{- $order := dict "root" . "role" "order" }}
{{- $health = add $v.order.port $v.ports.healthOffset }}
    # It also asks whether the order group has more than the archive.
    - to:
        {{- include "emporium.peer" $order | nindent 8 }}
      ports:
        - protocol: TCP
          port: {{ $health }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "{{ include "emporium.roleName" $order }}-restore"
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $order | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "emporium.selector" $order | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- include "emporium.peer" $catalog | nindent 8 }}
      ports:
        - protocol: TCP
          port: {{ $health }}
{{- end }}
{{- end }}
