"""The choice of a cluster, the settings of a run, and its scenarios."""

from contextlib import nullcontext
from pathlib import Path

import pytest

from emporium.lab.cluster import fault_injection
from emporium_e2e import client, cluster, session, settings
from emporium_e2e.cluster import CONTEXT, KIND, OWN, Machine
from emporium_e2e.settings import RELEASE, Settings
from emporium_e2e.steps import Steps
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

BARE = Machine("Linux", root=True, docker=False, kind=False)
LAPTOP = Machine("Darwin", root=False, docker=True, kind=True)


def test_a_named_context_is_used_before_all_else() -> None:
    """The user has named it."""
    kind, why = cluster.choose(Settings(context="mine"), LAPTOP)
    assert (kind, why) == (CONTEXT, "E2E_CONTEXT=mine")


def test_kind_is_used_where_docker_and_kind_are() -> None:
    """It needs no root and runs on any system."""
    assert cluster.choose(Settings(), LAPTOP)[0] == KIND


@pytest.mark.parametrize(
    ("machine", "why"),
    [
        (BARE, "Docker"),
        (Machine("Linux", root=True, docker=True, kind=False), "kind"),
        (Machine("Linux", root=True, docker=False, kind=True), "Docker"),
    ],
)
def test_otherwise_it_is_the_projects_own(machine: Machine, why: str) -> None:
    """The reason is the missing program."""
    kind, reason = cluster.choose(Settings(), machine)
    assert kind == OWN
    assert why in reason


@pytest.mark.parametrize(
    ("machine", "why"),
    [
        (Machine("Linux", root=False, docker=False, kind=False), "sudo make e2e"),
        (Machine("Darwin", root=True, docker=False, kind=True), "Darwin"),
    ],
)
def test_without_a_possible_cluster_the_error_has_a_remedy(machine: Machine, why: str) -> None:
    """The project's own cluster needs Linux and root."""
    with pytest.raises(ToolError, match=why):
        cluster.choose(Settings(), machine)


def test_an_old_helm_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Upgrades need an option of Helm 3.14, so that the run would fail late."""
    for name in ("kubectl", "helm"):
        (tmp_path / name).write_text("#!/bin/sh\necho --reuse-values\n", "utf-8")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    with pytest.raises(ToolError, match=r"helm.*\n.*3\.14"):
        cluster.Cluster(Settings(context="mine"), "").prepare(Steps(), next_images=False)


@pytest.fixture
def commands(monkeypatch: pytest.MonkeyPatch) -> list[tuple[object, ...]]:
    """No program runs. Returns the arguments of those that were asked for."""
    asked: list[tuple[object, ...]] = []

    def answer(command: list[object], *_: object, **__: object) -> bytes:
        asked.append(tuple(command))
        return " ".join(map(str, command[3:])).encode() if "tool" in command else b""

    monkeypatch.setattr(cluster, "run", answer)
    monkeypatch.setattr(client, "run", answer)
    monkeypatch.setattr(cluster.shutil, "which", lambda _name: None)
    monkeypatch.setattr(cluster, "pinned_helm", lambda major: Path(settings.HELM_TOOLS[major]))
    monkeypatch.setattr(cluster, "_building_shared_layers", lambda: nullcontext(lambda: None))
    return asked


@pytest.mark.parametrize(("chosen", "tool"), [("", "helm4"), ("3", "helm"), ("4", "helm4")])
def test_the_own_cluster_installs_one_helm(
    commands: list[tuple[object, ...]], chosen: str, tool: str
) -> None:
    """It is Helm 4 unless the settings select Helm 3."""
    made = cluster.OwnCluster(Settings(helm=chosen), "")
    made.prepare(Steps(), next_images=False)
    assert made.helm == Path(tool)
    assert {word for words in commands for word in words} & {"helm", "helm4"} == {tool}


@pytest.mark.usefixtures("commands")
@pytest.mark.parametrize("next_images", [False, True])
@pytest.mark.parametrize("kind", cluster.KINDS)
def test_a_cluster_takes_the_steps_that_it_has_planned(kind: str, *, next_images: bool) -> None:
    """The run's total of steps depends on the plan."""
    made, steps = cluster.KINDS[kind](Settings(), ""), Steps()
    planned = made.planned_steps(next_images=next_images)
    made.prepare(steps, next_images=next_images)
    assert [name for name, _ in steps.done] == planned


