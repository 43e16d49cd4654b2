"""Without cluster access, hooks match the voters and guard what `lookup` guards under Helm."""

import http.client
import runpy
import socket
import sys
from contextlib import nullcontext
from functools import cache, partial
from unittest import mock

import pytest

from tests.chart.test_setup_job import run_job, stage
from tests.support.chart import of_kind, render

FIVE = "--set=catalog.replicas=5"
WAVE = "argocd.argoproj.io/sync-wave"
sell_stage = cache(partial(stage, "sell"))


def hooks(documents, phase):
    """The objects of a phase, in the order of their waves."""
    annotated = [(each["metadata"].get("annotations", {}), each) for each in documents]
    found = [pair for pair in annotated if pair[0].get("argocd.argoproj.io/hook") == phase]
    return [each for _, each in sorted(found, key=lambda pair: int(pair[0][WAVE]))]


def shrunk(installed, wanted, pods=(), dns=socket.EAI_NONAME, token=__file__, metrics=None):
    """Run the first PreSync Job, and return the groups for which it removes voters. `metrics` has
    the responses of the health ports, by pod."""
    job = of_kind(hooks(wanted, "PreSync"), "Job")[0]
    (container,) = job["spec"]["template"]["spec"]["containers"]
    environ = {each["name"]: each["value"] for each in container["env"]}
    (source,) = container["envFrom"]
    for each in of_kind(installed, "ConfigMap"):
        if each["metadata"]["name"] == source["configMapRef"]["name"]:
            environ |= {source["prefix"] + key: value for key, value in each["data"].items()}

    def resolve(host, _port):
        if not host.split(".")[0].endswith(pods):
            raise socket.gaierror(dns, "")
        return [host]

    def connect(host, port, timeout):
        pod = host.split(".")[0].removeprefix("bookstore-emporium-")
        assert timeout
        assert port in (10000, 10001, 10011, 10031)
        responses = (metrics or {}).get(pod) or socket.gaierror(dns, "")
        return mock.Mock(**{"getresponse.return_value.read.side_effect": responses})

    with (
        mock.patch.object(http.client, "HTTPConnection", connect),
        mock.patch.dict("os.environ", environ, EMPORIUM_OPERATOR_TOKEN_FILE=str(token)),
        mock.patch("time.sleep"),
        mock.patch.object(sys, "argv", container["command"][2:]),
        mock.patch.object(socket, "getaddrinfo", resolve),
        mock.patch.object(runpy, "run_module") as voters,
    ):
        exec(sys.argv[0], {"__name__": "__main__"})  # noqa: S102 - the chart's own script
        return [each.split(":")[:2] for each in sys.argv[1:]] if voters.called else None


def test_only_a_shrink_needs_the_store_before_the_sync():
    """Without the record of a previous sync, the pods show the installed size."""
    three, five = render(), render(FIVE)
    assert shrunk([], three) is shrunk(three, three) is shrunk(three, five) is None
    assert shrunk([], five, "catalog-4") is None
    assert shrunk(five, three) == shrunk([], three, "catalog-4") == [["catalog", "3"]]
    assert shrunk(five, render("--set=order.replicas=5")) == [["catalog", "3"]]


def test_a_sync_fails_without_dns_or_the_ca():
    """The first would hide a shrink, and the second would send the token in clear text."""
    with pytest.raises(SystemExit, match="DNS"):
        shrunk([], render(), dns=socket.EAI_AGAIN)
    with pytest.raises(SystemExit, match="CA"):
        shrunk(render(FIVE), render("--set=tls.existingSecret=later"))


def metrics_of(version):
    """The part of /metrics that has the version."""
    return (
        f'# TYPE emporium_build_info gauge\nemporium_build_info{{version="{version}"}} 1.0'.encode()
    )


@pytest.mark.parametrize(
    "metrics",
    [
        {"catalog-0": [metrics_of("0.8.0")], "order-2": [metrics_of("0.7.0")]},
        {"frontend-1": iter([TimeoutError(), metrics_of("0.1.0")])},
        {"cache-0": [b"# TYPE emporium_requests_total counter"]},
    ],
)
def test_an_outdated_release_must_be_stopped_first(metrics):
    """That needs no record, and precedes the removal of voters."""
    with pytest.raises(SystemExit, match="--replicas=0"):
        shrunk([], render(), "catalog-4", metrics=metrics)


def test_neither_a_supported_release_nor_an_outage_blocks_a_sync():
    """The sync may be the repair."""
    metrics = {
        "catalog-0": [metrics_of("0.8.0")],
        "catalog-1": [metrics_of("0.10.0")],
        "catalog-2": TimeoutError(),
        "order-0": http.client.IncompleteRead(b""),
        "order-1": [b"upstream connect error"],
    }
    assert shrunk(render(), render(), dns=socket.EAI_AGAIN, metrics=metrics) is None


