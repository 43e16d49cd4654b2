"""Errors that the CLI reports to the user, with a hint on how to fix them."""


class LocalError(Exception):
    """An error with a one-sentence message and an optional `hint`. The CLI prints both, and exits
    with `exit_code`."""

    exit_code = 1

    def __init__(self, message: str, hint: str = "") -> None:
        """`message` says what failed and where, such as in which file, port or replica. `hint`
        suggests a command or another remedy."""
        super().__init__(message)
        self.hint = hint


class NoStoreError(LocalError):
    """A data directory has no store, or its store does not run."""


class CommandLineError(LocalError):
    """The command line is wrong, or lacks a confirmation."""

    exit_code = 2
