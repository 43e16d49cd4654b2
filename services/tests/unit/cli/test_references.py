"""The command reference omits repetitions, but no option."""

import argparse
import re

from emporium.cli.main import build_parser
from emporium.cli.shared.usage import arguments, subcommands
from emporium_tools import references


def commands_below(parser):
    """The parsers at every depth."""
    for each in subcommands(parser).values():
        yield each
        yield from commands_below(each)


def test_a_command_has_exactly_the_options_of_its_row():
    """A shared group stands for its options. Only settings are left to their own page."""
    lists, tables = references.commands()
    groups = dict(re.findall(r"- The (.*) are (.*)", lists))
    rows = dict(re.findall(r"(?m)^\| `(.*?)` \| (.*) \|$", "".join(tables.values())))
    for parser in commands_below(build_parser()):
        row = rows.get(parser.prog.removeprefix("emporium "), "")
        row += "".join(options for title, options in groups.items() if title in row)
        shown = [each for each in arguments(parser) if each.help != argparse.SUPPRESS]
        own = [each for each in shown if not each.dest.startswith("EMPORIUM_")]
        options = {name for each in own for name in each.option_strings if name[1] == "-"}
        assert set(re.findall(r"--[\w-]+", row)) == options - {"--help"}, parser.prog