def test_the_faults_of_each_kind() -> None:
    """The project's own cluster has all faults, kind those that Docker containers allow, a context
    those of the API."""
    verbs = {kind: made.verbs for kind, made in cluster.KINDS.items()}
    assert verbs[OWN] == set(fault_injection.VERBS)
    assert verbs[CONTEXT] < verbs[KIND] < verbs[OWN]
    assert verbs[OWN] - verbs[KIND] == {fault_injection.CRASH_NODE, fault_injection.RESTART_NODE}


@pytest.mark.parametrize("kind", [CONTEXT, KIND, OWN])
def test_each_offered_verb_is_implemented(kind: str) -> None:
    """A kind with a verb overrides the method that raises."""
    methods = {
        fault_injection.KILL_PROCESS: ("kill_process",),
        fault_injection.FREEZE: ("freeze",),
        fault_injection.CUT_NODE: ("cut", "heal"),
        fault_injection.CRASH_NODE: ("crash", "restart"),
        fault_injection.API_OUTAGE: ("api_stop", "api_start"),
    }
    made = cluster.KINDS[kind]
    for verb, names in methods.items():
        own = all(getattr(made, name) is not getattr(cluster.Cluster, name) for name in names)
        assert own is (verb in made.verbs), verb


# --- settings ---


def test_no_settings_is_the_run_of_ci() -> None:
    """Empty variables and those of other programs are ignored."""
    assert settings.read({"HOME": "/", "E2E_NAMES": " "}) == Settings()


def test_every_setting_has_a_variable() -> None:
    """Each variable sets its field."""
    environ = {
        "E2E_CONTEXT": "mine",
        "E2E_REGISTRY": "registry.example/shop/",
        "E2E_TAG": "v2",
        "E2E_NAMESPACE": "lab",
        "E2E_KEEP": "1",
        "E2E_NAMES": "9-11 node-cut",
        "E2E_REPEATS": "7",
        "E2E_ROUNDS": "2",
        "E2E_PURCHASES": "100",
        "E2E_MODE": "raft",
        "E2E_HELM": "4",
        "E2E_VALUES": f"{__file__}:{__file__}",
        "E2E_JOB_ARGS": "--seed '1 2'",
    }
    assert settings.read(environ) == Settings(
        "mine",
        "registry.example/shop",
        "v2",
        "lab",
        keep=True,
        names=("9-11", "node-cut"),
        repeats=7,
        rounds=2,
        purchases=100,
        mode="raft",
        helm="4",
        values=(Path(__file__), Path(__file__)),
        job_args=("--seed", "1 2"),
    )


def test_the_release_suite_repeats_each_fault_twice() -> None:
    """Another number may be given."""
    assert settings.read({"E2E_SUITE": "release"}).repeats == 2
    assert settings.read({"E2E_SUITE": "release", "E2E_REPEATS": "20"}).repeats == 20


@pytest.mark.parametrize(
    ("name", "value", "why"),
    [
        ("E2E_KEPP", "1", r"E2E_KEPP\n.*E2E_CONTEXT"),
        ("E2E_KEEP", "yes", "E2E_KEEP=yes\n.*0, 1"),
        ("E2E_SUITE", "quick", "ci, full, release"),
        ("E2E_MODE", "paxos", "leader, raft"),
        ("E2E_HELM", "2", "E2E_HELM=2\n.*3, 4"),
        ("E2E_VALUES", "absent.yaml", "E2E_VALUES.*absent.yaml"),
        ("E2E_JOB_ARGS", "'open", "E2E_JOB_ARGS='open"),
        ("E2E_REPEATS", "0", "E2E_REPEATS=0\n.*100000"),
        ("E2E_ROUNDS", "many", "E2E_ROUNDS=many\n.*100000"),
        ("E2E_NAMESPACE", "kube-system", "E2E_NAMESPACE=kube-system"),
        ("E2E_NAMESPACE", "A_b", "A_b\n.*42"),
        ("E2E_CONTEXT", "mine", "E2E_REGISTRY"),
        ("E2E_TAG", "v2", "E2E_CONTEXT"),
        ("E2E_NAMES", "nodecut", "nodecut.*node-cut"),
        ("E2E_NAMES", "1 rollback", "rollback.*upgrade.*\n.*27 28"),
    ],
)
def test_a_wrong_setting_is_refused_with_the_allowed_values(
    name: str, value: str, why: str
) -> None:
    """It is refused before anything starts."""
    with pytest.raises(ToolError, match=why):
        session.read({name: value})


