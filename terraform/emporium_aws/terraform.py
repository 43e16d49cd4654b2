"""Runs Terraform; its data, plans and provider mirror are kept outside the checkout."""

from __future__ import annotations

import json
import os
import re
import shutil
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from emporium_aws.commands import Runner
from emporium_aws.settings import Settings
from emporium_tools.errors import ProgramError, ToolError

MIRROR: Final = "TF_PLUGIN_MIRROR"
MIRROR_NAME: Final = "tf-plugins"
LOCK: Final = re.compile(r"Error acquiring the state lock")
LOCK_ID: Final = re.compile(r"\bID:\s+([0-9a-f-]{36})")
LOCK_WHO: Final = re.compile(r"\bWho:\s+(\S+)")
LOCK_WHEN: Final = re.compile(r"\bCreated:\s+(\S+)")
EXISTS: Final = re.compile(
    r"Already(Exists|Associated|OwnedByYou)|already exists|InvalidSubnet\.Conflict"
)
REMEDY_EXISTS: Final = (
    "the resource may belong to an environment of the same name in another region (check its"
    " tags); if so, choose another NAME.\nIf an interrupted run left it behind, delete it"
    " manually and retry, or start over with `make aws-down`, which also deletes the store's"
    " data"
)
LOCK_WAIT: Final = "60s"


def mirror(environment: Mapping[str, str] = os.environ, top: Path = Path("/")) -> Path | None:
    """The folder that has the provider: that of TF_PLUGIN_MIRROR, or a folder `tf-plugins` at most
    two levels below `top`; None: Terraform uses the registry. Raises ToolError for a wrong
    setting."""
    if given := environment.get(MIRROR, ""):
        if not Path(given).is_dir():
            raise ToolError(
                f"{MIRROR}={given} is not a directory",
                "set it to a provider filesystem mirror, or unset it",
            )
        return Path(given)
    return next(_mirrors(top), None)


def _mirrors(top: Path) -> Iterator[Path]:
    for pattern in (MIRROR_NAME, f"*/{MIRROR_NAME}"):
        for found in sorted(top.glob(pattern)):
            if found.is_dir() and _is_trusted(found):
                yield found


def _is_trusted(folder: Path) -> bool:
    """Whether only root and this user can write there: a provider runs with all credentials."""
    stats = [place.stat() for place in (folder, folder.parent)]
    return all(s.st_uid in {0, os.getuid()} and not s.st_mode & 0o022 for s in stats)


def configure(
    runner: Runner,
    folder: Path,
    environment: Mapping[str, str] = os.environ,
    top: Path = Path("/"),
) -> None:
    """Set Terraform's environment, and write the configuration file that names the mirror, if there
    is one.

    Without a mirror the user's own file is used; one that is set but doesn't exist is ignored.
    """
    for name in ("CHECKPOINT_DISABLE", "TF_IN_AUTOMATION"):
        runner.export(name, "1")
    runner.export("TF_INPUT", "0")
    named = environment.get("TF_CLI_CONFIG_FILE", "")
    found = mirror(environment, top)
    if found is None and (not named or Path(named).is_file()):
        return
    file = folder / "terraform.rc"
    runner.export("TF_CLI_CONFIG_FILE", str(file))
    if not runner.dry_run:
        folder.mkdir(parents=True, exist_ok=True)
        file.write_text(cli_configuration(found), "utf-8")


def cli_configuration(found: Path | None) -> str:
    """The text of Terraform's configuration file."""
    if found is None:
        return "disable_checkpoint = true\n"
    path = json.dumps(str(found))
    return (
        "disable_checkpoint = true\n"
        "provider_installation {\n"
        "  filesystem_mirror {\n"
        f"    path    = {path}\n"
        '    include = ["hashicorp/*"]\n'
        "  }\n"
        "}\n"
    )


