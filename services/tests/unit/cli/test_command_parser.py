"""The command line helps: with suggestions, and with completion in a shell."""

import argparse
import contextlib
import re
import subprocess
import sys

import pytest

from emporium.cli.command_table import GROUPS, MODULE_OF
from emporium.cli.main import build_parser, main
from emporium.cli.shared.usage import subcommands


@pytest.mark.parametrize(
    ("line", "command", "advice"),
    [
        ("--verison", "", "--version?"),
        ("--data DIR status", "", "emporium COMMAND --data"),
        ("--json status", "", "emporium COMMAND --json"),
        ("up --editon shop", "up", "--edition?"),
        ("up --dial course -edition=shop", "up", "--edition?"),
        ("up faults", "up", "--faults?"),
        ("orders --custmer ann", "orders", "--customer?"),
        ("logs -n5 --folow", "logs", "--follow?"),
        ("restock 1 -5 surplus", "restock", "surplus"),
        ("edit-item 1 --title -x", "edit-item", "--title"),
        ("group --data DIR add catalog 3", "group", "emporium group COMMAND --data"),
        ("upgrade finalize --wiat 5", "upgrade finalize", "--wait?"),
    ],
)
def test_a_mistake_gets_advice_from_its_own_command(capsys, line, command, advice):
    """The error does not list every choice."""
    with pytest.raises(SystemExit, match="2"):
        build_parser(line.split()[0]).parse_args(line.split())
    reporter, _, error = capsys.readouterr().err.splitlines()[-1].partition(":")
    assert reporter == f"emporium {command}".strip()
    assert advice in error
    assert "frontend" not in error


@pytest.mark.parametrize(
    ("line", "meant"),
    [
        ("statsu", "status"),
        ("help statsu", "status"),
        ("up --cache sever", "server"),
        ("group remvoe catalog 2", "remove"),
    ],
)
def test_a_mistyped_command_or_choice_gets_a_suggestion(capsys, line, meant):
    """The error names it once more than the other choices."""
    with pytest.raises(SystemExit, match="2"):
        build_parser(line.split()[0]).parse_args(line.split())
    assert capsys.readouterr().err.splitlines()[-1].count(repr(meant)) == 2


@pytest.mark.parametrize(
    "line", ["help", "help help", "help up", "help group add", "group help add", "help backup --"]
)
def test_help_is_also_a_command(capsys, line):
    """It prints the same as --help."""
    printed = []
    for words in (line.split(), [*re.sub(r"help|--", "", line).split(), "--help"]):
        with pytest.raises(SystemExit, match="0"):
            build_parser(words[0]).parse_args(words)
        printed.append(capsys.readouterr().out)
    assert printed[0] == printed[1]


def test_windows_gets_the_client_and_one_line_from_the_command():
    """Windows lacks these modules."""
    program = (
        "import sys\n"
        "sys.modules.update(dict.fromkeys('fcntl grp pwd resource termios uvloop'.split()))\n"
        "from emporium import Client, __main__\n"
        "sys.platform = 'win32'\n"
        "sys.exit(__main__.main())"
    )
    command = [sys.executable, "-c", program, "--help"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    (line,) = done.stderr.splitlines()
    assert done.returncode == 1
    assert "WSL 2" in line


@pytest.mark.parametrize("line", ["evaluate", "sweep", "bench overload --plots output"])
def test_missing_matplotlib_is_reported_before_measuring(monkeypatch, capsys, line):
    """`make demo` does not install it."""
    monkeypatch.setitem(sys.modules, "matplotlib", None)
    module = f"emporium.cli.{MODULE_OF[line.split()[0]]}"
    monkeypatch.setattr(f"{module}.stop_signals_interrupt", lambda: pytest.fail("it measures"))
    assert main(line.split()) == 1
    assert "make venv" in capsys.readouterr().err


def gaps_in_help(parser):
    """The subcommands and arguments without help, and optional values without a stated default."""
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            described = {each.dest for each in action._choices_actions if each.help}
            yield from (f"{parser.prog} {name}" for name in action.choices.keys() - described)
            for below in action.choices.values():
                yield from gaps_in_help(below)
        elif action.help != argparse.SUPPRESS:
            meaning, _, default = (action.help or "").partition("default")
            optional = action.nargs == "*" or (action.nargs != 0 and not action.required)
            if not meaning.strip("( ") or (optional and not default):
                yield f"{parser.prog}: {action.dest}"


def test_every_command_is_listed_in_one_group():
    """A command appears in the overview only if it has a summary."""
    parser = build_parser()
    grouped = [name for group in GROUPS.values() for names in group.values() for name in names]
    assert sorted(grouped) == sorted(subcommands(parser))
    assert re.findall(r"(?m)^  (\w\S*) +\S", parser.format_help()) == grouped


@pytest.mark.parametrize("command", MODULE_OF)
def test_every_argument_has_help_with_its_default(command):
    """This includes nested commands such as `group add`."""
    assert list(gaps_in_help(subcommands(build_parser(command))[command])) == []


def test_a_shop_command_imports_neither_the_harness_nor_flask(tmp_path):
    """Only the module of the chosen command is loaded."""
    program = "import sys; from emporium.cli.main import main; main(); print(*sys.modules)"
    command = [sys.executable, "-c", program, "items", "--data", tmp_path]
    modules = set(subprocess.check_output(command, text=True).split())
    assert "emporium.cli.commands.shop.items" in modules
    assert not modules & {"emporium.lab", "flask"}


@pytest.mark.parametrize("line", ["", "--help", "help", "--version", "help items"])
def test_help_and_the_version_import_no_other_command(monkeypatch, capsys, line):
    """Importing all of them takes several times as long as most commands."""
    for name, module in MODULE_OF.items():
        if name not in line.split():
            monkeypatch.setitem(sys.modules, f"emporium.cli.{module}", None)
    with contextlib.suppress(SystemExit):
        main(line.split())
    assert ("emporium" if line == "--version" else "items") in capsys.readouterr().out


def test_bash_completes_commands_options_and_names(capsys: pytest.CaptureFixture[str]) -> None:
    """As the printed script says, in a real shell."""
    assert main(["completion", "bash"]) == 0
    script = capsys.readouterr().out
    for words, wanted in (("kil", "kill"), ("kill cat", "catalog-0"), ("status --w", "--watch")):
        line = f"emporium {words}".split()
        typed = f"COMP_WORDS=({' '.join(line)}); COMP_CWORD={len(line) - 1}; _emporium"
        shown = "printf '%s\\n' \"${COMPREPLY[@]}\""
        command = ["/bin/bash", "-c", f"{script}\n{typed}; {shown}"]
        done = subprocess.run(command, capture_output=True, text=True, check=True)
        found = done.stdout.split()
        assert wanted in found


def test_the_manual_page_has_the_help_of_every_command(capsys: pytest.CaptureFixture[str]) -> None:
    """None of its characters is an instruction for man."""
    assert main(["man"]) == 0
    page = capsys.readouterr().out
    commands = re.findall(r"(?m)^\.SS (\S+)\n\.nf\n((?:.*\n)*?)\.fi$", page)
    assert {"up", "kill", "man"} <= {name for name, _ in commands}
    for name, text in commands:
        assert not re.search(r"(?m)^[.']|(?<!\\)-", text)
        shown = text.replace(r"\&", "").replace(r"\-", "-").replace(r"\e", "\\")
        with pytest.raises(SystemExit):
            main([name, "--help"])
        assert capsys.readouterr().out == shown
