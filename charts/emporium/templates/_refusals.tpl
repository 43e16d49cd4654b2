{{/*
What Kubernetes, or a process at its start, would refuse: refused here, with the value and with what
is allowed. A schema's patterns say neither; so it has types and choices, and this file the texts.
*/}}

{{/* `text` (at `path`) has to match `form`; `allowed` says that in words. Empty is no text. */}}
{{- define "emporium.checkText" -}}
{{- if and .text (not (regexMatch .form .text)) -}}
{{- fail (printf "%s is %q: %s" .path .text .allowed) -}}
{{- end -}}
{{- end }}

{{/* As above, for values that can't be empty. */}}
{{- define "emporium.checkGiven" -}}
{{- if not .text -}}
{{- fail (printf "%s is empty: %s" .path .allowed) -}}
{{- end -}}
{{- include "emporium.checkText" . -}}
{{- end }}

{{- define "emporium.checkTexts" -}}
{{- $v := .Values -}}
{{- $object := dict "form" "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$" "allowed" "must contain only lowercase letters, digits, hyphens and dots" -}}
{{- $name := dict "form" "^[a-z0-9]([-a-z0-9]{0,38}[a-z0-9])?$" "allowed" "must be at most 40 lowercase letters, digits and inner hyphens" -}}
{{- $tag := dict "form" "^[A-Za-z0-9_][-.A-Za-z0-9_]{0,127}$" "allowed" "must be at most 128 letters, digits, dots, hyphens and underscores, without an image name" -}}
{{- $digest := dict "form" "^sha256:[0-9a-f]{64}$" "allowed" "must be sha256: followed by 64 hexadecimal digits" -}}
{{- include "emporium.checkText" (merge (dict "path" "nameOverride" "text" $v.nameOverride) $name) -}}
{{- include "emporium.checkText" (dict "path" "fullnameOverride" "text" $v.fullnameOverride "form" "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" "allowed" "must be at most 40 lowercase letters, digits and inner hyphens, starting with a letter") -}}
{{- include "emporium.checkGiven" (merge (dict "path" "clusterDomain" "text" $v.clusterDomain) $object (dict)) -}}
{{- include "emporium.checkGiven" (dict "path" "host" "text" $v.host "form" "^[A-Za-z0-9:][-.:A-Za-z0-9]*$" "allowed" "must be a listen address, such as 0.0.0.0 or ::") -}}
{{- include "emporium.checkGiven" (dict "path" "image.registry" "text" $v.image.registry "form" "^[A-Za-z0-9\\[]([-.:/_A-Za-z0-9\\]]*[A-Za-z0-9])?$" "allowed" "must be HOST or HOST:PORT, optionally followed by a path") -}}
{{- include "emporium.checkGiven" (dict "path" "image.repository" "text" $v.image.repository "form" "^[a-z0-9]([-._/a-z0-9]*[a-z0-9])?$" "allowed" "must be lowercase letters and digits, optionally separated by dots, hyphens, underscores or slashes") -}}
{{- include "emporium.checkText" (merge (dict "path" "image.tag" "text" $v.image.tag) $tag) -}}
{{- range $role, $text := $v.image.tags -}}
{{- include "emporium.checkText" (merge (dict "path" (printf "image.tags.%s" $role) "text" $text) $tag) -}}
{{- end -}}
{{- range $use, $text := $v.image.contentTags -}}
{{- include "emporium.checkText" (merge (dict "path" (printf "image.contentTags.%s" $use) "text" $text) $tag) -}}
{{- end -}}
{{- range $role, $text := $v.image.digests -}}
{{- include "emporium.checkText" (merge (dict "path" (printf "image.digests.%s" $role) "text" $text) $digest) -}}
{{- end -}}
{{- range $path, $text := dict "tls.existingSecret" $v.tls.existingSecret "tls.caConfigMap" $v.tls.caConfigMap "secrets.existing" $v.secrets.existing "secrets.namedTokens" $v.secrets.namedTokens "priorityClassName" $v.priorityClassName "ingress.className" $v.ingress.className "backup.volume.existingClaim" $v.backup.volume.existingClaim "backup.volume.storageClass" $v.backup.volume.storageClass "backup.s3.existingSecret" $v.backup.s3.existingSecret "archive.existingSecret" $v.archive.existingSecret -}}
{{- include "emporium.checkText" (merge (dict "path" $path "text" $text) $object) -}}
{{- end -}}
{{- range $v.image.pullSecrets -}}
{{- include "emporium.checkGiven" (merge (dict "path" "image.pullSecrets" "text" .) $object) -}}
{{- end -}}
{{- range $role := list "frontend" "cache" "catalog" "order" -}}
{{- include "emporium.checkText" (merge (dict "path" (printf "%s.priorityClassName" $role) "text" (index $v $role).priorityClassName) $object) -}}
{{- end -}}
{{- range $role := list "catalog" "order" -}}
{{- $own := (index $v $role).persistence -}}
{{- if ne ($own.storageClass | default "") "-" -}}
{{- include "emporium.checkText" (merge (dict "path" (printf "%s.persistence.storageClass" $role) "text" $own.storageClass) $object) -}}
{{- end -}}
{{- include "emporium.checkGiven" (dict "path" (printf "%s.persistence.size" $role) "text" $own.size "form" "^[1-9][0-9]*(Mi|Gi|Ti|M|G|T)$" "allowed" "must be a positive integer followed by Mi, Gi, Ti, M, G or T") -}}
{{- end -}}
{{- range $path, $texts := dict "ingress.hosts" $v.ingress.hosts "httpRoute.hostnames" $v.httpRoute.hostnames "tls.dnsNames" $v.tls.dnsNames -}}
{{- range $texts -}}
{{- include "emporium.checkGiven" (dict "path" $path "text" . "form" "^(\\*\\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$" "allowed" "must be a lowercase hostname, optionally with the wildcard prefix *.") -}}
{{- end -}}
{{- end -}}
{{- include "emporium.checkGiven" (dict "path" "backup.volume.size" "text" $v.backup.volume.size "form" "^[1-9][0-9]*(Mi|Gi|Ti|M|G|T)$" "allowed" "must be a positive integer followed by Mi, Gi, Ti, M, G or T") -}}
{{- include "emporium.checkGiven" (dict "path" "backup.schedule" "text" $v.backup.schedule "form" "^(@(yearly|monthly|weekly|daily|hourly)|[-*/,0-9]+( [-*/,0-9A-Za-z?]+){4})$" "allowed" "must be a five-field cron schedule, such as 17 3 * * *, or @daily") -}}
{{- include "emporium.checkText" (dict "path" "backup.s3.bucket" "text" $v.backup.s3.bucket "form" "^[a-z0-9][-.a-z0-9]{1,61}[a-z0-9]$" "allowed" "must be a bucket name of 3 to 63 lowercase letters, digits, hyphens and dots") -}}
{{- include "emporium.checkText" (dict "path" "backup.s3.endpoint" "text" $v.backup.s3.endpoint "form" "^https?://[^\\s]+$" "allowed" "must be an http:// or https:// URL") -}}
{{- $issuer := $v.tls.certManager.issuer -}}
{{- include "emporium.checkText" (merge (dict "path" "tls.certManager.issuer.name" "text" $issuer.name) $object) -}}
{{- include "emporium.checkGiven" (merge (dict "path" "tls.certManager.issuer.group" "text" $issuer.group) $object) -}}
{{- include "emporium.checkGiven" (dict "path" "tls.certManager.issuer.kind" "text" $issuer.kind "form" "^[A-Z][A-Za-z]*$" "allowed" "must be a capitalized kind name, such as ClusterIssuer") -}}
{{- range $role, $text := $v.serviceAccount.existing -}}
{{- include "emporium.checkText" (merge (dict "path" (printf "serviceAccount.existing.%s" $role) "text" $text) $object) -}}
{{- end -}}
{{- range $v.ingress.paths -}}
{{- include "emporium.checkGiven" (dict "path" "ingress.paths" "text" . "form" "^/[^\\s?#]*$" "allowed" "must start with / and contain no spaces, ? or #") -}}
{{- end -}}
{{- include "emporium.checkGiven" (dict "path" "frontend.autoscaling.cpu" "text" $v.frontend.autoscaling.cpu "form" "^[1-9][0-9]*m?$" "allowed" "must be a positive integer number of cores or millicores, such as 600m") -}}
{{- include "emporium.checkGiven" (dict "path" "monitoring.serviceMonitor.interval" "text" $v.monitoring.serviceMonitor.interval "form" "^[0-9]+(ms|s|m|h)$" "allowed" "must be an integer followed by ms, s, m or h") -}}
{{- end }}

