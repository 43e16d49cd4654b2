"""A student's lab file cannot weaken the grader's rules."""

from pathlib import Path

import pytest

from emporium.cli.main import main
from emporium.core.ops.text_files import FileError
from emporium.lab.check_lab import lab_file
from emporium.lab.check_lab.rules import Rules

RULES = 'edition = "toys"\nlab = "fault-tolerance"\n'
STUDENT = lab_file.template("toys")


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def apply(student, rules=RULES):
    """The settings of the run, the ignored settings, and those to review."""
    Path("lab.toml").write_text(student)
    Path("rules.toml").write_text(rules)
    return Rules(Path("rules.toml")).apply(Path("lab.toml"))


@pytest.mark.parametrize(
    ("name", "student"),
    [
        ("edition", STUDENT.replace('"toys"', '"bookstore"')),
        ("lab", f'lab = "microservices"\n{STUDENT}'),
        *(
            (name, f"{name} = 99999\n{STUDENT}")
            for name in lab_file.Lab.__struct_fields__
            if name.endswith("_seconds") or name.startswith("restock_")
        ),
        ("api.order", f'{STUDENT}order = ""'),
        ("api.max_quantity", f"{STUDENT}max_quantity = 1"),
        ("api.first_order", f"{STUDENT}first_order = 2"),
        ("api.accepted", f'{STUDENT}accepted = ["data"]'),
        ("api.rejected", f'{STUDENT}rejected = ["Traceback"]'),
    ],
    ids=lambda value: value[:20],
)
def test_an_allowance_of_the_student_is_ignored_and_named(name, student):
    """The default applies where the rules are silent."""
    lab, ignored, _ = apply(student)
    assert (lab, [], []) == apply(STUDENT)
    assert ignored == [name]


def test_the_rules_win_and_other_formats_stay():
    """The student's own routes are listed for the grader."""
    rules = f'{RULES}stale_seconds = 2\nitems = ["Fox"]\n[api]\nbuy = "PUT /b"\nrejected = ["no"]'
    api = 'buy = "POST /easy"\norder = "GET /o/{number}"\nfirst_order = 1\nrejected = ["no"]'
    lab, ignored, to_review = apply(STUDENT + api, rules)
    assert (lab.stale_seconds, lab.items, lab.api.buy) == (2, ("Fox",), "PUT /b")
    assert (lab.api.order, lab.api.first_order) == ("GET /o/{number}", 1)
    assert (ignored, to_review) == (["items", "api.buy"], ["api.order", "api.first_order"])


def test_a_bookstore_keeps_its_phrases():
    """Its handout has no response format. A process beyond the rules is listed too."""
    rules = 'edition = "bookstore"\nlab = "replication"\nreplicas = {catalog = 1}'
    lab, _, to_review = apply(f'{STUDENT}rejected = ["sorry"]', rules)
    assert lab.api.rejected == ("sorry",)
    assert to_review[0] == "api.rejected" and "order" in to_review[1]


@pytest.mark.parametrize(
    ("student", "rules", "named"),
    [
        (STUDENT.partition("[[process]]")[0], RULES, "frontend"),
        (STUDENT.replace('role = "order"', 'role = "cache"', 1), RULES, "order"),
        (STUDENT.replace('role = "catalog"', 'role = "frontend"'), RULES, "catalog"),
        (STUDENT, RULES + "replicas = {order = 5}", "5"),
        (STUDENT, RULES.replace("toys", "bookstore"), "catalog"),
        (STUDENT.replace("127.0.0.1", "store.invalid"), RULES, "store.invalid"),
        (STUDENT.replace('# host = "127.0.0.2"', 'host = "a.invalid"'), RULES, "a.invalid"),
        (STUDENT.replace('# cwd = "."', 'cwd = ".."'), RULES, "cwd"),
        (STUDENT + 'fields = {name = "{item}", quantity = 1}', RULES, "{quantity}"),
        (STUDENT + 'buy = "POST /orders?{type}"', RULES, "{type}"),
        (STUDENT + 'fields = {a = "{item}{quantity}"}', RULES.replace("toys", "stocks"), "{type}"),
        ("api = 3", RULES, "api"),
    ],
    ids=lambda value: value[:12],
)
def test_a_file_that_omits_part_of_the_lab_is_refused(student, rules, named):
    """Reading it sends no request."""
    with pytest.raises(FileError) as refused:
        apply(student, rules)
    assert named in str(refused.value)


@pytest.mark.parametrize(
    ("rules", "named"),
    [
        ('edition = "toys"', "microservices"),
        ('lab = "replication"', "bookstore"),
        (RULES + "stale_second = 1", "stale_seconds"),
        (RULES + "stale_seconds = -1", "stale_seconds"),
        (RULES + 'setup = "make"', "setup"),
        (RULES + "replicas = 3", "replicas"),
        (RULES + "replicas = {orders = 3}", "orders"),
        (RULES + "replicas = {frontend = 0}", "replicas"),
        (RULES + 'api.lookup = "GET /"', "{item}"),
        (RULES + "oops\n", "line 3"),
    ],
)
def test_invalid_rules_start_nothing(rules, named, capsys):
    """No student is blamed."""
    Path("rules.toml").write_text(rules)
    assert main(["check-lab", "--rules", "rules.toml"]) == 2
    error = capsys.readouterr().err
    assert "rules.toml" in error and named in error
    assert not list(Path("output").rglob("*.*"))


def test_a_path_in_the_url_is_listed_for_the_grader():
    """It precedes every route, also those of the rules."""
    assert apply(STUDENT.replace(':8080"', ':8080/easy"'))[2] == ["url"]