def test_new_images_are_not_finalized_in_the_same_sync():
    """Finalizing would rule out a rollback."""
    finalizing = render("--set=upgrade.finalize=true")
    assert shrunk([], finalizing) is shrunk(render(), finalizing) is None
    with pytest.raises(SystemExit, match=r"upgrade\.finalize"):
        shrunk(render("--set=image.tags.order=old"), finalizing)


@pytest.mark.parametrize("role", ["order", "client"])
def test_a_finalized_level_can_stay_set(role):
    """It cannot be raised together with the images. The archivers run the client's image."""
    old, wanted = f"--set=image.tags.{role}=old", render(values={"upgrade": {"finalize": 7}})
    assert shrunk(render(old, "--set=upgrade.finalize=7"), wanted) is None
    for before in ("false", "true", "6"):
        with pytest.raises(SystemExit, match=r"upgrade\.finalize"):
            shrunk(render(old, f"--set=upgrade.finalize={before}"), wanted)


def test_only_an_explicit_value_makes_a_private_store_public():
    """A values file may lose the line by accident."""
    private = render("--set=private=true")
    assert shrunk(private, private) is shrunk(private, render("--set=private=false")) is None
    with pytest.raises(SystemExit, match="private=true"):
        shrunk(private, render())
    shop = render("--set=edition=shop")
    assert shrunk(shop, shop) is None
    with pytest.raises(SystemExit, match="private=true"):
        shrunk(shop, render("--set=edition=shop,faults=true"))


def test_only_an_acknowledgement_ends_the_archive():
    """A values file may lose the section by accident."""
    archived = render("--set=archive.url=s3://books")
    with pytest.raises(SystemExit, match=r"acknowledge\.noArchive"):
        shrunk(archived, render())
    assert shrunk(archived, archived) is None
    assert shrunk(archived, render("--set=acknowledge.noArchive=true")) is None


@pytest.mark.parametrize(
    ("steps", "rejected"),
    [
        ("2:prepare 2:none", True),
        ("2:prepare 2:switch 2:none", False),
        ("2:prepare 1:none", False),
        ("2:prepare 1:prepare 1:none", False),
        ("2:prepare 3:none", False),
        ("1:prepare 1:none", False),
        ("2:none", False),
    ],
)
def test_a_rotation_cannot_end_before_its_token_is_published(steps, rejected, tmp_path):
    """Two commits may arrive in one sync. Reverting and revoking stay possible."""
    *earlier, wanted = (sell_stage(*each.split(":")) for each in f"1:none {steps}".split())
    secret = {}
    for each in earlier:
        secret = run_job(each, secret)
    pod = of_kind(hooks(wanted, "PreSync"), "Job")[0]["spec"]["template"]["spec"]
    directory = tmp_path / pod["containers"][0]["volumeMounts"][-1]["mountPath"].lstrip("/")
    directory.mkdir(parents=True)
    for item in pod["volumes"][-1]["projected"]["sources"][0]["secret"]["items"]:
        (directory / item["path"]).write_bytes(secret.get(item["key"], b""))
    token = tmp_path / "etc/emporium/secrets/operator-token"
    with pytest.raises(SystemExit, match="tokenRotation=switch") if rejected else nullcontext():
        assert shrunk(earlier[-1], wanted, token=token) is None


def test_the_first_hook_starts_in_an_empty_namespace():
    """Secrets, certificates and the user's extra objects come later."""
    values = {
        "tls": {"existingSecret": "certificate"},
        "extraVolumes": [{"name": "more", "persistentVolumeClaim": {"claimName": "later"}}],
        "extraEnv": [{"name": "A", "valueFrom": {"secretKeyRef": {"name": "later", "key": "a"}}}],
    }
    _, account, job, *_ = hooks(render(values=values), "PreSync")
    pod = job["spec"]["template"]["spec"]
    assert pod["serviceAccountName"] == account["metadata"]["name"]
    assert "'later'" not in str(pod)
    for volume in pod["volumes"]:
        for source in volume.get("projected", {}).get("sources", [volume]):
            assert "emptyDir" in source or source["secret"]["optional"]


@pytest.mark.parametrize(
    "value", ["secrets.existing=mine", "client.syncJobs=false", "serviceAccount.existing.client=a"]
)
def test_a_retry_does_not_begin_with_a_deletion(value):
    """Argo CD would keep the failed attempt's results. Without a policy, it deletes the hook."""
    first, second, *_ = (
        each["metadata"]["annotations"] for each in hooks(render(f"--set={value}"), "PreSync")
    )
    assert first[WAVE] != second[WAVE]
    assert first["argocd.argoproj.io/hook-delete-policy"] == "HookSucceeded"


def test_each_size_has_its_own_job_after_the_sync():
    """`kubectl apply` cannot change a Job."""
    (three,), (five,) = (hooks(each, "PostSync") for each in (render(), render(FIVE)))
    assert three["metadata"]["name"] != five["metadata"]["name"]
    assert not hooks(render("--set=client.syncJobs=false"), "PostSync")