@dataclass(frozen=True, slots=True)
class Terraform:
    """Terraform on one configuration. `data` is the folder of what `init` downloads."""

    runner: Runner
    folder: Path
    data: Path
    arguments: tuple[str, ...] = ()
    """`-var` and `-var-file` for every command that reads variables."""

    def _command(self, *words: str | Path) -> tuple[str | Path, ...]:
        self.runner.export("TF_DATA_DIR", str(self.data))
        return ("terraform", f"-chdir={self.folder}", *words)

    def init(self, *backend: str) -> None:
        """Fetch modules and provider, and connect to the state. Raises ProgramError."""
        self.runner.work(
            *self._command("init", "-no-color", "-input=false", "-reconfigure", *backend)
        )

    def plan(self, plan: Path, *words: str, quiet: bool = False) -> Any:
        """Write a plan. Returns it as JSON. Raises ProgramError."""
        self._locked(
            *self._command("plan", "-no-color", "-input=false", f"-lock-timeout={LOCK_WAIT}"),
            *(*self.arguments, *words, f"-out={plan}"),
            quiet=quiet,
        )
        return json.loads(self.runner.ask(*self._command("show", "-json", plan), sample="{}"))

    def apply(self, plan: Path | None = None) -> None:
        """Apply a plan; without one, all changes. Raises ProgramError."""
        what = [str(plan)] if plan else ["-auto-approve", *self.arguments]
        words = ("apply", "-no-color", "-input=false", f"-lock-timeout={LOCK_WAIT}", *what)
        try:
            self._locked(*self._command(*words))
        except ProgramError as error:
            if error.remedy or not EXISTS.search(error.output):
                raise
            raise ProgramError(error.problem, error.output, REMEDY_EXISTS) from error

    def destroy(self) -> None:
        """Destroy every resource of the state. Raises ProgramError."""
        self._locked(
            *self._command("destroy", "-no-color", "-input=false", "-auto-approve"),
            *(f"-lock-timeout={LOCK_WAIT}", *self.arguments),
        )

    def known(self) -> frozenset[str]:
        """The identifiers of all resources of the state. It takes the state's lock, so no other run
        changes the state meanwhile. Raises ProgramError."""
        file = self.data / "known"
        try:
            plan = self.plan(file, "-destroy", "-refresh=false", quiet=True)
        finally:
            file.unlink(missing_ok=True)  # it contains the whole state, secrets included
        prior = plan.get("prior_state", {}).get("values", {}).get("root_module", {})
        found = frozenset(identifiers(prior))
        # Without identifiers every existing resource would look like an orphan.
        if not found and (listed := self.resources()):
            raise ProgramError(f"{len(listed)} resources in the state have no identifier", "")
        return found

    def outputs(self, sample: Mapping[str, Any]) -> dict[str, Any]:
        """The outputs by name; empty before the first apply. Raises ProgramError."""
        shown = {name: {"value": value} for name, value in sample.items()}
        words = self._command("output", "-json")
        found = json.loads(self.runner.ask(*words, sample=json.dumps(shown)) or "{}")
        return {name: output["value"] for name, output in found.items()}

    def resources(self) -> list[str]:
        """The addresses of the state's resources. Raises ProgramError."""
        done = self.runner.attempt(*self._command("state", "list"))
        if done.code and "No state file was found" not in done.errors:
            raise ProgramError(f"terraform state list\n{done.errors.strip()}", done.errors)
        return [line for line in done.output.split() if not line.startswith("data.")]

    def unlock(self, identifier: str) -> None:
        """Break the lock that a killed run has left. Raises ProgramError."""
        self.runner.work(*self._command("force-unlock", "-no-color", "-force", identifier))

    def _locked(self, *command: str | Path, quiet: bool = False) -> None:
        """Run a command that takes the state's lock. Raises ProgramError that says how to break
        it."""
        try:
            self.runner.work(*command, quiet=quiet)
        except ProgramError as error:
            if not LOCK.search(error.output):
                raise
            whole = LOCK_ID.search(error.output)
            who, since = LOCK_WHO.search(error.output), LOCK_WHEN.search(error.output)
            raise ProgramError(
                f"the state has been locked by {who[1] if who else 'another run'} since"
                f" {since[1] if since else 'an unknown time'}",
                error.output,
                "if that run is still active, wait for it to finish; if it was killed,\nrun"
                f" the same target again with UNLOCK={whole[1] if whole else 'ID'}",
            ) from error


def identifiers(module: Mapping[str, Any]) -> Iterator[str]:
    """The identifiers of a module's resources in a state, and of the modules below it."""
    for resource in module.get("resources", []):
        if resource["mode"] == "managed":
            yield str(resource["values"].get("id"))
    for child in module.get("child_modules", []):
        yield from identifiers(child)


def stage(runner: Runner, source: Path, target: Path) -> Path:
    """Copy a configuration without its backend. Its state is then a file beside the copy,
    independent of the checkout."""
    runner.say(f"$ cp -r {runner.short(source)} {runner.short(target)}  # without backend.tf")
    if runner.dry_run:
        return target
    for old in (*target.glob("*.tf"), *target.glob("*.tfvars"), *target.glob("modules/**/*.tf")):
        old.unlink()  # Terraform would also read a file that the source no longer has
    for file in (*source.glob("*.tf"), *source.glob("*.tfvars"), *source.glob("modules/**/*.tf")):
        if file.name == "backend.tf":
            continue
        copy = target / file.relative_to(source)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy)
    return target


def variables(settings: Settings, *names: str) -> tuple[str, ...]:
    """The arguments that pass the settings to Terraform; each of `names` is set to true."""
    given = [f"-var-file={path.resolve()}" for path in settings.variables]
    # Last, because the last value counts: no file may change the environment's name.
    given += [f"-var=name={settings.name}", f"-var=region={settings.region}"]
    given += [f"-var={name}=true" for name in names]
    return tuple(given)
