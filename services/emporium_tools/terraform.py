"""Provides Terraform and its providers to tests.

With micromamba, pinned versions come from conda-forge and later runs need no network. Without it,
tests use the Terraform on PATH, and `terraform init` downloads providers from the registry.
"""

import functools
import json
import os
import platform
import shutil
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from emporium_tools import cache
from emporium_tools.conda_forge import INSTALL_S
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

VERSION: Final = "1.15.5"
PROVIDERS: Final = {"aws": "6.46.0", "external": "2.4.0", "helm": "3.1.2"}
"""Providers in the `hashicorp` namespace. The versions must satisfy every versions.tf."""
AREA: Final = "terraform"


def binary() -> Path:
    """The path of Terraform, installed at first use. Raises ToolError."""
    if prefix := _package("terraform", VERSION):
        return prefix / "bin" / "terraform"
    if found := shutil.which("terraform"):
        return Path(found)
    raise ToolError("terraform is not installed", "install Terraform 1.11 or later, or micromamba")


def environment(providers: Iterable[str] = PROVIDERS) -> dict[str, str]:
    """The variables that put Terraform on PATH and let it find `providers`. Raises ToolError."""
    variables = {
        "PATH": os.pathsep.join([str(binary().parent), *os.get_exec_path()]),
        "CHECKPOINT_DISABLE": "1",
        "TF_IN_AUTOMATION": "1",
    }
    mirrors = {
        f"hashicorp/{name}": prefix / "plugins"
        for name in providers
        if (prefix := _package(f"terraform-provider-{name}", PROVIDERS[name]))
    }
    if mirrors:
        variables["TF_CLI_CONFIG_FILE"] = str(_cli_configuration(mirrors))
    return variables


def _cli_configuration(mirrors: Mapping[str, Path]) -> Path:
    """A file that takes these providers from their mirrors, and any other from the registry."""
    blocks = [
        f'filesystem_mirror {{\npath = {json.dumps(str(path))}\ninclude = ["{source}"]\n}}'
        for source, path in mirrors.items()
    ]
    direct = f"direct {{\nexclude = {json.dumps(list(mirrors))}\n}}"
    text = "\n".join(["provider_installation {", *blocks, direct, "}\n"])

    def write(directory: Path) -> None:
        (directory / "terraform.rc").write_text(text, "utf-8")

    name = f"configuration-{cache.key_of(text)}"
    return cache.provide(name, "Terraform's CLI configuration", write, AREA) / "terraform.rc"


def _package(name: str, version: str) -> Path | None:
    """The directory of a conda-forge package, installed at first use; None if it is unavailable."""
    entry = f"{name}-{version}-{platform.machine()}"
    if not (cache.cache_folder(AREA) / entry).exists() and shutil.which("micromamba") is None:
        return None
    what = f"{name} {version} from conda-forge"
    install = functools.partial(_install, f"{name}=={version}")
    try:
        return cache.provide(entry, what, install, AREA) / "prefix"
    except ToolError as error:  # not every package exists for every platform
        print(f"Could not install {what}; continuing without it: {error}", file=sys.stderr)
        return None


def _install(pin: str, directory: Path) -> None:
    options = ("--yes", "--quiet", "--no-deps", "--override-channels", "--channel=conda-forge")
    run(["micromamba", "create", *options, f"--prefix={directory / 'prefix'}", pin], INSTALL_S)
