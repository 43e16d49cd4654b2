"""The progress on standard output: each step with its place in the run and its duration."""

import contextlib
import time
from collections.abc import Iterator
from dataclasses import dataclass, field


def report(text: str) -> None:
    """Print one line at once."""
    print(f"e2e: {text}", flush=True)


@dataclass(slots=True)
class Steps:
    """The finished steps of a run with their seconds, for the page.

    `plan` names the numbered steps in their order. Any other step is a part of the current one.
    """

    done: list[tuple[str, float]] = field(default_factory=list)
    plan: list[str] = field(default_factory=list)
    number: int = 0

    def reach(self, name: str) -> None:
        """Go to the next planned step of this name, if there is one."""
        if name in self.plan[self.number :]:
            self.number = self.plan.index(name, self.number) + 1

    def report(self, text: str) -> None:
        """Print one line with the number of the current step."""
        report(f"[{self.number}/{len(self.plan)}] {text}" if self.plan else text)

    @contextlib.contextmanager
    def step(self, name: str) -> Iterator[None]:
        """Report the start of a step, and its duration when it ends without an error."""
        self.reach(name)
        self.report(f"{name} ...")
        began = time.monotonic()
        yield
        seconds = time.monotonic() - began
        self.done.append((name, seconds))
        self.report(f"{name}: {seconds:.1f} s")
