{{/* A summary of a role's installed StatefulSet, as JSON. It is empty before the installation and
under `helm template`. `size` is the group's configured size, which `kubectl scale` does not change. */}}
{{- define "emporium.installed" -}}
{{- $found := dict -}}
{{- with lookup "apps/v1" "StatefulSet" .root.Release.Namespace (include "emporium.roleName" .) -}}
{{- $env := dict -}}
{{- range dig "spec" "template" "spec" "containers" list . -}}
{{- if eq .name $.role -}}
{{- $_ := set $found "image" .image -}}
{{- range .env }}{{ $_ := set $env .name .value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $addresses := get $env (printf "EMPORIUM_%s" (upper $.role)) | splitList "," | compact -}}
{{- $_ := set $found "size" (len $addresses | default .spec.replicas) -}}
{{- $_ = set $found "replicas" .spec.replicas -}}
{{- $_ = set $found "pods" (max .spec.replicas (dig "status" "replicas" 0 .)) -}}
{{- $_ = set $found "ready" (dig "status" "readyReplicas" 0 .) -}}
{{- $_ = set $found "persistent" (not (empty .spec.volumeClaimTemplates)) -}}
{{- range .spec.volumeClaimTemplates }}{{ $_ = set $found "storageClass" (include "emporium.classOfClaim" .) }}{{ end -}}
{{- $_ = set $found "finalize" (dig "metadata" "annotations" "emporium/finalize" "" .) -}}
{{- $_ = set $found "appVersion" (dig "metadata" "labels" "app.kubernetes.io/version" "" .) -}}
{{- $_ = set $found "rolling" (ne (dig "status" "currentRevision" "" .) (dig "status" "updateRevision" "" .)) -}}
{{- $_ = set $found "env" $env -}}
{{- end -}}
{{- toJson $found -}}
{{- end }}

{{/* Fails because the value at `path` is `new`, while the `installed` catalog has `old`. It prints
no command that erases data, because a pasted command may reach another cluster. */}}
{{- define "emporium.refuseChange" -}}
{{- $reuse := ternary ", or upgrade with --reset-then-reuse-values to keep all of its values" "" (eq .new .default) -}}
{{- $lines := list (printf "%s is %v, but the installed store has %s %v, %s." .path .new .path .old .why) -}}
{{- if not .installed.ready -}}
{{- $lines = append $lines (printf "No catalog replica is ready. If their logs say that the volumes have %s %v, run `helm uninstall`, which keeps the volumes, and install again. Otherwise:" .path .new) -}}
{{- end -}}
{{- $lines = concat $lines (list
  (printf "To keep this store, set %s=%v%s." .path .old $reuse)
  "For a new store beside it, install into another namespace (make install NAMESPACE=NAME)."
  "To erase its items and orders and start over, uninstall it and delete its volume claims; see docs/operating/kubernetes.md#uninstalling.") -}}
{{- if .installed.env.EMPORIUM_ARCHIVE -}}
{{- $lines = append $lines "A new store needs an archive.url of its own." -}}
{{- end -}}
{{- fail (join "\n" $lines) -}}
{{- end }}