{{/* Keys and values of labels, annotations and selectors. `reserved`: what the chart sets itself. */}}
{{- define "emporium.checkKeys" -}}
{{- $about := . -}}
{{- range $key, $value := .map -}}
{{- if not (regexMatch "^([a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$" $key) -}}
{{- fail (printf "%s has the key %q: must be at most 63 letters, digits, dots, hyphens and underscores, with an optional DOMAIN/ prefix" $about.path $key) -}}
{{- end -}}
{{- if has $key $about.reserved -}}
{{- fail (printf "%s has %s: this name is reserved by the chart" $about.path $key) -}}
{{- end -}}
{{- if and $about.label (not (regexMatch "^([A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?)?$" $value)) -}}
{{- fail (printf "%s.%s is %q: a label value must be at most 63 letters, digits, dots, hyphens and underscores, starting and ending with a letter or digit" $about.path $key $value) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "emporium.checkMaps" -}}
{{- $v := .Values -}}
{{- $selector := keys (fromYaml (include "emporium.selector" (dict "root" . "role" "client"))) -}}
{{- $labels := keys (fromYaml (include "emporium.storeLabels" .)) -}}
{{- $annotations := list "kubectl.kubernetes.io/default-container" "emporium/secrets" "emporium/tokens" "cluster-autoscaler.kubernetes.io/safe-to-evict" -}}
{{- include "emporium.checkKeys" (dict "path" "podLabels" "map" $v.podLabels "label" true "reserved" (concat $selector (list "statefulset.kubernetes.io/pod-name" "apps.kubernetes.io/pod-index" "controller-revision-hash"))) -}}
{{- include "emporium.checkKeys" (dict "path" "annotations" "map" $v.annotations "label" false "reserved" list) -}}
{{- include "emporium.checkKeys" (dict "path" "podAnnotations" "map" $v.podAnnotations "label" false "reserved" $annotations) -}}
{{- include "emporium.checkKeys" (dict "path" "nodeSelector" "map" $v.nodeSelector "label" true "reserved" list) -}}
{{- include "emporium.checkKeys" (dict "path" "client.job.nodeSelector" "map" $v.client.job.nodeSelector "label" true "reserved" list) -}}
{{- range $role := list "frontend" "cache" "catalog" "order" -}}
{{- $own := index $v $role -}}
{{- include "emporium.checkKeys" (dict "path" (printf "%s.podAnnotations" $role) "map" $own.podAnnotations "label" false "reserved" $annotations) -}}
{{- include "emporium.checkKeys" (dict "path" (printf "%s.nodeSelector" $role) "map" $own.nodeSelector "label" true "reserved" list) -}}
{{- include "emporium.checkKeys" (dict "path" (printf "%s.service.annotations" $role) "map" $own.service.annotations "label" false "reserved" list) -}}
{{- with $own.persistence -}}
{{- include "emporium.checkKeys" (dict "path" (printf "%s.persistence.annotations" $role) "map" .annotations "label" false "reserved" list) -}}
{{- end -}}
{{- end -}}
{{- range $path, $map := dict "ingress.annotations" $v.ingress.annotations "httpRoute.annotations" $v.httpRoute.annotations -}}
{{- include "emporium.checkKeys" (dict "path" $path "map" $map "label" false "reserved" list) -}}
{{- end -}}
{{- range $what, $own := pick $v.monitoring "serviceMonitor" "prometheusRule" "dashboard" -}}
{{- include "emporium.checkKeys" (dict "path" (printf "monitoring.%s.labels" $what) "map" $own.labels "label" true "reserved" $labels) -}}
{{- end -}}
{{- end }}

