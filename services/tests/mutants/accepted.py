"""The faults that no test has to see, from `accepted.txt`: a line with the fault's key, and below
it, indented, the reason. A key whose fault is gone is stale: its lines go, too."""

from pathlib import Path

FILE = Path(__file__).with_name("accepted.txt")


def read(path: Path = FILE) -> dict[str, str]:
    """Reasons by key. Raises ValueError for a key without a reason, or there twice."""
    reasons: dict[str, str] = {}
    key = ""
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        if line.startswith(" ") and key:
            reasons[key] = f"{reasons[key]} {line.strip()}".strip()
            continue
        if line in reasons:
            raise ValueError(f"{path.name}:{number}: there twice: {line}")
        key = line
        reasons[key] = ""
    for key, reason in reasons.items():
        if not reason:
            raise ValueError(f"{path.name}: no reason below {key}")
    return reasons


def stale(reasons: dict[str, str], package: str, present: set[str]) -> list[str]:
    """The package's accepted faults that its files don't have any more."""
    return [key for key in reasons if key.startswith(f"{package}/") and key not in present]
