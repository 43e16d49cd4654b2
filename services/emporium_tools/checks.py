"""A list of checks that run one after the other, each named with its duration."""

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from emporium_tools.errors import ProgramError, ToolError

SHOWN_LINES: Final = 80
"""Lines of a failed check's output."""

Checks = Mapping[str, Callable[[], None]]


def run_checks(title: str, checks: Checks, names: Sequence[str]) -> int:
    """Run the checks, or those whose names begin with one of `names`. A check fails by raising
    ToolError. Returns 1 when one has failed, and 2 for an unknown name."""
    unknown = [name for name in names if not any(check.startswith(name) for check in checks)]
    if unknown:
        print(f"{title}: unknown check {', '.join(unknown)}; allowed: {', '.join(checks)}")
        return 2
    failed = []
    began = time.monotonic()
    for name, action in checks.items():
        if names and not name.startswith(tuple(names)):
            continue
        print(f"== {name}: {' '.join((action.__doc__ or '').split())}", flush=True)
        started = time.monotonic()
        try:
            action()
        except ToolError as failure:
            output = failure.output if isinstance(failure, ProgramError) else ""
            print("\n".join((output.strip() or str(failure)).splitlines()[-SHOWN_LINES:]))
            failed.append(name)
        verdict = "FAILED" if name in failed else "passed"
        print(f"   {verdict}, {time.monotonic() - started:.0f} s", flush=True)
    verdict = f"failed: {', '.join(failed)}" if failed else "all checks passed"
    print(f"{title}: {verdict}, {time.monotonic() - began:.0f} s")
    return 1 if failed else 0