{{- define "emporium.checkEnvironment" -}}
{{- $names := list -}}
{{- range .Values.extraEnv -}}
{{- $name := .name | default "" -}}
{{- if or (not (kindIs "string" $name)) (not (regexMatch "^[-._a-zA-Z][-._a-zA-Z0-9]*$" (toString $name))) -}}
{{- fail (printf "extraEnv has the name %q: must contain only letters, digits, dots, hyphens and underscores, and must not start with a digit" (toString $name)) -}}
{{- end -}}
{{- if hasPrefix "EMPORIUM_" $name -}}
{{- fail (printf "extraEnv has %s: use the corresponding chart value instead (see the chart's README)" $name) -}}
{{- end -}}
{{- if has $name (list "STORE_NAMESPACE" "STORE_NAME") -}}
{{- fail (printf "extraEnv has %s: this name is reserved by the chart" $name) -}}
{{- end -}}
{{- if has $name $names -}}
{{- fail (printf "extraEnv has %s twice" $name) -}}
{{- end -}}
{{- $names = append $names $name -}}
{{- range $key := keys . -}}
{{- if not (has $key (list "name" "value" "valueFrom")) -}}
{{- fail (printf "extraEnv: %s has the unknown field %s: allowed fields are name, value and valueFrom" $name $key) -}}
{{- end -}}
{{- end -}}
{{- if and (hasKey . "value") (hasKey . "valueFrom") -}}
{{- fail (printf "extraEnv: %s must not have both value and valueFrom" $name) -}}
{{- end -}}
{{- if and (hasKey . "value") (not (kindIs "string" .value)) (not (kindIs "invalid" .value)) -}}
{{- fail (printf "extraEnv: the value of %s is %v: must be a string; quote it or use --set-string" $name .value) -}}
{{- end -}}
{{- if and (hasKey . "valueFrom") (not (kindIs "map" .valueFrom)) -}}
{{- fail (printf "extraEnv: valueFrom of %s is %v: must contain a fieldRef, configMapKeyRef, secretKeyRef or resourceFieldRef" $name .valueFrom) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Containers and objects of the user's own. */}}
{{- define "emporium.checkExtras" -}}
{{- $names := list "frontend" "cache" "catalog" "order" -}}
{{- if include "emporium.restoreSource" . }}{{ $names = append $names "restore" }}{{ end -}}
{{- range .Values.extraContainers -}}
{{- $name := .name | default "" | toString -}}
{{- if not (regexMatch "^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$" $name) -}}
{{- fail (printf "extraContainers has the name %q: must be at most 63 lowercase letters, digits and inner hyphens" $name) -}}
{{- end -}}
{{- if has $name $names -}}
{{- fail (printf "extraContainers has the name %s, which is already in use" $name) -}}
{{- end -}}
{{- $names = append $names $name -}}
{{- end -}}
{{- range $at, $object := .Values.extraObjects -}}
{{- range $key := list "apiVersion" "kind" "metadata" -}}
{{- if not (get $object $key) -}}
{{- fail (printf "extraObjects: object %d is missing %s" (add1 $at) $key) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Values that weaken the store's promises need an acknowledgement. */}}
{{- define "emporium.checkPromises" -}}
{{- $v := .Values -}}
{{- range $role := list "catalog" "order" -}}
{{- $own := index $v $role -}}
{{- if and (eq (int $own.replicas) 1) (not $v.acknowledge.fewerThanThreeReplicas) -}}
{{- fail (printf "%s.replicas is 1: the store is unavailable whenever that pod is down. Use 3 or 5, or set acknowledge.fewerThanThreeReplicas: true" $role) -}}
{{- end -}}
{{- if and (not $own.persistence.enabled) (not $v.acknowledge.dataLossWithoutPersistence) -}}
{{- fail (printf "%s.persistence.enabled is false: deleted pods lose their data. Enable persistence, or set acknowledge.dataLossWithoutPersistence: true" $role) -}}
{{- end -}}
{{- end -}}
{{- if include "emporium.backupsLackPlace" . -}}
{{- fail "backup.enabled is true, but the backups would be lost with the namespace. Set archive.url, backup.s3.bucket or backup.volume.existingClaim, or set acknowledge.backupsInNamespace=true" -}}
{{- end -}}
{{- if and $v.httpRoute.enabled (not $v.httpRoute.parentRefs) -}}
{{- fail "httpRoute.parentRefs is empty: httpRoute.enabled requires at least one Gateway" -}}
{{- end -}}
{{- end }}
