"""`make install`, with fake tools on PATH and a fake image build."""

import contextlib
import json
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import build
import install
import pytest
from emporium_images import source
from emporium_images._install import helm, obstacles
from emporium_images._install.rollout import Rollout
from emporium_images._install.target import Target

from emporium.core.ops.config import settings
from emporium_tools.errors import ToolError
from tests.support.repository import package_modules

TAG = "0.5.0-abc"
TARGET = Target("any", "shop", "shop")
REGISTRY = "--registry=registry.invalid/me/shop"
IMAGES = [f"localhost/emporium/{role}:{TAG}" for role in source.ROLES]
UPGRADE = "helm *upgrade shop *"
DRY_RUN = "helm *--dry-run=server*"


def node(name="n", arch="amd64", kind="", profile="", runtime="containerd") -> dict[str, Any]:
    """A node, optionally of a kind cluster or a minikube profile."""
    system = {"operatingSystem": "linux", "architecture": arch}
    return {
        "metadata": {"name": name, "labels": {"minikube.k8s.io/name": profile}},
        "spec": {"providerID": f"kind://docker/{kind}/{name}"} if kind else {},
        "status": {"nodeInfo": system | {"containerRuntimeVersion": f"{runtime}://1"}},
    }


def storage_class(name, default="false", provisioner="any"):
    """`default` is the annotation's value."""
    annotations = {"storageclass.kubernetes.io/is-default-class": default}
    return {"metadata": {"name": name, "annotations": annotations}, "provisioner": provisioner}


def event(uid, reason, message, kind="Warning"):
    """The fake objects have their names as UIDs."""
    return {"involvedObject": {"uid": uid}, "type": kind, "reason": reason, "message": message}


