"""Runs terraform/modules/images with the real Terraform and Buildx.

ECR and the Docker engine are fakes: a push records the build definition that Buildx resolves.
"""

import json
import os
import shutil
import subprocess

import pytest

from emporium_images.source import DOCKERFILE, ROLES, ROOT, USES, Source, content_inputs, stage
from emporium_tools import terraform

MODULE = "terraform/modules/images"
PASSWORD = "ecr-login-password"  # noqa: S105
AWS = f"""#!/bin/sh
[ "$2" != batch-get-image ] || {{ echo "manifest of $6 $8"; exit; }}
[ "$2" != put-image ] || {{ echo "$6:$8 ${{10}}" >>"$HOME/tagged"; exit; }}
[ "$2" != get-login-password ] || {{ echo {PASSWORD}; exit; }}
case " $PUSHED " in *" ${{6#*/}} "*) exit;; esac
echo "An error occurred (${{ECR_ERROR:-ImageNotFoundException}}) when calling DescribeImages" >&2
exit 254
"""
DOCKER = """#!/bin/sh
case "$*" in
  "$FAILING") printf 'cannot "connect"\\n\\\\' >&2; exit 1;;
  "buildx inspect") echo "$BUILDER";;
  login*--password-stdin*) read -r password; echo "$password" >"$HOME/login";;
  *--push*) shift; docker-buildx "$@" --print >"$HOME/pushed.json";;
  buildx*) shift; docker-buildx "$@";;
esac
"""


@pytest.fixture
def root(tmp_path):
    """A copy of the source, at a path that a shell would split and expand."""
    copy = tmp_path / "my $hop's"
    stage(copy, Source("1"))
    shutil.copytree(ROOT / MODULE, copy / MODULE, ignore=shutil.ignore_patterns(".*"))
    (copy / "bin").mkdir()
    for name in ("sh", "sed", "tr", "grep", "dirname", "docker-buildx"):
        (copy / "bin" / name).symlink_to(shutil.which(name))
    for name, script in (("aws", AWS), ("docker", DOCKER)):
        (copy / "bin" / name).write_text(script)
        (copy / "bin" / name).chmod(0o755)
    return copy


@pytest.fixture
def tf(root):
    """Run Terraform in the module and check its exit status."""
    environment = os.environ | terraform.environment(["external"])
    environment |= {
        "PATH": str(root / "bin"),
        "HOME": str(root),
        "TF_VAR_registry": "registry.invalid",
        "TF_VAR_repository": "shop",
        "TF_VAR_region": "us-east-1",
        "TF_VAR_architecture": "arm64",
    }

    def run(*arguments, status=0, **variables):
        done = subprocess.run(
            [terraform.binary(), f"-chdir={root / MODULE}", *arguments, "-no-color"],
            env=environment | variables,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == status, done.stdout + done.stderr
        return " ".join((done.stdout + done.stderr).split())

    run("init")
    return run


def test_an_interrupted_push_resumes_with_the_missing_images(root, tf):
    """ECR rejects a second push of an immutable tag."""
    log = tf("apply", "-auto-approve", PUSHED="frontend cache", BASE_IMAGE="other")
    state = (root / MODULE / "terraform.tfstate").read_text()
    tag = json.loads(state)["outputs"]["tag"]["value"]
    targets = json.loads((root / "pushed.json").read_text())["target"]
    assert set(targets) == set(ROLES) - {"frontend", "cache"}
    for role, target in targets.items():
        assert target["tags"] == [f"registry.invalid/shop/{role}:{tag}"]
        assert target["platforms"] == ["linux/arm64"]
        assert not {"attest", "args"} & set(target)
    content = json.loads(state)["outputs"]["content_tags"]["value"]
    assert set((root / "tagged").read_text().splitlines()) == {
        f"shop/{role}:{content[use]} manifest of shop/{role} imageTag={tag}"
        for use, role in USES.items()
        if role in targets
    }
    assert (root / "login").read_text().strip() == PASSWORD
    assert PASSWORD not in log + state


def test_only_image_inputs_change_the_plan(root, tf):
    """An unchanged store needs no Docker, and destroy needs no tool at all."""
    pushed = " ".join(ROLES)
    (root / "bin" / "docker").unlink()
    tf("apply", "-auto-approve", PUSHED=pushed)
    (root / "services/emporium/__pycache__").mkdir()
    for name in ("__pycache__/a.pyc", "roles/order/.DS_Store", "../../README.md"):
        (root / "services/emporium" / name).touch()
    tf("plan", "-detailed-exitcode", PUSHED=pushed)

    steps = [line.split() for line in (ROOT / DOCKERFILE).read_text().splitlines()]
    copied = {root / step[1] for step in steps if step[:1] == ["COPY"]}
    copied |= {root / DOCKERFILE, root / "services/emporium/roles/order/__init__.py"}
    for path in filter(os.path.isfile, copied):
        original = path.read_bytes()
        path.write_bytes(original + b"\n")
        tf("plan", "-detailed-exitcode", status=2, PUSHED=pushed)
        path.write_bytes(original)

    (root / "bin" / "aws").unlink()
    assert "1 destroyed" in tf("destroy", "-auto-approve")


def test_a_change_to_one_role_keeps_the_other_roles_tags(root, tf):
    """The client's image contains the order role too."""

    def tags():
        tf("apply", "-auto-approve", PUSHED=" ".join(ROLES))
        return json.loads(tf("output", "-json", "content_tags"))

    before = tags()
    (root / "services/emporium/roles/order/changed.py").touch()
    assert {use for use, _ in tags().items() - before.items()} == {"base", "order", "client"}


def test_no_roles_tag_ignores_code_that_its_image_has(root, tf):
    """Terraform does not read the Dockerfile's stages."""
    (root / MODULE / "test.tf").write_text('output "covered" { value = local.content_hashes }')
    tf("apply", "-auto-approve", PUSHED=" ".join(ROLES))
    covered = json.loads(tf("output", "-json", "covered"))
    for use, names in content_inputs().items():
        code = {name for name in names if name.startswith("services/emporium/")}
        assert not code - covered[use].keys(), use


def test_a_missing_tool_fails_the_plan(root, tf):
    """The error names the cause."""
    assert "Buildx" in tf("plan", status=1, FAILING="buildx version")
    assert 'cannot "connect"' in tf("plan", status=1, FAILING="version")
    assert "unreachable" in tf("plan", status=1, BUILDER="Name: remote\nError: unreachable")
    assert "AccessDenied" in tf("plan", status=1, ECR_ERROR="AccessDeniedException")
    tf("plan", ECR_ERROR="RepositoryNotFoundException")
    for program, name in (("docker", "Docker"), ("aws", "AWS CLI")):
        (root / "bin" / program).unlink()
        assert name in tf("plan", status=1)
