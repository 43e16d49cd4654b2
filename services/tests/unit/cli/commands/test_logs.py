"""`logs` selects processes with the same words as the other commands."""

import pytest

from emporium.cli.main import main
from emporium.cli.shared import audit, options
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import DEFAULT_COUNTS, Plan, default_endpoints

CATALOG = ["catalog-0", "catalog-1", "catalog-2"]


@pytest.fixture
def logs(tmp_path, capsys):
    """Runs `logs` on a stopped store without a cache. Returns the status and the logs shown."""
    (tmp_path / "logs").mkdir()
    for name in (*CATALOG, "order-0", "order-1", "frontend-0"):
        (tmp_path / "logs" / f"{name}.log").write_text(f"from {name}\n")

    def run(words):
        status = main(["logs", *words.split(), f"--data={tmp_path}"])
        return status, [line.split()[-1] for line in capsys.readouterr().out.splitlines()]

    return run


@pytest.mark.parametrize(
    ("words", "shown"),
    [
        ("catalog", CATALOG),
        ("order-1 catalog catalog-0", ["order-1", *CATALOG]),
        ("frontend cache", ["frontend-0"]),
    ],
)
def test_a_role_selects_its_logs_once(logs, words, shown):
    """The store need not run."""
    assert logs(words) == (0, shown)


def test_n_with_a_number_is_the_number_of_lines(logs):
    """With a name, it is the namespace, as in the other commands."""
    assert (logs("order-0 -n 1"), logs("order-0 -n0")) == ((0, ["order-0"]), (0, []))


@pytest.mark.parametrize("words", ["cache", "cat", "catalog-9", "*", "order-leader", "order x"])
def test_a_word_that_selects_nothing_is_an_error(logs, words):
    """A stopped store has no leader."""
    assert logs(words) == (1, [])


def test_a_running_store_names_its_leader(logs, tmp_path, monkeypatch):
    """Only its log is shown."""
    plan = Plan("shop", "off", default_endpoints(DEFAULT_COUNTS))
    monkeypatch.setattr(Launcher, "running", lambda _: Launcher(StoreFolder(tmp_path), plan))
    monkeypatch.setattr(options, "status_of", lambda each: {"leading": each.replica == 1})
    assert logs("order-leader") == (0, ["order-1"])


def test_the_audit_log_takes_roles_too(logs, monkeypatch):
    """It gets the names of the processes."""
    monkeypatch.setattr(audit, "show", lambda given, _, out: out.line(",".join(given.names)) or 0)
    assert logs("--audit catalog") == (0, [",".join(CATALOG)])
