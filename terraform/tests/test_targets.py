"""The make targets and real Terraform, on a root module whose resources are all fakes."""

import json
import os
import pty
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

import cached
from checkouts import MAKE, MAKEFILE, RANGE, ROOT, RUN_S, TERRAFORM, Checkout, script
from emporium_tools import terraform

ROOT_MODULE = """
module "registry" { source = "./modules/registry" }
module "store" {
  source = "./modules/store"
  count  = coalesce(var.install_store, true) ? 1 : 0
  all    = concat(var.chart_values, var.extra_chart_values)
}
resource "terraform_data" "aws_vpc" { triggers_replace = var.vpc_cidr }
resource "terraform_data" "aws_iam_role" { input = var.tags }
resource "terraform_data" "aws_eks_cluster" {
  provisioner "local-exec" { command = "[ ! -p ~/pause ] || { exec 3>~/pause; cat ~/never; }" }
}
locals { image_tag = coalesce(var.image_tag, "built") }
"""
MODULES = {
    "registry": 'output "host" { value = "registry.invalid" }',
    "store": 'variable "all" {}\nresource "terraform_data" "helm_release" { input = var.all }',
}
# In the state and the plan, a fake resource gets the type that it is named after.
WRAPPER = r"""
echo "terraform $*" >>~/calls
case "$2 $3" in
  "state pull" | "show -json") "$REAL" "$@" |
    sed -zE 's/"terraform_data",\s*"name": *"(aws_\w+|helm_release)"/"\1","name":"this"/g' ;;
  *) exec "$REAL" "$@" ;;
esac"""
AWS = """case $2 in
  get-caller-identity) echo 123456789012 ;;
  get-bucket-location) echo "${S3_ERROR:-NoSuchBucket}" >&2; exit 254 ;;
  list-clusters) echo false ;;
esac"""
SCENARIOS = """env | grep ^E2E_ >~/e2e; mkdir -p output/e2e; echo verdicts >output/e2e/report.md
exit "${SCENARIOS_STATUS:-0}"
"""
TARGETS = ("plan", "up", "push", "install", "e2e", "down", "all")


@pytest.fixture
def fake(tmp_path: Path) -> Checkout:
    """A checkout in which every program but Terraform is a fake. my.tfvars has an address range."""
    root, programs = tmp_path / "a checkout", tmp_path / "bin"
    shutil.copytree(TERRAFORM / "targets", root / "terraform/targets")
    shutil.copytree(TERRAFORM / "modules/images", root / "terraform/modules/images")
    for name in ("aws.mk", "variables.tf", "state.tf", "eks-values.yaml"):
        shutil.copy(TERRAFORM / name, root / "terraform")
    scripts = {"terraform": WRAPPER, "aws": AWS, "scenarios": SCENARIOS, "docker": ""}
    scripts |= {name: f'echo "{name} $*" >>~/calls' for name in ("kubectl", "helm")}
    for name, text in scripts.items():
        script(programs / name, text)
    environment = {"PATH": f"{programs}:{os.environ['PATH']}", "HOME": str(tmp_path)}
    environment |= {"REAL": str(terraform.binary()), "TF_CLI_ARGS": "-no-color"}
    checkout = Checkout(root, environment | {"CHECKPOINT_DISABLE": "1"})
    for name, text in MODULES.items():
        (root / "terraform/modules" / name).mkdir()
        checkout.write(f"terraform/modules/{name}/main.tf", text)
    checkout.write("terraform/main.tf", ROOT_MODULE)
    checkout.write("terraform/.terraform.lock.hcl", "")
    checkout.write("Makefile", MAKEFILE)
    checkout.write("my.tfvars", RANGE)
    return checkout


def start(checkout, *words, **streams):
    """Start make in a process group of its own."""
    return subprocess.Popen(
        [MAKE, *words], cwd=checkout.root, env=checkout.environment, process_group=0, **streams
    )


def attributes(checkout, name, directory="terraform"):
    """The attributes of a resource in the state; None if it is absent."""
    state = json.loads((checkout.root / directory / "terraform.tfstate").read_bytes())
    found = (each["instances"][0] for each in state["resources"] if each["name"] == name)
    return next((each["attributes"] for each in found), None)


def applied(checkout, directory="terraform"):
    """The variables of the last apply."""
    return json.loads(attributes(checkout, "inputs", directory)["triggers_replace"]["value"])


def store_values(checkout):
    """The values of the installed store."""
    return attributes(checkout, "helm_release")["input"]["value"]


