"""Selects an environment's working directory and state backend."""

import json
import os
import shutil
from dataclasses import dataclass
from pathlib import Path

from emporium_aws.commands import Runner
from emporium_aws.settings import ROOT, TERRAFORM
from emporium_tools.errors import ToolError

OVERRIDE = "backend_override.tf"
SHARED = ("*.tf", "*.tfvars", "*.tfvars.json", "*.yaml", "*.sh", "modules", "kubernetes")
BACKEND = """\
terraform {{
  backend "s3" {{
    bucket       = "{bucket}"
    key          = "{name}/terraform.tfstate"
    region       = "{region}"
    kms_key_id   = "{key}"
    encrypt      = true
    use_lockfile = true
  }}
}}
"""


def init_arguments() -> list[str]:
    """The `init` command, which takes its providers from TF_PLUGIN_MIRROR if that is set."""
    mirror = os.environ.get("TF_PLUGIN_MIRROR")
    if mirror and not Path(mirror).is_dir():
        raise ToolError(f"TF_PLUGIN_MIRROR={mirror} is not a directory", "correct it or unset it")
    return ["init", f"-plugin-dir={Path(mirror).resolve()}"] if mirror else ["init"]


@dataclass
class State:
    """The state is in the bucket of terraform/bootstrap if that exists, and otherwise local."""

    runner: Runner
    name: str
    region: str
    account: str

    @property
    def directory(self) -> Path:
        """Backends are per directory, so each name has its own, at the depth of terraform/."""
        return TERRAFORM if self.name == "emporium" else ROOT / f".aws-{self.name}"

    @property
    def bucket(self) -> str:
        """The bucket name that terraform/bootstrap uses."""
        return f"{self.name}-state-{self.account}-{self.region}"

    def prepare(self) -> None:
        """Create the working directory, and configure S3 if the bucket exists."""
        if self.directory != TERRAFORM and not self.runner.dry_run:
            self._link_configuration()
        override = self.directory / OVERRIDE
        if override.exists() or not self._bucket_exists():
            return
        self._reject_local_state()
        if not (key := self._key()):
            raise ToolError(f"{self.bucket} has no KMS key", "see docs/operating/aws.md#state")
        print(f"Using the state in s3://{self.bucket}")
        backend = BACKEND.format(bucket=self.bucket, name=self.name, region=self.region, key=key)
        self.runner.write(override, backend)

    def create_bucket(self) -> bool:
        """Apply or resume terraform/bootstrap. Returns False if another backend is configured."""
        file = self.directory / "bootstrap.tfstate"
        if (self.directory / OVERRIDE).exists() and not file.exists():
            return False
        self._reject_local_state()
        terraform = ("terraform", f"-chdir={TERRAFORM / 'bootstrap'}")
        variables = (f"-var=name={self.name}", f"-var=region={self.region}")
        self.runner.run(*terraform, *init_arguments())
        self.runner.run(*terraform, "apply", "-auto-approve", f"-state={file}", *variables)
        return True

    def uses_bucket(self) -> bool:
        """Whether the backend is this environment's bucket, rather than local or the user's own."""
        override = self.directory / OVERRIDE
        return override.exists() and f'"{self.bucket}"' in override.read_text("utf-8")

    def remove_bucket(self) -> None:
        """Delete the bucket and its key. The bootstrap's own state may be on another machine."""
        aws, bucket = self.runner.aws, f"--bucket={self.bucket}"
        query = "--query=[Versions, DeleteMarkers][].{Key: Key, VersionId: VersionId}"
        versions = aws("s3api", "list-object-versions", bucket, query) or []
        for start in range(0, len(versions), 500):
            batch = json.dumps({"Objects": versions[start : start + 500]})
            aws("s3api", "delete-objects", bucket, f"--delete={batch}")
        aws("s3api", "delete-bucket", bucket)
        for name in (OVERRIDE, ".terraform/terraform.tfstate", "bootstrap.tfstate"):
            (self.directory / name).unlink(missing_ok=True)
        if key := self._key().rpartition("/")[2]:
            aws("kms", "delete-alias", f"--alias-name=alias/{self.name}-state")
            aws("kms", "schedule-key-deletion", f"--key-id={key}", "--pending-window-in-days=7")

    def _bucket_exists(self) -> bool:
        owner = f"--expected-bucket-owner={self.account}"
        return bool(self.runner.aws("s3api", "get-bucket-location", "--bucket", self.bucket, owner))

    def _key(self) -> str:
        key = self.runner.aws("kms", "describe-key", f"--key-id=alias/{self.name}-state")
        return str(key["KeyMetadata"]["Arn"]) if key else ""

    def _reject_local_state(self) -> None:
        local = self.directory / "terraform.tfstate"
        if local.exists() and b'"managed"' in local.read_bytes():
            raise ToolError(
                f"{local} has resources, so s3://{self.bucket} cannot hold its state",
                "migrate the state as described in docs/operating/aws.md#state",
            )

    def _link_configuration(self) -> None:
        self.runner.write(self.directory / "name.auto.tfvars.json", json.dumps({"name": self.name}))
        shutil.copy(TERRAFORM / ".terraform.lock.hcl", self.directory)
        for link in self.directory.iterdir():
            if not link.exists():
                link.unlink()
        for source in (path for pattern in SHARED for path in TERRAFORM.glob(pattern)):
            link = self.directory / source.name
            if not source.name.endswith("override.tf") and not link.exists():
                link.symlink_to(Path("..", "terraform", source.name))
