#!/bin/sh
# Deletes the security groups that a cluster's load balancers left in a VPC.
#
#   CLUSTER=... delete-security-groups.sh VPC_ARN
#
# Kubernetes creates the group before the load balancer, and deletes it only together with the load
# balancer. If AWS rejects the load balancer, the group remains and blocks the VPC's deletion.
set -eu
export AWS_PAGER=""

region=$(echo "$1" | cut -s -d : -f 4)
[ -n "$region" ] || exit 0 # `terraform test` runs provisioners with made-up attributes

groups=$(aws ec2 describe-security-groups --region "$region" --output text \
  --query 'SecurityGroups[].GroupId' --filters "Name=vpc-id,Values=${1##*/}" \
  'Name=group-name,Values=k8s-elb-*' "Name=tag:kubernetes.io/cluster/$CLUSTER,Values=owned")
for group in $groups; do
  echo "Deleting the leftover security group $group"
  aws ec2 delete-security-group --region "$region" --group-id "$group" >/dev/null
done
