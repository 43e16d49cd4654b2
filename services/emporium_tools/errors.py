"""Errors with a remedy for the user."""


class ToolError(Exception):
    """An error that is printed in plain words, without a traceback."""

    def __init__(self, problem: str, remedy: str = "") -> None:
        """`remedy` has one step per line; empty when nothing helps."""
        super().__init__(problem, remedy)
        self.problem = problem
        self.remedy = remedy

    def __str__(self) -> str:
        """The problem, and the remedy on indented lines."""
        return "\n  ".join([self.problem, *self.remedy.splitlines()])


class DeadlineError(ToolError):
    """A condition didn't become true in time; the text names it and the actual state."""


class ProgramError(ToolError):
    """A program failed; `output` is what it printed."""

    def __init__(self, problem: str, output: str, remedy: str = "") -> None:
        """The problem names the command and has the last lines of the output."""
        super().__init__(problem, remedy)
        self.output = output
