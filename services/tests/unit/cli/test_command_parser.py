"""The command line helps: with suggestions, and with completion in a shell."""

from __future__ import annotations

import re
import subprocess

import pytest

from emporium.cli.main import build_parser, main


@pytest.mark.parametrize(
    ("words", "told"),
    [(["statsu"], "did you mean status?"), (["up", "--cache", "sever"], "did you mean server?")],
)
def test_a_mistyped_word_gets_a_suggestion(
    capsys: pytest.CaptureFixture[str], words: list[str], told: str
) -> None:
    """Commands and values alike."""
    with pytest.raises(SystemExit) as ended:
        build_parser().parse_args(words)
    assert ended.value.code == 2
    assert told in capsys.readouterr().err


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
