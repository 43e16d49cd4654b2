"""aws-e2e: runs the scenario tests of `make e2e` on the environment's cluster."""

import contextlib
import json
import os
import shlex
import shutil

from emporium_aws import push
from emporium_aws.environment import Environment
from emporium_aws.settings import ROOT, TERRAFORM
from emporium_tools.errors import ProgramError

NAMESPACE = "emporium-e2e"
SCENARIOS = "1-11 13 16 21 22 24 31 37"
STORE_PODS = 9


def run(env: Environment) -> None:
    """Test a temporary store, which remains for inspection after a failure."""
    options, runner = env.options, env.runner
    tag = push.image_tag(env)
    runner.require("kubectl", "helm")
    push.require_images(env, tag)
    runner.run("make", "--silent", ".venv/installed")
    env.connect()
    runner.run("kubectl", "apply", "-f", TERRAFORM / "kubernetes/storageclass.yaml")
    nodes = (
        runner.run("kubectl", "get", "nodes", "--no-headers", capture=True).split().count("Ready")
    )
    values = {
        "image": {"repository": options.name},
        "tls": {"certManager": {"enabled": env.inputs.get("cert_manager", True)}},
        "spread": options.spread or ("nodes" if nodes >= STORE_PODS else "soft"),
        **{role: {"persistence": {"storageClass": "gp3"}} for role in ("catalog", "order")},
    }
    generated = runner.write(env.output / "e2e-values.json", json.dumps(values))
    files = (TERRAFORM / "eks-values.yaml", generated, *options.values)
    names, job_options = _split(options.args)
    settings = {
        "E2E_CONTEXT": options.name,
        "E2E_NAMESPACE": NAMESPACE,
        "E2E_REGISTRY": env.value("registry"),
        "E2E_TAG": tag,
        "E2E_NAMES": " ".join(names) or SCENARIOS,
        "E2E_JOB_ARGS": shlex.join(job_options),
        "E2E_VALUES": os.pathsep.join(str(file.resolve()) for file in files),
        "E2E_REPEATS": "3",
        "E2E_KEEP": "1",
    }
    remove = ("kubectl", "delete", "namespace", NAMESPACE, "--ignore-not-found", "--timeout=10m")
    runner.run(*remove)
    try:
        pytest = (ROOT / ".venv/bin/python", "-m", "pytest", "-sq")
        runner.run(*pytest, "k8s-tests/tests/test_scenarios.py", variables=settings)
    finally:
        if not options.dry_run:
            _collect(env)
    runner.run(*remove)


def _split(arguments: list[str]) -> tuple[list[str], list[str]]:
    """Separate scenario names from the job's options and their values."""
    names: list[str] = []
    options: list[str] = []
    for previous, word in zip(["", *arguments], arguments, strict=False):
        is_value = previous.startswith("--") and "=" not in previous
        (options if word.startswith("-") or is_value else names).append(word)
    return names, options


def _collect(env: Environment) -> None:
    """Save the report, events and logs, without hiding the run's own failure."""
    target, runner = env.output / "e2e", env.runner
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    with contextlib.suppress(FileNotFoundError):
        shutil.copy(ROOT / "output/e2e/report.md", target)

    def kubectl(*words: str) -> str:
        with contextlib.suppress(ProgramError):
            return runner.run("kubectl", f"--namespace={NAMESPACE}", *words, capture=True)
        return ""

    runner.write(target / "events.txt", kubectl("get", "events", "--sort-by=.lastTimestamp"))
    for pod in kubectl("get", "pods", "--output=jsonpath={.items[*].metadata.name}").split():
        runner.write(target / f"{pod}.log", kubectl("logs", pod, "--all-containers"))
    print(f"Logs and report: {target}")
