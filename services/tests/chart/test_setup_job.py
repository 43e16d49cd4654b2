"""Manifests rendered without a cluster generate the Secret in the cluster, once."""

import base64
import json

import pytest

from emporium_tools.releases import checkout
from tests.support import chart
from tests.support.chart import Network, Place, of_kind, render

ROTATING = "--set=secrets.generation=2,secrets.acceptPrevious=true"
SCOPED = ("manage", "sell", "read")


def run_job(documents, stored):
    """The Secret's decoded data after the rendered script has run on `stored`."""
    job = chart.only_job(documents)
    (container,) = job["spec"]["template"]["spec"]["containers"]
    script = {"__name__": "setup_job"}
    exec(container["command"][-1], script)  # noqa: S102 - the chart's own script
    parameters = json.loads(container["args"][1])
    del parameters["metadata"]
    data = {key: base64.b64encode(value).decode() for key, value in stored.items()}
    data |= script["secret_data"](data, **parameters)
    return {key: base64.b64decode(value) for key, value in data.items() if value is not None}


def can_mount(documents, data):
    """Whether the Secret has every key that a replica mounts."""
    volumes = chart.pods(documents)["StatefulSet bookstore-emporium-order"]["volumes"]
    (sources,) = [each["projected"]["sources"] for each in volumes if "projected" in each]
    required = [each["secret"] for each in sources if not each["secret"].get("optional")]
    return all(item["key"] in data for secret in required for item in secret["items"])


def test_secrets_are_random_and_generated_once():
    """The same manifests give two clusters different secrets."""
    documents = chart.example("bookstore")
    assert not of_kind(documents, "Secret")
    first = run_job(documents, {})
    assert first["internal"] != first["operator-token"]
    assert not {*first.values()} & {*run_job(documents, {}).values()}
    assert run_job(documents, first) == first


def test_a_secret_without_generations_keeps_its_values():
    """A user may have created it under the chart's name."""
    own = {"internal": b"mine", "operator-token": b"token", "other": b"kept"}
    assert own.items() <= run_job(chart.example("bookstore"), own).items()


def test_new_pods_wait_for_each_rotation_step():
    """Pods of the previous step can still restart meanwhile."""
    previous = chart.example("bookstore")
    states = [run_job(previous, {})]
    rotated = "--set=secrets.generation=2"
    for option in (ROTATING, rotated, f"{rotated},secrets.operatorTokenGeneration=2"):
        documents = render(option)
        assert not can_mount(documents, states[-1])
        states.append(run_job(documents, states[-1]))
        assert can_mount(documents, states[-1])
        assert can_mount(previous, states[-1])
        previous = documents
    old, both, new, last = states
    assert both["internal"].splitlines() == [new["internal"], old["internal"]]
    assert (new["operator-token"], new["internal"]) == (old["operator-token"], last["internal"])
    assert {*old.values()} & {*last.values()} == {old[f"{rank}-token"] for rank in SCOPED}


@pytest.mark.parametrize("rank", SCOPED)
def test_a_scoped_token_rotates_alone(rank):
    """New pods wait for it, and the old value is removed."""
    old = run_job(chart.example("bookstore"), {})
    documents = render(f"--set=secrets.{rank}TokenGeneration=2")
    new = run_job(documents, old)
    assert (can_mount(documents, old), can_mount(documents, new)) == (False, True)
    assert {*old.values()} - {*new.values()} == {old[f"{rank}-token"]}


def test_a_released_secret_keeps_working():
    """The Job adds the missing tokens. Pods do not require them of a user's Secret."""
    old = {"internal": b"a", "internal-1": b"a", "operator-token": b"b", "operator-token-1": b"b"}
    documents = chart.example("bookstore")
    new = run_job(documents, old)
    assert old.items() < new.items()
    assert (can_mount(documents, old), can_mount(documents, new)) == (False, True)
    assert can_mount(render("--set=secrets.existing=mine"), old)


@pytest.mark.parametrize("generations", [(), ("--set=secrets.sellTokenGeneration=2",)])
def test_an_upgrade_adds_only_the_manage_token(generations):
    """New pods wait for it, the rotation marker stays, and a rollback keeps every key."""
    released = render(*generations, source=checkout("92a41824") / "charts" / "emporium")
    documents = render(*generations)
    old = run_job(released, {})
    new = run_job(documents, old)
    assert {key for key, _ in new.items() ^ old.items()} == {"manage-token", "manage-token-1"}
    assert (can_mount(documents, old), can_mount(documents, new)) == (False, True)
    assert can_mount(render(*generations, "--set=secrets.existing=mine"), old)
    assert run_job(released, new) == new


