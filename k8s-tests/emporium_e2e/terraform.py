"""Runs real Terraform on a root module that a test defines."""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from emporium_e2e.cluster import ROOT
from emporium_tools import terraform
from emporium_tools.programs import run

MODULES: Final = ROOT / "terraform" / "modules"
COMMAND_S: Final = 900.0


class Terraform:
    """An initialized root module with local state. Every method raises ToolError."""

    def __init__(self, directory: Path, configuration: str, *programs: Path) -> None:
        """`configuration` finds the project's modules in ./modules, and `programs` on PATH."""
        self.directory = directory
        inherited = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("KUBE", "HELM_", "TF_VAR_", "TF_CLI_ARGS", "TF_DATA_DIR"))
        }
        self._environment = inherited | terraform.environment(("external", "helm"))
        path = [*(str(program.parent) for program in programs), self._environment["PATH"]]
        self._environment["PATH"] = os.pathsep.join(path)
        (directory / "modules").symlink_to(MODULES)
        (directory / "main.tf").write_text(configuration, "utf-8")
        self.run("init")

    def set_variables(self, variables: Mapping[str, Any]) -> None:
        """Set the variables of all later commands."""
        (self.directory / "terraform.tfvars.json").write_text(json.dumps(variables), "utf-8")

    def run(self, command: str, *arguments: str) -> str:
        """Run a command without prompts. Returns its output, which terraform.log also gets."""
        approval = ["-auto-approve"] if command in {"apply", "destroy"} else []
        words = [str(terraform.binary()), command, "-no-color", *approval, *arguments]
        output = run(words, COMMAND_S, cwd=self.directory, env=self._environment).decode()
        with (self.directory / "terraform.log").open("a", encoding="utf-8") as log:
            log.write(output)
        return output

    def planned(self, *arguments: str) -> dict[str, str]:
        """The action that a plan has for each changed resource."""
        events = map(json.loads, self.run("plan", "-json", *arguments).splitlines())
        changes = [event["change"] for event in events if event["type"] == "planned_change"]
        return {
            change["resource"]["resource"]: change["action"]
            for change in changes
            if change["action"] != "read"
        }

    def state(self) -> dict[str, Any]:
        """The state file."""
        return dict(json.loads((self.directory / "terraform.tfstate").read_text("utf-8")))
