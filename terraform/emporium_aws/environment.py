"""Runs Terraform on one environment, and reads its state."""

import base64
import json
import os
import re
import sys
from argparse import Namespace
from collections.abc import Mapping
from typing import Any

from emporium_aws.commands import Runner
from emporium_aws.settings import ROOT
from emporium_aws.state import State, init_arguments
from emporium_tools.errors import ProgramError, ToolError


class Environment:
    """A named environment. Construction checks the credentials and opens the state."""

    def __init__(self, options: Namespace) -> None:
        self.options = options
        self.output = ROOT / "output" / "aws" / options.name
        self.runner = Runner(options.dry_run, os.environ | {"AWS_PAGER": "", "TF_INPUT": "0"})
        self.runner.environment.update(
            AWS_REGION=options.region, AWS_DEFAULT_REGION=options.region, TF_IN_AUTOMATION="1"
        )
        self.runner.require("terraform", "aws")
        try:
            caller = self.runner.aws("sts", "get-caller-identity") or {"Account": "ACCOUNT"}
        except ProgramError as error:
            raise ToolError(error.problem, "run `aws login`, or set AWS_PROFILE") from error
        self.state = State(self.runner, options.name, options.region, caller["Account"])
        self.title = f"environment {options.name} in {options.region}, account {caller['Account']}"
        print(f"Using {self.title}")
        self.arguments = [f"-var-file={path.resolve()}" for path in options.var_file]
        self.arguments += [f"-var=name={options.name}", f"-var=region={options.region}"]
        self.place = self.output / "place.json"  # written by earlier releases
        if self.place.exists() and not options.dry_run:
            self._check_identity(options.name, **json.loads(self.place.read_bytes()))
        self.init()

    def init(self) -> None:
        """Connect to the state, and read it."""
        self.state.prepare()
        self.terraform(*init_arguments())
        if self.options.unlock:
            self.terraform("force-unlock", "-force", self.options.unlock)
        self.reload()
        for key in self.attributes("aws_kms_key"):
            self._check_identity(
                key["tags_all"]["emporium:environment"], *key["arn"].split(":")[3:5]
            )

    def reload(self) -> None:
        """Read the resources, the outputs and the variables of the last apply (see state.tf)."""
        state = json.loads(self.terraform("state", "pull", capture=True).strip() or "{}")
        self.resources = [each for each in state.get("resources", []) if each["mode"] == "managed"]
        self.outputs = {name: each["value"] for name, each in state.get("outputs", {}).items()}
        self.inputs: dict[str, Any] = {}
        for record in self.attributes("terraform_data", "inputs"):
            self.inputs = json.loads(record["triggers_replace"]["value"])
        self.inputs.pop("keep_data", None)  # only the run that destroys may consent to a deletion
        self.inputs.pop("restore_if_exists", None)  # a recorded `false` would fail every plan

    def attributes(self, kind: str, name: str = "") -> list[dict[str, Any]]:
        """The attributes of the state's resources of one type."""
        return [
            instance["attributes"]
            for resource in self.resources
            if resource["type"] == kind and name in {"", resource["name"]}
            for instance in resource["instances"]
        ]

    def manages(self, *modules: str) -> bool:
        """Whether the state has resources in one of these modules."""
        return any(each.get("module", "").startswith(modules) for each in self.resources)

    def value(self, name: str) -> str:
        """A variable or output of the last apply. Raises ToolError if there is none."""
        found = self.inputs.get(name) or self.outputs.get(name)
        if not found and not self.options.dry_run:
            raise ToolError(f"{self.title} does not exist or is incomplete", "run `make aws-up`")
        return str(found or name.upper())

    def set_defaults(self, variables: Mapping[str, Any]) -> None:
        """Set variables at the lowest precedence, so that the user's files override them."""
        for name, value in variables.items():
            if value is not None and f"TF_VAR_{name}" not in os.environ:
                hcl = (
                    json.dumps(value, ensure_ascii=False).replace("${", "$${").replace("%{", "%%{")
                )
                self.runner.environment[f"TF_VAR_{name}"] = value if isinstance(value, str) else hcl

    def terraform(self, *words: str, capture: bool = False, stdin: str = "") -> str:
        """Run Terraform in the environment's directory."""
        directory = f"-chdir={self.state.directory}"
        return self.runner.run("terraform", directory, *words, capture=capture, stdin=stdin)

    def evaluate(self, expression: str, *arguments: str) -> Any:
        """The value of a Terraform expression with the current variables; None in a dry run."""
        words = ("console", "-no-color", *self.arguments, *arguments)
        output = self.terraform(
            *words, capture=True, stdin=f"base64encode(jsonencode({expression}))"
        )
        if self.options.dry_run:
            return None
        if not (encoded := re.search(r'(?m)^"(\S+)"$', output)):  # warnings may precede it
            raise ToolError(f"Terraform cannot evaluate {expression}: {output}")
        return json.loads(base64.b64decode(encoded[1]))

    def connect(self) -> None:
        """Point kubectl and Helm at the cluster, without changing the user's kubeconfig."""
        name = self.options.name
        self.runner.environment["KUBECONFIG"] = str(self.output / "kubeconfig")
        self.runner.run("aws", "eks", "update-kubeconfig", f"--name={name}", f"--alias={name}")
        try:
            self.runner.run(
                "kubectl", "get", "--raw=/readyz", "--request-timeout=30s", capture=True
            )
        except ProgramError as error:
            remedy = "add your address to api_allowed_cidrs, and run `make aws-up`"
            raise ToolError(f"cannot reach the cluster: {error.output.strip()}", remedy) from error

    def confirm(self, warning: str) -> None:
        """Raise ToolError unless the user agrees."""
        print(f"\n{warning}")
        if self.options.yes or self.options.dry_run:
            return
        if not sys.stdin.isatty():
            raise ToolError("cannot ask for confirmation without a terminal", "pass YES=1")
        print("Type yes to continue:")
        if sys.stdin.readline().strip().lower() != "yes":
            raise ToolError("not confirmed; nothing was changed")

    def _check_identity(self, name: str, region: str, account: str) -> None:
        if (name, region, account) != (self.state.name, self.state.region, self.state.account):
            raise ToolError(
                f"this checkout has environment {name} in {region}, account {account}",
                f"pass REGION={region} and use that account's credentials, or choose another NAME",
            )
