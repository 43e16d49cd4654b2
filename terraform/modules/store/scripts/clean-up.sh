#!/bin/sh
# Runs after the release is uninstalled. Waits until its load balancers are gone, and then keeps or
# deletes its volumes, while the controllers that do this still run. Safe to repeat.
set -eu
# shellcheck source-path=SCRIPTDIR
. "${0%/*}/connect.sh"

consent() { sh "${0%/*}/../../delete-consent/consent.sh" "$@"; }

delete() {
  kube delete --ignore-not-found --timeout="${TIMEOUT_SECONDS}s" "$@" >"$scratch/deleted" ||
    fail "Could not delete $1 in namespace $NAMESPACE. Check its events, then repeat the command."
  sed '/^No resources found/d' "$scratch/deleted"
}

# Helm leaves hooks behind, and a failed installation is missing from the state. A Service or an
# Ingress has a finalizer until its controller has deleted the load balancer.
remove_workloads() {
  echo "Waiting until the load balancers and pods are gone"
  delete ingresses.networking.k8s.io,services --selector="$objects"
  delete cronjobs,jobs,deployments,statefulsets --selector="$objects"
  delete pods --selector="$objects"
  delete secrets --selector="$revisions"
}

# Backups to S3 use unlabelled ephemeral claims, which Kubernetes deletes some time after their pods.
remove_orphaned_ephemeral_claims() {
  columns='{.metadata.name} {.metadata.ownerReferences[?(@.kind=="Pod")].name}'
  claims=$(kube get persistentvolumeclaims --output="jsonpath={range .items[*]}$columns{\"\\n\"}{end}")
  pods=$(kube get pods --output='jsonpath={.items[*].metadata.name}')
  for claim in $(echo "$claims" | awk -v pods=" $pods " '$2 && !index(pods, " " $2 " ") { print $1 }'); do
    delete persistentvolumeclaim "$claim"
  done
}

# Prints the namespace's volumes: name, claim, reclaim policy and the storage provider's ID.
volumes() {
  columns='{.metadata.name} {.spec.claimRef.name} {.spec.persistentVolumeReclaimPolicy} {.spec.csi.volumeHandle}'
  kube get persistentvolumes \
    --output="jsonpath={range .items[?(@.spec.claimRef.namespace==\"$NAMESPACE\")]}$columns{\"\\n\"}{end}"
}

report_kept_volumes() {
  kept=$(volumes)
  [ -n "$kept" ] || return 0
  echo "Keeping these volumes, which are billed until you delete them:"
  echo "$kept" | awk '{ print "  " $2 ": " ($4 ? $4 : $1) }'
}

# A volume outlives its claim until the driver has deleted the disk.
wait_for_released_volumes() {
  other_claims=$(kube get persistentvolumeclaims --output='jsonpath={.items[*].metadata.name}')
  deadline=$(($(date +%s) + TIMEOUT_SECONDS))
  while :; do
    all=$(volumes)
    pending=$(echo "$all" |
      awk -v others=" $other_claims " '$3 == "Delete" && !index(others, " " $2 " ") { print $1, $4 }')
    [ -n "$pending" ] || break
    [ "$(date +%s)" -lt "$deadline" ] ||
      fail "These volumes still exist. Check the storage driver, then repeat the command." "$pending"
    sleep 1
  done
}

delete_unused_namespace() {
  others=$(kube get persistentvolumeclaims,pods,services,deployments,statefulsets,cronjobs --output=name)
  if [ -z "$others" ]; then
    delete namespace "$NAMESPACE" --namespace=
  else
    printf '%s\n' "Keeping namespace $NAMESPACE, which has objects outside the release:" "$others"
  fi
}

delete_unused_storage_classes() {
  used=$(kube get persistentvolumes,persistentvolumeclaims --all-namespaces \
    --output='jsonpath={.items[*].spec.storageClassName}')
  created=$(kube get storageclasses --selector="emporium/created-for=$NAMESPACE" \
    --output='jsonpath={.items[*].metadata.name}')
  for class in $created; do
    case " $used " in
      *" $class "*) echo "Keeping StorageClass $class, which is in use" ;;
      *) delete storageclass "$class" --namespace= ;;
    esac
  done
}

require_cluster 30
installed=$(kube get secrets --selector="$revisions" --output=name)
if [ -n "$installed" ] && ! consent destroying; then
  echo "Release $RELEASE is still installed; leaving it and its volumes unchanged"
  exit
fi

remove_workloads
remove_orphaned_ephemeral_claims
if consent check "$CONSENT_SCOPE"; then
  echo "Deleting the data and backup volumes"
  delete persistentvolumeclaims --selector="$objects"
  wait_for_released_volumes
  delete secret "$adopted_secret"
  delete_unused_storage_classes
  delete_unused_namespace
else
  wait_for_released_volumes
  adopted=$(kube get secret "$adopted_secret" --ignore-not-found --output='jsonpath={.data.values}')
  [ -n "$adopted" ] || delete secret "$adopted_secret"
  echo "Data is deleted only by 'terraform destroy' with keep_data=false, without a saved plan or -refresh=false."
fi
report_kept_volumes