class Tools:
    """Fake programs that log their command lines. The newest matching rule answers."""

    def __init__(self, directory: Path) -> None:
        """Start with a kind cluster that has no release."""
        self.directory, self.rules = directory, ""
        self.builds: list[tuple[str, ...]] = []
        for name in ("kubectl", "helm", "kind", "k3d", "minikube", "docker"):
            (directory / name).symlink_to("tool")
        self.answer(UPGRADE, "")
        self.answer("helm *get values*", "release: not found", 1)
        self.answer("helm upgrade --help", helm.KEEP_VALUES)
        self.answer("kind get clusters", "dev\nemporium")
        self.answer("docker info*", "Docker Desktop")
        self.answer("docker info*Name*", "Colima")
        self.answer("minikube *image ls|docker *images list*", "\n".join(IMAGES))
        self.objects("storageclasses", storage_class("standard", "true"))
        self.rendered()
        self.cluster("kind-dev", node(kind="dev"))
        self.release()

    def script(self, pattern: str, script: str) -> None:
        self.rules = pattern.replace(" ", "\\ ") + f") {script};;\n{self.rules}"
        (self.directory / "tool").write_text(
            f'#!/bin/sh\nline="${{0##*/}} $*"; echo "$line" >>{self.directory}/log\n'
            f"case $line in\n{self.rules}esac\n"
        )
        (self.directory / "tool").chmod(0o755)

    def answer(self, pattern: str, output: object, status: int = 0) -> None:
        text = output if isinstance(output, str) else json.dumps(output)
        self.script(pattern, f"printf %s {shlex.quote(text)}; exit {status}")

    def objects(self, kinds: str, *items: object) -> None:
        self.answer(f"kubectl *get {kinds} *", {"items": items})

    def store(self, namespace: str, state: str) -> None:
        """The namespace has a `release`, only the `claims` of an uninstalled one, or nothing."""
        kinds = {"release": ["services", "pvc"], "claims": ["pvc"], "": []}[state]
        for kind in kinds:
            self.answer(f"kubectl *-n {namespace} get {kind} *instance=shop *", {"items": [{}]})

    def rendered(self, resources=None, **claim: str) -> None:
        """The chart's workloads, which kubectl converts to consecutive JSON documents."""
        pod = {"containers": [{"name": "order", "image": "i", "resources": resources or {}}]}
        spec = {"replicas": 3, "template": {"spec": pod}}
        spec["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
        owner = {"kind": "StatefulSet", "metadata": {"name": "s-order"}, "spec": spec}
        test = {"kind": "Pod", "metadata": {"name": "s-test"}, "spec": pod}
        self.answer("kubectl *--dry-run=client*", f"{json.dumps(owner)}\n{json.dumps(test)}\n")

    def cluster(self, context: str, *nodes: object) -> None:
        self.answer("kubectl config current-context", context)
        self.answer("kubectl *get nodes*", {"items": nodes})

    def release(self, version: int = 1, hook: str = "test", **values: dict[str, Any]) -> None:
        image = {"registry": "localhost", "repository": "emporium", "tag": TAG}
        config = values | {"image": image | values.get("image", {})}
        notes = "First\n\nOpen the store:\n  kubectl -n shop port-forward\n\nLast"
        hooks = [{"events": [hook], "manifest": "kind: Pod"}]
        release = {"version": version, "config": config, "hooks": hooks, "manifest": ""}
        self.answer(DRY_RUN, release | {"info": {"notes": notes}})

    def installed(self, **tags: str) -> None:
        """The release runs pushed images, with these exceptions to the checkout's tags."""
        image = {"registry": "registry.invalid/me", "repository": "shop"}
        content = dict.fromkeys(source.USES, TAG) | tags
        self.answer("helm *get values*", {"image": image | {"contentTags": content}})

    def remote(self, *nodes: object) -> None:
        self.cluster("production", *nodes)
        self.release(image={"registry": "registry.invalid/me", "repository": "shop"})

    def pods(
        self,
        *states: str,
        role: str = "catalog",
        revision: str = "new",
        image: str = "",
        uid_suffix: str = "",
        **rolling_update: int,
    ) -> None:
        """Each state is `ready`, `unready`, `restoring`, `sidecar` (which crashes), or the reason
        for waiting. An earlier `helm test` and a failed backup have left their pods behind."""

        def waiting(name, reason):
            state = {"waiting": {"reason": reason, "message": f'image "{image}"'}}
            return {"name": name, "state": state}

        running = {"name": role, "state": {"running": {}}}
        containers = {
            "ready": [{"name": role, "state": {}}],
            "unready": [running],
            "restoring": [running | {"name": "restore"}, waiting(role, "PodInitializing")],
            "sidecar": [waiting("mesh", "CrashLoopBackOff"), running],
        }
        pods = [
            {
                "kind": "Pod",
                "metadata": {
                    "name": f"s-{role}-{index}",
                    "uid": f"s-{role}-{index}{uid_suffix}",
                    "labels": {
                        "controller-revision-hash": revision,
                        "app.kubernetes.io/component": role,
                    },
                },
                "spec": {"containers": [{"image": image}]},
                "status": {
                    "conditions": [{"type": "Ready", "status": str(state == "ready")}],
                    "containerStatuses": containers.get(state, [waiting(role, state)]),
                },
            }
            for index, state in enumerate(states)
        ]
        owner = {
            "kind": "StatefulSet",
            "metadata": {"name": f"s-{role}", "uid": f"s-{role}"},
            "spec": {
                "replicas": len(pods) or 3,
                "updateStrategy": {"rollingUpdate": {"partition": 0, **rolling_update}},
            },
            "status": {"updateRevision": "new", "replicas": len(pods)},
        }
        finished = [
            {
                "kind": "Pod",
                "metadata": {"name": name, "uid": name, "labels": {}},
                "spec": {"containers": [{"image": ""}]},
                "status": {"phase": phase},
            }
            for name, phase in (("s-smoke", "Succeeded"), ("s-backup", "Failed"))
        ]
        self.answer("kubectl *get statefulsets,pods*", {"items": [owner, *pods, *finished]})

    def calls(self, part: str) -> list[str]:
        return [line for line in (self.directory / "log").read_text().splitlines() if part in line]

    def upgrades(self) -> list[str]:
        return [line for line in self.calls(" --install ") if "--dry-run" not in line]


@pytest.fixture
def tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Tools:
    """The only programs besides git, grep and make."""
    fakes = Tools(tmp_path)

    def build_archive(_roles: object, built: Any, archive: Path, *platform: str) -> list[str]:
        fakes.builds.append(platform)
        fakes.references = built.references("order")
        archive.touch()
        return IMAGES

    for name in ("git", "grep", "make"):
        (tmp_path / name).symlink_to(shutil.which(name))
    (tmp_path / "log").touch()
    for name in ("PATH", "XDG_CACHE_HOME"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.setattr(build, "build", build_archive)
    monkeypatch.setattr(build, "push", lambda *given: fakes.builds.append((given[2], *given[3])))
    monkeypatch.setattr(install, "content_tag", lambda _: TAG)
    monkeypatch.setattr(install, "content_tags", lambda _: dict.fromkeys(source.USES, TAG))
    monkeypatch.setattr(install, "read_source", lambda tag="0.5.0": source.Source(tag))
    return fakes


@pytest.mark.parametrize(
    ("context", "nodes", "load"),
    [
        ("renamed", [node(kind="dev")], "kind load image-archive --name dev /"),
        ("k3d-a-b", [node()], "k3d image import --cluster a-b /"),
        ("lab", [node(profile="lab")], "minikube --profile lab image load /"),
        ("any", [node("colima", runtime="docker")], "docker load --input /"),
        ("any", [node("docker-desktop", runtime="docker")], "docker load --input /"),
        ("docker-desktop", [node(n, kind="desktop") for n in "ab"], "exec --interactive b ctr"),
    ],
)
def test_a_local_cluster_gets_the_images(tools, capfd, context, nodes, load):
    """The output starts with the context, and every later command names it."""
    tools.cluster(context, *nodes)
    assert install.main(["--", "-f", "mine.yaml"]) == 0
    assert tools.builds == [("linux/amd64",)] and tools.calls(load) and tools.calls(" test shop")
    (upgrade,) = tools.upgrades()
    assert "--create-namespace" in upgrade
    lines = capfd.readouterr().out.splitlines()
    assert f"+ {upgrade}" in lines and upgrade.endswith("-f mine.yaml")
    assert context in lines[0] and f"--context {context} -n shop port-forward" in lines[-1]
    for call in tools.calls("kubectl ")[1:] + tools.calls("helm ")[1:]:
        assert f"-context {context} " in call


@pytest.mark.parametrize("arguments", [[], ["--load-only"]])
def test_the_nodes_get_the_tag_of_a_plain_helm_install(tools, arguments):
    """`make images-load` installs nothing."""
    assert install.main(arguments) == 0 and tools.calls("kind load")
    assert {name.rpartition(":")[2] for name in tools.references} == {TAG, "0.5.0"}
    assert bool(tools.upgrades()) != bool(arguments)


def holding(tools, monkeypatch, built: str) -> str:
    """Let two kind nodes have the images under both tags. Returns the table of each."""
    names = [*IMAGES, *(name.replace(TAG, "0.5.0") for name in IMAGES)]
    rows = (f"{name} type sha256:m incomplete (1/4) 1.0 KiB/9.0 MiB true\n" for name in names)
    table = "REF TYPE DIGEST STATUS SIZE UNPACKED\n" + "".join(rows)
    tools.cluster("kind-dev", *(node(name, kind="dev") for name in "ab"))
    tools.answer("docker exec *images check*", table)
    tools.answer("docker exec *content get sha256:m", {"config": {"digest": "sha256:c"}})
    monkeypatch.setattr(build, "image_ids", lambda roles, *_: dict.fromkeys(roles, built))
    return table


@pytest.mark.parametrize("built", ["sha256:c", "sha256:m"], ids=["classic", "containerd store"])
def test_images_that_every_node_has_are_not_loaded(tools, monkeypatch, built):
    """The release is still upgraded, although kind has discarded the unpacked layers' archives."""
    holding(tools, monkeypatch, built)
    assert install.main([]) == 0 and tools.upgrades()
    assert not tools.builds and not tools.calls("kind load")


@pytest.mark.parametrize(
    "doubt",
    [
        lambda t, table: t.answer("docker exec b *check*", table, 1),
        lambda t, _: t.answer("docker exec b *check*", "an unknown format"),
        lambda t, table: t.answer("docker exec b *check*", table.replace(":m", ":other", 1)),
        lambda t, table: t.answer("docker exec *check*", table.replace("true", "false", 1)),
        lambda t, table: t.answer("docker exec *check*", table.replace(":0.5.0 ", ":other ", 1)),
        lambda t, _: t.answer("docker exec *content get*", {"config": {"digest": "sha256:old"}}),
        lambda t, _: t.answer("docker exec *content get*", "not JSON"),
    ],
)
def test_any_doubt_about_a_node_loads_the_images(tools, monkeypatch, doubt):
    """A node may be unreachable, lack a tag, or have another image under it."""
    doubt(tools, holding(tools, monkeypatch, "sha256:c"))
    assert install.main(["--load-only"]) == 0 and tools.calls("kind load")


def test_loading_reports_what_would_stop_helm(tools, capfd):
    """It still loads, because the user's Helm command may have other values."""
    assert install.main(["--load-only"]) == 0
    assert capfd.readouterr().out.endswith("charts/emporium --create-namespace --wait\n")
    tools.objects("storageclasses", storage_class("gp2"))
    assert install.main(["--load-only"]) == 0 and len(tools.builds) == 2
    assert "storageClass=gp2" in capfd.readouterr().err


def test_a_login_prompt_is_shown(tools, capfd):
    """A credential plugin prints it during a call that then succeeds."""
    tools.script("kubectl *--raw*", "echo 'enter code ABCD' >&2")
    assert install.main([]) == 0 and "ABCD" in capfd.readouterr().err
    assert "--raw" in tools.calls("--context")[0]


def test_a_failed_import_of_k3d_is_noticed(tools):
    """k3d exits with status 0."""
    tools.cluster("k3d-a", node("server"), node("agent"))
    tools.answer("docker exec agent *images list*", "")
    assert install.main([]) == 1 and not tools.upgrades()


BOUND = [{"metadata": {"name": f"data-s-order-{n}"}, "spec": {"volumeName": "v"}} for n in "012"]


@pytest.mark.parametrize(
    "prepare",
    [
        lambda t: t.objects("persistentvolumes", {"spec": {}, "status": {"phase": "Available"}}),
        lambda t: t.objects("persistentvolumeclaims", *BOUND),
        lambda t: t.answer("*get storageclasses*", "(Forbidden)", 1),
        lambda t: t.answer("*get persistentvolumes *", "(Forbidden)", 1),
    ],
)
def test_only_a_certain_failure_stops_the_run_early(tools, prepare):
    """Volumes can exist without a class, and a policy may reject only the trial pod."""
    tools.objects("storageclasses")
    tools.answer("*create --dry-run=server*", "pods need an owner", 1)
    prepare(tools)
    assert install.main([]) == 0


@pytest.mark.parametrize(("names", "status"), [("a", 0), ("ab", 1)])
def test_the_default_volumes_of_minikube_need_a_single_node(tools, names, status):
    """On its other nodes, they belong to root."""
    tools.cluster("minikube", *(node(name, profile="minikube") for name in names))
    tools.objects("storageclasses", storage_class("standard", "true", "k8s.io/minikube-hostpath"))
    assert install.main([]) == status


def test_the_advised_cpu_limits_fit_the_quota(tools, capfd):
    """Four containers and one hook share the unused part. A running store is counted already."""
    tools.answer("*create --dry-run=server*", "failed quota: q: must specify limits.cpu", 1)
    quota = {"hard": {"limits.cpu": "3"}, "used": {"limits.cpu": "500m"}}
    tools.objects("resourcequotas", {"status": quota})
    assert install.main([]) == 1 and "order.resources.limits.cpu=500m" in capfd.readouterr().err
    tools.pods("ready", role="order")
    assert install.main([]) == 0


def test_a_quota_that_is_too_small_also_needs_cpu_limits(tools, capfd):
    """A larger quota alone would reject the pods again."""
    tools.answer("*create --dry-run=server*", "failed quota: q: must specify limits.cpu", 1)
    tools.objects("resourcequotas", {"status": {"hard": {"limits.cpu": "100m"}}})
    assert install.main([]) == 1
    advice = capfd.readouterr().err
    assert "1000m" in advice and "order.resources.limits.cpu=200m" in advice


def test_a_stalled_install_shows_its_events_while_helm_waits(tools, monkeypatch, capfd):
    """There is no pod to inspect. The events of other objects are omitted."""
    monkeypatch.setattr(helm, "POLL_S", 0.01)
    monkeypatch.setattr(helm, "STALLED_S", 0)
    tools.pods()
    tools.objects("events", event("s-catalog", "FailedCreate", "denied"), event("x", "Old", "gone"))
    tools.script(UPGRADE, f"until grep -q 'get events' {tools.directory}/log; do :; done; exit 1")
    tools.release()
    assert install.main([]) == 1
    for output in capfd.readouterr():
        assert "denied" in output and "gone" not in output


def followed(tools, monkeypatch, capfd, *stages, recreated=False):
    """The output of an upgrade in which each list of pod states lasts for its seconds. If
    `recreated`, the pods have new UIDs at each poll."""
    clock = Mock(monotonic=Mock(return_value=0))
    monkeypatch.setattr(helm, "time", clock)
    polls = [states for seconds, states in stages for _ in range(seconds // 6)]

    def wait(_timeout):
        if polls:
            clock.monotonic.return_value += 6
            tools.pods(*polls.pop(0), uid_suffix=f"-{len(polls)}" if recreated else "")
            raise subprocess.TimeoutExpired("helm", 6)

    probes = (event(f"s-catalog-{n}", "Unhealthy", "probe") for n in range(3))
    tools.objects("events", event("s-smoke", "FailedScheduling", "before it ran"), *probes)
    process = Mock(wait=wait, returncode=0)
    monkeypatch.setattr(helm, "started", lambda *_, **__: contextlib.nullcontext(process))
    helm.upgrade(TARGET, ["helm"])
    return capfd.readouterr().out


def test_replicas_that_wait_for_their_peers_are_no_stall(tools, monkeypatch, capfd):
    """Each may wait as long as the store allows, and the number of waiting pods repeats."""
    environment = {"EMPORIUM_DATA_DIR": "data", "EMPORIUM_CATALOG": "catalog-0.invalid:8001"}
    startup_s = 7
    wait_s = int(settings.read(environment, "catalog").core().address_wait_ms / 1000) + startup_s
    first, second = ["ready", "ready", "unready"], ["ready", "unready", "ready"]
    assert "probe" not in followed(tools, monkeypatch, capfd, (wait_s, first), (wait_s, second))


@pytest.mark.parametrize(
    ("seconds", "states"),
    [(54, ["ready", "ready", "unready"]), (30, ["unready"] * 3), (30, ["ready", "ErrImagePull"])],
)
def test_a_stall_is_explained_within_a_minute(tools, monkeypatch, capfd, seconds, states):
    """It is sooner if the pods cannot be waiting for their peers to find them."""
    output = followed(tools, monkeypatch, capfd, (seconds, states))
    assert f"s-catalog-{states.count('ready')}" in output
    assert "s-smoke" not in output


def test_a_pod_that_is_recreated_again_and_again_is_a_stall(tools, monkeypatch, capfd):
    """A new UID under the same name is no progress."""
    stage = (30, ["ready", "ErrImagePull"])
    assert "ErrImagePull" in followed(tools, monkeypatch, capfd, stage, recreated=True)


@pytest.mark.parametrize(("state", "advised"), [("restoring", False), ("ErrImagePull", True)])
def test_nobody_is_advised_to_interrupt_a_restore(tools, monkeypatch, capfd, state, advised):
    """New values cannot reach a restoring pod through an upgrade."""
    output = followed(tools, monkeypatch, capfd, (30, [state] * 3))
    assert "s-catalog-0" in output
    assert "Helm keeps waiting" in output
    assert ("Ctrl-C" in output) == advised


@pytest.mark.parametrize(
    ("state", "image", "named", "omitted"),
    [
        ("ErrImagePull", "registry.invalid/order", "pullSecrets", "probe"),
        ("ErrImagePull", "localhost/emporium/order", "images-load", "pullSecrets"),
        ("CrashLoopBackOff", "", "cannot write /data", "probe"),
        ("ContainerCreating", "", "no such secret", "probe"),
        ("restoring", "", "cannot write /data", "probe"),
    ],
)
def test_a_failed_install_names_its_cause(tools, capfd, state, image, named, omitted):
    """The failed probes of other pods are only a consequence."""
    tools.pods(state, "PodInitializing", image=image)
    mount = event("s-catalog-0", "FailedMount", "no such secret")
    tools.objects("events", mount, event("s-catalog-1", "Unhealthy", "probe"))
    tools.answer("kubectl *logs s-catalog-0*", "cannot write /data")
    tools.answer(UPGRADE, "", 1)
    tools.release()
    assert install.main([]) == 1
    error = capfd.readouterr().err
    assert named in error and omitted not in error


@pytest.mark.parametrize(
    ("reason", "message", "advised"),
    [
        ("Unhealthy", "probe", []),
        ("FailedCreate", "exceeded quota: q, requested: requests.storage=1Gi", ["size"]),
        ("FailedCreate", "exceeded quota: q, requested: limits.memory=1Gi", ["resources"]),
        ("FailedCreate", "exceeded quota: q, requested: pods=1", []),
        ("ProvisioningFailed", 'storageclass.storage.k8s.io "typo" not found', ["Class="]),
        ("ProvisioningFailed", "the disk is full", []),
    ],
)
def test_the_advice_names_only_values_that_can_help(tools, reason, message, advised):
    """A failed probe has too many causes for any advice."""
    tools.objects("networkpolicies", {"kind": "NetworkPolicy"})
    tools.pods("PodInitializing")
    tools.objects("events", event("s-catalog-0", reason, message))
    (text,) = obstacles.explain(TARGET, Rollout(TARGET))
    values = ("networkPolicy", "size", "resources", "Class=")
    assert [each for each in values if each in text] == advised


def test_a_registry_gets_the_supported_platforms_of_the_nodes(tools):
    """Once the store runs these images, they are not pushed again."""
    tools.remote(node(), node(arch="arm64"), node(arch="s390x"))
    assert install.main([REGISTRY]) == 0
    tools.installed()
    assert install.main([REGISTRY]) == 0
    assert tools.builds == [("registry.invalid/me/shop", "linux/amd64", "linux/arm64")]


def test_a_retry_survives_a_registry_with_immutable_tags(tools, monkeypatch):
    """Only the first push of a tag has to succeed."""
    tools.remote(node())
    monkeypatch.setattr(build, "push", Mock(side_effect=ToolError("rejected")))
    assert install.main([REGISTRY]) == 1
    tools.installed()
    tools.pods("ErrImagePull", image=f"registry.invalid/me/shop/catalog:{TAG}")
    assert install.main([REGISTRY]) == 0 and build.push.call_count == 2


def test_only_the_changed_roles_are_pushed(tools, monkeypatch):
    """A registry with immutable tags would reject the others."""
    tools.remote(node())
    tools.installed(order="old", client="old")
    monkeypatch.setattr(build, "push", Mock())
    assert install.main([REGISTRY]) == 0
    roles, pushed, *_ = build.push.call_args.args
    names = [name for role in roles for name in pushed.pushed_names("r", role)]
    assert names == [f"r/order:{TAG}", f"r/client:{TAG}"]
    assert f"image.contentTags.order={TAG}" in tools.upgrades()[0]


@pytest.mark.parametrize(
    ("in_default", "in_shop", "chosen"),
    [
        ("", "", "shop"),
        ("", "release", "shop"),
        ("release", "", "default"),
        ("claims", "", "default"),
        ("release", "release", "default"),
        ("release", "claims", "default"),
        ("claims", "release", "shop"),
        ("claims", "claims", "shop"),
    ],
)
def test_the_cluster_of_kind_up_keeps_its_store(tools, capfd, in_default, in_shop, chosen):
    """A release outranks the claims of an uninstalled store, and the other store is named."""
    tools.cluster("kind-emporium", node(kind="emporium"))
    tools.store("default", in_default)
    tools.store("shop", in_shop)
    assert install.main([]) == 0
    assert f" -n {chosen} " in tools.upgrades()[0]
    other = "default" if chosen == "shop" else "shop"
    assert (f"NAMESPACE={other}" in capfd.readouterr().out) == bool(in_default and in_shop)


@pytest.mark.parametrize(
    ("context", "arguments"), [("kind-dev", []), ("kind-emporium", ["--namespace=shop"])]
)
def test_a_store_in_default_is_otherwise_left_alone(tools, context, arguments):
    """Only `make kind-up` ever chose that namespace."""
    tools.cluster(context, node(kind="emporium"))
    tools.store("default", "release")
    assert install.main(arguments) == 0 and " -n shop " in tools.upgrades()[0]


def test_permissions_in_the_namespace_are_enough(tools):
    """The build then has its default platforms."""
    tools.remote()
    tools.answer("kubectl *get nodes*|*get namespace*", "Error from server (Forbidden)", 1)
    assert install.main([REGISTRY]) == 0
    assert tools.builds == [("registry.invalid/me/shop",)]
    assert not tools.calls("--create-namespace")


@pytest.mark.parametrize(
    ("prepare", "named"),
    [
        (lambda t: t.remote(node()), "REGISTRY"),
        (lambda t: t.cluster("far", node("far", runtime="docker")), "REGISTRY"),
        (lambda t: t.cluster("colima", node("colima")), "REGISTRY"),
        (lambda t: t.objects("storageclasses"), "storage class"),
        (lambda t: t.objects("storageclasses", storage_class("gp2")), "storageClass=gp2"),
        (lambda t: t.objects("storageclasses", *map(storage_class, ["efs", "gp3"])), "Class=NAME"),
        (lambda t: t.rendered(storageClassName="typo"), "typo"),
        (lambda t: t.answer("*create --dry-run=server*", "exceeded quota: q", 1), "quota: q"),
        (lambda t: t.script("*--raw*", "echo 'sso login\nfailed' >&2; exit 1"), "sso login"),
        (lambda t: t.cluster("kind-far", node(kind="far")), "REGISTRY"),
        (lambda t: t.cluster("k3d-a", node(), node(arch="arm64")), "REGISTRY"),
        (lambda t: t.cluster("k3d-a", node(arch="s390x")), "s390x"),
        (lambda t: (t.directory / "kind").unlink(), "kind is not installed"),
        (lambda t: (t.directory / "helm").unlink(), "helm is not installed"),
        (lambda t: (t.directory / "kubectl").unlink(), "kubectl is not installed"),
        (lambda t: t.answer("helm upgrade --help", ""), "3.14"),
        (lambda t: t.answer("*current-context", "", 1), "use-context"),
        (lambda t: t.answer("*get nodes*", "connection refused", 1), "connection refused"),
        (lambda t: t.answer(DRY_RUN, "unknown flag", 1), "unknown flag"),
        (lambda t: t.answer(DRY_RUN, "another operation is in progress", 1), "pending-install"),
        (lambda t: t.release(image={"tag": "1"}), "image.tag"),
        (lambda t: t.release(image={"digests": {"order": "sha256:0"}}), "image.digests"),
        (lambda t: t.release(image={"pullPolicy": "Always"}), "image.pullPolicy"),
    ],
)
def test_problems_are_found_before_the_build(tools, capfd, prepare, named):
    """The error names the cause or the remedy."""
    prepare(tools)
    assert install.main([]) == 1
    assert named in capfd.readouterr().err
    assert not tools.builds and not tools.upgrades()


@pytest.mark.parametrize(
    "arguments",
    ["--registry host", "--namespace A", "-- -nother", "-- --kube-context=other", "-- -f -"],
)
def test_bad_arguments_are_rejected(tools, capfd, arguments):
    """The error quotes the value."""
    assert install.main(arguments.split()) == 1
    assert repr(arguments.split()[-1]) in capfd.readouterr().err and not tools.builds


def test_kind_gets_the_same_values_as_any_cluster(tools):
    """A new store has its NetworkPolicies."""
    assert install.main([]) == 0 and tools.upgrades()[0].endswith(f"image.tag={TAG}")


@pytest.mark.parametrize(
    ("pattern", "status"), [("minikube *image ls", 0), (UPGRADE, 1), ("helm *test shop*", 1)]
)
def test_a_failed_step_fails_the_run(tools, pattern, status):
    """That includes a load that minikube reports as successful."""
    tools.cluster("minikube", node(profile="minikube"))
    tools.answer(pattern, "", status)
    tools.release()
    assert install.main([]) == 1 and tools.builds


def test_a_release_without_a_test_is_not_reported_as_tested(tools, capfd):
    """`helm test` would succeed."""
    tools.release(hook="post-install")
    assert install.main([]) == 0 and "client.smoke.enabled" in capfd.readouterr().out


@pytest.mark.parametrize(
    ("needed", "other", "fits"),
    [
        ({"cpu": "250m"}, {}, True),
        ({"cpu": "251m"}, {}, False),
        ({"memory": "0.3Gi"}, {}, False),
        ({"cpu": 0.5}, {"status": {"phase": "Succeeded"}}, True),
        ({"cpu": 0.5}, {"metadata": {"deletionTimestamp": "now"}}, True),
    ],
)
def test_a_new_store_must_fit_a_local_cluster(tools, needed, other, fits):
    """Its four containers compete with one that has half of the node. A cloud can add nodes."""
    small = node(kind="dev")
    small["status"]["allocatable"] = {"cpu": "2", "memory": "2097152Ki"}
    tools.cluster("kind-dev", small)
    half = {"resources": {"requests": {"cpu": "1", "memory": "1Gi"}}}
    spec = {"nodeName": "n", "containers": [half]}
    tools.objects("pods", {"metadata": {}, "status": {}, "spec": spec} | other)
    tools.rendered(resources={"requests": needed})
    assert (install.main([]) == 0, bool(tools.upgrades())) == (fits, fits)
    tools.remote(small)
    assert install.main([REGISTRY]) == 0


def test_a_restore_that_is_retried_shows_why(tools, capfd):
    """The running attempt may log nothing until its connection times out."""
    tools.pods("restoring")
    tools.answer("kubectl *logs s-catalog-0*restore*--previous*", "Connect timeout")
    tools.answer(UPGRADE, "", 1)
    tools.release()
    assert install.main([]) == 1 and "Connect timeout" in capfd.readouterr().err


def test_the_result_of_a_restore_is_shown_once(tools, capfd):
    """A mistyped prefix and a restore both end with a store that sells."""
    tools.answer("kubectl *logs *restore*", "History a-1: 7 orders\n" * 3)
    assert install.main([]) == 0 and capfd.readouterr().out.count("7 orders") == 1
    tools.answer("kubectl *logs *restore*", "container restore is not valid", 1)
    assert install.main([]) == 0 and "not valid" not in capfd.readouterr().out


def test_an_edit_during_the_build_stops_the_run(tools, monkeypatch):
    """The images would not match their tag."""
    monkeypatch.setattr(install, "content_tag", lambda _: "other" if tools.builds else TAG)
    assert install.main([]) == 1 and not tools.calls("kind load")


def test_an_interrupt_lets_helm_unlock_the_release(tools, monkeypatch):
    """Helm gets SIGTERM, and time to handle it."""

    def interrupt(_rollout: Rollout) -> str:
        if tools.calls("kind waiting"):
            raise KeyboardInterrupt
        return ""

    monkeypatch.setattr(helm, "POLL_S", 0.01)
    monkeypatch.setattr(Rollout, "progress", interrupt)
    tools.script(UPGRADE, "trap 'kind unlocked; exit 1' TERM; kind waiting; read -r _")
    tools.release()
    assert install.main([]) == 130 and tools.calls("kind unlocked")


@pytest.mark.parametrize(
    ("role", "states", "safe"),
    [
        ("frontend", "down ready", False),
        ("frontend", "ready", True),
        ("cache", "down ready", True),
        ("order", "down ready ready", False),
        ("order", "ready ready down", True),
        ("order", "down down down", True),
        ("catalog", "down ready ready ready ready", True),
    ],
)
def test_a_rollout_must_not_stop_sales(tools, role, states, safe):
    """A stalled rollout and a failed installation can still be repaired."""
    tools.pods(*states.split(), role=role)
    assert (install.main([]) == 0) == bool(tools.upgrades()) == safe


def test_an_upgrade_may_repair_a_pod_that_kubernetes_replaces_first(tools):
    """From 1.37 on, the API server adds `maxUnavailable`, and the controller obeys it."""
    tools.pods("down", "ready", "ready", maxUnavailable=1)
    assert install.main([]) == 0 and tools.upgrades()


def test_only_outdated_pods_that_cannot_run_are_replaced(tools):
    """A pod that starts or runs is left to Kubernetes."""
    states = ("ready", "ImagePullBackOff", "ContainerCreating", "sidecar")
    tools.pods(*states)
    assert not Rollout(TARGET).replace_stuck_pods()
    tools.pods(*states, revision="old")
    Rollout(TARGET).replace_stuck_pods()
    assert tools.calls("delete pod s-catalog-1 --")


def test_the_tag_follows_the_content_of_the_images(tmp_path, monkeypatch):
    """It ignores code that no image contains."""
    shutil.copytree(source.ROOT / "images", tmp_path / "images")
    shutil.copy(source.ROOT / "pyproject.toml", tmp_path)
    monkeypatch.setattr(source, "ROOT", tmp_path)
    tags = []
    for package, text in (("roles/order", "1"), ("cli", "1"), ("roles/order", "2")):
        directory = tmp_path / "services/emporium" / package
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "code.py").write_text(text)
        tags.append(source.content_tag([]))
    assert tags[0] == tags[1] != tags[2] != source.content_tag(["linux/arm64"])


@pytest.mark.parametrize(
    ("package", "changed"),
    [
        ("roles/order", {"order", "client"}),
        ("roles/frontend", {"frontend"}),
        ("roles/catalog", {"catalog", "client", "archive"}),
        ("lab", {"client"}),
        ("admin", {"client", "archive"}),
        ("core/storage", {"catalog", "order", "client", "archive"}),
        ("core/ops", set(source.USES)),
        ("cli", set()),
    ],
)
def test_a_change_retags_only_the_roles_that_run_it(tmp_path, monkeypatch, package, changed):
    """The catalog's pods run the tag `archive` too."""
    shutil.copytree(source.ROOT / "images", tmp_path / "images")
    shutil.copy(source.ROOT / "pyproject.toml", tmp_path)
    monkeypatch.setattr(source, "ROOT", tmp_path)
    before = source.content_tags([])
    (tmp_path / "services/emporium" / package).mkdir(parents=True)
    (tmp_path / "services/emporium" / package / "code.py").touch()
    assert {use for use, tag in source.content_tags([]).items() if tag != before[use]} == changed


def test_the_archive_tag_covers_the_code_that_its_containers_import():
    """Otherwise a restore after a disaster would run code from before a fix."""
    by_name = {module.name: module for module in package_modules()}
    names = ["emporium.admin._archiver", "emporium.admin._restore_replica"]
    for name in names:
        imported = {each.module for each in by_name[name].imports()} | {name.rpartition(".")[0]}
        names += (imported & by_name.keys()) - {*names}
    files = {by_name[name].path.relative_to(source.ROOT).as_posix() for name in names}
    covered = set(source.content_inputs()["archive"])
    assert not files - covered
    assert "services/emporium/roles/order/service.py" not in covered


def test_kind_up_upgrades_the_release_of_earlier_versions(tools):
    """That release is in the namespace `default`, whatever the current context is."""
    tools.store("default", "release")
    tools.answer(DRY_RUN, "stop before the build", 1)
    command = ["make", "kind-up", f"PYTHON={sys.executable}", "ARGS=--set 'a=b c'"]
    subprocess.run(command, cwd=source.ROOT, check=False)
    (call,) = tools.calls("--kube-context kind-emporium -n default upgrade shop")
    assert call.endswith("nodePort=30800 --set a=b c")
