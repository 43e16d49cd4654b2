"""The aws-* targets change only their own environment's resources, and only after a
confirmation."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from conftest import FakeAws, runner
from emporium_aws import cli, e2e
from emporium_aws.cloud import Cloud
from emporium_aws.commands import Done, Runner
from emporium_aws.down import Down
from emporium_aws.kubernetes_orphans import KubernetesOrphans, refuse_another_cluster
from emporium_aws.settings import Settings
from emporium_aws.state import State
from emporium_aws.store import Outputs
from emporium_aws.tagged import TaggedResources
from emporium_aws.terraform import REMEDY_EXISTS, Terraform, identifiers, stage, variables
from emporium_aws.terraform_orphans import TerraformOrphans
from emporium_tools.errors import ProgramError, ToolError

OUTPUTS = Outputs("emporium", "registry.example", "emporium", "gp3", "amd64")


@pytest.mark.parametrize(
    ("cluster", "refused"),
    [
        (None, False),
        ({"tags": {"emporium:environment": "shop"}}, False),
        ({"tags": {"owner": "another team"}}, True),
        ({"tags": {"emporium:environment": "other"}}, True),
        ({}, True),
    ],
)
def test_a_cluster_without_the_tag_is_not_changed(
    printed: list[str], cluster: Any, refused: Any
) -> None:
    """The targets refuse to work beside it; without any cluster they go on."""
    aws = FakeAws(say=printed.append)
    aws.answers = {"describe-cluster": None if cluster is None else {"cluster": cluster}}
    settings = Settings("shop", "us-east-1")
    if not refused:
        refuse_another_cluster(Cloud(aws), settings)
        return
    with pytest.raises(ToolError, match="emporium:environment=shop"):
        refuse_another_cluster(Cloud(aws), settings)


@pytest.mark.parametrize(
    ("address", "refused"),
    [
        ("module.network.aws_vpc.this", True),
        ("module.cluster.aws_eks_cluster.this", True),
        ("module.cluster.aws_launch_template.zone", False),
    ],
)
def test_a_plan_that_deletes_the_environment_is_refused(
    printed: list[str], address: str, refused: Any
) -> None:
    """The deleted resources are listed; network and cluster are essential."""
    change = {"address": address, "change": {"actions": ["delete", "create"]}}
    if not refused:
        cli.check_deletions(runner(printed), {"resource_changes": [change]})
    else:
        with pytest.raises(ToolError, match=address):
            cli.check_deletions(runner(printed), {"resource_changes": [change]})
    assert f"  {address}" in printed


@pytest.mark.parametrize("target", ["aws-down", "aws-up", "aws-install"])
def test_dry_run_works_as_an_environment_variable(target: str) -> None:
    """`DRY_RUN=1 make ...` is as `make ... DRY_RUN=1`."""
    done = subprocess.run(
        ["make", "--dry-run", target, "YES=1"],
        cwd=Path(__file__).resolve().parents[2],
        env={**os.environ, "DRY_RUN": "1"},
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    )
    assert "--dry-run" in done.stdout


def test_an_ignored_environment_variable_is_reported() -> None:
    """`VARS=x make ...` plans without x, and says so; `make ... VARS=x` uses it."""
    output = "make aws-plan VARS=...\n"
    for before, behind in ((True, False), (False, True)):
        done = subprocess.run(
            ["make", "--dry-run", "aws-plan", *(["VARS=x.tfvars"] if behind else [])],
            cwd=Path(__file__).resolve().parents[2],
            env={"PATH": os.environ["PATH"], **({"VARS": "x.tfvars"} if before else {})},
            stdout=subprocess.PIPE,
            text=True,
            check=True,
        )
        assert (output in done.stdout) is before
        assert ("--var-file" in done.stdout) is behind


@pytest.mark.parametrize(("fails", "code"), [("", 0), ("aws_e2e", 1), ("aws_up", None)])
def test_the_whole_run_always_ends_with_the_removal(
    monkeypatch: pytest.MonkeyPatch, printed: list[str], fails: str, code: int | None
) -> None:
    """It is confirmed once, and after an error the next steps are left out, but not the last."""
    done: list[str] = []

    def step(name: str) -> Any:
        def act(work: cli.Work) -> int:
            assert work.settings.yes
            done.append(name)
            if name == fails == "aws_up":
                raise ToolError("no quota")
            return int(name == fails)

        return act

    for name in ("aws_up", "aws_push", "aws_e2e", "aws_down"):
        monkeypatch.setattr(cli, name, step(name))
    monkeypatch.setattr(cli.cost, "confirm", lambda *_, **__: None)
    work = cli.Work(Settings(dry_run=True))
    work.runner.say = printed.append
    if code is None:
        with pytest.raises(ToolError, match="no quota"):
            cli.aws_all(work)
        assert done == ["aws_up", "aws_down"]
    else:
        assert cli.aws_all(work) == code
        assert done == ["aws_up", "aws_push", "aws_e2e", "aws_down"]


@pytest.mark.parametrize("known", [False, True])
def test_the_clusters_name_alone_is_not_enough(printed: list[str], known: Any) -> None:
    """Volumes and audit logs of another, former cluster of that name stay."""
    aws = FakeAws(say=printed.append)
    aws.answers = {
        "describe-vpcs": {"Vpcs": []},
        "kubernetes.io/cluster/shop": {"Volumes": [{"VolumeId": "vol-theirs"}]},
        "describe-volumes": {"Volumes": [{"VolumeId": "vol-ours"}]},
        "describe-log-groups": {"logGroups": [{"logGroupName": "/aws/eks/shop/cluster"}]},
    }
    KubernetesOrphans.begin(Cloud(aws), Settings("shop", "us-east-1"), known=known).delete()
    deleted = [words for words in aws.asked if " delete-" in words]
    assert any("vol-ours" in words for words in deleted)
    assert any("vol-theirs" in words for words in deleted) is known
    assert any("/aws/eks/shop/cluster" in words for words in deleted) is known


def test_target_groups_are_found_after_their_vpc_is_gone(printed: list[str]) -> None:
    """The first deletion may fail, because they are still in use."""
    aws = FakeAws(say=printed.append)
    group = {"VpcId": "vpc-1", "TargetGroupArn": "arn:group"}
    aws.answers = {
        "describe-vpcs": {"Vpcs": [{"VpcId": "vpc-1"}]},
        "describe-target-groups": {"TargetGroups": [group, {"VpcId": "x", "TargetGroupArn": "no"}]},
        "elbv2 describe-load-balancers": {"LoadBalancers": []},
        "elb describe-load-balancers": {"LoadBalancerDescriptions": []},
        "describe-network-interfaces": {"NetworkInterfaces": []},
        "describe-security-groups": {"SecurityGroups": []},
        "describe-volumes": {"Volumes": []},
        "describe-log-groups": {"logGroups": []},
    }
    orphans = KubernetesOrphans.begin(Cloud(aws), Settings("shop", "us-east-1"), known=False)
    aws.answers["describe-vpcs"] = {"Vpcs": []}
    orphans.delete()
    deleted = [words for words in aws.asked if "delete-target-group" in words]
    assert deleted == ["aws elbv2 delete-target-group --target-group-arn arn:group"]


def orphan_aws(printed: list[str], groups: tuple[str, ...] = ()) -> FakeAws:
    """An AWS with a cluster that has these node groups, and resources in EC2."""
    aws = FakeAws(say=printed.append)
    ids = ["vpc-ours", "subnet-ours", "subnet-orphan", "nat-orphan", "eipalloc-orphan", "i-node"]
    aws.answers = {
        "describe-cluster": {"cluster": {}},
        "list-nodegroups": {"nodegroups": list(groups)},
        "describe-tags": {"Tags": [{"ResourceId": each} for each in ids]},
    }
    return aws


def changes(aws: FakeAws) -> list[str]:
    """The commands that aren't questions."""
    return [words for words in aws.asked if " describe-" not in words and " list-" not in words]