{{/* A replica in another mode cannot start, so the rollout would hang with that replica down. The
ready pods show the group's mode, which during a rollout may not be that of their StatefulSet. A
stopped group may get another mode for a restore, and a lone replica without a volume starts anew. */}}
{{- define "emporium.checkModes" -}}
{{- range $role := list "catalog" "order" -}}
{{- $own := dict "root" $ "role" $role -}}
{{- $installed := include "emporium.installed" $own | fromJson -}}
{{- if and $installed.ready (or $installed.persistent (gt (int $installed.size) 1)) -}}
{{- $old := ternary "" $installed.env.EMPORIUM_MODE $installed.rolling -}}
{{- range until (ternary (int $installed.pods) 0 $installed.rolling) -}}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" (include "emporium.roleName" $own) .) -}}
{{- $ready := false -}}
{{- range dig "status" "conditions" list $pod }}{{ if eq .type "Ready" }}{{ $ready = eq .status "True" }}{{ end }}{{ end -}}
{{- range ternary (dig "spec" "containers" list $pod) list $ready -}}
{{- range .env }}{{ if eq .name "EMPORIUM_MODE" }}{{ $old = .value }}{{ end }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $new := (index $.Values $role).mode | default $.Values.mode -}}
{{- if and $old (ne $old $new) -}}
{{- fail (printf "the %s group would get mode %s, but it runs in mode %s, which only a restore can change. Nothing was changed. To keep the store, add --set %s.mode=%s; to change the mode, see docs/operating/scaling.md#changing-the-mode-or-the-lease-duration" $role $new $old $role $old) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The oldest release whose images run with this chart, and beside this release's images. */}}
{{- define "emporium.oldestRelease" -}}
0.8.0
{{- end }}

{{/* The release of `image`, if it is known. A tag such as 0.6.0 or 0.6.0-HASH names the release. For
a digest or another tag, the `appVersion` of the chart that installed it counts. */}}
{{- define "emporium.releaseOf" -}}
{{- $tag := regexFind `:v?0\.[1-9][0-9]*\.[0-9]+($|[-_@])` (.image | default "" | base) -}}
{{- $tag | default .appVersion | default "" | regexFind `[0-9]+\.[0-9]+\.[0-9]+` -}}
{{- end }}

{{/* That release if it is too old; otherwise empty. */}}
{{- define "emporium.outdatedRelease" -}}
{{- with include "emporium.releaseOf" . -}}
{{- if semverCompare (print "<" (include "emporium.oldestRelease" $)) . }}{{ . }}{{ end -}}
{{- end -}}
{{- end }}

{{- define "emporium.checkImages" -}}
{{- range append (splitList " " (include "emporium.roles" .)) "client" -}}
{{- $image := include "emporium.image" (dict "root" $ "role" .) -}}
{{- if include "emporium.outdatedRelease" (dict "image" $image) -}}
{{- $path := ternary "image.tag" (print "image.tags." .) (empty (get $.Values.image.tags .)) -}}
{{- fail (printf "%s selects %s, but this chart requires images of %s or later. Change it, or clear it with --set %s=" $path $image (include "emporium.oldestRelease" $) $path) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* What Helm and the pre-sync Job advise if an outdated release runs. */}}
{{- define "emporium.fullStopAdvice" -}}
{{- $oldest := include "emporium.oldestRelease" . -}}
{{- $kubectl := printf "kubectl --namespace %s" .Release.Namespace -}}
{{- $selector := printf "--selector 'app.kubernetes.io/instance=%s,app.kubernetes.io/name=%s,app.kubernetes.io/component in (frontend,cache,catalog,order)'" .Release.Name (include "emporium.name" .) -}}
A rolling upgrade starts at {{ $oldest }}. Nothing was changed. Upgrade to the chart and images of {{ $oldest }} first
{{- if and .Values.catalog.persistence.enabled .Values.order.persistence.enabled (not .ephemeral) }}, or stop the store:
  {{ $kubectl }} scale statefulset --replicas=0 {{ $selector }}
  {{ $kubectl }} wait pod --for=delete --timeout=2m {{ $selector }}
Then repeat this upgrade, without an automatic rollback (--atomic).
{{- else }}. Do not stop the store: a group has no persistent volumes, and would lose its data.
{{- end }} See docs/operating/upgrading.md#a-full-stop
{{- end }}

{{/* During a rollout, the pods may be older than their StatefulSet. */}}
{{- define "emporium.checkFullStop" -}}
{{- $outdated := "" -}}
{{- $ephemeral := false -}}
{{- range $role := list "catalog" "order" "cache" "frontend" -}}
{{- $own := dict "root" $ "role" $role -}}
{{- $installed := include "emporium.installed" $own | fromJson -}}
{{- if $installed.pods -}}
{{- $ephemeral = or $ephemeral (and (has $role (list "catalog" "order")) (not $installed.persistent)) -}}
{{- $images := list $installed.image -}}
{{- range until (ternary (int $installed.pods) 0 $installed.rolling) -}}
{{- range lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" (include "emporium.roleName" $own) .) | dig "spec" "containers" list -}}
{{- if eq .name $role }}{{ $images = append $images .image }}{{ end -}}
{{- end -}}
{{- end -}}
{{- range $image := compact $images -}}
{{- with include "emporium.outdatedRelease" (dict "image" $image "appVersion" $installed.appVersion) -}}
{{- $outdated = $outdated | default (printf "the store runs version %s (%s)." . $image) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- with $outdated -}}
{{- fail (print . " " (include "emporium.fullStopAdvice" (set (pick $ "Release" "Chart" "Values") "ephemeral" $ephemeral))) -}}
{{- end -}}
{{- end }}

{{/* The level in upgrade.finalize; empty for true and false. */}}
{{- define "emporium.finalizeLevel" -}}
{{- if not (kindIs "bool" .Values.upgrade.finalize) }}{{ int .Values.upgrade.finalize }}{{ end -}}
{{- end }}

{{/* Finalizing needs a Helm revision of its own. Otherwise --atomic or a plain `helm rollback` could
return to fenced images, and a value left at true would finalize the next release immediately. A
level that an earlier revision requested can stay. */}}
{{- define "emporium.checkFinalize" -}}
{{- with $wanted := .Values.upgrade.finalize -}}
{{- $level := include "emporium.finalizeLevel" $ -}}
{{- $old := dict -}}
{{- range splitList " " (include "emporium.roles" $) -}}
{{- $_ := set $old . (include "emporium.installed" (dict "root" $ "role" .) | fromJson) -}}
{{- end -}}
{{- range lookup "apps/v1" "Deployment" $.Release.Namespace (include "emporium.roleName" (dict "root" $ "role" "archive")) | dig "spec" "template" "spec" "containers" list -}}
{{- if eq .name "archive" }}{{ $_ := set $old "archive" (dict "image" .image "finalize" $old.catalog.finalize) }}{{ end -}}
{{- end -}}
{{- range $role, $installed := $old -}}
{{- $new := include "emporium.image" (dict "root" $ "role" (ternary "client" $role (eq $role "archive")) "use" $role) -}}
{{- $raises := or (not $level) (gt (int $level) (int $installed.finalize)) -}}
{{- /* Admission webhooks may rewrite the registry. */ -}}
{{- if and $raises $installed.image (ne (base $installed.image) (base $new)) -}}
{{- fail (printf "upgrade.finalize is %v, but this upgrade replaces %s with %s. Finalizing cannot be undone, so upgrade with --set upgrade.finalize=false first, check the store, and then upgrade again with --set upgrade.finalize=%v" $wanted $installed.image $new $wanted) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