# --- which scenarios ---


def test_the_default_has_pod_volume_and_node_faults() -> None:
    """This holds on the project's own cluster, which leaves no other out."""
    names = session.scenarios_of(Settings(), OWN)
    numbers = [session.SCENARIOS[name].number for name in names]
    assert numbers == [*range(1, 9), 14, 19, *range(21, 27)]


def test_the_release_suite_has_all() -> None:
    """This holds on the project's own cluster."""
    assert session.scenarios_of(Settings(suite=RELEASE), OWN) == list(session.SCENARIOS)


def test_names_choose_from_all() -> None:
    """They may include scenarios of the release suite, and not those that the cluster can't run."""
    chosen = Settings(names=("21", "node-crashed"))
    assert session.scenarios_of(chosen, OWN) == ["graceful-deletion", "node-crashed"]
    assert session.scenarios_of(chosen, KIND) == ["graceful-deletion"]


@pytest.mark.parametrize("kind", [CONTEXT, KIND])
def test_a_run_without_possible_scenarios_is_refused(kind: str) -> None:
    """The job without names would run all scenarios."""
    with pytest.raises(ToolError, match=r"node-crashed: [a-zA-Z]"):
        session.scenarios_of(Settings(names=("node-crashed",)), kind)


def test_a_chosen_scenario_that_is_impossible_has_a_reason() -> None:
    """Scenarios that weren't chosen aren't listed."""
    chosen = Settings(names=("21", "node-cut"))
    assert list(session.impossible(chosen, CONTEXT)) == ["node-cut"]
    assert session.impossible(chosen, OWN) == {}
    assert session.impossible(Settings(), CONTEXT) == {}


def test_the_deadline_grows_with_the_faults() -> None:
    """The default scenarios have 20 minutes; more faults and rounds have more."""
    ci = session.job_deadline_s(Settings())
    assert ci == 20 * 60
    assert session.job_deadline_s(Settings(repeats=1)) == ci
    assert session.job_deadline_s(Settings(rounds=3)) == 3 * ci
    assert session.job_deadline_s(Settings(repeats=20)) >= ci + 17 * 60
    full = session.job_deadline_s(Settings(suite=RELEASE, repeats=2))
    assert full == 4 * 3600
    assert session.job_deadline_s(Settings(suite=RELEASE, repeats=40)) > full


@pytest.mark.parametrize(
    ("answer", "up"),
    [("ready", True), (ToolError("failed (1): x"), False), (ToolError("failed (3): x"), False)],
)
def test_only_a_healthy_cluster_counts_as_running(
    monkeypatch: pytest.MonkeyPatch, answer: str | ToolError, up: object
) -> None:
    """Any other one is replaced, so the run removes it at the end."""

    def status(*_words: str) -> str:
        if isinstance(answer, ToolError):
            raise answer
        return answer

    monkeypatch.setattr(cluster, "_run_cluster_py", status)
    assert cluster._is_up() is up


def test_the_modes_depend_only_on_the_settings() -> None:
    """One commit gets the same tests every day."""
    assert settings.modes_of(Settings()) == ()
    assert settings.modes_of(Settings(suite=RELEASE)) == settings.MODES
    assert settings.modes_of(Settings(mode="raft", suite=RELEASE)) == ("raft",)


def test_a_failed_image_build_ends_the_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The error has its exit status."""
    (tmp_path / "build.py").write_text("raise SystemExit(7)")
    monkeypatch.setattr(cluster, "BUILD_PY", tmp_path / "build.py")
    with pytest.raises(ToolError, match="7"), cluster._building_shared_layers() as wait:
        wait()


def test_a_run_does_not_depend_on_the_tests_of_the_local_cluster() -> None:
    """They require Linux, whereas kind and an existing cluster also work on macOS."""
    commands = run(["make", "--dry-run", "e2e"], cluster.ASK_S, cwd=cluster.ROOT).decode()
    assert "k8s-tests/tests" in commands
    assert "cluster/tests" not in commands
