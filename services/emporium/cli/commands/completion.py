"""`completion`: a script that lets a shell complete commands, options and the names of
processes."""

import argparse
import shlex

from emporium.cli.shared import usage
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.local.layout import DEFAULT_COUNTS

SHELLS = ("bash", "zsh")
_BASH = """\
_emporium() {{
  local word="${{COMP_WORDS[COMP_CWORD]}}" words
  if [ "$COMP_CWORD" -eq 1 ]; then words={commands}
  else case "${{COMP_WORDS[1]}}" in
{cases}
  esac; fi
  COMPREPLY=($(compgen -W "$words" -- "$word"))
}}
complete -o default -F _emporium emporium
"""
NAMES = [f"{role}-{each}" for role, count in DEFAULT_COUNTS.items() for each in range(count)]


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "completion",
        description="Print a shell completion script. Load it with `source <(emporium completion"
        " bash)` or `source <(emporium completion zsh)`.",
    )
    parser.add_argument("shell", choices=SHELLS, help="shell to generate the script for")
    parser.set_defaults(run=lambda arguments, console: _print(arguments, console, commands))


def _print(arguments: argparse.Namespace, console: Console, commands: Commands) -> int:
    """Print the script for the shell."""
    if arguments.shell == "zsh":
        console.line("autoload -U +X bashcompinit && bashcompinit")
    console.line(script(commands.choices).rstrip())
    return 0


def script(parsers: dict[str, argparse.ArgumentParser]) -> str:
    """The completion script for bash, which also works in zsh."""
    cases = "\n".join(
        f"    {name}) words={shlex.quote(' '.join(_words(parser)))} ;;"
        for name, parser in parsers.items()
    )
    return _BASH.format(commands=shlex.quote(" ".join(parsers)), cases=cases)


def _words(parser: argparse.ArgumentParser) -> list[str]:
    """The words to complete for a command: its options, its choices and any process names."""
    found: list[str] = []
    for action in usage.arguments(parser):
        found += [option for option in action.option_strings if option.startswith("--")]
        if not action.option_strings and action.choices:
            found += map(str, action.choices)
        if not action.option_strings and action.metavar == "ROLE-ID":
            found += NAMES
    return found
