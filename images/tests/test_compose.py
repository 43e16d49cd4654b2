"""The manual's commands for Compose run a private store, which sells while replicas are killed.

Compose drives Docker where it answers, else Podman. With Podman, Compose builds each image on top
of its counterpart in the archive of `make images`, which needs no registry.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from functools import partial
from http import HTTPStatus
from pathlib import Path

import pytest

import emporium
from emporium.client.addresses import direct_request
from emporium_images import docker, interpreter
from emporium_images.source import ROOT, read_source
from emporium_tools.programs import end_group, run, started
from tests.support.waiting import eventually

FILE = ROOT / "images" / "compose.yaml"
ARCHIVE = ROOT / "output" / "images" / "emporium.tar"
SERVICES = ("frontend", "cache", "catalog", "order")
SHOPS = ("http://127.0.0.1:8000", "http://127.0.0.1:8010")
START_S, COMMAND_S = 60.0, 120.0
TOKEN_BYTES = 64
SETTINGS = """\
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]  # a container may not raise its own
[engine]
runtime = "runc"  # crun refuses a machine that mixes both versions of cgroups
exit_command_delay = 1  # seconds for which the monitor of an `exec` outlives it, not 300
"""

Compose = Callable[..., bytes]


@pytest.fixture
def folder() -> Iterator[Path]:
    """A folder with a short path: Podman takes no other one."""
    with tempfile.TemporaryDirectory(prefix="shop-", ignore_cleanup_errors=True) as name:
        yield Path(name)


@pytest.fixture
def compose(folder: Path) -> Iterator[Compose]:
    """Run Compose with the store's file. In the end all containers and volumes are removed."""
    assert shutil.which("docker-compose"), "docker-compose isn't installed: make compose-packages"
    if docker.answers():
        yield from _store(dict(os.environ))
        return
    assert shutil.which("podman"), "neither Docker nor Podman is available"
    settings, socket = folder / "containers.conf", folder / "podman.sock"
    settings.write_text(SETTINGS, "utf-8")
    podman = ("podman", "--root", folder / "root", "--runroot", folder / "run")
    environment = os.environ | {
        "CONTAINERS_CONF": str(settings),
        "DOCKER_HOST": f"unix://{socket}",
        "DOCKER_BUILDKIT": "0",
        "VERSION": "compose-test",  # a tag that exists only if Compose builds it
    }
    source = read_source()
    project = folder / "context" / "images"
    project.mkdir(parents=True)
    stages = [f"FROM {source.reference(role)} AS {role}\nLABEL test=1\n" for role in SERVICES]
    (project / "Dockerfile").write_text("".join(stages), "utf-8")
    for role in SERVICES:
        image = f"oci-archive:{ARCHIVE}:{source.reference(role)}"
        run([*podman, "pull", "--quiet", image], COMMAND_S, env=environment)
    service = [*map(str, podman), "system", "service", "--time=0", f"unix://{socket}"]
    quiet = subprocess.DEVNULL
    with started(service, env=environment, stdout=quiet, stderr=quiet) as engine:
        eventually(socket.exists, "Podman answers", START_S)
        yield from _store(environment, f"--project-directory={project}")
        end_group(engine)
    subprocess.run(["umount", folder / "root" / "overlay"], check=False)  # Podman leaves it


def _store(environment: dict[str, str], *options: str) -> Iterator[Compose]:
    command = ("docker-compose", "--project-name", "emporium-test", "--file", FILE, *options)
    environment = environment | {"EMPORIUM_PRIVATE": "true"}

    def composed(*arguments: str) -> bytes:
        return run([*command, *arguments], COMMAND_S, env=environment)

    try:
        yield composed
    finally:
        composed("down", "--volumes", "--timeout", "2")


def documented_commands() -> list[list[str]]:
    """The arguments that the manual gives to Compose."""
    text = (ROOT / "docs/operating/local.md").read_text("utf-8")
    found = re.findall(r"(?m)^docker compose -f images/compose.yaml (.*)", text)
    return [shlex.split(each, comments=True) for each in found]


def answers(shop: emporium.Client) -> bool:
    """Whether the shop reads an item; one that starts refuses connections."""
    try:
        return bool(shop.lookup("4"))
    except emporium.StoreError:
        return False


def test_one_service_builds_or_pulls_each_image() -> None:
    """Concurrent builds of a tag race, and a tag that is still to be built cannot be pulled."""
    config = run(["docker-compose", "--file", FILE, "config", "--format=json"], COMMAND_S)
    services = json.loads(config)["services"].values()
    built = [(each["image"], each["build"]["target"]) for each in services if "build" in each]
    assert sorted(built) == sorted((read_source().reference(role), role) for role in SERVICES)
    assert all((each.get("pull_policy") == "never") == ("build" not in each) for each in services)


def test_a_store_in_containers_sells_while_its_primaries_are_killed(compose: Compose) -> None:
    """Every purchase is recorded, once, at both frontends."""
    up, kill, show_token, down = documented_commands()
    compose(*up)
    python = compose("exec", "-T", "frontend-0", "python3", "--version").decode()
    if "BASE_IMAGE" not in os.environ:
        assert python.startswith(f"Python {interpreter.VERSION}.")
    bought = 0
    token = compose(*show_token).decode()
    assert len(token) == TOKEN_BYTES
    one, other = (emporium.Client(each, token=token) for each in SHOPS)
    with one, other:
        for shop in (one, other):
            eventually(partial(answers, shop), "a frontend answers", START_S)
        anonymous = direct_request("GET", f"{SHOPS[0]}/v1/items", timeout=5)
        assert anonymous.status_code == HTTPStatus.UNAUTHORIZED
        for command in (kill, ["kill", "order-0"]):
            compose(*command)
            for shop in (one, other):
                assert isinstance(shop.buy("4"), emporium.Recorded)
                bought += 1
            compose("start", command[-1])

        def good() -> bool:
            try:
                audit = other.get("/v1/audit")
            except emporium.StoreError:
                return False
            sold = [each["bought"] for each in audit.get("items", ()) if each["item"] == "4"]
            return bool(audit.get("good")) and sold == [bought]

        eventually(good, "all replicas are equal and have every purchase", START_S)
    compose(*down)