def calls(checkout, part):
    """The commands that contain `part`."""
    lines = Path(checkout.environment["HOME"], "calls").read_text("utf-8").splitlines()
    return [line for line in lines if part in line]


def destroy_kept_data(checkout):
    """The last keep_data of the last destroy."""
    return calls(checkout, " destroy ")[-1].rpartition("keep_data=")[2].startswith("true")


@pytest.mark.ci
def test_plain_terraform_has_the_variables_of_the_targets(fake):
    """VALUES are text, and stay in effect until others are passed. terraform.tfvars wins."""
    values = 'podAnnotations: {note: "${é} $${x} %{y}"}\n'
    fake.write("it's.yaml", values)
    fake.write("my.tfvars", RANGE + 'chart_values = ["edition: shop"]\nnat_gateways = 3')
    fake.make("aws-up", "VARS=my.tfvars", "REGION=eu-west-1", "YES=1")
    assert attributes(fake, "helm_release") is None
    fake.make("aws-install", "VALUES=it's.yaml", "SPREAD=none", "TAG=7", "REGION=eu-west-1")
    assert store_values(fake) == ["edition: shop", values]
    assert calls(fake, "helm test")
    fake.terraform("plan", "-detailed-exitcode")

    fake.write("terraform/terraform.tfvars", "nat_gateways = 1")
    fake.make("aws-install", "REGION=eu-west-1")
    assert store_values(fake) == ["edition: shop", values]
    expected = {"spread": "none", "public_shop": False, "image_tag": "", "nat_gateways": 1}
    assert applied(fake).items() >= expected.items()


@pytest.mark.ci
def test_dry_runs_need_no_tools_and_write_nothing(fake):
    """DRY_RUN also works as an environment variable, unlike YES. It stops an indirect call."""
    before, path = set(fake.root.rglob("*")), fake.environment["PATH"]
    fake.environment |= {"PATH": "/nowhere", "DRY_RUN": "1", "YES": "1"}
    for target in TARGETS:
        output = fake.make(f"aws-{target}", "NAME=other", "UNLOCK=7", "S3_STATE=1")
        assert output.count("terraform -chdir=.aws-other force-unlock -force '7'") == 1
        assert "YES" in output.splitlines()[0]
    fake.write("Makefile", MAKEFILE + "deploy: aws-up\n")
    fake.environment["PATH"] = path
    fake.make("deploy", "YES=1", code=2)
    assert set(fake.root.rglob("*")) == before


@pytest.mark.full
def test_aws_up_leaves_the_store_alone(fake):
    """Its VARS replace the earlier infrastructure variables; without VARS, those stay."""
    fake.write("my.tfvars", RANGE + 'chart_values = ["a: 1"]\nnat_gateways = 3')
    fake.make("aws-up", "aws-install", "VARS=my.tfvars", "YES=1")
    fake.make("aws-up", "YES=1")
    assert applied(fake)["nat_gateways"] == 3

    fake.write("my.tfvars", RANGE + 'install_store = false\nextra_chart_values = ["b: 2"]')
    fake.make("aws-up", "VARS=my.tfvars", "YES=1")
    assert store_values(fake) == ["a: 1"]
    assert (applied(fake)["nat_gateways"], applied(fake)["chart_values"]) == (1, ["a: 1"])


@pytest.mark.full
def test_a_plan_that_is_not_applied_changes_no_variable(fake):
    """A preview, a missing confirmation, an invalid option, and plans that YES=1 cannot approve."""
    fake.make("aws-up", "aws-install", "VARS=my.tfvars", "YES=1")
    for variables, words, reason in (
        ('tags = { a = "b" }', ["aws-plan"], ""),
        ('tags = { a = "b" }', ["aws-up"], "YES=1"),
        ('tags = { a = "b" }', ["aws-install"], "YES=1"),
        ('vpc_cidr = "10.9.0.0/16"', ["aws-up", "YES=1"], "aws_vpc"),
        ('vpc_cidr = "10.9.0.0/16"', ["aws-install", "YES=1"], "aws_vpc"),
        ('architecture = "arm64"', ["aws-up", "YES=1"], "architecture"),
        ('name = "other"', ["aws-down", "YES=1"], "NAME=other"),
        ("", ["aws-down"], "YES=1"),
        ("", ["aws-all", "YES=1"], "already exists"),
        ("", ["aws-install", "SPREAD=a'b"], "a'b"),
        ("", ["aws-e2e", "VALUES=absent.yaml"], "absent.yaml"),
        ("", ["aws-down", "NAME=../a';b", "YES=1"], "NAME"),
    ):
        fake.write("other.tfvars", RANGE + variables)
        assert reason in fake.make(*words, "VARS=other.tfvars", code=2 if reason else 0)
        fake.terraform("plan", "-detailed-exitcode")


