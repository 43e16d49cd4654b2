"""An AWS provider process that serves consecutive Terraform commands.

Terraform normally hashes the provider's binary and starts it several times per command, which is
most of the CPU time of these tests. A provider started with `-debug` keeps running, and Terraform
attaches to it through TF_REATTACH_PROVIDERS. It holds one configuration at a time, so concurrent
tests each need their own.
"""

import json
import os
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from emporium_tools import terraform
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

REATTACH: Final = "TF_REATTACH_PROVIDERS"
INSTALL_S: Final = 900


@contextmanager
def running(
    environment: Mapping[str, str], version: str = terraform.PROVIDERS["aws"]
) -> Iterator[dict[str, str]]:
    """Run the provider, and yield the variables that attach Terraform to it. Raises ToolError.

    The provider sees only `environment`, so it cannot find the user's AWS credentials.
    """
    with (
        tempfile.TemporaryDirectory(prefix="provider-") as folder,  # short enough for a socket
        subprocess.Popen(
            [_install(Path(folder), version), "-debug"],
            env={"HOME": folder, "TMPDIR": folder, "AWS_EC2_METADATA_DISABLED": "true"}
            | dict.fromkeys(("TF_LOG_SDK", "TF_LOG_PROVIDER_AWS"), "off")
            | dict(environment),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        ) as process,
    ):
        try:
            line = next((line for line in process.stdout or () if f"{REATTACH}=" in line), None)
            if line is None:
                raise ToolError(f"the AWS provider exited with status {process.wait()}")
            yield {REATTACH: line.split("'")[1]}
        finally:
            process.kill()


def _install(folder: Path, version: str) -> Path:
    """The binary of an AWS provider, from conda-forge or else from the registry."""
    environment = os.environ | terraform.environment()
    binary = f"*/hashicorp/aws/{version}/*/terraform-provider-aws*"
    if prefix := terraform._package("terraform-provider-aws", version):
        return next(prefix.glob(f"plugins/{binary}"))
    requirement = {"terraform": {"required_providers": {"aws": {"version": version}}}}
    (folder / "versions.tf.json").write_text(json.dumps(requirement), "utf-8")
    run(["terraform", "init", "-input=false", "-no-color"], INSTALL_S, cwd=folder, env=environment)
    return next(folder.glob(f".terraform/providers/{binary}"))
