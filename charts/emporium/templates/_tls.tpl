{{/* TLS of the internal and public ports. A release moves one step per rollout, in either direction:

  step     internal ports           public ports     archivers and jobs
  off      plain                    HTTP             HTTP
  accept   accept both, dial plain  HTTP and HTTPS   HTTP
  prefer   accept both, dial TLS    HTTP and HTTPS   HTTPS
  require  TLS                      HTTP may close   HTTPS

Files beside the operator token enable HTTPS. */}}

{{- define "emporium.tlsStep" -}}
{{- if or .Values.tls.existingSecret .Values.tls.certManager.enabled }}{{ .Values.tls.mode }}{{ else }}off{{ end -}}
{{- end }}

{{/* The Secret with a role's certificate; empty without TLS. */}}
{{- define "emporium.tlsSecret" -}}
{{- $tls := .root.Values.tls -}}
{{- if ne .role "client" -}}
{{- if $tls.certManager.enabled -}}
{{- include "emporium.roleName" . }}-tls
{{- else -}}
{{- $tls.existingSecret -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* A role's public container ports as a list of `name` and `port`. */}}
{{- define "emporium.listeners" -}}
{{- $v := .root.Values -}}
{{- if $v.tls.plainHttp }}
- {name: public, scheme: http, port: {{ int (index $v .role).port }}}
{{- end }}
{{- if include "emporium.tlsSecret" . }}
- {name: https, scheme: https, port: {{ add (index $v .role).port $v.ports.httpsOffset }}}
{{- end }}
{{- end }}

{{/* A name that every frontend's certificate matches. An existing certificate may lack the Service's. */}}
{{- define "emporium.frontendHost" -}}
{{- include "emporium.addresses" (dict "root" . "role" "frontend" "count" 1) | splitList ":" | first -}}
{{- end }}

{{/* The `kind` and `name` of the object whose key ca.crt verifies the store. */}}
{{- define "emporium.caObject" -}}
kind: {{ ternary "Secret" "ConfigMap" (empty .Values.tls.caConfigMap) }}
name: {{ .Values.tls.caConfigMap | default (include "emporium.tlsSecret" (dict "root" . "role" "frontend")) | quote }}
{{- end }}

{{/* The projected source that makes a client use HTTPS; empty while clients use HTTP. A hook that runs
`beforeRollout` calls the old pods, and precedes the certificates of a first sync. */}}
{{- define "emporium.clientCa" -}}
{{- $https := has (include "emporium.tlsStep" .root) (list "prefer" "require") -}}
{{- if and $https .beforeRollout -}}
{{- range include "emporium.servingPods" .root | fromJsonArray -}}
{{- $https = and $https (has "https" .ports) -}}
{{- end -}}
{{- end -}}
{{- if $https -}}
{{- $ca := include "emporium.caObject" .root | fromYaml -}}
- {{ untitle $ca.kind }}:
    name: {{ $ca.name | quote }}
    optional: {{ .beforeRollout | default false }}
    items:
      - key: ca.crt
        path: https-ca.crt
{{- end -}}
{{- end }}

{{/* The `name`, `role`, `step` and port names of the ready pods, as JSON. Unlike the StatefulSets, pods
show an unfinished rollout. They are read only for a release that has or gets TLS. */}}
{{- define "emporium.servingPods" -}}
{{- $pods := list -}}
{{- range $role := splitList " " (include "emporium.roles" .) -}}
{{- $own := dict "root" $ "role" $role -}}
{{- $installed := include "emporium.installed" $own | fromJson -}}
{{- if or (include "emporium.tlsSecret" $own) (dig "env" "EMPORIUM_TLS_CERT_FILE" "" $installed) -}}
{{- range until (int $installed.pods) -}}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" (include "emporium.roleName" $own) .) -}}
{{- $ready := false -}}
{{- range dig "status" "conditions" list $pod -}}
{{- if eq .type "Ready" }}{{ $ready = eq .status "True" }}{{ end -}}
{{- end -}}
{{- range dig "spec" "containers" list $pod -}}
{{- if and $ready (eq .name $role) -}}
{{- $env := dict -}}
{{- range .env }}{{ $_ := set $env .name .value }}{{ end -}}
{{- $ports := list -}}
{{- range .ports }}{{ $ports = append $ports .name }}{{ end -}}
{{- $step := ternary ($env.EMPORIUM_TLS_MODE | default "require") "off" (hasKey $env "EMPORIUM_TLS_CERT_FILE") -}}
{{- $pods = append $pods (dict "name" $pod.metadata.name "role" $role "step" $step "ports" $ports) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $pods -}}
{{- end }}

{{/* The fields of a role's Certificate that a user may choose. The others are the role's identity. */}}
{{- define "emporium.certificateOptions" -}}
{{- $allowed := list "commonName" "subject" "literalSubject" "duration" "renewBefore" "renewBeforePercentage" "renewal" "privateKey" "signatureAlgorithm" "secretTemplate" "revisionHistoryLimit" -}}
{{- $options := dict "privateKey" (dict "algorithm" "ECDSA" "rotationPolicy" "Always") -}}
{{- range $key, $value := .root.Values.tls.certManager.extraSpec -}}
{{- if not (kindIs "invalid" $value) -}}
{{- $given := printf "tls.certManager.extraSpec.%s is %s" $key (toJson $value) -}}
{{- if not (has $key $allowed) -}}
{{- fail (printf "%s, but only these fields can be set: %s. Add DNS names with tls.dnsNames" $given (join ", " $allowed)) -}}
{{- else if and (eq $key "privateKey") (not (kindIs "map" $value)) -}}
{{- fail (printf "%s: it must be a map, such as {algorithm: RSA}" $given) -}}
{{- else if has (toString $value) (list $.authority (print "CN=" $.authority)) -}}
{{- fail (printf "%s: it must differ from the CA's name, or the certificates appear self-signed" $given) -}}
{{- end -}}
{{- $_ := mergeOverwrite $options (dict $key $value) -}}
{{- end -}}
{{- end -}}
{{- toYaml $options -}}
{{- end }}

{{/* A ClusterIssuer is not read, because a forbidden lookup would fail a namespace administrator's install. */}}
{{- define "emporium.checkIssuer" -}}
{{- $issuer := .Values.tls.certManager.issuer -}}
{{- if and (eq $issuer.kind "Issuer") (eq $issuer.group "cert-manager.io") -}}
{{- if lookup "cert-manager.io/v1" "Issuer" .Release.Namespace $issuer.name | dig "spec" "acme" "" -}}
{{- fail (printf "tls.certManager.issuer.name is %q, an ACME issuer, which cannot certify the store's roles. Name a private CA or leave it empty, and put a public certificate into ingress.tls" $issuer.name) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "emporium.checkTlsValues" -}}
{{- $v := .Values -}}
{{- $step := include "emporium.tlsStep" . -}}
{{- if and $v.tls.existingSecret $v.tls.certManager.enabled -}}
{{- fail (printf "tls.existingSecret is %q: it cannot be combined with tls.certManager.enabled" $v.tls.existingSecret) -}}
{{- end -}}
{{- if and $v.tls.existingSecret $v.tls.dnsNames -}}
{{- fail (printf "tls.dnsNames is %v: it applies only to cert-manager. Add these names to the certificate in tls.existingSecret" $v.tls.dnsNames) -}}
{{- end -}}
{{- if and (eq $step "off") (or $v.tls.certManager.issuer.name $v.tls.certManager.extraSpec) -}}
{{- fail "tls.certManager has an issuer or an extraSpec, but the store would have no TLS. Set tls.certManager.enabled=true, or remove those values" -}}
{{- end -}}
{{- if and $v.tls.httpsBackend (has $step (list "off" "accept")) -}}
{{- fail "tls.httpsBackend is true: it requires tls.existingSecret or tls.certManager.enabled, and tls.mode=prefer or require" -}}
{{- end -}}
{{- if not $v.tls.plainHttp -}}
{{- if ne $step "require" -}}
{{- fail "tls.plainHttp is false: it requires tls.existingSecret or tls.certManager.enabled, and tls.mode=require" -}}
{{- end -}}
{{- if and (or $v.ingress.enabled $v.httpRoute.enabled) (not $v.tls.httpsBackend) -}}
{{- fail "tls.plainHttp is false, but the Ingress or HTTPRoute uses the plain port. Set tls.httpsBackend=true first" -}}
{{- end -}}
{{- end -}}
{{- if ne $step "off" -}}
{{- if has (int $v.ports.httpsOffset) (list (int $v.ports.internalOffset) (int $v.ports.healthOffset)) -}}
{{- fail (printf "ports.httpsOffset is %d: it must differ from ports.internalOffset and ports.healthOffset" (int $v.ports.httpsOffset)) -}}
{{- end -}}
{{- $port := include "emporium.serviceHttpsPort" (dict "root" . "role" "frontend") -}}
{{- if and $v.tls.plainHttp (eq (int $port) (int $v.frontend.service.port)) -}}
{{- fail (printf "frontend.service.httpsPort is %s: it must differ from frontend.service.port while tls.plainHttp is true" $port) -}}
{{- end -}}
{{- if and (not $port) (or $v.tls.httpsBackend (not $v.tls.plainHttp)) -}}
{{- fail "frontend.service.httpsPort is null, so this Service has no HTTPS port, which tls.httpsBackend=true and tls.plainHttp=false require. Set it, for example to 443" -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Not empty if the Ingress serves a host without a certificate. */}}
{{- define "emporium.ingressIsPlain" -}}
{{- $ingress := .Values.ingress -}}
{{- $certified := list -}}
{{- range $ingress.tls }}{{ $certified = concat $certified (.hosts | default $ingress.hosts) }}{{ end -}}
{{- if not $ingress.tls }}true{{ end -}}
{{- range $ingress.hosts -}}
{{- if not (or (has . $certified) (has (regexReplaceAll "^[^.]+" . "*") $certified)) }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* A store whose clients send tokens is not published in clear text. The TLS of an HTTPRoute belongs
to its Gateway, which the chart cannot read. */}}
{{- define "emporium.checkExposure" -}}
{{- $v := .Values -}}
{{- $hasTokens := and (or (eq $v.edition "shop") $v.private $v.order.needsToken) (not $v.faults) -}}
{{- if and $hasTokens (not $v.acknowledge.plainHttp) -}}
{{- $otherwise := "If a load balancer has the certificate, or you trust the network, set acknowledge.plainHttp=true" -}}
{{- if and (ne $v.frontend.service.type "ClusterIP") $v.tls.plainHttp -}}
{{- fail (printf "frontend.service.type is %s, so tokens would travel in clear text. Enable TLS and set tls.plainHttp=false; see docs/operating/tls.md. %s" $v.frontend.service.type $otherwise) -}}
{{- end -}}
{{- if and $v.ingress.enabled (include "emporium.ingressIsPlain" .) -}}
{{- fail (printf "ingress.tls does not cover every host, so tokens would travel in clear text. Add the hosts and their certificate there. %s" $otherwise) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Pods two steps apart connect only at a second attempt, and pods three steps apart never do.
A Service port that no pod has yet is dead.
A step between those of the pods is always allowed, since it is the way out of a stalled rollout. */}}
{{- define "emporium.checkTlsRollout" -}}
{{- $v := .Values -}}
{{- $numbers := dict "off" 0 "accept" 1 "prefer" 2 "require" 3 -}}
{{- $step := include "emporium.tlsStep" . -}}
{{- $wanted := get $numbers $step -}}
{{- $pods := include "emporium.servingPods" . | fromJsonArray -}}
{{- $lowest := 3 -}}
{{- $highest := 0 -}}
{{- range $pods -}}
{{- $lowest = min $lowest (get $numbers .step) -}}
{{- $highest = max $highest (get $numbers .step) -}}
{{- end -}}
{{- $advice := "and wait until all pods are replaced. Nothing was changed. See docs/operating/tls.md" -}}
{{- range $pods -}}
{{- $at := get $numbers .step -}}
{{- $up := and (gt $wanted $highest) (eq $at $lowest) (gt (sub $wanted $at) 1) -}}
{{- $down := and (lt $wanted $lowest) (eq $at $highest) (gt (sub $at $wanted) 1) -}}
{{- if or $up $down -}}
{{- $next := index (list "off" "accept" "prefer") (add $at (ternary 1 -1 $up)) -}}
{{- fail (printf "TLS would go from %s (pod %s) to %s, which skips a step. First upgrade with certificates and tls.mode=%s, %s" .step .name $step $next $advice) -}}
{{- end -}}
{{- end -}}
{{- $ports := list -}}
{{- range $pods }}{{ if eq .role "frontend" }}{{ $ports = concat $ports .ports }}{{ end }}{{ end -}}
{{- if or $v.tls.httpsBackend (not $v.tls.plainHttp) -}}
{{- if and $ports (not (has "https" $ports)) -}}
{{- fail (printf "no frontend serves HTTPS yet. First upgrade with tls.plainHttp=true and tls.httpsBackend=false, %s" $advice) -}}
{{- end -}}
{{- else if and $ports (not (has "public" $ports)) (or $v.ingress.enabled $v.httpRoute.enabled) -}}
{{- fail (printf "no frontend serves plain HTTP yet. First upgrade with tls.plainHttp=true and tls.httpsBackend=true, %s" $advice) -}}
{{- end -}}
{{- end }}