def test_orphans_are_deleted_in_the_order_of_their_dependencies(printed: list[str]) -> None:
    """Node groups before the cluster, gateways before their addresses and subnets. Resources in the
    state, and kinds that Terraform doesn't create, stay."""
    aws = orphan_aws(printed, ("ours", "orphan"))
    orphans = TerraformOrphans(Cloud(aws), Settings("shop", "us-east-1"))
    known = frozenset({"shop", "shop:ours", "vpc-ours", "subnet-ours"})
    found = orphans.find()
    assert orphans.delete_cluster(found.cluster - known)
    orphans.delete_of_ec2(found.of_ec2 - known)
    group = "--cluster-name shop --nodegroup-name orphan"
    assert changes(aws) == [
        f"aws eks delete-nodegroup {group}",
        f"aws eks wait nodegroup-deleted {group}",
        "aws ec2 delete-nat-gateway --nat-gateway-id nat-orphan",
        "aws ec2 wait nat-gateway-deleted --nat-gateway-ids nat-orphan",
        "aws ec2 release-address --allocation-id eipalloc-orphan",
        "aws ec2 delete-subnet --subnet-id subnet-orphan",
    ]


def test_a_cluster_is_deleted_after_its_creation(printed: list[str]) -> None:
    """EKS may refuse to delete it before."""
    aws = orphan_aws(printed)
    refused = iter([Done(254, "", "An error occurred (ResourceInUseException)")])
    answer = aws.attempt

    def attempt(*command: str, **more: Any) -> Done:
        done = answer(*command, **more)
        return next(refused, done) if "delete-cluster" in command else done

    aws.attempt = attempt  # type: ignore[method-assign]
    orphans = TerraformOrphans(Cloud(aws), Settings("shop", "us-east-1"))
    assert orphans.delete_cluster(orphans.find().cluster)
    assert changes(aws) == [
        "aws eks delete-cluster --name shop",
        "aws eks wait cluster-active --name shop",
        "aws eks delete-cluster --name shop",
        "aws eks wait cluster-deleted --name shop",
    ]


