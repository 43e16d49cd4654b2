"""The program behind the aws-* targets without AWS: refusals, output, signals."""

from __future__ import annotations

import io
import json
import os
import signal
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any

import pytest

from conftest import Checkout, FakeAws, runner, write_archive
from emporium.lab.report import results
from emporium_aws import cost, e2e, push
from emporium_aws.cloud import Cloud
from emporium_aws.commands import Runner
from emporium_aws.settings import ROLES, Settings, check, region_of
from emporium_aws.store import Outputs
from emporium_aws.tagged import TaggedResources
from emporium_aws.terraform import Terraform, cli_configuration, configure, mirror
from emporium_tools.errors import ProgramError, ToolError

VERBS = ("plan", "up", "push", "install", "e2e", "down", "all")
OUTPUTS = Outputs("emporium", "registry.example", "emporium", "gp3", "amd64")


# --- a dry run ---


@pytest.mark.parametrize("verb", VERBS)
def test_a_dry_run_needs_neither_tools_nor_credentials(plain_checkout: Checkout, verb: str) -> None:
    """With an empty PATH each target prints its commands, and changes nothing."""
    output = plain_checkout.run(verb, "--dry-run")
    assert "$ aws sts get-caller-identity" in output
    assert not (plain_checkout.root / "output").exists()


def test_a_dry_run_of_aws_down_shows_the_order(plain_checkout: Checkout) -> None:
    """Kubernetes's resources, Terraform's, the check of what is left, the bucket."""
    output = plain_checkout.run("down", "--dry-run")
    order = [
        *(
            "$ helm uninstall",
            "$ kubectl delete services",
            "$ kubectl delete persistentvolumeclaims",
        ),
        *("$ aws ec2 describe-volumes", "$ terraform -chdir=terraform destroy"),
        *("$ aws resourcegroupstaggingapi get-resources", "$ aws s3api delete-objects"),
    ]
    places = [output.index(words) for words in order]
    assert places == sorted(places)


# --- refusals ---


@pytest.mark.parametrize("verb", VERBS)
def test_missing_tools_are_named_with_their_source(plain_checkout: Checkout, verb: str) -> None:
    """They are checked before anything else."""
    write_archive(plain_checkout.root / "output" / "images" / "emporium.tar")
    output = plain_checkout.run(verb, "--yes", code=1)
    tool = "skopeo" if verb in {"push", "all"} else "terraform"
    assert f"aws:   {tool}: https://" in output
    assert "PATH" in output


def test_missing_credentials_are_reported_with_the_ways_to_log_in(checkout: Checkout) -> None:
    """The message has AWS's own error."""
    checkout.environment = {
        name: value
        for name, value in checkout.environment.items()
        if name not in {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"}
    }
    output = checkout.run("up", "--yes", code=1)
    assert "aws sso login" in output
    assert not (checkout.folder / "plan").exists()


def test_push_install_and_e2e_need_an_environment(checkout: Checkout) -> None:
    """Without one they name aws-up."""
    checkout.name = "never-made"
    for verb in ("push", "install", "e2e"):
        output = checkout.run(verb, code=1)
        assert "never-made" in output
        assert "make aws-up" in output


def test_another_region_than_the_environments_is_refused(checkout: Checkout) -> None:
    """There aws-down would find nothing, and report that nothing is left."""
    checkout.folder.mkdir(parents=True)
    place = {"region": "eu-west-1", "account": "123456789012"}
    (checkout.folder / "place.json").write_text(json.dumps(place), "utf-8")
    output = checkout.run("down", "--yes", code=1)
    assert "123456789012" in output
    assert "REGION=eu-west-1" in output


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        (Settings(name="Shop"), "NAME='Shop'"),
        (Settings(name="a--b"), "NAME='a--b'"),
        (Settings(name="x" * 21), "NAME="),
        (Settings(region="Frankfurt"), "REGION='Frankfurt'"),
        (Settings(spread="wide"), "SPREAD='wide'"),
        (Settings(values=(Path("nowhere.yaml"),)), r"nowhere\.yaml"),
    ],
)
def test_invalid_settings_are_refused(settings: Settings, problem: str) -> None:
    """The message has the setting as the user gave it to make."""
    with pytest.raises(ToolError, match=problem):
        check(settings)


