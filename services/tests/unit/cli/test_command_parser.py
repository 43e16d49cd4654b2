"""The command line helps: with suggestions, and with completion in a shell."""

from __future__ import annotations

import argparse
import re
import subprocess
import sys

import pytest

from emporium.cli.commands import GROUPS, MODULE_OF
from emporium.cli.main import build_parser, main


@pytest.mark.parametrize(
    ("words", "near", "far"),
    [(["statsu"], "status", "backup"), (["up", "--cache", "sever"], "server", "frontend")],
)
def test_a_mistyped_word_gets_a_suggestion(
    capsys: pytest.CaptureFixture[str], words: list[str], near: str, far: str
) -> None:
    """Commands and values alike."""
    with pytest.raises(SystemExit) as ended:
        build_parser().parse_args(words)
    assert ended.value.code == 2
    error = capsys.readouterr().err.splitlines()[-1]
    assert near in error
    assert far not in error


def subcommands(parser):
    """The parsers directly below this one, by name."""
    found = [each for each in parser._actions if isinstance(each, argparse._SubParsersAction)]
    return found[0].choices if found else {}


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
    assert "emporium.cli.shop" in modules
    assert not modules & {"emporium.lab", "flask"}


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