class ConcurrentTerraform(Terraform):
    """A Terraform beside another run that creates a subnet just before the state is read."""

    def known(self) -> frozenset[str]:
        """The state's identifiers, without the address."""
        aws: Any = self.runner
        aws.answers["describe-tags"]["Tags"].append({"ResourceId": "subnet-of-another-run"})
        return frozenset({"shop", "vpc-ours", "subnet-ours", "subnet-orphan", "nat-orphan"})


def test_another_runs_new_resource_is_no_orphan(printed: list[str], tmp_path: Path) -> None:
    """The existing resources are listed before the state is read."""
    aws = orphan_aws(printed)
    settings = Settings("shop", "us-east-1")
    cloud = Cloud(aws)
    terraform_orphans = TerraformOrphans(cloud, settings)
    orphans = KubernetesOrphans(cloud, settings, (), known=False)
    tagged = TaggedResources(cloud, settings)
    work = Down(aws, settings, State(aws, settings, "1"), cloud, tagged, terraform_orphans)
    work.delete_terraform_orphans(ConcurrentTerraform(aws, tmp_path, tmp_path), orphans)
    assert changes(aws) == ["aws ec2 release-address --allocation-id eipalloc-orphan"]


def test_another_regions_environment_of_the_same_name_is_left_alone(printed: list[str]) -> None:
    """It is neither listed nor deleted, though IAM has no regions and us-east-1 lists global
    resources."""
    aws = FakeAws(say=printed.append)
    here, there = "eu-central-1", "us-east-1"
    arns = [
        f"arn:aws:ec2:{there}:1:vpc/vpc-1",
        f"arn:aws:ecr:{there}:1:repository/shop/catalog",
        f"arn:aws:logs:{there}:1:log-group:/aws/vpc/shop/flow",
        f"arn:aws:kms:{there}:1:key/k",
        "arn:aws:s3:::shop-state-1-us-east-1",
    ]
    role = {"RoleName": "shop-node", "Arn": "arn:aws:iam::1:role/shop-node"}
    tags = [
        {"Key": "emporium:environment", "Value": "shop"},
        {"Key": "emporium:region", "Value": there},
    ]
    aws.answers = {
        f"--region {there}": {"ResourceTagMappingList": [{"ResourceARN": arn} for arn in arns]},
        f"--region {here}": {"ResourceTagMappingList": []},
        "list-roles": {"Roles": [role]},
        "list-policies": {"Policies": []},
        "list-role-tags": {"Tags": tags},
        "describe-key": {"KeyMetadata": {"KeyState": "Enabled"}},
    }
    assert TaggedResources(Cloud(aws), Settings("shop", here)).find() == []
    assert len(TaggedResources(Cloud(aws), Settings("shop", there)).find()) == len([*arns, role])


@pytest.mark.parametrize("ours", [False, True])
def test_only_the_environments_keys_lose_their_alias(printed: list[str], ours: Any) -> None:
    """Another owner may have an alias of the same name."""
    aws = FakeAws(say=printed.append)
    tags = [{"TagKey": "emporium:environment", "TagValue": "shop" if ours else "other"}]
    aws.answers = {
        "describe-key": {"KeyMetadata": {"KeyId": "k"}},
        "list-resource-tags": {"Tags": tags},
    }
    TerraformOrphans(Cloud(aws), Settings("shop", "us-east-1")).delete_alias("alias/shop")
    assert ("aws kms delete-alias --alias-name alias/shop" in aws.asked) is ours