def test_name_and_region_are_given_once(tmp_path: Path) -> None:
    """If a file of variables named another environment, aws-down would miss it."""
    file = tmp_path / "my.tfvars"
    file.write_text('nat_gateways = 3\nname = "other"\n', "utf-8")
    with pytest.raises(ToolError, match="`name`"):
        check(Settings(variables=(file,)))
    file.write_text('nat_gateways = 3\n# name = "other"\n', "utf-8")
    assert check(Settings(variables=(file,))).variables == (file,)


def test_the_region_defaults_to_aws_own_variables() -> None:
    """REGION, AWS_REGION, AWS_DEFAULT_REGION, us-east-1, in this order."""
    known = {"AWS_REGION": "eu-west-1", "AWS_DEFAULT_REGION": "eu-north-1"}
    assert region_of("eu-central-1", known) == "eu-central-1"
    assert region_of("", known) == "eu-west-1"
    assert region_of("", {"AWS_DEFAULT_REGION": "eu-north-1"}) == "eu-north-1"
    assert region_of("", {}) == "us-east-1"


# --- the question ---


class Terminal(io.StringIO):
    """A user's input."""

    def isatty(self) -> bool:
        """A user is there."""
        return True


def test_only_a_yes_continues(printed: list[str]) -> None:
    """It is typed at a terminal, or given as an option; without a terminal the answer is no."""
    ask = {"yes": False, "dry_run": False, "say": printed.append}
    with pytest.raises(ToolError, check=lambda error: "YES=1" in error.remedy):
        cost.confirm("Money?", source=io.StringIO("yes\n"), **ask)
    for typed in ("", "no\n", "y\n"):
        with pytest.raises(ToolError):
            cost.confirm("Money?", source=Terminal(typed), **ask)
    cost.confirm("Money?", source=Terminal("yes\n"), **ask)
    cost.confirm("Money?", source=io.StringIO(), **(ask | {"yes": True}))
    assert printed.count("Money?") == 6


def test_costs_are_counted_from_the_plan() -> None:
    """Nodes by type and number with their disks, NAT gateways, keys; a type without a known price
    is listed as such."""
    plan = planned(("t3.medium", 2), ("t3.medium", 2), ("x9.huge", 1))
    lines = {line.what: line for line in cost.estimate(plan)}
    assert lines["node t3.medium"].count == 4
    assert lines["node t3.medium"].usd == pytest.approx(4 * 0.0416 * 730)
    assert lines["node x9.huge"].usd is None
    assert lines["EKS control plane"].usd == pytest.approx(73)
    assert [line.count for what, line in lines.items() if "gp3" in what] == [5 * 20 + 6]
    assert "unknown" in cost.table(cost.estimate(plan))


def planned(*groups: tuple[str, int]) -> Any:
    """A plan of a cluster with these node groups, as `terraform show -json` has it."""
    disk = [{"ebs": [{"volume_size": 20}]}]
    resources = [
        {"type": "aws_eks_cluster", "mode": "managed", "values": {}},
        {"type": "aws_eks_cluster", "mode": "data", "values": {}},
        {
            "type": "aws_launch_template",
            "mode": "managed",
            "values": {"block_device_mappings": disk},
        },
    ]
    for instance, count in groups:
        values = {"instance_types": [instance], "scaling_config": [{"desired_size": count}]}
        resources.append({"type": "aws_eks_node_group", "mode": "managed", "values": values})
    module = {"child_modules": [{"resources": resources}]}
    return {"planned_values": {"root_module": module}}


# --- programs ---


def test_a_failure_has_the_programs_last_lines(printed: list[str]) -> None:
    """It also has the exit code and the command."""
    with pytest.raises(ProgramError, match=r"failed \(3\): sh -c [\s\S]*no such bucket"):
        runner(printed).work("sh", "-c", "echo no such bucket; exit 3")


