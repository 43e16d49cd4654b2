"""The checks of Terraform itself, terraform-docs and checkov."""

import re

import pytest

import cached
from checkouts import TERRAFORM, TEST_S
from emporium_tools import terraform
from emporium_tools.programs import run

pytestmark = pytest.mark.timeout(TEST_S)
PLATFORM = re.compile(
    r"module\.(backup|cluster|network|load_balancer_controller)\.aws_|aws_\w+\.archive"
)


@pytest.mark.ci
def test_the_files_are_formatted():
    """`terraform fmt -recursive terraform` corrects them."""
    run([terraform.binary(), "fmt", "-check", "-recursive", "-diff", TERRAFORM], TEST_S)


@pytest.mark.ci
@pytest.mark.parametrize("directory", ["terraform", "terraform/bootstrap"])
def test_a_root_module_is_valid(configuration, directory):
    """With the modules that it calls."""
    configuration.run("terraform", f"-chdir={directory}", "init", "-backend=false")
    configuration.run("terraform", f"-chdir={directory}", "validate")


@pytest.mark.ci
def test_the_store_is_removed_while_the_platform_exists(configuration):
    """The removal of the load balancer and volumes precedes that of every platform resource."""
    edges = re.findall(r'"(\S+)" -> "(\S+)"', configuration.terraform("graph"))
    outliving = {"module.store.terraform_data.cleanup"}
    while more := {target for source, target in edges if source in outliving} - outliving:
        outliving |= more
    platform = {node for edge in edges for node in edge if PLATFORM.match(node)}
    assert "module.cluster.aws_eks_addon.after_nodes" in platform
    assert platform - outliving == set()


@pytest.mark.full
def test_the_native_tests_pass(configuration):
    """The *.tftest.hcl files, against mocked providers."""
    assert re.search(r"[1-9]\d* passed, 0 failed", configuration.terraform("test"))


@pytest.mark.release
def test_the_readme_tables_are_current(configuration):
    """terraform/.terraform-docs.yml has the command that regenerates them."""
    command = (cached.tool("terraform-docs"), "--config", TERRAFORM / ".terraform-docs.yml")
    for directory in (TERRAFORM, TERRAFORM / "bootstrap", *(TERRAFORM / "modules").iterdir()):
        configuration.run(*command, "--output-check", directory)


@pytest.mark.release
def test_checkov_finds_nothing(configuration):
    """Exceptions are justified next to their resources."""
    checkov = cached.programs(cached.CHECKOV) / "checkov"
    report = configuration.run(checkov, "--config-file=terraform/checkov.yaml", "--skip-download")
    assert re.search(r"Passed checks: [1-9]", report)
