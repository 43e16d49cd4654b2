"""Which pods a change of values replaces."""

import pytest

from tests.support.chart import COMPONENT, of_kind, only_job, render

USES = ("base", "frontend", "cache", "catalog", "order", "client", "archive")
INSTALLED = {
    "archive": {"url": "s3://books"},
    "image": {"tag": "a", "contentTags": dict.fromkeys(USES, "a")},
}
EVERY_ROLE = {"frontend", "cache", "catalog", "order", "archive"}


def templates(*options):
    """The pod templates of a store with an archive, as `make install` leaves it, by role."""
    workloads = of_kind(render(*options, values=INSTALLED), "StatefulSet", "Deployment")
    return {each["metadata"]["labels"][COMPONENT]: each["spec"]["template"] for each in workloads}


def replaced(before, after):
    """The roles whose pod template differs."""
    return {role for role, template in before.items() if template != after[role]}


@pytest.mark.parametrize(
    ("values", "roles"),
    [
        ("image.tag=b,image.contentTags.base=b", set()),
        ("image.contentTags.order=b,image.contentTags.client=b", {"order"}),
        ("image.contentTags.archive=b", {"catalog", "archive"}),
        ("image.tag=b", EVERY_ROLE),
        ("image.tag=", EVERY_ROLE),
        ("image.tags.order=b", {"order"}),
        (f"image.digests.cache=sha256:{'0' * 64}", {"cache"}),
    ],
)
def test_the_users_image_values_override_the_content_tags(values, roles):
    """A later `helm upgrade` reuses the values of `make install`."""
    assert replaced(templates(), templates(f"--set={values}")) == roles


@pytest.mark.parametrize("autoscaling", ["false", "true"])
def test_adding_frontends_replaces_no_pod(autoscaling):
    """That holds from a single frontend up to frontend.autoscaling.maxReplicas."""
    one, six = (
        templates(f"--set=frontend.replicas={count},frontend.autoscaling.enabled={autoscaling}")
        for count in (1, 6)
    )
    assert not replaced(one, six)


@pytest.mark.parametrize(
    ("values", "is_replaced"),
    [
        ("image.tags.catalog=v2,catalog.resources.limits.memory=1Gi", False),
        ("logLevel=debug,requests.timeoutMs=4000,secrets.generation=2", False),
        ("order.podAnnotations.a=b,client.smoke.deadlineSeconds=9,spread=nodes", False),
        ("image.tag=v2", True),
        ("image.tags.client=v2", True),
        ("client.job.args={--all}", True),
        ("client.job.nodeSelector.a=b", True),
        ("order.replicas=5", True),
    ],
)
def test_only_a_change_to_its_pod_replaces_the_scenario_job(values, is_replaced):
    before, after = (
        render("--set=client.job.enabled=true", "--show-only=templates/client/job.yaml", *options)
        for options in ([], [f"--set={values}"])
    )
    assert (
        only_job(before)["metadata"]["name"] != only_job(after)["metadata"]["name"]
    ) is is_replaced
