{{- include "emporium.applyDefaults" . -}}
{{- if .Values.monitoring.prometheusRule.enabled }}
{{- /* Only this release's pods: the namespace may have another store. */ -}}
{{- $name := include "emporium.fullname" . }}
{{- $ns := printf "namespace=%q,pod=~\"%s-(frontend|cache|catalog|order)-[0-9]+\"" .Release.Namespace $name }}
{{- $groups := "role=~\"catalog|order\"" }}
{{- $cronjob := printf "namespace=%q,cronjob=%q" .Release.Namespace (include "emporium.roleName" (dict "root" . "role" "backup")) }}
{{- $own := .Values.monitoring.prometheusRule }}
{{- $recorded := printf "namespace=%q,store=%q" .Release.Namespace $name }}
{{- $failures := "store:emporium_purchase_failures:ratio_rate" }}
{{- /* Burning 2 % of a month's budget in an hour, or 5 % in six, which the shorter window confirms. */ -}}
{{- $burns := list }}
{{- range list (list "1h" "5m" 14.4) (list "6h" "30m" 6.0) }}
{{- $bound := printf "%v * (1 - %v)" (index . 2) $own.objective }}
{{- $burns = append $burns (printf "(%s%s{%s} > %s and %s%s{%s} > %s)" $failures (index . 0) $recorded $bound $failures (index . 1) $recorded $bound) }}
{{- end }}
{{- $records := list
  (dict "record" "store:emporium_purchases:rate5m"
    "expr" (printf "sum by (namespace, outcome) (rate(emporium_purchases_total{%s}[5m]))" $ns))
  (dict "record" "store:emporium_last_sale:age_seconds"
    "expr" (printf "time() - max by (namespace) (emporium_last_sale_timestamp_seconds{%s} > 0)" $ns)) }}
{{- range $window := list "5m" "30m" "1h" "6h" }}
{{- $records = append $records (dict "record" (print $failures $window)
    "expr" (printf "sum by (namespace) (rate(emporium_purchases_total{%s,outcome=~\"failed|unknown\"}[%s])) / sum by (namespace) (rate(emporium_purchases_total{%s}[%s]))" $ns $window $ns $window)) }}
{{- end }}
{{- $noLeader := printf "sum by (namespace, role) (emporium_leading{%s,%s}) == 0 or absent(emporium_leading{%s,role=\"catalog\"}) or absent(emporium_leading{%s,role=\"order\"})" $ns $groups $ns $ns }}
{{- $mismatch := printf "emporium_ledger_mismatch{%s,role=\"order\"} == 1" $ns }}
{{- /* The frontends' reports of slow disks, with the role and id of the disk's owner. */ -}}
{{- $slowDisks := printf "max by (namespace, role, id) (label_replace(label_replace(max by (namespace, member) (emporium_slow_disk_seconds{%s,role=\"frontend\"}), \"role\", \"$1\", \"member\", \"(.+)-.+\"), \"id\", \"$1\", \"member\", \".+-(.+)\"))" $ns }}
{{- /* The replicas' own figures, for volumes on which the kubelet reports nothing. */ -}}
{{- $fullVolumes := printf "max by (namespace, persistentvolumeclaim) (label_replace(emporium_disk_free_bytes{%s,%s} / emporium_disk_size_bytes{%s,%s}, \"persistentvolumeclaim\", \"data-$1\", \"pod\", \"(.+)\")) < %v" $ns $groups $ns $groups $own.freeVolume }}
{{- /* A local volume shares its node's disk, which other files may fill. */ -}}
{{- $ampleVolumes := printf "label_replace(emporium_disk_free_bytes{%s,%s} > 10 * 2^30 + 10 * emporium_journal_bytes{%s,%s}, \"persistentvolumeclaim\", \"data-$1\", \"pod\", \"(.+)\")" $ns $groups $ns $groups }}
{{- /* Neither figure includes the page cache. The worker's own works without cAdvisor.
A catalog needs up to 60% more memory to start or to rebuild a peer, so its threshold is lower. */ -}}
{{- $memory := list }}
{{- range $role := list "frontend" "cache" "catalog" "order" "archive" }}
{{- $limits := (include "emporium.resources" (dict "root" $ "role" $role) | fromYaml).limits | default dict }}
{{- with include "emporium.quantity" $limits.memory | float64 }}
{{- $pods := printf "namespace=%q,pod=~\"%s-%s-%s\"" $.Release.Namespace $name $role (ternary "[a-z0-9]+-?[a-z0-9]+" "[0-9]+" (eq $role "archive")) }}
{{- $memory = append $memory (printf "(max by (namespace, pod) (container_memory_rss{%s,container=%q}) or max by (namespace, pod) (process_resident_memory_bytes{%s,container=~\"%s|\"})) / %.0f > %v" $pods $role $pods $role . (mulf $own.fullMemory (ternary 0.75 1 (eq $role "catalog")))) }}
{{- end }}
{{- end }}
{{- /* Every other kind of problem alerts by its severity. These have alerts of their own. */ -}}
{{- $named := "cannot_sell|ledger_mismatch|diverged|clock_offset|archive|reload_failed|voter_down|voter_without_address|replica_without_vote" }}
{{- $problems := printf "%s,role=\"frontend\",kind!~%q" $ns $named }}
{{- $rules := list
  (dict "name" "EmporiumNoLeader" "for" "30s" "severity" "critical"
    "expr" $noLeader
    "summary" "{{ $labels.role }} has no leader; purchases are unavailable")
  (dict "name" "EmporiumReplicaMissing" "for" "2m" "severity" "warning"
    "expr" (printf "sum by (namespace, role) (emporium_voter{%s,%s}) < max by (namespace, role) (emporium_group_voters{%s,%s})" $ns $groups $ns $groups)
    "summary" "Only {{ $value }} voters of {{ $labels.role }} are responding")
  (dict "name" "EmporiumReplicaIsLearner" "for" "5m" "severity" "warning"
    "expr" (printf "emporium_voter{%s,%s} == 0 unless emporium_outside{%s,%s} == 1" $ns $groups $ns $groups)
    "summary" "{{ $labels.role }}-{{ $labels.id }} is a learner or has not joined its group")
  (dict "name" "EmporiumReplicaBehind" "for" "2m" "severity" "warning"
    "expr" (printf "emporium_caught_up{%s,%s} == 0" $ns $groups)
    "summary" "{{ $labels.role }}-{{ $labels.id }} is not catching up")
  (dict "name" "EmporiumNoMajority" "for" "1m" "severity" "critical"
    "expr" (printf "emporium_reaches_majority{%s,%s} == 0" $ns $groups)
    "summary" "{{ $labels.role }}-{{ $labels.id }} cannot reach a majority of voters")
  (dict "name" "EmporiumLeaderChanges" "for" "0m" "severity" "warning"
    "expr" (printf "sum by (namespace, role) (increase(emporium_leadership_changes_total{%s,%s}[15m])) > %v" $ns $groups $own.leaderChanges)
    "summary" "{{ $labels.role }} had {{ $value | humanize }} leader changes in 15 minutes")
  (dict "name" "EmporiumPurchasesFail" "for" "2m" "severity" "critical"
    "expr" (printf "%s5m{%s} > %v" $failures $recorded $own.failingPurchases)
    "summary" "{{ $value | humanizePercentage }} of purchases are failing")
  (dict "name" "EmporiumBudgetBurns" "for" "2m" "severity" "critical"
    "expr" (join " or " $burns)
    "summary" "{{ $value | humanizePercentage }} of recent purchases failed; this rate will exhaust the monthly error budget")
  (dict "name" "EmporiumRequestsFail" "for" "2m" "severity" "warning"
    "expr" (printf "sum by (namespace) (rate(emporium_requests_total{%s,role=\"frontend\",status=~\"5..\"}[2m])) / sum by (namespace) (rate(emporium_requests_total{%s,role=\"frontend\"}[2m])) > %v" $ns $ns $own.failingRequests)
    "summary" "{{ $value | humanizePercentage }} of requests are failing")
  (dict "name" "EmporiumSlowDisk" "for" "5m" "severity" "warning"
    "expr" (printf "histogram_quantile(0.99, sum by (namespace, role, id, le) (rate(emporium_journal_sync_seconds_bucket{%s}[5m]))) > %v or %s > %v" $ns $own.slowDiskSeconds $slowDisks $own.slowDiskSeconds)
    "summary" "The disk of {{ $labels.role }}-{{ $labels.id }} takes {{ $value | humanizeDuration }} to sync")
  (dict "name" "EmporiumCannotSell" "for" "30s" "severity" "critical"
    "expr" (printf "(max by (namespace) (emporium_selling{%s,role=\"frontend\"}) == 0 or absent(emporium_up{%s,role=\"frontend\"})) unless on (namespace) (%s or %s)" $ns $ns $noLeader $mismatch)
    "summary" "No frontend can sell, although both groups have a leader")
  (dict "name" "EmporiumLinkDown" "for" "30s" "severity" "warning"
    "expr" (printf "max by (namespace, member, peer) (emporium_link_down{%s,role=\"frontend\"}) == 1" $ns)
    "summary" "The link between {{ $labels.member }} and {{ $labels.peer }} is down")
  (dict "name" "EmporiumSlowLink" "for" "5m" "severity" "warning"
    "expr" (printf "max by (namespace, member, peer) (emporium_slow_link_seconds{%s,role=\"frontend\"})" $ns)
    "summary" "A round trip between {{ $labels.member }} and {{ $labels.peer }} takes {{ $value | humanizeDuration }}")
  (dict "name" "EmporiumClockAhead" "for" "1m" "severity" "warning"
    "expr" (printf "emporium_clock_ahead{%s} == 1" $ns)
    "summary" "The clock of {{ $labels.role }}-{{ $labels.id }} is more than 10 s ahead of its peers")
  (dict "name" "EmporiumClockOffset" "for" "1m" "severity" "warning"
    "expr" (printf "abs(emporium_clock_offset_seconds{%s,role=\"catalog\"}) > 10" $ns)
    "summary" "Cluster time differs from the wall clocks by {{ $value | humanizeDuration }}, which moves sale windows")
  (dict "name" "EmporiumLedgerMismatch" "for" "30s" "severity" "critical"
    "expr" $mismatch
    "summary" "Catalog and order histories have diverged; purchases are rejected")
  (dict "name" "EmporiumReplicaDiverged" "for" "30s" "severity" "critical"
    "expr" (printf "max by (namespace, member) (emporium_replica_diverged{%s,role=\"frontend\"}) == 1" $ns)
    "summary" "The state of {{ $labels.member }} differs from its group's at the same log index")
  (dict "name" "EmporiumCriticalProblem" "for" "30s" "severity" "critical"
    "expr" (printf "max by (namespace, kind, member) (emporium_problem{%s,severity=\"critical\"})" $problems)
    "summary" "{{ $labels.member }} has the problem {{ $labels.kind }}; keep all volumes")
  (dict "name" "EmporiumProblem" "for" "5m" "severity" "warning"
    "expr" (printf "max by (namespace, kind, member) (emporium_problem{%s,severity=~\"error|warning\"} unless emporium_problem{%s,kind=\"process_down\",member=~\"(catalog|order)-.+\"})" $problems $ns)
    "summary" "{{ $labels.member }} has the problem {{ $labels.kind }}, which needs an operator")
  (dict "name" "EmporiumHoldsNearLimit" "for" "1m" "severity" "warning"
    "expr" (printf "emporium_holds_full_ratio{%s,role=\"catalog\"} > 0.8" $ns)
    "summary" "Open holds are at {{ $value | humanizePercentage }} of their limit")
  (dict "name" "EmporiumRefusalsFill" "for" "1m" "severity" "warning"
    "expr" (printf "emporium_refusals_full_ratio{%s,role=\"catalog\"} > %v" $ns $own.fullRefusals)
    "summary" "{{ $value | humanizePercentage }} of the memory for rejected purchases is in use on {{ $labels.role }}-{{ $labels.id }}")
  (dict "name" "EmporiumMessageUnsendable" "for" "0m" "severity" "critical"
    "expr" (printf "increase(emporium_unsendable_messages_total{%s}[15m]) > 0" $ns)
    "summary" "{{ $labels.role }}-{{ $labels.id }} is dropping oversized or invalid messages")
  (dict "name" "EmporiumVolumeFull" "for" "5m" "severity" "warning"
    "expr" (printf "(kubelet_volume_stats_available_bytes{namespace=%q,persistentvolumeclaim=~\"data-%s-(catalog|order)-[0-9]+\"} / kubelet_volume_stats_capacity_bytes < %v or on (namespace, persistentvolumeclaim) %s) unless on (namespace, persistentvolumeclaim) %s" .Release.Namespace $name $own.freeVolume $fullVolumes $ampleVolumes)
    "summary" "{{ $labels.persistentvolumeclaim }} has only {{ $value | humanizePercentage }} of its space free")
  (dict "name" "EmporiumMemoryNearLimit" "for" "5m" "severity" "warning"
    "expr" (join " or " $memory | default "vector(0) > 0")
    "summary" "{{ $labels.pod }} uses {{ $value | humanizePercentage }} of its memory limit")
  (dict "name" "EmporiumCertificateExpires" "for" "5m" "severity" "warning"
    "expr" (printf "min by (namespace, role, certificate) (emporium_certificate_expiry_timestamp_seconds{%s}) - time() < %v * 86400" $ns $own.certificateDays)
    "summary" "The {{ $labels.certificate }} certificate of {{ $labels.role }} {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}")
  (dict "name" "EmporiumReloadFails" "for" "2m" "severity" "warning"
    "expr" (printf "max by (namespace, role, file) (emporium_reload_failed{%s}) == 1" $ns)
    "summary" "{{ $labels.role }} cannot reload its {{ $labels.file }}")
  (dict "name" "EmporiumVotersMismatch" "for" "5m" "severity" "warning"
    "expr" (printf "max by (namespace, member) (emporium_voter_without_address{%s,role=\"frontend\"} or emporium_replica_without_vote{%s,role=\"frontend\"}) == 1" $ns $ns)
    "summary" "{{ $labels.member }} is a voter without a pod, or a pod without a vote")
  (dict "name" "EmporiumArchiveLags" "for" "1m" "severity" "warning"
    "expr" (printf "max by (namespace) (emporium_archive_lag_seconds{%s,role=\"catalog\"}) > 30" $ns)
    "summary" "The archive is {{ $value | humanizeDuration }} behind the store")
  (dict "name" "EmporiumArchiveFails" "for" "1m" "severity" "warning"
    "expr" (printf "max by (namespace) (emporium_archive_failing{%s,role=\"catalog\"}) > 0 or sum by (namespace) (increase(emporium_archive_failures_total{%s,role=\"catalog\"}[15m])) > 0" $ns $ns)
    "summary" "The archive has a problem, or had one in the last 15 minutes")
  (dict "name" "EmporiumArchiveUnverified" "for" "5m" "severity" "warning"
    "expr" (printf "max by (namespace) (emporium_archive_unverified_seconds{%s,role=\"catalog\"}) > 900 + max by (namespace) (emporium_ledger_rows_total{%s,role=\"catalog\"}) / 2500" $ns $ns)
    "summary" "The archive has not been verified for {{ $value | humanizeDuration }}")
  (dict "name" "EmporiumBackupFails" "for" (printf "%ds" (add 600 (int .Values.backup.deadlineSeconds))) "severity" "warning"
    "expr" (printf "kube_cronjob_status_last_schedule_time{%s} > (kube_cronjob_status_last_successful_time{%s} or kube_cronjob_created{%s})" $cronjob $cronjob $cronjob)
    "summary" "The latest backup failed") }}
{{- $excluded := $own.excluded | default list }}
{{- $names := list }}
{{- range $rules }}
{{- $names = append $names .name }}
{{- end }}
{{- range $excluded }}
{{- if not (has . $names) }}
{{- fail (printf "monitoring.prometheusRule.excluded has %q: must be one of %s. For renamed alerts, see docs/CHANGELOG.md#removed-names" . (join ", " $names)) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Values.monitoring.prometheusRule.namespace | default .Release.Namespace | quote }}
  labels:
    {{- include "emporium.storeLabels" . | nindent 4 }}
    {{- with $own.labels }}
    {{- include "emporium.strings" . | nindent 4 }}
    {{- end }}
spec:
  groups:
    - name: emporium-records
      rules:
        {{- range $records }}
        - record: {{ .record | quote }}
          expr: {{ .expr | quote }}
          labels:
            store: {{ $name | quote }}
        {{- end }}
    - name: emporium
      rules:
        {{- range $rules }}
        {{- if not (has .name $excluded) }}
        - alert: {{ .name | quote }}
          expr: {{ .expr | quote }}
          for: {{ .for | quote }}
          labels:
            severity: {{ .severity | quote }}
            store: {{ $name | quote }}
          annotations:
            summary: {{ .summary | quote }}
            {{ ternary "runbook_url" "runbook" (regexMatch "^https?://" $own.runbooks) }}: {{ printf "%s#%s" $own.runbooks (lower .name) | quote }}
        {{- end }}
        {{- end }}
{{- end }}
