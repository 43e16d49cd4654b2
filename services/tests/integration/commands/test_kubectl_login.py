"""The user sees the prompts and errors of kubectl's credential plugins.

The slow cases run the real kubectl against a fake API server. In the others, a script imitates it.
"""

import json
import os
import subprocess
import sys

import pytest

from emporium.admin.backup import pods
from emporium.cli.selection.release import running_pods
from emporium.local.errors import LocalError
from tests.support.certificates import Authority, needs_openssl
from tests.support.fakes.fake_server import json_response, serve
from tests.support.repository import ROOT
from tests.support.waiting import eventually

VERSION = "client.authentication.k8s.io/v1"
CREDENTIAL = {"apiVersion": VERSION, "kind": "ExecCredential", "status": {"token": "granted"}}
INSTALL_HINT = "Ask the help desk for the plugin."
STATUS = ("status", "-n", "shop", "--context", "test")
IMITATION = f"""\
plugin="${{0%/*}}/plugin"
[ -e "$plugin" ] || {{ printf 'plugin not found\\n\\n{INSTALL_HINT}\\n' >&2; exit 1; }}
"$plugin" >/dev/null || {{ echo "getting credentials: exit code $?" >&2; exit 1; }}
case "$5" in pods) echo '{{"items": []}}' ;; *) echo apps/sale-catalog ;; esac
"""


def script(path, text):
    """Write a shell script."""
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def api(request):
    """A cluster with the store `sale`, which has no pods."""
    if request.headers.get("Authorization") != "Bearer granted":
        return json_response({}, 401)
    apps = {"groupVersion": "apps/v1", "version": "v1"}
    documents = {
        "/api": {"versions": ["v1"]},
        "/apis": {"groups": [{"name": "apps", "versions": [apps], "preferredVersion": apps}]},
    }
    for prefix, version, kind, items in (
        ("/api", "v1", "Pod", []),
        ("/apis", "apps/v1", "StatefulSet", [{"metadata": {"name": "sale-catalog"}}]),
    ):
        resource = {"name": f"{kind.lower()}s", "kind": kind, "namespaced": True}
        documents[f"{prefix}/{version}"] = {"groupVersion": version, "resources": [resource]}
        listing = {"apiVersion": version, "kind": f"{kind}List", "items": items}
        documents[f"{prefix}/{version}/namespaces/shop/{resource['name']}"] = listing
    return json_response(documents[request.path])


@pytest.fixture
def kubectl(tmp_path, monkeypatch):
    """The path of the kubectl that commands run."""
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    return tmp_path / "kubectl"


@pytest.fixture(params=["imitated", pytest.param("real", marks=[pytest.mark.full, needs_openssl])])
def plugin(request, kubectl, tmp_path, monkeypatch):
    """The path of the kubeconfig's credential plugin, which is not installed yet."""
    path = tmp_path / "plugin"
    if request.param == "imitated":
        script(kubectl, IMITATION)
        yield path
        return
    real = subprocess.check_output([ROOT / "k8s-tests/tools.sh", "kubectl"], text=True)
    kubectl.symlink_to(real.strip())
    certificate, key, ca = Authority(tmp_path / "ca").files("api")
    with serve(api, (certificate, key)) as address:
        login = {"apiVersion": VERSION, "command": path.name, "installHint": INSTALL_HINT}
        parts = {
            "cluster": {"server": f"https://{address}", "certificate-authority": ca},
            "user": {"exec": login | {"interactiveMode": "IfAvailable"}},
            "context": {"cluster": "test", "user": "test"},
        }
        config = {f"{kind}s": [{"name": "test", kind: part}] for kind, part in parts.items()}
        (tmp_path / "config").write_text(json.dumps(config))
        monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
        monkeypatch.setenv("KUBECACHEDIR", str(tmp_path / "cache"))
        yield path


@pytest.mark.parametrize("words", [[], pytest.param(["--store=sale"], marks=pytest.mark.full)])
def test_a_prompt_is_shown_and_can_be_answered(plugin, tmp_path, words):
    """The prompt has no line break. The command then continues, and finds the store."""
    ask = 'printf "Code for ABCD: " >&2; read -r code || exit; echo "$code" >"$0.code"'
    script(plugin, f"[ -e \"$0.code\" ] || {{ {ask}; }}; echo '{json.dumps(CREDENTIAL)}'")
    command, errors = [sys.executable, "-m", "emporium", *STATUS, *words], tmp_path / "errors"
    keyboard, terminal = os.openpty()
    with errors.open("w") as file, subprocess.Popen(command, stdin=terminal, stderr=file) as status:
        try:
            eventually(lambda: status.poll() or "ABCD" in errors.read_text(), "the prompt")
        finally:
            os.write(keyboard, b"1234\n")
    os.close(keyboard)
    os.close(terminal)
    assert plugin.with_suffix(".code").read_text() == "1234\n"
    assert errors.read_text().count("ABCD") == 1 and "pod of sale" in errors.read_text()


def test_an_expired_session_says_how_to_log_in(plugin, run):
    """The advice is not kubectl's last line."""
    script(plugin, "printf 'The session has expired.\\nRun cloud login.\\n' >&2; exit 255")
    errors = run(*STATUS, code=1).err
    assert "has expired" in errors and "cloud login" in errors and "255" in errors


@pytest.mark.usefixtures("plugin")
def test_a_missing_plugin_says_how_to_install_it(run):
    """The hint is in the kubeconfig."""
    errors = run(*STATUS, code=1).err
    assert errors.count("plugin not found") == errors.count(INSTALL_HINT) == 1


def test_a_search_for_pods_times_out_without_a_flag(kubectl, monkeypatch):
    """With `--request-timeout`, kubectl in a pod ignores its service account."""
    monkeypatch.setattr(pods, "SHOWN_S", 0.1)
    script(kubectl, 'case "$*" in *--request-timeout*) exit 1 ;; esac; exec sleep 600')
    with pytest.raises(LocalError, match="timed out"):
        running_pods(pods.Pods("shop", "sale"), "frontend", timeout_s=0.1)
