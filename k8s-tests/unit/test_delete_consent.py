"""Only a destroy command that itself has keep_data=false may delete data."""

from pathlib import Path

import pytest

from emporium_e2e.terraform import Terraform

CONFIGURATION = """
variable "keep_data" { default = false }
variable "instances" { default = 1 }
module "consent" {
  source    = "./modules/delete-consent"
  keep_data = var.keep_data
  scope     = "test"
}
resource "terraform_data" "data" {
  count = var.instances
  provisioner "local-exec" {
    when    = destroy
    command = "sh modules/delete-consent/consent.sh check test && touch deleted || touch kept"
  }
}
"""
KEEP = "-var=keep_data=true"


@pytest.mark.full
@pytest.mark.timeout(600)  # the first test installs Terraform
@pytest.mark.parametrize(
    ("commands", "outcome"),
    [
        (f"apply {KEEP}; destroy", "deleted"),
        ("apply; apply -destroy", "deleted"),
        (f"apply; destroy {KEEP}", "kept"),
        (f"destroy; apply; destroy -refresh=false {KEEP}", "kept"),
        (f"apply; plan -destroy -out=destroy {KEEP}; plan -destroy; apply destroy", "kept"),
        ("destroy; apply; apply -var=instances=0", "kept"),
        ("apply; apply -replace=terraform_data.data[0]", "kept"),
    ],
)
def test_consent(tmp_path: Path, commands: str, outcome: str) -> None:
    """Neither the state nor the consent of an earlier command counts."""
    terraform = Terraform(tmp_path, CONFIGURATION)
    for command in commands.split(";"):
        terraform.run(*command.split())
    assert [name for name in ("deleted", "kept") if (tmp_path / name).exists()] == [outcome]
