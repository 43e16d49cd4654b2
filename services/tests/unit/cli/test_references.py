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


def test_a_command_names_each_option_or_a_section_that_has_it():
    """A link to a whole section promises no option that the command lacks."""
    index, groups = references.commands()
    _, *parts = re.split(r"(?m)^#+ (.*)\n", (index + "".join(groups.values())).lower())
    sections = dict(zip(parts[::2], parts[1::2], strict=True))
    for parser in commands_below(build_parser()):
        own = sections[parser.prog]
        shared = "".join(sections[title] for title in re.findall(r"all \[(.*?)\]", own))
        shown = [each for each in arguments(parser) if each.help != argparse.SUPPRESS]
        options = {name for each in shown for name in each.option_strings if name[1] == "-"}
        assert options - {"--help"} <= set(re.findall(r"--[\w-]+", own + shared)), parser.prog
        assert set(re.findall(r"--[\w-]+", shared)) <= options, parser.prog