def test_a_secret_is_not_printed(printed: list[str], tmp_path: Path) -> None:
    """It goes from one program to the other, and appears neither in the output nor in errors."""
    secret, received = tmp_path / "secret", tmp_path / "received"
    secret.write_text("s3cret\n", "utf-8")
    runner(printed).pipe(("cat", str(secret)), "sh", "-c", f"cat > {received}")
    assert received.read_text("utf-8") == "s3cret"
    with pytest.raises(ProgramError) as failure:
        runner(printed).pipe(("sh", "-c", f"cat {secret}; exit 1"), "cat")
    assert "s3cret" not in "\n".join(printed)
    assert "s3cret" not in str(failure.value)


OBEDIENT = (
    "import signal\n"
    "signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])\n"
    "print('ready')\n"
    "signal.sigwait([signal.SIGINT])\n"
    "print('state written')\n"
)
"""A program that writes its state when it is interrupted. It waits for a blocked signal, because a
handler could run just before the wait."""


def test_an_interrupted_program_can_finish() -> None:
    """SIGTERM is passed on as SIGINT, which Terraform obeys, and the program's end is awaited."""
    script = (
        "import signal, sys\n"
        "from emporium_aws.commands import Done, Runner\n"
        "runner = Runner()\n"
        "signal.signal(signal.SIGTERM, runner.terminate)\n"
        f"try:\n    runner.work(sys.executable, '-u', '-c', {OBEDIENT!r})\n"
        "except KeyboardInterrupt:\n    sys.exit(130)\n"
    )
    process = subprocess.Popen(
        [sys.executable, "-u", "-c", script],
        env=os.environ | {"PYTHONPATH": os.pathsep.join(filter(None, sys.path))},
        stdout=subprocess.PIPE,
        text=True,
    )
    assert process.stdout is not None
    overdue = threading.Timer(60, process.kill)
    overdue.start()
    with process.stdout:
        for line in process.stdout:
            if line.strip() == "ready":
                process.terminate()
                break
        rest = process.stdout.read()
    process.wait()
    overdue.cancel()
    assert "state written" in rest
    assert process.returncode == 130


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_an_interrupt_during_the_start_of_a_program_is_passed_on(
    number: signal.Signals, printed: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The program gets the signal, from the runner or from the terminal, and its end is awaited."""
    started: list[subprocess.Popen[str]] = []
    popen = subprocess.Popen

    def interrupted_start(*arguments: Any, **named: Any) -> subprocess.Popen[str]:
        process = popen(*arguments, **named)
        started.append(process)
        assert process.stdout is not None
        assert process.stdout.readline() == "ready\n"
        if number is signal.SIGINT:
            process.send_signal(number)
        signal.raise_signal(number)
        return process

    runner = Runner(say=printed.append)
    monkeypatch.setattr(subprocess, "Popen", interrupted_start)
    before = {each: signal.getsignal(each) for each in (signal.SIGINT, signal.SIGTERM)}
    signal.signal(signal.SIGINT, signal.default_int_handler)  # it may be ignored here
    signal.signal(signal.SIGTERM, runner.terminate)
    try:
        with pytest.raises(KeyboardInterrupt):
            runner.work(sys.executable, "-u", "-c", OBEDIENT)
    finally:
        for each, handler in before.items():
            signal.signal(each, handler)
        left = [process for process in started if process.poll() is None]
        for process in left:
            process.kill()
            process.wait()
    assert not left
    assert "  state written" in printed


def test_a_lock_is_explained(printed: list[str], tmp_path: Path, monkeypatch: Any) -> None:
    """The error says who has held it since when, and how to break it."""
    text = (
        "Error: Error acquiring the state lock\\nLock Info:\\n"
        "  ID:        0b1d2c3e-1111-2222-3333-444455556666\\n"
        "  Who:       me@laptop\\n  Created:   2026-01-02 03:04:05\\n"
    )
    tool = tmp_path / "terraform"
    tool.write_text(f"#!/bin/sh\nprintf '{text}'\nexit 1\n", "utf-8")
    tool.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    with pytest.raises(ProgramError, match=r"me@laptop.*2026-01-02") as failure:
        Terraform(runner(printed), tmp_path, tmp_path).destroy()
    assert "UNLOCK=0b1d2c3e-1111-2222-3333-444455556666" in failure.value.remedy


# --- the provider's mirror ---


def test_a_mirror_is_found_or_given_or_there_is_none(tmp_path: Path) -> None:
    """It is the setting, else a folder `tf-plugins` at most two levels down, else the registry."""
    assert mirror({}, tmp_path) is None
    deep = tmp_path / "a" / "b" / "tf-plugins"
    deep.mkdir(parents=True)
    assert mirror({}, tmp_path) is None
    found = tmp_path / "opt" / "tf-plugins"
    found.mkdir(parents=True)
    for folder in (found.parent, found):
        folder.chmod(0o755)
    assert mirror({}, tmp_path) == found
    assert mirror({"TF_PLUGIN_MIRROR": str(deep)}, tmp_path) == deep
    with pytest.raises(ToolError, match="TF_PLUGIN_MIRROR=/nowhere"):
        mirror({"TF_PLUGIN_MIRROR": "/nowhere"}, tmp_path)
    assert str(found) in cli_configuration(found)
    assert "filesystem_mirror" not in cli_configuration(None)


def test_a_mirror_that_others_can_write_is_ignored(tmp_path: Path) -> None:
    """A provider runs with all credentials."""
    found = tmp_path / "tmp" / "tf-plugins"
    found.mkdir(parents=True)
    found.parent.chmod(0o1777)
    assert mirror({}, tmp_path) is None
    for folder in (found.parent, found):
        folder.chmod(0o755)
    assert mirror({}, tmp_path) == found


def test_the_users_own_terraform_settings_are_kept(printed: list[str], tmp_path: Path) -> None:
    """This holds where there is no mirror."""
    mine = tmp_path / "mine.rc"
    mine.touch()
    first = runner(printed)
    configure(first, tmp_path, {"TF_CLI_CONFIG_FILE": str(mine)}, tmp_path)
    assert "TF_CLI_CONFIG_FILE" not in first.environment
    second = runner(printed)
    configure(second, tmp_path, {"TF_CLI_CONFIG_FILE": str(tmp_path / "gone.rc")}, tmp_path)
    assert second.environment["TF_CLI_CONFIG_FILE"] == str(tmp_path / "terraform.rc")


# --- images ---


def test_the_tag_is_a_hash_of_the_content(tmp_path: Path) -> None:
    """The same images have the same tag; other images have another one."""
    settings = Settings(root=tmp_path)
    write_archive(settings.archive)
    first = push.read(settings).tag
    write_archive(settings.archive)
    assert push.read(settings).tag == first
    assert first.startswith("0.1.0-")
    write_archive(settings.archive, "arm64")
    assert push.read(settings).tag != first


def test_images_for_other_processors_are_refused(printed: list[str], tmp_path: Path) -> None:
    """Otherwise they would fail when they start."""
    settings = Settings(root=tmp_path)
    write_archive(settings.archive, "arm64")
    with pytest.raises(ToolError, match=r"arm64.*amd64"):
        push.push(runner(printed), settings, OUTPUTS, "skopeo")


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (None, "output/images"),
        (b"no tar", "output/images"),
        ("some", "client"),
    ],
)
def test_an_incomplete_archive_is_refused(
    tmp_path: Path, content: bytes | str | None, problem: str
) -> None:
    """The remedy is to build the images."""
    settings = Settings(root=tmp_path)
    if isinstance(content, str):
        write_archive(settings.archive, roles=ROLES[:-1])
    elif content is not None:
        settings.archive.parent.mkdir(parents=True)
        settings.archive.write_bytes(content)
    with pytest.raises(ToolError, match=problem) as failure:
        push.read(settings)
    assert failure.value.remedy == "make images"


@pytest.mark.parametrize(
    ("tool", "commands"),
    [
        ("skopeo", ["skopeo login --authfile", "skopeo copy --authfile"]),
        ("buildah", ["buildah login --authfile", "buildah pull", "buildah push --authfile"]),
        ("docker", ["docker --config", "docker load", "docker tag", "docker --config"]),
    ],
)
def test_each_tool_pushes_with_its_own_login(
    printed: list[str], tmp_path: Path, tool: str, commands: list[str]
) -> None:
    """The user's logins aren't changed."""
    settings = Settings(root=tmp_path, dry_run=True)
    write_archive(settings.archive)
    push.push(runner(printed, dry_run=True), settings, OUTPUTS, tool)
    text = "\n".join(printed)
    for words in commands:
        assert words in text
    assert text.count("registry.example/emporium/catalog:") >= 1


# --- scenarios ---


def test_the_report_is_the_text_between_the_markers() -> None:
    """It has every round; it is empty when the job ended before it."""
    log = f"noise\n{e2e.BEGIN}\n# one\n{e2e.END}\nmore\n{e2e.BEGIN}\n# two\n{e2e.END}\n"
    assert e2e.report(log) == "# one\n# two"
    assert e2e.report("noise\n") == ""
    assert e2e.report(f"{e2e.BEGIN}\ncut off") == ""


def test_the_markers_are_those_of_the_job() -> None:
    """They are the constants of the module that prints the job's report."""
    assert (e2e.BEGIN, e2e.END) == (results.BEGIN, results.END)


def test_pods_are_listed_with_their_zones() -> None:
    """Each line has pod, zone and node."""
    nodes = [
        {"metadata": {"name": f"n{zone}", "labels": {e2e.ZONE: f"zone-{zone}"}}} for zone in "ab"
    ]
    pods = [
        {
            "metadata": {"name": f"catalog-{zone}", "labels": {e2e.COMPONENT: "catalog"}},
            "spec": {"nodeName": f"n{zone}"},
        }
        for zone in "ab"
    ]
    found = e2e.places(nodes, pods)
    assert found.zones == {"catalog": {"zone-a", "zone-b"}}
    assert found.lines[0].split() == ["catalog-a", "zone-a", "na"]


# --- tagged ---


def test_a_deleted_resource_is_no_orphan(printed: list[str]) -> None:
    """AWS still lists terminated machines, deleted gateways and keys that wait for their deletion.
    A running machine is an orphan, and so is a resource whose state can't be asked."""
    arn = "arn:aws:ec2:us-east-1:123456789012:"
    listed = [
        f"{arn}instance/i-0a",
        f"{arn}natgateway/nat-0b",
        f"{arn}volume/vol-0c",
        "arn:aws:kms:us-east-1:123456789012:key/abc",
        f"{arn}elastic-ip/eipalloc-0d",
    ]
    fake = FakeAws(say=printed.append)
    fake.answers = {
        "get-resources": {"ResourceTagMappingList": [{"ResourceARN": each} for each in listed]},
        "describe-instances": {
            "Reservations": [{"Instances": [{"State": {"Name": "terminated"}}]}]
        },
        "describe-nat-gateways": {"NatGateways": [{"State": "deleted"}]},
        "describe-volumes": {"Volumes": []},
        "describe-key": {"KeyMetadata": {"KeyState": "PendingDeletion"}},
        "list-roles": {"Roles": [{"RoleName": "emporium-node", "Arn": "role"}]},
        "list-policies": {"Policies": []},
        "list-role-tags": {
            "Tags": [
                {"Key": "emporium:environment", "Value": "emporium"},
                {"Key": "emporium:region", "Value": "us-east-1"},
            ]
        },
    }
    tagged = TaggedResources(Cloud(fake), Settings())
    assert tagged.find() == [f"{arn}elastic-ip/eipalloc-0d", "role"]
    running = {"Reservations": [{"Instances": [{"State": {"Name": "running"}}]}]}
    fake.answers["describe-instances"] = running
    assert f"{arn}instance/i-0a" in tagged.find()
