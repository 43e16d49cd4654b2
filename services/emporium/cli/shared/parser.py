"""An argument parser that suggests corrections for mistyped choices."""

import argparse
import difflib
import re
from typing import NoReturn

_CHOICE = re.compile(r"invalid choice: '(?P<word>[^']*)'.* \(choose from (?P<known>.*)\)$")


def did_you_mean(word: str, known: list[str]) -> str:
    """Return "; did you mean X?" for the closest `known` word, or "" if none resembles `word`."""
    near = difflib.get_close_matches(word, known, n=1, cutoff=0.6)
    return f"; did you mean {near[0]}?" if near else ""


class CommandParser(argparse.ArgumentParser):
    """An `ArgumentParser` whose errors are short. Its subparsers are of the same class."""

    def error(self, message: str) -> NoReturn:
        """Print the usage and the error; exit code 2."""
        found = _CHOICE.search(message)
        if found is not None:
            known = re.findall(r"[^\s,']+", found["known"])
            suggestion = did_you_mean(found["word"], known)
            if suggestion:
                message = f"{message[: found.start()]}invalid choice: {found['word']!r}{suggestion}"
        super().error(message)