@pytest.mark.full
def test_the_variables_of_the_last_apply_come_from_the_state(fake):
    """That apply ran in another checkout, or in 0.8.0, whose VALUES are part of chart_values.
    A line that is deleted from terraform.tfvars does not come back."""
    values = "# From make aws-install VALUES=\nb: 2"
    old = {"chart_values": ["a: 1", values], "vpc_cidr": "10.9.0.0/16", "public_shop": False}
    fake.write("old.tfvars.json", json.dumps(old | {"keep_data": False}))
    fake.write("terraform/terraform.tfvars", "nat_gateways = 3")
    fake.make("aws-plan")
    fake.terraform("apply", "-auto-approve", "-var-file=../old.tfvars.json")
    fake.write("terraform/terraform.tfvars", "")
    fake.make("aws-plan")
    fake.terraform("apply", "-auto-approve")
    assert store_values(fake) == ["a: 1", values]
    expected = old | {"chart_values": ["a: 1"], "keep_data": True, "nat_gateways": 1}
    assert applied(fake).items() >= expected.items()

    fake.write("my.yaml", "c: 3")
    fake.make("aws-install", "VALUES=my.yaml")
    assert store_values(fake) == ["a: 1", "c: 3"]


@pytest.mark.full
def test_a_new_environment_inherits_nothing_from_a_destroyed_one(fake):
    """A plain `terraform destroy` leaves the saved variables behind."""
    fake.write("old.tfvars", RANGE + 'public_shop = true\nchart_values = ["a: 1"]')
    fake.make("aws-up", "VARS=old.tfvars", "YES=1")
    fake.terraform("destroy", "-auto-approve")
    fake.make("aws-up", "VARS=my.tfvars", "YES=1")
    assert applied(fake).items() >= {"public_shop": False, "chart_values": []}.items()


@pytest.mark.full
def test_a_private_shop_is_published_only_on_request(fake):
    """Deleting its line from terraform.tfvars is no request."""
    fake.write("terraform/terraform.tfvars", RANGE + "public_shop = false")
    fake.make("aws-up", "YES=1")
    fake.write("terraform/terraform.tfvars", RANGE)
    fake.make("aws-install")
    assert applied(fake)["public_shop"] is False
    fake.write("terraform/terraform.tfvars", RANGE + "public_shop = true")
    fake.make("aws-install")
    assert applied(fake)["public_shop"] is True


@pytest.mark.full
def test_the_options_of_make_bypass_no_check(fake):
    """-j keeps the order of the targets, -i is rejected, and so are mistyped options and names."""
    fake.make("-j", "aws-up", "aws-install", "VARS=my.tfvars", "YES=1")
    for words in (
        *("-i aws-all YES=1", "-ki aws-down", "aws-down YES=no", "aws-down YES=N"),
        *("aws-down YES=1 DRYRUN=1", "aws-down YES=1 NAM=other", "aws-down YES=1 NAME=emporum"),
    ):
        fake.make(*words.split(), code=2)
        assert attributes(fake, "helm_release")


@pytest.mark.full
@pytest.mark.parametrize("target", ["aws-up", "aws-all"])
def test_a_confirmation_does_not_cover_what_happened_meanwhile(fake, target):
    """While the question is open, another terminal makes another plan, or installs a store."""
    fake.write("other.tfvars", RANGE + "nat_gateways = 3")
    keyboard, terminal = pty.openpty()
    with (
        os.fdopen(keyboard, "wb", buffering=0) as keys,
        os.fdopen(terminal, "rb") as stdin,
        start(fake, target, "VARS=my.tfvars", stdin=stdin, stdout=subprocess.PIPE) as process,
    ):
        try:
            assert any(b"AWS bills" in line for line in process.stdout)
            if target == "aws-up":
                fake.make("aws-plan", "VARS=other.tfvars")
            else:
                fake.terraform("apply", "-auto-approve")
        finally:
            keys.write(b"yes\n")
        process.communicate(timeout=RUN_S)
    assert process.returncode == 2
    assert not calls(fake, "apply -lock-timeout")
    assert not calls(fake, " destroy ")


