"""The fixtures of the Terraform tests."""

import os
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parent))

import cached
import provider
from checkouts import TERRAFORM, Checkout, StandIn, copy, helper, script
from emporium_tools import terraform

DOCKER = """\
[ "$1" != login ] || cat >/dev/null
echo "$* $REGISTRY $VERSION $PLATFORMS" >>"$HOME/docker.log"
"""


@pytest.fixture
def stand_in() -> Iterator[StandIn]:
    """An empty account for each test."""
    with (
        tempfile.TemporaryDirectory(prefix="aws-") as folder,  # short enough for a socket's address
        helper("stand_in") as address,
        helper("stand_in.warm_aws", folder) as program,
    ):
        assert address.startswith("http://127.0.0.1:"), "the stand-in doesn't start"
        assert program, "AWS's command line doesn't start"
        yield StandIn(address, Path(folder))


@pytest.fixture
def attachment(stand_in: StandIn) -> Iterator[dict[str, str]]:
    """The variables that attach Terraform to this test's provider process."""
    with provider.running(stand_in.environment) as variables:
        yield variables


@pytest.fixture(scope="module")
def configuration(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Checkout]:
    """An initialized copy with its `terraform test` files, for commands that do not call AWS."""
    home = tmp_path_factory.mktemp("configuration")
    root = copy(home)
    (TERRAFORM / "tests").copy(root / "terraform/tests", follow_symlinks=False)
    nowhere = StandIn("http://127.0.0.1:1", home).environment
    del nowhere["TF_VAR_stand_in"]
    with provider.running(nowhere) as attachment:
        environment = terraform.environment() | attachment | {"HOME": str(home), "GOGC": "400"}
        copied = Checkout(root, environment | {"TF_CLI_ARGS": "-no-color"})
        copied.terraform("init", "-backend=false")
        yield copied


@pytest.fixture
def checkout(tmp_path: Path, stand_in: StandIn, attachment: dict[str, str]) -> Checkout:
    """A copy with the real tools, except for a `docker` that only logs its calls."""
    programs = tmp_path / "bin"
    programs.mkdir()
    for name in ("helm", "kubectl"):
        (programs / name).symlink_to(cached.tool(name))
    script(programs / "docker", DOCKER)
    environment = terraform.environment() | stand_in.environment | attachment
    environment |= {
        "PATH": os.pathsep.join([str(programs), str(stand_in.programs), environment["PATH"]]),
        "HOME": str(tmp_path),
        "TF_CLI_ARGS": "-no-color",
        "TF_INPUT": "0",
        # The provider's fixed delays then overlap.
        **dict.fromkeys(("TF_CLI_ARGS_apply", "TF_CLI_ARGS_destroy"), "-parallelism=40"),
    }
    return Checkout(copy(tmp_path), environment)
