#!/bin/sh
# Creates, keeps or deletes the backup bucket. Every action can be repeated.
#
#   BUCKET=... REGION=... ACCOUNT=... POLICY=... TAGGING=... [BUCKET_VERSIONED=true] bucket.sh create
#   BUCKET=... REGION=... ACCOUNT=... CONSENT_SCOPE=... bucket.sh destroy
#   BUCKET=... REGION=... ACCOUNT=... bucket.sh delete
set -eu
export AWS_PAGER=""

s3api() {
  aws s3api "$@" --region "$REGION" --bucket "$BUCKET"
}

# Exits on any error but "not found", so that a denied request never counts as a deleted bucket.
exists() {
  response=$(s3api head-bucket --expected-bucket-owner "$ACCOUNT" 2>&1) && return
  case $response in
    *"(404)"* | *NoSuchBucket*) return 1 ;;
    *) printf 'Cannot access s3://%s: %s\n' "$BUCKET" "$response" >&2 && exit 1 ;;
  esac
}

# A new bucket blocks public access and uses S3-managed encryption keys, which, unlike the
# environment's KMS key, outlive `terraform destroy`.
create() {
  if ! exists; then
    # S3 rejects us-east-1 as a location constraint.
    [ "$REGION" = us-east-1 ] || set -- --create-bucket-configuration "LocationConstraint=$REGION"
    s3api create-bucket "$@" >/dev/null
    s3api wait bucket-exists
  fi
  s3api put-bucket-tagging --tagging "$TAGGING"
  rules='{"ID": "incomplete-uploads", "Status": "Enabled", "Filter": {"Prefix": ""},
    "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}'
  if versioned; then
    s3api put-bucket-versioning --versioning-configuration Status=Enabled
    # Current objects never expire: they may be all that is left of a store.
    rules="$rules,"'{"ID": "emporium-old-versions", "Status": "Enabled", "Filter": {"Prefix": ""},
      "NoncurrentVersionExpiration": {"NoncurrentDays": 7},
      "Expiration": {"ExpiredObjectDeleteMarker": true}}'
  fi
  s3api put-bucket-lifecycle-configuration --lifecycle-configuration "{\"Rules\": [$rules]}" >/dev/null
  s3api put-bucket-policy --policy "$POLICY"
}

# S3 cannot undo versioning, so a bucket that has the expiry must keep it.
versioned() {
  [ "${BUCKET_VERSIONED:-}" = true ] ||
    s3api get-bucket-lifecycle-configuration --output json 2>/dev/null | grep -q emporium-old-versions
}

# `aws s3 rb --force` leaves old versions behind. There can be millions, so only one page of 1,000,
# the limit of a request, is held at a time.
delete() {
  exists || return 0
  page=$(mktemp)
  trap 'rm -f "$page"' EXIT
  deleted=0
  while :; do
    s3api list-object-versions --no-paginate --output json \
      --query '{Objects: [Versions, DeleteMarkers][].{Key: Key, VersionId: VersionId}}' >"$page"
    count=$(grep -c '"VersionId":' "$page") || break
    # The request succeeds even if S3 deletes nothing.
    error=$(s3api delete-objects --delete "file://$page" --query 'Errors[0]' --output json)
    [ "${error:-null}" = null ] || { echo "Cannot empty s3://$BUCKET: $error" >&2 && exit 1; }
    deleted=$((deleted + count))
    echo "Deleted $deleted object versions"
  done
  s3api delete-bucket
}

destroy() {
  if sh "${0%/*}/../delete-consent/consent.sh" check "$CONSENT_SCOPE"; then
    delete
  else
    echo "Keeping s3://$BUCKET. To delete it:"
    echo "  BUCKET=$BUCKET REGION=$REGION ACCOUNT=$ACCOUNT sh '$(cd "${0%/*}" && pwd -P)/bucket.sh' delete"
  fi
}

case $1 in
  create | delete | destroy) "$1" ;;
  *) echo "bucket.sh: the action must be create, delete or destroy, not '$1'" >&2 && exit 2 ;;
esac
