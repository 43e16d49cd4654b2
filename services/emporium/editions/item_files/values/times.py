"""Parses the start and end of a sale, as people and spreadsheets write times."""

import re
from contextlib import suppress
from datetime import date, datetime, time, timedelta, tzinfo
from typing import Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

_LOCAL: Final = re.compile(
    r"(?i)(\d{1,4})([-/.])(\d\d?)\2(\d{1,4})(?:(?:T|,? +)(\d\d?)(:\d\d(?::\d\d[.\d]*)?) ?([ap]m)?)?"
)
_NOON: Final = 12


def zone_of(name: str) -> tzinfo:
    """Parse an IANA name or an offset, such as +02:00 or UTC-05:00. Raises ValueError."""
    with suppress(ValueError):
        offset = name.upper().removeprefix("UTC") or "Z"
        return datetime.strptime(offset, "%z").tzinfo  # type: ignore[return-value]
    with suppress(ValueError, OSError, ZoneInfoNotFoundError):
        if name[0].isupper():  # "localtime" is the machine's own zone
            return ZoneInfo(name)
    raise ValueError(f"unknown time zone {name!r}; use a name such as Europe/Berlin, or +02:00")


def with_offset(text: str, zone: str, *, is_end: bool) -> str:
    """Convert a local time in `zone` to RFC 3339, and return any other text unchanged. A bare date
    means the start of that day, or its end if `is_end`. Raises ValueError."""
    if not (found := _LOCAL.fullmatch(text)):
        return text
    first, separator, second, third, hour, minutes, half = found.groups()
    day = _date(first, second, third, separator)
    if half and 1 <= int(hour) <= _NOON:
        hour, half = int(hour) % _NOON + _NOON * (half.lower() == "pm"), ""
    try:
        clock = time.fromisoformat(f"{int(hour):02}{minutes}{half or ''}") if minutes else time()
        local = datetime.combine(day, clock) + timedelta(days=is_end and not minutes)
    except ValueError, OverflowError:
        raise ValueError("is not a valid time") from None
    if not zone:
        raise ValueError("has no offset; --time-zone NAME names its zone, such as Europe/Berlin")
    moment = local.replace(tzinfo=zone_of(zone))
    if moment.utcoffset() != moment.replace(fold=1).utcoffset():
        raise ValueError(f"is skipped or repeated by daylight saving in {zone}; add its offset")
    return moment.isoformat()


def _date(first: str, second: str, third: str, separator: str) -> date:
    """Parse a date whose year comes first or last. With periods, the day precedes the month."""
    orders = [(first, second, third), (third, second, first)]
    if separator != ".":
        orders.append((third, first, second))
    dates = set()
    for year, month, day in orders:
        with suppress(ValueError):
            dates.add(date.fromisoformat(f"{year}-{month:0>2}-{day:0>2}"))
    if len(dates) != 1:
        cause = "is ambiguous" if dates else "is not a valid date"
        raise ValueError(f"{cause}; write the year first, as in 2030-05-04")
    return dates.pop()
