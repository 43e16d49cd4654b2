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

{{/* Release c35b047 shares no message version with later ones. It has the same chart version as
b93e8d8, but only its replicas lack EMPORIUM_REVISION. */}}
{{- define "emporium.checkFullStop" -}}
{{- $running := false -}}
{{- $problem := "the installed release (0.1.0) does not support a rolling upgrade. Nothing was changed." -}}
{{- range $role := list "catalog" "order" -}}
{{- $installed := include "emporium.installed" (dict "root" $ "role" $role) | fromJson -}}
{{- if and $installed.pods $installed.env (not (hasKey $installed.env "EMPORIUM_REVISION")) -}}
{{- if not $installed.persistent -}}
{{- fail (printf "%s The %s group has no persistent volumes, so stopping it would lose its data. See docs/operating/upgrading-from-0.1.md" $problem $role) -}}
{{- end -}}
{{- $running = true -}}
{{- end -}}
{{- end -}}
{{- if $running -}}
{{- $kubectl := printf "kubectl --namespace %s" .Release.Namespace -}}
{{- $selector := printf "--selector 'app.kubernetes.io/instance=%s,app.kubernetes.io/name=%s,app.kubernetes.io/component!=client'" .Release.Name (include "emporium.name" .) -}}
{{- fail (printf "%s Stop the store:\n  %s scale statefulset --replicas=0 %s\n  %s wait pod --for=delete --timeout=2m %s\nThen repeat this upgrade without --atomic; the new pods migrate their volumes. See docs/operating/upgrading-from-0.1.md" $problem $kubectl $selector $kubectl $selector) -}}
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
{{- $level := include "emporium.finalizeLevel" . -}}
{{- $older := include "emporium.olderImage" (dict "root" . "roles" "client" "upTo" 5) -}}
{{- if and $level $older -}}
{{- fail (printf "upgrade.finalize is %s, but the image %s supports only true and false. Set upgrade.finalize=false, or use version 0.6.0 or later" $level $older) -}}
{{- end -}}
{{- with $wanted := .Values.upgrade.finalize -}}
{{- range splitList " " (include "emporium.roles" $) -}}
{{- $role := dict "root" $ "role" . -}}
{{- $old := include "emporium.installed" $role | fromJson -}}
{{- $new := include "emporium.image" $role -}}
{{- $raises := or (not $level) (gt (int $level) (int $old.finalize)) -}}
{{- /* Admission webhooks may rewrite the registry. */ -}}
{{- if and $raises $old.image (ne (base $old.image) (base $new)) -}}
{{- fail (printf "upgrade.finalize is %v, but this upgrade replaces %s with %s. Finalizing cannot be undone, so upgrade with --set upgrade.finalize=false first, check the store, and then upgrade again with --set upgrade.finalize=%v" $wanted $old.image $new $wanted) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
