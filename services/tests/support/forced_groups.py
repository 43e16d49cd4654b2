"""Runs `group force-new`, and forms the groups that it has prepared without any process."""

from emporium.cli import main as cli
from emporium.cli.commands.maintenance.group import ACCEPT
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.store_journals import state_at_start


def force(folder: StoreFolder, role: str, *, accept: bool = True) -> int:
    """Run the command, and return its exit code."""
    words = ["group", "force-new", role, "--data", str(folder.root)]
    return cli.main([*words, ACCEPT] if accept else words)


def new_catalog(folder: StoreFolder) -> CatalogState:
    """The state with which all three catalog replicas start."""
    states = [state_at_start(folder.replica(f"catalog-{n}"), "catalog") for n in range(3)]
    assert len({state.head() for state in states}) == 1
    assert isinstance(states[0], CatalogState)
    return states[0]


def recovered(folder: StoreFolder) -> CatalogState:
    """Replace the catalog group, and return its state."""
    assert force(folder, "catalog") == 0
    return new_catalog(folder)
