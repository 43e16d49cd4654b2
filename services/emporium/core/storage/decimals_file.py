"""The file in a replica's directory that records the decimal places of its prices.

The group's bootstrap entry cannot hold this setting: that entry never changes, and release 0.3.0
formed groups without the setting. That release ignores this file, so writing the file does not
require a higher feature level.
"""

from pathlib import Path
from typing import Final

from emporium.core.contracts.rules.price_decimals import MAX_DECIMALS
from emporium.core.ops.errors import JournalError, SettingsError
from emporium.core.ops.files import RESTORE, replace_file
from emporium.core.ops.paths import exists
from emporium.core.replication.membership.new_store import NEW_STORE

DECIMALS_FILE: Final = "price-decimals"


def stored_decimals(directory: Path) -> int | None:
    """Read the recorded number of decimal places; None if there is no file. Raises JournalError."""
    path = directory / DECIMALS_FILE
    try:
        text = path.read_text("utf-8", "replace").strip()
    except FileNotFoundError:
        return None
    except OSError as error:
        raise JournalError(f"cannot read {path}: {error}") from error
    if text not in map(str, range(MAX_DECIMALS + 1)):
        raise JournalError(f"{path} must hold a digit from 0 to {MAX_DECIMALS}, not {text[:20]!r}")
    return int(text)


def record_decimals(directory: Path, decimals: int) -> None:
    """Record the number of decimal places durably. Raises JournalError."""
    try:
        replace_file(directory / DECIMALS_FILE, f"{decimals}\n")
    except OSError as error:
        raise JournalError(f"cannot write {directory / DECIMALS_FILE}: {error}") from error


def keep_decimals(directory: Path, decimals: int, *, has_group: bool) -> None:
    """Check a starting replica's setting against the file, or record the setting.

    A replica with no group and no pending restore stores no prices yet, so its file is overwritten.
    If its peers reject it for having a different setting, an operator can therefore still correct
    that setting.
    Raises SettingsError and JournalError.
    """
    stored = stored_decimals(directory) if has_group or exists(directory / RESTORE) else None
    if stored is None:
        record_decimals(directory, decimals)
    elif stored != decimals:
        raise SettingsError(
            f"EMPORIUM_PRICE_DECIMALS is {decimals}, but the stored prices have {stored} decimal"
            f" places ({directory / DECIMALS_FILE}), and a change would alter every amount;"
            f" set it to {stored} (--price-decimals, or priceDecimals in the chart); {NEW_STORE}"
        )
