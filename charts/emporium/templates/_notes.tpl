{{/* What this installation or upgrade does, and the step that follows it. */}}
{{- define "emporium.changeNotes" -}}
{{- $v := .Values -}}
{{- $catalog := dict "root" . "role" "catalog" -}}
{{- if and (eq $v.image.registry "localhost") (not $v.image.tag) }}
Run `make images-load` unless you already have: the pods need its images to start.
{{- end }}
{{- $source := include "emporium.restoreSource" . }}
{{- $adopts := false }}
{{- range $role := list "catalog" "order" }}
{{- if and $.Release.IsInstall (index $v $role).persistence.enabled }}
{{- $adopts = or $adopts (include "emporium.installedClaims" (dict "root" $ "role" $role) | fromJson).haveData }}
{{- end }}
{{- end }}
{{- if $adopts }}
This release adopts the volumes of an earlier installation, with their items and orders.
To start empty instead, see docs/operating/kubernetes.md#uninstalling.
{{- else if and $source .Release.IsInstall }}
The store is first restored from its archive{{ if include "emporium.restoreIsOptional" . }}, unless that is empty{{ end }}. Follow the restore:
  kubectl -n {{ .Release.Namespace }} logs -f {{ include "emporium.roleName" $catalog }}-0 -c restore
{{- end }}
{{- range $role := list "catalog" "order" }}
{{- $new := int (index $v $role).replicas }}
{{- $old := int (include "emporium.installed" (dict "root" $ "role" $role) | fromJson).size }}
{{- if and $old (ne $old $new) }}
{{ $role }}.replicas changed from {{ $old }} to {{ $new }}. Undo that with `helm upgrade`, not with `helm rollback`.
{{- end }}
{{- end }}
{{- $installed := include "emporium.installed" $catalog | fromJson }}
{{- $level := include "emporium.finalizeLevel" . }}
{{- if $level }}
{{- if gt (int $level) (int $installed.finalize) }}
Feature level {{ $level }} is enabled. Do not roll back to a release that lacks it.
{{- end }}
{{- else if $v.upgrade.finalize }}
The upgrade is finalized. Set upgrade.finalize=false when you next change the images.
{{- /* The chart cannot read the store's level. It is too low if the installed release is older than
the first release with the newest level. */}}
{{- else if semverCompare "<0.7.0-0" (include "emporium.releaseOf" $installed | default .Chart.AppVersion) }}
The store keeps its feature level. When you no longer need to roll back, repeat this upgrade
with --set upgrade.finalize=8. That cannot be undone.
{{- end }}
{{- $step := include "emporium.tlsStep" . }}
{{- if has $step (list "accept" "prefer") }}
TLS is not enforced. When all pods are replaced, upgrade with --set tls.mode={{ ternary "prefer" "require" (eq $step "accept") }}.
{{- else if and (eq $step "require") $v.tls.plainHttp }}
When all clients use HTTPS, upgrade with --set tls.plainHttp=false; see docs/operating/tls.md.
{{- end }}
{{- if eq $v.secrets.tokenRotation "prepare" }}
When all pods are replaced, upgrade with --set secrets.tokenRotation=switch.
{{- else if eq $v.secrets.tokenRotation "switch" }}
When all clients use the new token, upgrade with --set secrets.tokenRotation=none.
{{- end }}
{{- end }}

{{/* One line for each value that reduces redundancy or protection. */}}
{{- define "emporium.riskNotes" -}}
{{- $v := .Values -}}
{{- $single := list -}}
{{- $ephemeral := list -}}
{{- range $role := list "frontend" "catalog" "order" -}}
{{- $own := index $v $role -}}
{{- if eq (int $own.replicas) 1 }}{{ $single = append $single $role }}{{ end -}}
{{- if and $own.persistence (not $own.persistence.enabled) }}{{ $ephemeral = append $ephemeral $role }}{{ end -}}
{{- end -}}
{{- with $single }}
WARNING: replicas is 1 for {{ join ", " . }}. Purchases fail while such a pod is down.
{{- end }}
{{- with $ephemeral }}
WARNING: persistence is off for {{ join " and " . }}. Deleting a group's pods loses its data.
{{- end }}
{{- range $role := list "catalog" "order" }}
{{- with include "emporium.crowdedZone" (dict "root" $ "role" $role) }}
{{ printf "WARNING: zoneSpread is not enforced, because zone %s. Its outage stops purchases; see docs/operating/scaling.md#zones." . | wrap 100 }}
{{- end }}
{{- end }}
{{- $largest := max (int $v.catalog.replicas) (int $v.order.replicas) }}
{{- if gt $largest 1 }}
{{- if eq $v.spread "none" }}
WARNING: spread is none. One node may hold a majority of a group.
{{- end }}
{{- if not $v.podDisruptionBudget.enabled }}
WARNING: podDisruptionBudget.enabled is false. Draining two nodes may stop a majority of a group.
{{- end }}
{{- end }}
{{- range $v.topologySpreadConstraints }}
{{- if and (eq $v.zoneSpread "hard") (eq .topologyKey "topology.kubernetes.io/zone") (eq .whenUnsatisfiable "DoNotSchedule") }}
WARNING: the zone constraint in topologySpreadConstraints replaces that of zoneSpread: hard.
{{- end }}
{{- end }}
{{- if and $v.ingress.enabled $v.tls.httpsBackend (not $v.ingress.serversTransport) (.Capabilities.APIVersions.Has "traefik.io/v1alpha1") }}
WARNING: Traefik returns 500 until it has the store's CA. Set ingress.serversTransport=true.
{{- end }}
{{- if $v.faults }}
WARNING: faults is true. Anyone who can reach a frontend can use every route without a token.
{{- end }}
{{- if not $v.networkPolicy.enabled }}
WARNING: networkPolicy.enabled is false. Any pod in the cluster can reach the internal ports.
{{- end }}
{{- if not (or $v.archive.url (and $v.backup.enabled $v.backup.s3.bucket)) }}
NOTE: without archive.url or backups to a bucket, losing the volumes loses every order.
{{- end }}
{{- end }}
