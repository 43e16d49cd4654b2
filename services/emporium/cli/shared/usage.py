"""Inspects parsers, and explains mistakes in a command line at any depth of subcommands."""

import argparse
import difflib
import re
import sys
from collections.abc import Iterable, Sequence
from itertools import takewhile
from typing import Any, NoReturn


def did_you_mean(word: str, known: list[str]) -> str:
    """Return "; did you mean X?" for the closest `known` word, or "" if none resembles `word`."""
    near = difflib.get_close_matches(word, known, n=1, cutoff=0.6)
    return f"; did you mean {near[0]}?" if near else ""


def arguments(parser: argparse.ArgumentParser) -> list[argparse.Action]:
    """The options and positional arguments of a parser."""
    return parser._actions  # noqa: SLF001 (argparse has no public way to list them)


def subcommands(parser: argparse.ArgumentParser) -> dict[str, argparse.ArgumentParser]:
    """The parsers directly below this parser, by name."""
    found = (each.choices for each in arguments(parser) if each.nargs == argparse.PARSER)
    return next((choices for choices in found if isinstance(choices, dict)), {})


class UsageParser(argparse.ArgumentParser):
    """Accepts `help COMMAND`, and prints each error with the usage of the subcommand concerned.
    Argparse suggests corrections for commands and choices, and this class does so for options."""

    _words: Sequence[str] = ()

    def parse_known_args(self, args: Iterable[str] | None = None, namespace: Any = None) -> Any:
        """Rewrite `help COMMAND` as `COMMAND --help`, and parse the arguments. Argparse also calls
        this on each subcommand's parser, with the words after the subcommand's name."""
        words = list(sys.argv[1:] if args is None else args)
        if words[:1] == ["help"] and subcommands(self):
            names = takewhile(lambda word: not word.startswith("-"), words)
            words = [*(name for name in names if name != "help"), "--help"]
        self._words = words
        return super().parse_known_args(words, namespace)

    def error(self, message: str) -> NoReturn:
        """Print the usage and the error; exit code 2."""
        below = subcommands(self)
        if below and self._words:
            # Argparse reports unrecognized arguments to the top-level parser. Pass the error down,
            # so that the subcommand's usage is printed.
            if self._words[0] in below:
                below[self._words[0]].error(message)
            if self._words[0].startswith("-"):
                message = self._option_before_command(self._words[0])
        elif ": expected " not in message and (option := self._unknown_option()):
            # Argparse would report the unknown option's value as an invalid positional argument.
            message = f"unrecognized option {option!r}{self._similar_option(option)}"
        elif message.startswith("argument --lines/-n"):
            message += "; for a namespace, write --namespace"
        elif surplus := re.match(r"unrecognized arguments: (\S+)", message):
            message += self._similar_option(surplus[1], cutoff=1)
        super().error(message)

    def _option_before_command(self, word: str) -> str:
        similar = self._similar_option(word, cutoff=0.75)
        advice = f"; options follow the command: {self.prog} COMMAND {word} ..."
        return f"expected a command, not {word!r}{similar or advice}"

    def _options(self) -> list[str]:
        return [option for each in arguments(self) for option in each.option_strings]

    def _unknown_option(self) -> str:
        """The first unknown option on the command line, or an empty string. Abbreviations and short
        options with an attached value, such as -n5, count as known."""
        for word in takewhile("--".__ne__, self._words):
            name = word.partition("=")[0]
            if re.fullmatch(r"--?[A-Za-z]\S*", name) and not any(
                option.startswith(name) or option == name[:2] for option in self._options()
            ):
                return name
        return ""

    def _similar_option(self, word: str, cutoff: float = 0.65) -> str:
        names = [option[2:] for option in self._options() if option.startswith("--")]
        near = difflib.get_close_matches(word.lstrip("-").lower(), names, n=1, cutoff=cutoff)
        return f"; did you mean --{near[0]}?" if near else ""
