"""The manual's emergencies, its systemd unit and its HTTPS proxy work as they are written."""

import json
import re
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Final

import pytest

from tests.benchmarks.page_rush.servers import MAIN, NGINX
from tests.support.documented_commands import WorkedExamples, section
from tests.support.processes.terminal import Terminal, blocks, skip_without_namespaces

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

RECOVERY, RESTORE, LOCAL = (f"docs/operating/{x}.md" for x in ("recovery", "restore", "local"))
PROGRAMS: Final = Path(sys.executable).parent
ARCHIVE: Final = "/mnt/backup/shop"
KITE: Final = "shop.example/shop/v1/items/kite"


def machine(home: Path) -> closing[Terminal]:
    """A machine with an empty disk. Closing it kills all its processes."""
    skip_without_namespaces()
    home.mkdir()
    return closing(Terminal(home, PROGRAMS))


def emporium(terminal: Terminal, *commands: str) -> str:
    """Run commands on the examples' store. Returns what the last one prints."""
    return [terminal.run(f"emporium {each} --data ~/sale") for each in commands][-1]


def wait_until(terminal: Terminal, condition: str) -> None:
    """Repeat a shell command until it succeeds."""
    terminal.run(f"until {condition}; do sleep 0.2; done")


def lose_disks(terminal: Terminal, *replicas: str) -> None:
    """The replicas die, and their directories are gone."""
    for name in replicas:
        emporium(terminal, f"kill {name}")
        terminal.run(f"rm -r ~/sale/replicas/{name}")


def import_price(terminal: Terminal, price: str) -> None:
    """Create the examples' item, or change its price."""
    terminal.run(f"printf 'sku,title,price,stock\\nkite,Box kite,{price},40\\n' >items.csv")
    emporium(terminal, "import items.csv")


def orders(terminal: Terminal) -> list[object]:
    """The store's orders."""
    return list(json.loads(emporium(terminal, "orders --json")))


def example(heading: str, language: str) -> str:
    """A code block of the page on running one machine."""
    return dict(blocks(section(LOCAL, heading)))[language]


def unit() -> str:
    """The systemd unit, with this installation's command."""
    return example("As a systemd service", "ini").replace(
        "/home/emporium/.local/bin", str(PROGRAMS)
    )


def start_service(terminal: Terminal, archive: Path) -> None:
    """Run the unit's command."""
    (command,) = re.findall(r"ExecStart=(.*)", unit())
    terminal.up(command.replace(ARCHIVE, str(archive)).replace("--data /home/emporium", "--data ~"))


def expect_https_proxy(terminal: Terminal, home: Path) -> None:
    """With the documented change, nginx serves the store over HTTPS, and no longer over HTTP."""
    change = example("Behind a reverse proxy", "diff")
    old, new = ("".join(re.findall(rf"(?m)^[{sign}](.*\n)", change)) for sign in "-+")
    site = example("Behind a reverse proxy", "nginx").replace(old, new)
    (home / "site.conf").write_text(site.replace("/etc/ssl/shop.example", str(home)))
    (home / "nginx.conf").write_text(f"user root; master_process off; {MAIN}")
    terminal.run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        " -subj /CN=shop.example -keyout privkey.pem -out fullchain.pem"
    )
    terminal.run(f"{NGINX} -p ~/ -c nginx.conf -t")
    terminal.run(f"{NGINX} -p ~/ -c nginx.conf &")
    curl = (
        "curl -sS --retry 30 --retry-delay 1 --retry-connrefused --connect-to ::127.0.0.1:"
        " --cacert fullchain.pem"
        ' -H "Authorization: Bearer $(tail -n 1 ~/sale/read-token)" -w " %{http_code}"'
    )
    assert re.search('"Box kite".*\\s200', terminal.run(f"{curl} https://{KITE}"), re.DOTALL)
    assert terminal.run(f"{curl} http://{KITE}").endswith(" 421")


def expect_restored_pod(terminal: Terminal, examples: WorkedExamples, archive: Path) -> None:
    """The program of the chart's restore container prints the log that the manual shows."""
    (log,) = re.findall(r"(?s)```text\n(.*?) *```", section(RESTORE, "A lost namespace"))
    printed = terminal.run(
        f"python -m emporium.admin._restore_replica {archive} --archive {archive} --if-exists"
        " --data volume --catalog 127.0.0.1:10001 --edition shop --price-decimals 2"
    )
    examples.expect(log, printed)


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="systemd is not installed")
def test_systemd_accepts_the_unit(tmp_path: Path) -> None:
    """It only warns of an unknown key or an invalid value, so it must not name the file."""
    (file := tmp_path / "emporium.service").write_text(unit())
    command = ["systemd-analyze", "verify", str(file)]
    result = subprocess.run(command, check=False, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    assert file.name not in result.stderr


def test_one_store_survives_each_emergency(tmp_path: Path) -> None:
    """The test causes each emergency, and the manual's commands resolve it."""
    archive, backup = tmp_path / "archive", tmp_path / "old.backup"
    archive.mkdir()
    (archive / ".emporium-archive").touch()
    examples = WorkedExamples({ARCHIVE: archive})

    with machine(tmp_path / "old") as old:
        start_service(old, archive)
        import_price(old, "12.50")
        emporium(old, "buy kite:2", f"backup {backup}")
        if NGINX:
            expect_https_proxy(old, tmp_path / "old")

        lose_disks(old, "catalog-1")
        examples.follow(old, section(RECOVERY, "Lost disk or corrupt journal"))

        import_price(old, "1.25")
        emporium(old, "buy kite:10")
        examples.follow(old, section(RESTORE, "A wrong import"))
        examples.follow(old, section(RESTORE, "Histories"))

        emporium(old, "buy kite:1")
        sold = orders(old)
        wait_until(old, f"emporium verify --archive {archive} | grep -q '2 orders, restorable'")

    with machine(tmp_path / "new") as new:
        examples.follow(new, section(RESTORE, "A lost machine"))
        assert orders(new) == sold

        emporium(new, "down", f"restore {backup} --yes")
        new.up("emporium up --data ~/sale")
        examples.follow(new, section(RECOVERY, "Missing orders"))

        lose_disks(new, "catalog-1", "catalog-2")
        wait_until(new, "emporium status --data ~/sale | grep -q 'cannot sell'")
        examples.follow(new, section(RECOVERY, "Loss of a majority"))
        examples.follow(new, section(RECOVERY, "Replacing a group"))
        assert orders(new) == sold

        emporium(new, "down")
        expect_restored_pod(new, examples, archive)
