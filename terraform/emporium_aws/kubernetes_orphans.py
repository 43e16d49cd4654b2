"""Deletes AWS resources that Kubernetes created: load balancers, volumes, network interfaces, logs.

Terraform doesn't know them, and its VPC can't be deleted before them. The cluster deletes most of
them itself when it is asked in time; this module is for a cluster that doesn't answer any more, or
was too slow. It deletes only resources in the environment's VPC or with its tags; those that have
only the cluster's name are deleted only where the environment existed. Each call may be repeated at
any time.
"""

from __future__ import annotations

from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from typing import Any, Final

from emporium_aws.cloud import Cloud
from emporium_aws.settings import TAG, Settings
from emporium_tools.errors import ToolError

CLUSTER_TAG: Final = "kubernetes.io/cluster/"
"""Kubernetes tags its resources with this and the cluster's name."""
CNI: Final = ("aws-K8S-", "Amazon EKS ")
"""The descriptions of interfaces that a quickly removed node leaves begin so."""
GROUPS: Final = "k8s-"
"""The names of the load balancer controller's security groups begin so."""


@dataclass(frozen=True, slots=True)
class KubernetesOrphans:
    """The resources that Kubernetes has created in one environment."""

    cloud: Cloud
    settings: Settings
    vpcs: tuple[str, ...]
    """Read once at the start: resources such as target groups can outlive their VPC."""
    known: bool
    """Whether the environment existed; otherwise the cluster's name may belong to another one."""

    @staticmethod
    def begin(cloud: Cloud, settings: Settings, *, known: bool) -> KubernetesOrphans:
        """Find the environment's VPCs; it is `known` when it has one. Raises ProgramError."""
        filters = f"Name=tag:{TAG},Values={settings.name}"
        sample = {"Vpcs": [{"VpcId": "VPC"}]}
        found = cloud.ask("ec2", "describe-vpcs", "--filters", filters, sample=sample)
        vpcs = tuple(str(vpc["VpcId"]) for vpc in found["Vpcs"])
        return KubernetesOrphans(cloud, settings, vpcs, known or bool(vpcs))

    def delete(self) -> None:
        """Delete them all. Raises ProgramError when AWS doesn't answer."""
        for vpc in self.vpcs:
            self._balancers(vpc)
            self._interfaces(vpc)
            self._security_groups(vpc)
        self._volumes()
        if self.known:
            self._logs()

    def delete_images(self) -> None:
        """Delete all images, because a repository with images can't be destroyed."""
        words = ("ecr", "describe-repositories")
        prefix = f"{self.settings.name}/"
        sample = {"repositories": [{"repositoryName": f"{prefix}catalog"}]}
        for repository in self.cloud.ask(*words, sample=sample)["repositories"]:
            name = repository["repositoryName"]
            if name.startswith(prefix) and self._is_ours(repository):
                self._empty(name)

    def _is_ours(self, repository: Any) -> bool:
        """Whether a repository has the environment's tag; another one may have such a name."""
        if self.cloud.runner.dry_run:
            return True
        words = ("ecr", "list-tags-for-resource", "--resource-arn", repository["repositoryArn"])
        ours = {"Key": TAG, "Value": self.settings.name}
        return ours in ((self.cloud.find(*words) or {}).get("tags") or [])

    def _empty(self, name: str) -> None:
        words = ("--repository-name", name)
        images = self.cloud.ask("ecr", "list-images", *words, sample={"imageIds": []})["imageIds"]
        for digest in sorted({image["imageDigest"] for image in images}):
            which = ("--image-ids", f"imageDigest={digest}")
            self.cloud.remove("ecr", "batch-delete-image", *words, *which)

    def _balancers(self, vpc: str) -> None:
        """Load balancers of all generations, and their target groups."""
        found = self.cloud.ask("elbv2", "describe-load-balancers", sample={"LoadBalancers": []})
        for balancer in found["LoadBalancers"]:
            if balancer.get("VpcId") == vpc:
                arn = balancer["LoadBalancerArn"]
                self.cloud.remove("elbv2", "delete-load-balancer", "--load-balancer-arn", arn)
        found = self.cloud.ask("elbv2", "describe-target-groups", sample={"TargetGroups": []})
        for group in found["TargetGroups"]:
            if group.get("VpcId") == vpc:
                arn = group["TargetGroupArn"]
                self.cloud.remove("elbv2", "delete-target-group", "--target-group-arn", arn)
        sample: Any = {"LoadBalancerDescriptions": []}
        found = self.cloud.ask("elb", "describe-load-balancers", sample=sample)
        for balancer in found["LoadBalancerDescriptions"]:
            if balancer.get("VPCId") == vpc:
                name = balancer["LoadBalancerName"]
                self.cloud.remove("elb", "delete-load-balancer", "--load-balancer-name", name)

    def _interfaces(self, vpc: str) -> None:
        """Detached interfaces that nodes have left."""
        filters = (f"Name=vpc-id,Values={vpc}", "Name=status,Values=available")
        sample: Any = {"NetworkInterfaces": []}
        words = ("ec2", "describe-network-interfaces", "--filters", *filters)
        for interface in self.cloud.ask(*words, sample=sample)["NetworkInterfaces"]:
            if interface.get("Description", "").startswith(CNI):
                which = ("--network-interface-id", interface["NetworkInterfaceId"])
                self.cloud.remove("ec2", "delete-network-interface", *which)

    def _security_groups(self, vpc: str) -> None:
        """Groups of the load balancer controller and of EKS, after all rules that refer to them."""
        words = ("ec2", "describe-security-groups", "--filters", f"Name=vpc-id,Values={vpc}")
        groups = self.cloud.ask(*words, sample={"SecurityGroups": []})["SecurityGroups"]
        begin = [GROUPS]
        if not self._cluster_is_there():
            begin.append(f"eks-cluster-sg-{self.settings.name}-")
        doomed = {each["GroupId"] for each in groups if each["GroupName"].startswith(tuple(begin))}
        if doomed:
            self._drop_rules({each["GroupId"] for each in groups}, doomed)
        for group in sorted(doomed):
            self.cloud.remove("ec2", "delete-security-group", "--group-id", group)

    def _cluster_is_there(self) -> bool:
        words = ("eks", "describe-cluster", "--name", self.settings.name)
        return self.cloud.find(*words) is not None

    def _drop_rules(self, groups: AbstractSet[str], doomed: AbstractSet[str]) -> None:
        """Delete the rules of the doomed groups, and those of other groups that refer to them."""
        filters = f"Name=group-id,Values={','.join(sorted(groups))}"
        words = ("ec2", "describe-security-group-rules", "--filters", filters)
        for rule in self.cloud.ask(*words)["SecurityGroupRules"]:
            named = rule.get("ReferencedGroupInfo", {}).get("GroupId")
            if {rule["GroupId"], named} & doomed:
                way = "egress" if rule["IsEgress"] else "ingress"
                revoke = ("ec2", f"revoke-security-group-{way}", "--group-id", rule["GroupId"])
                which = ("--security-group-rule-ids", rule["SecurityGroupRuleId"])
                self.cloud.remove(*revoke, *which)

    def _volumes(self) -> None:
        """Volumes of the storage driver that are attached to no node."""
        for volume in sorted(set(self._loose_volumes())):
            self.cloud.remove("ec2", "delete-volume", "--volume-id", volume)

    def _loose_volumes(self) -> Iterator[str]:
        name = self.settings.name
        tags = [f"Name=tag:{TAG},Values={name}"]
        if self.known:
            tags.append(f"Name=tag:{CLUSTER_TAG}{name},Values=owned")
        for tag in tags:
            filters = (tag, "Name=status,Values=available")
            words = ("ec2", "describe-volumes", "--filters", *filters)
            for volume in self.cloud.ask(*words, sample={"Volumes": []})["Volumes"]:
                yield volume["VolumeId"]

    def _logs(self) -> None:
        """Log groups that EKS created again after Terraform had deleted its own."""
        prefix = f"/aws/eks/{self.settings.name}/"
        words = ("logs", "describe-log-groups", "--log-group-name-prefix", prefix)
        if self._cluster_is_there():
            return
        for group in self.cloud.ask(*words, sample={"logGroups": []})["logGroups"]:
            self.cloud.remove("logs", "delete-log-group", "--log-group-name", group["logGroupName"])


def refuse_another_cluster(cloud: Cloud, settings: Settings) -> None:
    """Raises ToolError when there is a cluster of this name that `aws-up` hasn't created, before
    anything is changed."""
    words = ("eks", "describe-cluster", "--name", settings.name)
    sample = {"cluster": {"tags": {TAG: settings.name}}}
    found: Any = cloud.find(*words, sample=sample)
    if found is not None and found["cluster"].get("tags", {}).get(TAG) != settings.name:
        raise ToolError(
            f"cluster {settings.name} in {settings.region} lacks the tag"
            f" {TAG}={settings.name}, so it was not created by `make aws-up`",
            "nothing was changed; set NAME= or REGION= to select the intended environment",
        )