def test_an_apply_explains_a_resource_that_exists_already(
    printed: list[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """An example is a subnet of an interrupted run that is in no state."""
    text = "Error: InvalidSubnet.Conflict: The CIDR conflicts with another subnet"
    work = runner(printed)
    terraform = Terraform(work, tmp_path, tmp_path)

    def fail(*_: object, **__: object) -> str:
        raise ProgramError(text, text)

    monkeypatch.setattr(Runner, "work", fail)
    with pytest.raises(ProgramError, match="conflicts") as failure:
        terraform.apply()
    assert failure.value.remedy == REMEDY_EXISTS


def test_a_state_without_identifiers_is_an_error(
    printed: list[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Every existing resource would look like an orphan."""
    terraform = Terraform(runner(printed), tmp_path, tmp_path)
    monkeypatch.setattr(Terraform, "plan", lambda *_, **__: {"prior_state": {"elsewhere": {}}})
    monkeypatch.setattr(Terraform, "resources", lambda _: ["aws_vpc.this"])
    with pytest.raises(ProgramError):
        terraform.known()
    monkeypatch.setattr(Terraform, "resources", lambda _: [])
    assert terraform.known() == frozenset()


def test_the_identifiers_come_from_all_modules() -> None:
    """Data sources don't count: Terraform only reads them."""
    vpc = {"mode": "managed", "values": {"id": "vpc-1"}}
    read = {"mode": "data", "values": {"id": "us-east-1"}}
    deepest = {"resources": [{"mode": "managed", "values": {"id": "x"}}]}
    below = {"resources": [vpc, read], "child_modules": [deepest]}
    assert set(identifiers({"child_modules": [below]})) == {"vpc-1", "x"}


class FakeCluster(Runner):
    """A cluster whose job ends as `ends`, or whose installation fails."""

    ends: dict[str, Any]
    fails: bool
    blind: bool

    def work(self, *command: Any, **_: Any) -> str:
        """Do nothing, or fail."""
        if self.fails and "upgrade" in command:
            raise ProgramError("failed (1): helm upgrade", "timed out")
        return ""

    def ask(self, *command: Any, **_: Any) -> str:
        """The job, no pods and no nodes."""
        if self.blind:
            raise ProgramError("failed (1): kubectl get", "no answer")
        return json.dumps({"items": [{"status": self.ends}] if "jobs" in command else []})

    def attempt(self, *_: Any, **__: Any) -> Done:
        """The events."""
        return Done(0, "FailedScheduling: Too many pods", "")


def cluster(printed: list[str], ends: dict[str, Any], *, fails: bool = False) -> FakeCluster:
    """A fake cluster whose output is kept."""
    made = FakeCluster(say=printed.append)
    made.ends, made.fails, made.blind = ends, fails, False
    return made


@pytest.mark.parametrize(("ends", "passed"), [({"succeeded": 1}, True), ({"failed": 1}, False)])
def test_the_jobs_result_is_the_verdict(
    printed: list[str], tmp_path: Path, ends: Any, passed: Any
) -> None:
    """The events are gathered in both cases."""
    settings = Settings(root=tmp_path)
    assert e2e.run(cluster(printed, ends), settings, OUTPUTS, {}, lambda _: None) is passed
    assert ("FAILED" in printed[-1]) is not passed
    assert (e2e.folder(settings) / "events.txt").is_file()


def test_a_store_that_does_not_start_says_why(printed: list[str], tmp_path: Path) -> None:
    """Its events are gathered, and the first failure is the one reported."""
    settings = Settings(root=tmp_path, spread="soft")
    broken = cluster(printed, {}, fails=True)
    with pytest.raises(ProgramError, match="helm upgrade"):
        e2e.run(broken, settings, OUTPUTS, {}, lambda _: None)
    assert "Too many pods" in (e2e.folder(settings) / "events.txt").read_text("utf-8")
    broken.blind = True
    with pytest.raises(ProgramError, match="helm upgrade"):
        e2e.run(broken, settings, OUTPUTS, {}, lambda _: None)
    assert any("failed (1): kubectl get" in line for line in printed)


def test_a_staged_copy_has_only_current_files(printed: list[str], tmp_path: Path) -> None:
    """A renamed file would otherwise exist twice; the state stays."""
    source, target = tmp_path / "source", tmp_path / "target"
    for folder in (source, target):
        (folder / "modules" / "m").mkdir(parents=True)
    for old in ("old.tf", "modules/m/old.tf", "terraform.tfstate"):
        (target / old).touch()
    for new in ("new.tf", "modules/m/new.tf", "backend.tf"):
        (source / new).touch()
    stage(runner(printed), source, target)
    files = {str(path.relative_to(target)) for path in target.rglob("*") if path.is_file()}
    assert files == {"new.tf", "modules/m/new.tf", "terraform.tfstate"}


def test_no_file_renames_the_environment(tmp_path: Path) -> None:
    """The last value counts, so name and region come after the files."""
    file = tmp_path / "mine.tfvars.json"
    file.write_text('{"name": "other"}', "utf-8")
    words = variables(Settings("shop", "us-east-1", variables=(file,)), "force_delete_images")
    assert words[0] == f"-var-file={file}"
    assert words[1:3] == ("-var=name=shop", "-var=region=us-east-1")


def test_an_unknown_check_is_refused() -> None:
    """A typing error must not look like a success."""
    done = subprocess.run(
        [sys.executable, "terraform/check.py", "polices"],
        cwd=Path(__file__).resolve().parents[2],
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    assert done.returncode == 2
    assert "polices" in done.stdout