@pytest.mark.full
@pytest.mark.parametrize("own_vars", [False, True])
def test_aws_down_deletes_data_only_if_its_own_vars_say_so(fake, own_vars):
    """Neither the VARS of an earlier target nor terraform.tfvars count."""
    for name in ("my.tfvars", "terraform/terraform.tfvars"):
        fake.write(name, RANGE + "keep_data = false")
    fake.make("aws-up", "aws-install", "NAME=other", "VARS=my.tfvars", "YES=1")
    assert applied(fake, ".aws-other")["name"] == "other"
    fake.make("aws-down", "NAME=other", "YES=1", "VARS=my.tfvars" if own_vars else "VARS=")
    assert attributes(fake, "inputs", ".aws-other") is None
    assert destroy_kept_data(fake) is not own_vars
    assert bool(calls(fake, "persistentvolumeclaims")) is own_vars


@pytest.mark.full
def test_aws_down_ignores_the_vars_of_a_concurrent_target(fake, tmp_path):
    """Another terminal runs aws-plan while the cluster is being emptied."""
    fake.make("aws-up", "VARS=my.tfvars", "YES=1")
    fake.write("other.tfvars", RANGE + "keep_data = false")
    script(tmp_path / "bin/kubectl", f'[ "$1" != get ] || {MAKE} aws-plan VARS=other.tfvars')
    fake.make("aws-down", "YES=1")
    assert destroy_kept_data(fake)


@pytest.mark.full
def test_aws_down_destroys_but_fails_if_it_cannot_empty_the_cluster(fake, tmp_path):
    """Load balancers and volumes may then still be billed."""
    fake.make("aws-up", "VARS=my.tfvars", "YES=1")
    script(tmp_path / "bin/kubectl", '[ "$1" != delete ]')
    fake.make("aws-down", "YES=1", code=2)
    assert attributes(fake, "inputs") is None
    marker = fake.make("aws-down", "YES=1", code=2).partition("then remove ")[2].split()[0]
    (fake.root / marker).unlink()
    fake.make("aws-down", "YES=1")


@pytest.mark.full
def test_an_unreadable_state_bucket_is_not_taken_for_a_missing_one(fake):
    """The target would continue with an empty local state."""
    fake.environment["S3_ERROR"] = "AccessDenied"
    assert "AccessDenied" in fake.make("aws-up", "YES=1", code=2)


@pytest.mark.full
@pytest.mark.parametrize("status", [0, 1])
def test_aws_all_destroys_its_environment_and_data(fake, monkeypatch, tmp_path, status):
    """It has the scenarios' result and report. The harness and Helm accept its settings."""
    fake.environment["SCENARIOS_STATUS"] = str(status)
    assert "api_allowed_cidrs" in fake.make("aws-all", "YES=1", code=2)
    fake.make("aws-all", "VARS=my.tfvars", "ARGS=1-3 22", "YES=1", code=2 * status)
    assert attributes(fake, "inputs") is None
    assert not destroy_kept_data(fake)
    assert (fake.root / "output/aws/emporium/e2e/report.md").exists()

    monkeypatch.syspath_prepend(ROOT / "k8s-tests")
    monkeypatch.chdir(fake.root)
    from emporium_e2e import session  # noqa: PLC0415 - importable only with that path

    lines = (tmp_path / "e2e").read_text("utf-8").splitlines()
    settings = session.read(dict(line.split("=", 1) for line in lines))
    assert len(session.scenarios_of(settings, "context")) == 4
    assert (settings.registry, settings.tag) == ("registry.invalid", "built")
    assert not settings.keep  # the volumes of a kept store are billed
    values = [f"--values={file}" for file in settings.values]
    chart = ROOT / "charts/emporium"
    fake.run(cached.tool("helm"), "template", chart, "--api-versions=cert-manager.io/v1", *values)


@pytest.mark.full
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_aws_all_destroys_its_environment(fake, tmp_path, number):
    """The signal arrives while Terraform creates the cluster. It also ends the reader of the
    output, as in `make aws-all | tee log`."""
    os.mkfifo(tmp_path / "pause")
    os.mkfifo(tmp_path / "never")
    streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with start(fake, "aws-all", "VARS=my.tfvars", "YES=1", **streams) as process:
        with (tmp_path / "pause").open():
            process.stdout.close()
            os.killpg(process.pid, number)
        assert process.wait(RUN_S) != 0
    assert not (tmp_path / "e2e").exists()
    assert attributes(fake, "inputs") is None
    assert attributes(fake, "aws_eks_cluster") is None
    assert not destroy_kept_data(fake)
