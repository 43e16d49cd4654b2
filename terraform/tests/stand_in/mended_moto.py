"""Changes to moto itself, where its answer can't be corrected from outside."""

from collections.abc import Iterator
from typing import Any

from moto.core.resource_tagging import TaggedResource, make_tag_matcher
from moto.ec2.models.launch_templates import LaunchTemplate
from moto.ecr.models import ecr_backends
from moto.eks.models import eks_backends
from moto.iam.access_control import IAMPolicyStatement, PermissionResult
from moto.resourcegroupstaggingapi.models import ResourceGroupsTaggingAPIBackend


def mend() -> None:
    """Make the changes, once, before the first request."""
    _keep_templates_apart_from_their_tags()
    _find_clusters_and_repositories_by_tag()
    _count_every_connection_as_encrypted()


def _keep_templates_apart_from_their_tags() -> None:
    """moto returns a launch template's own tags as tags for launched resources."""
    original = LaunchTemplate.create_version

    def create_version(template: LaunchTemplate, data: dict[str, Any], description: str) -> Any:
        kept = [
            each
            for each in data.get("TagSpecifications", [])
            if each.get("ResourceType") != "launch-template"
        ]
        rest = {key: value for key, value in data.items() if key != "TagSpecifications"}
        return original(template, rest | ({"TagSpecifications": kept} if kept else {}), description)

    LaunchTemplate.create_version = create_version


def _find_clusters_and_repositories_by_tag() -> None:
    """moto's tagging API doesn't list EKS and ECR; AWS's does."""
    original = ResourceGroupsTaggingAPIBackend._get_resources_generator

    def resources(
        backend: ResourceGroupsTaggingAPIBackend, **filters: Any
    ) -> Iterator[TaggedResource]:
        yield from original(backend, **filters)
        matches = make_tag_matcher(filters["tag_filters"])
        for arn, tags in _tagged(backend.account_id, backend.region_name):
            if matches(tags):
                yield TaggedResource(arn=arn, tags=tags, resource_type=arn.split(":")[2])

    ResourceGroupsTaggingAPIBackend._get_resources_generator = resources


def _tagged(account: str, region: str) -> Iterator[tuple[str, dict[str, str]]]:
    """The names and tags of clusters, node groups and image repositories."""
    for cluster in eks_backends[account][region].clusters.values():
        yield cluster.arn, cluster.tags
        for group in cluster.nodegroups.values():
            yield group.arn, group.tags
    registry = ecr_backends[account][region]
    for repository in registry.repositories.values():
        yield repository.arn, registry.tagger.get_tag_dict_for_resource(repository.arn)


def _count_every_connection_as_encrypted() -> None:
    """moto ignores a statement's condition, so a bucket that denies unencrypted connections would
    refuse all."""
    original = IAMPolicyStatement.is_action_permitted

    def is_action_permitted(statement: IAMPolicyStatement, *given: Any, **named: Any) -> Any:
        conditions = statement._statement.get("Condition", {}).get("Bool", {})
        if conditions.get("aws:SecureTransport") == "false":
            return PermissionResult.NEUTRAL
        return original(statement, *given, **named)

    IAMPolicyStatement.is_action_permitted = is_action_permitted