def test_the_job_runs_wherever_a_frontend_can():
    """It also survives --no-hooks, and its policy allows the API server."""
    values = {
        "podAnnotations": {"team": "shop", "linkerd.io/inject": "enabled"},
        "image": {"digests": {"frontend": f"sha256:{'a' * 64}"}, "pullSecrets": ["registry"]},
        "frontend": {"nodeSelector": {"pool": "shop"}, "tolerations": [{"operator": "Exists"}]},
    }
    documents = render("--no-hooks", values=values)
    job = chart.only_job(documents)
    annotations = job["spec"]["template"]["metadata"]["annotations"]
    assert annotations == {"team": "shop", "linkerd.io/inject": "disabled"}
    pod = job["spec"]["template"]["spec"]
    frontend = chart.pods(documents)["StatefulSet bookstore-emporium-frontend"]
    for field in ("imagePullSecrets", "nodeSelector", "tolerations"):
        assert pod[field] == frontend[field]
    assert pod["containers"][0]["image"] == frontend["containers"][0]["image"]
    network = Network(of_kind(documents, "NetworkPolicy"))
    source = chart.pod_of(documents, "setup")
    assert [port for port in (80, 443) if network.allows(source, Place("api"), port)] == [443]


@pytest.mark.parametrize(
    ("value", "kinds"),
    [
        ("secrets.existing", set()),
        ("serviceAccount.existing.setup", {"Job", "Role", "RoleBinding", "NetworkPolicy"}),
    ],
)
def test_existing_objects_replace_the_generated_ones(value, kinds):
    """An existing Secret needs no Job and no permissions."""
    documents = render(f"--set={value}=mine")
    assert {each["kind"] for each in documents if "-setup" in each["metadata"]["name"]} == kinds


def tokens_of_pods(documents, data, rank):
    """The lines of the token file that a new frontend mounts."""
    volumes = chart.pods(documents)["StatefulSet bookstore-emporium-frontend"]["volumes"]
    (sources,) = [each["projected"]["sources"] for each in volumes if "projected" in each]
    items = [item for each in sources if "secret" in each for item in each["secret"]["items"]]
    (key,) = [item["key"] for item in items if item["path"] == f"{rank}-token"]
    return data[key].splitlines()


def stage(rank, generation, rotation):
    """The manifests of one step of a token rotation."""
    return render(
        f"--set=secrets.{rank}TokenGeneration={generation},secrets.tokenRotation={rotation}"
    )


@pytest.mark.parametrize("rank", ["operator", *SCOPED])
def test_every_pod_accepts_the_published_token_throughout_a_rotation(rank):
    """During each rollout, pods of the previous step still run, and may restart."""
    key, before = f"{rank}-token", chart.example("bookstore")
    data = run_job(before, {})
    old = data[key]
    for rotation in ("prepare", "switch", "none"):
        documents, running = stage(rank, 5, rotation), tokens_of_pods(before, data, rank)
        rolls = of_kind(documents, "StatefulSet") != of_kind(before, "StatefulSet")
        assert rolls == (not can_mount(documents, data)) == (rotation != "switch")
        data = run_job(documents, data)
        assert run_job(documents, data) == data
        assert can_mount(before, data)
        assert data[key] in running
        assert data[key] in tokens_of_pods(before, data, rank)
        assert data[key] in tokens_of_pods(documents, data, rank)
        assert (data[key] == old) == (rotation == "prepare")
        assert (old in tokens_of_pods(documents, data, rank)) == (rotation != "none")
        before = documents
    assert old not in b"".join(data.values())
    assert old not in b"".join(run_job(stage(rank, 5, "prepare"), data).values())


@pytest.mark.parametrize("rotation", ["prepare", "switch"])
def test_an_unfinished_rotation_can_be_reverted(rotation):
    """The old generation keeps its token."""
    documents = chart.example("bookstore")
    old = run_job(documents, {})
    assert old.items() <= run_job(documents, run_job(stage("sell", 2, rotation), old)).items()


def test_a_new_generation_without_a_rotation_revokes_both_tokens():
    """A token may leak during a rotation."""
    both = run_job(stage("sell", 2, "switch"), run_job(chart.example("bookstore"), {}))
    after = b"".join(run_job(stage("sell", 3, "none"), both).values())
    assert [each in after for each in both["sell-token-accepted"].splitlines()] == [False, False]


def test_the_chart_cannot_rotate_a_users_secret():
    """Pods would wait forever for keys that nothing adds."""
    with pytest.raises(ValueError, match="tokenRotation"):
        render("--set=secrets.existing=mine,secrets.tokenRotation=prepare")
