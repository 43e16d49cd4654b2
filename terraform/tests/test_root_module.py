"""Properties of the root module that `terraform test` cannot observe."""

import json
import os
import re
import shutil
import subprocess

import pytest

from checkouts import RUN_S, TERRAFORM

pytestmark = pytest.mark.ci
UNKNOWN = {"address": "", "plan": "", "vcpus": ""}


@pytest.mark.parametrize(
    ("script", "facts"),
    [
        (None, UNKNOWN | {"cli": ""}),
        ("echo denied >&2; exit 254", UNKNOWN | {"cli": "found"}),
        ("echo '<a href=\"login\">'", UNKNOWN | {"cli": "found"}),
        (
            "case $1 in freetier) echo FREE;; service-*) echo 5.0;; *) echo 11.22.33.44;; esac",
            {"cli": "found", "address": "11.22.33.44", "plan": "FREE", "vcpus": "5"},
        ),
    ],
)
def test_preflight_reports_only_the_facts_it_could_determine(tmp_path, script, facts):
    """A missing, failing or garbled program never fails the script, which would block destroy."""
    for name in ("sh", "tr", "grep"):
        (tmp_path / name).symlink_to(shutil.which(name))
    for name in ("aws", "curl") if script else ():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n", "utf-8")
        (tmp_path / name).chmod(0o755)
    command = ["sh", TERRAFORM / "preflight.sh", "us-east-1", "cli", "address", "account"]
    output = subprocess.check_output(command, env={"PATH": os.fspath(tmp_path)}, timeout=600)
    assert json.loads(output) == facts


@pytest.mark.parametrize(("discovery_status", "dry_runs"), [(0, 2), (1, 0)])
def test_preparation_waits_for_an_installed_cert_manager(tmp_path, discovery_status, dry_runs):
    """Its webhook rejects the first request."""
    (tmp_path / "sleep").symlink_to(shutil.which("true"))
    (tmp_path / "requests").touch()
    (tmp_path / "kubectl").touch(0o755)
    (tmp_path / "kubectl").write_text(f"""#!/bin/sh
        case $* in
          */apis/cert-manager.io/*) exit {discovery_status} ;;
          *--dry-run=server*) cat >>requests && [ $(grep -c Issuer requests) = 2 ] ;;
          *) echo found ;;
        esac""")
    environment = dict.fromkeys(("NAMESPACE", "RELEASE", "STORAGE_CLASS"), "shop")
    environment |= {"KUBECONFIG_BASE64": "e30=", "MAKE_DEFAULT": "false", "ADOPT": "true"}
    environment["PATH"] = f"{tmp_path}:{os.environ['PATH']}"
    command = ["sh", TERRAFORM / "modules/store/scripts/prepare.sh"]
    subprocess.run(command, cwd=tmp_path, env=environment, timeout=RUN_S, check=True)
    assert (tmp_path / "requests").read_text().count("Issuer") == dry_runs


@pytest.mark.parametrize("module", ["store", "backup"])
def test_the_root_records_consent_under_the_scope_that_a_module_checks(module):
    """Otherwise a destroy that sets only keep_data=false leaves billed data behind."""

    def with_default_names(path):
        return re.sub(r"\$\{[\w.]+\}", "emporium", (TERRAFORM / path).read_text("utf-8"))

    (scope,) = re.findall(r'scope += (".+")', with_default_names(f"modules/{module}/main.tf"))
    assert scope in with_default_names("store.tf")
