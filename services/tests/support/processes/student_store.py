"""Stores for the tests of `emporium check-lab`: the lesson's, the presets, and a scripted one."""

import json
import re
import shutil
import subprocess
import sys
import threading

from werkzeug import Response

from emporium.editions import designs, find_edition
from emporium.local.ports import free_base
from tests.support.fakes.fake_server import json_response
from tests.support.processes.terminal import blocks
from tests.support.repository import ROOT

LESSON = ROOT / "docs/teaching/fix-a-store.md"
COMMAND = (sys.executable, "-m", "emporium", "check-lab", "lab.toml", "--json")


def edit(path, old, new):
    """Replace the only occurrence of a text."""
    text = path.read_text()
    assert text.count(old) == 1, (path, old)
    path.write_text(text.replace(old, new))


def lesson_store(directory, bugs=(), edits=()):
    """Copy the lesson's store to free ports, and apply its fixes except for those of `bugs`.

    Each of `edits` is a file pattern, a text and its replacement. In the text, … is a wildcard."""
    shutil.copytree(ROOT / "docs/lab_store", directory, dirs_exist_ok=True)
    fixes = [text for language, text in blocks(LESSON.read_text()) if language == "diff"]
    for fix in (each for number, each in enumerate(fixes, 1) if number not in bugs):
        header, _, hunks = fix.partition("\n")
        for hunk in hunks.split("@@\n"):
            lines = hunk.splitlines(keepends=True)
            old, new = ("".join(each[1:] for each in lines if each[0] != sign) for sign in "+-")
            edit(directory / header.removeprefix("--- "), old, new)
    for files, old, new in edits:
        pattern = re.compile(re.escape(old).replace("…", ".*?"), re.DOTALL)
        paths = [path for path in directory.glob(files) if pattern.search(path.read_text())]
        assert paths, (files, old)
        for path in paths:
            path.write_text(pattern.sub(new, path.read_text()))
    base = free_base("127.0.0.1", range(6))
    for path in (directory / "common.py", directory / "lab.toml"):
        text = re.sub(r"808(\d)", lambda port: str(base + int(port[1])), path.read_text())
        path.write_text(text.replace('"python ', f'"{sys.executable} '))


def preset_store(directory, preset):
    """Write a lab file that starts the processes of a preset on free ports."""
    edition = find_edition(designs()[preset], preset)
    roles = [each.role for each in edition.processes]
    roles += [role for role in set(roles) if roles.count(role) == 2]  # the third voter
    base = free_base("127.0.0.1", [use + n for use in (0, 1000, 2000) for n in range(len(roles))])
    ports = {role: [base + n for n, each in enumerate(roles) if each == role] for role in roles}
    env = ", ".join(
        f'EMPORIUM_{role.upper()} = "{",".join(f"127.0.0.1:{port}" for port in group)}"'
        for role, group in ports.items()
    )
    if preset == "000":  # its own stock is too small for the purchases after each kill
        env += ", EMPORIUM_ITEMS_STOCK = 20"
    text = f"""edition = "{edition.name}"
        url = "http://127.0.0.1:{ports["frontend"][0]}"
        items = {json.dumps([each.item for each in edition.items])}
        """
    for role, group in ports.items():
        for number, port in enumerate(group):
            text += f"""[[process]]
                name = "{role}-{number}"
                role = "{role}"
                command = "{sys.executable} -m emporium {role} --like {preset} --id {number}"
                port = {port}
                env = {{{env}}}
                """
    (directory / "lab.toml").write_text(text)


def check_lab(directory, *arguments):
    """Run the command. Returns its exit status and its report."""
    done = subprocess.run(
        [*COMMAND, *arguments], cwd=directory, stdout=subprocess.PIPE, text=True, check=False
    )
    return done.returncode, json.loads(done.stdout)


def with_verdict(report, verdict):
    """The names of the checks that have this verdict."""
    return [each["name"] for each in report["checks"] if each["verdict"] == verdict]


def violations(report):
    """The violated rule of each failed check."""
    return {each["name"]: each["rule"] for each in report["checks"] if each["verdict"] == "failed"}


class ToyStore:
    """A correct store in one process, for `fake_server.serve`. Tests override its steps."""

    def __init__(self):
        self.stock = {"Tux": 100, "Whale": 100, "Lego": 100}
        self.orders = []
        self.lock = threading.Lock()

    def __call__(self, request):
        """Handle one request at a time."""
        with self.lock:
            return self.route(request)

    def route(self, request):
        match request.path.split("/"):
            case ["", "products" | "stocks", name]:
                return self.lookup(name)
            case ["", "orders", number]:
                return self.order(int(number))
            case ["", "orders"]:
                return self.buy(**request.json)
        return Response("no such page", 404)

    def reject(self):
        return json_response({"error": {"code": 404, "message": "no"}}, 404)

    def lookup(self, name):
        if name not in self.stock:
            return self.reject()
        return json_response({"data": {"name": name, "quantity": self.shown(name)}})

    def shown(self, name):
        return self.stock[name]

    def allows(self, name, quantity):
        return self.stock.get(name, 0) >= quantity

    def deduct(self, name, quantity):
        self.stock[name] -= quantity

    def buy(self, name, quantity, **more):
        change = -quantity if more.get("type") == "sell" else quantity
        if not self.allows(name, change):
            return self.reject()
        self.deduct(name, change)
        self.orders.append({"name": name, "quantity": quantity, **more})
        return self.accept(len(self.orders) - 1)

    def accept(self, number):
        return json_response({"data": {"order_number": number}})

    def order(self, number):
        found = self.orders[number : number + 1]
        return json_response({"data": found[0]}) if found else self.reject()
