"""The settings of lab.toml that select a lab and place its processes."""

import pytest

from emporium.cli.main import main
from emporium.core.ops.text_files import FileError
from emporium.editions import designs, find_edition
from emporium.editions.design_names import NUMBERS
from emporium.lab.check_lab import lab_file

MINIMAL = 'edition = "toys"\nurl = "http://127.0.0.1:1"\nitems = ["Tux"]\n'


@pytest.fixture
def read(tmp_path):
    """Reads the minimal file with further lines."""

    def parse(*lines):
        (tmp_path / "lab.toml").write_text(MINIMAL + "\n".join(lines))
        return lab_file.read(tmp_path / "lab.toml")

    return parse


def process(role, host=""):
    """A process on the url's port."""
    return (
        f'[[process]]\nname = "{role}"\nrole = "{role}"\ncommand = "x"\nport = 1\nhost = "{host}"'
    )


def test_the_microservices_lab_has_no_order_lookup_by_default(read):
    """An unknown lab is refused."""
    assert read().api.order and read('lab = "fault-tolerance"').api.order
    assert not read('lab = "microservices"').api.order
    assert read('lab = "microservices"', 'api.order = "GET /o/{number}"').api.order
    with pytest.raises(FileError, match="fault-tolerance"):
        read('lab = "3"')


def test_processes_on_different_hosts_may_share_a_port(read):
    """The url must still lead to the frontend."""
    assert read(process("frontend"), process("order", "127.0.0.2")).process[1].host == "127.0.0.2"
    with pytest.raises(FileError, match="more than once"):
        read(process("frontend"), process("order", "127.0.0.1"))
    with pytest.raises(FileError, match="url"):
        read(process("frontend", "127.0.0.2"), process("order"))


@pytest.mark.parametrize(
    ("design", "settings"), [("000", 2), ("001", 2), ("002", 4), ("003", 0), ("004", 1)]
)
def test_init_like_a_design_has_its_processes_and_requests(design, settings, tmp_path):
    """Only the requests that differ from the course routes are set."""
    path = tmp_path / "lab.toml"
    assert main(["check-lab", str(path), "--init", "--like", design]) == 0
    lab, edition = lab_file.read(path), find_edition(designs()[design], design)
    assert {(p.role, p.port) for p in lab.process} == {(p.role, p.port) for p in edition.processes}
    assert (lab.edition, lab.items[0]) == (edition.name, edition.items[0].item)
    assert len(lab_file.read_table(path)["api"]) == settings


@pytest.mark.parametrize(("name", "number"), NUMBERS.items())
def test_init_like_a_name_writes_the_file_of_its_number(name, number, tmp_path):
    """A lab file has neither a stock nor a mode, in which the two can differ."""
    for design in (name, number):
        assert main(["check-lab", str(tmp_path / design), "--init", "--like", design]) == 0
    assert (tmp_path / name).read_text() == (tmp_path / number).read_text()


@pytest.mark.parametrize(
    "flags", ["--like 002", "--init --like 002 --edition toys", "--init a b", "--init --rules r"]
)
def test_conflicting_flags_write_nothing(flags, tmp_path, monkeypatch):
    """No flag is silently dropped."""
    monkeypatch.chdir(tmp_path)
    assert main(["check-lab", *flags.split()]) == 2
    assert not list(tmp_path.iterdir())
