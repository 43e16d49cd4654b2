"""Defines `Setting`, and the value types (`Kind`) that parse and validate settings."""

import ipaddress
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Literal

from emporium.core.ops.files import PATH_BYTES, fits
from emporium.core.ops.text_files import NOT_UNICODE, decoded, is_garbled

PREFIX: Final = "EMPORIUM_"
LAST_PORT: Final = 65_535
SECRET_LENGTH: Final = 16  # the minimum in characters, so that a secret cannot be guessed


@dataclass(frozen=True, slots=True)
class Address:
    """A host and port, printed as host:port."""

    host: str
    port: int

    @property
    def is_dns_name(self) -> bool:
        """Whether the host is a name whose IP address can change."""
        try:
            ipaddress.ip_address(self.host)
        except ValueError:
            return self.host != "localhost"
        return False

    def shifted(self, offset: int) -> Address:
        """The same host, with `offset` added to the port."""
        return Address(self.host, self.port + offset)

    def __str__(self) -> str:
        """host:port, with an IPv6 host in brackets."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def default_port(role: str, replica: int) -> int:
    """The default public port of a process."""
    first, step = {
        "frontend": (8000, 10),
        "catalog": (8001, 1),
        "order": (8011, 1),
        "cache": (8031, 1),
        "client": (8041, 1),
    }[role]
    return first + step * replica


def default_addresses(role: str, count: int) -> tuple[Address, ...]:
    """Return the default public addresses of `count` processes of `role`, on loopback."""
    return tuple(Address("127.0.0.1", default_port(role, replica)) for replica in range(count))


@dataclass(frozen=True, slots=True)
class Kind[T]:
    """A value type. `parse` raises for an invalid string, and `allowed` describes the valid
    values."""

    parse: Callable[[str], T]
    allowed: str
    metavar: str = "VALUE"  # the placeholder in command-line help


def whole(low: int, high: int) -> Kind[int]:
    """Return a value type that accepts an integer from `low` to `high`."""
    form = r"-?[0-9]{1,15}" if low < 0 else r"[0-9]{1,15}"

    def parse(text: str) -> int:
        if not re.fullmatch(form, text) or not low <= int(text) <= high:
            raise ValueError(text)
        return int(text)

    return Kind(parse, f"an integer from {low} to {high}", "N")


def choice(*words: str) -> Kind[str]:
    """Return a value type that accepts any one of `words`."""

    def parse(text: str) -> str:
        if text not in words:
            raise ValueError(text)
        return text

    return Kind(parse, " or ".join(words), "{" + ",".join(words) + "}")


def _parse_flag(text: str) -> bool:
    """Parse a boolean, written as true or false, 1 or 0, or yes or no."""
    return {"true": True, "1": True, "yes": True, "false": False, "0": False, "no": False}[
        text.lower()
    ]


def _parse_ordinal(text: str) -> int:
    """Parse a process id from a number, or from a pod name that ends in it, such as catalog-2."""
    match = re.fullmatch(r"(?:[a-z0-9][a-z0-9.-]*-)?([0-9]{1,4})", text)
    if match is None:
        raise ValueError(text)
    return int(match.group(1))


def file(allowed: str) -> Kind[str]:
    """Return a value type that accepts the path of an existing file, or an empty string."""

    def parse(text: str) -> str:
        if text and not Path(text).is_file():
            raise ValueError(text)
        return text

    return Kind(parse, allowed, "FILE")


def uncommented_lines(path: str | Path, content: bytes = b"") -> list[str]:
    """The lines of a token or secret file, without blank lines and `#` comments. If `content` is
    given, the file is not read. Raises OSError and UnicodeError."""
    # Only the secrets must be Unicode: a comment in another encoding must not stop a store.
    text = decoded(content or Path(path).read_bytes(), errors="replace")
    lines = []
    # If a token rotation has prepended a line, the file's byte order mark is now on line 2.
    for number, line in enumerate(map(str.strip, text.replace("\n\ufeff", "\n").splitlines()), 1):
        if line and not _is_comment(line):
            if is_garbled(line):
                raise UnicodeError(f"line {number}: {NOT_UNICODE}")
            lines.append(line)
    return lines


def is_long_word(line: str) -> bool:
    """Whether a line has the form of a generated secret."""
    return len(line) >= SECRET_LENGTH and len(line.split()) == 1 and any(map(str.isalnum, line))


def _is_comment(line: str) -> bool:
    return line.startswith("#") and not is_long_word(line)  # a password may start with # too


def secret_lines(most: int) -> Kind[tuple[str, ...]]:
    """Return a value type that takes a path, and reads 1 to `most` secrets from that file. An empty
    path yields no secrets."""

    def parse(path: str) -> tuple[str, ...]:
        """Read the file's secrets. Raises ValueError (including UnicodeError) and OSError."""
        if not path:
            return ()
        lines = tuple(uncommented_lines(path))
        if not 1 <= len(lines) <= most or any(len(line) < SECRET_LENGTH for line in lines):
            raise ValueError(path)
        return lines

    count = "one line" if most == 1 else f"1 to {most} lines"
    allowed = f"a readable file with {count} of at least {SECRET_LENGTH} characters"
    return Kind(parse, allowed, "FILE")


def _parse_data_dir(text: str) -> str:
    """Accept a data directory only if the journal's path in it is short enough for SQLite."""
    if not text or not fits(Path(text)):
        raise ValueError(text)
    return text


def _name(form: str, allowed: str) -> Kind[str]:
    """Return a value type that accepts strings that match the regular expression `form`."""

    def parse(text: str) -> str:
        if not re.fullmatch(form, text):
            raise ValueError(text)
        return text

    return Kind(parse, allowed)


def _parse_host(text: str) -> str:
    """Parse a host name or IP address. An IPv6 address loses its brackets and is shortened."""
    if text.startswith("[") and text.endswith("]"):
        return str(ipaddress.IPv6Address(text[1:-1]))
    return str(ipaddress.IPv6Address(text)) if ":" in text else text


def _parse_address(text: str) -> Address:
    """Parse host:port, where an IPv6 host must be in brackets."""
    match = re.fullmatch(r"(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+):([0-9]{1,5})", text)
    if match is None or not 1 <= int(match.group(2)) <= LAST_PORT:
        raise ValueError(text)
    return Address(_parse_host(match.group(1)), int(match.group(2)))


def _parse_addresses(text: str) -> tuple[Address, ...]:
    """Parse comma-separated addresses, rejecting duplicates."""
    addresses = tuple(_parse_address(part.strip()) for part in text.split(","))
    if len(set(addresses)) != len(addresses):
        raise ValueError(text)
    return addresses


def _parse_failing_store(text: str) -> tuple[int, ...]:
    """Parse order-ID@order=NUMBER into (replica, order number), and an empty string into ()."""
    match = re.fullmatch(r"order-([0-9]{1,4})@order=([1-9][0-9]{0,11})", text)
    if text and match is None:
        raise ValueError(text)
    return tuple(map(int, match.groups())) if match else ()


def _parse_host_names(text: str) -> tuple[str, ...]:
    """Parse comma-separated host names or IP addresses, which must have no ports."""
    names = tuple(part.strip().lower().rstrip(".") for part in text.split(",")) if text else ()
    if not all(re.fullmatch(r"[a-z0-9._-]{1,253}|\[[0-9a-f:.]+\]", name) for name in names):
        raise ValueError(text)
    return names


HOST: Final = Kind(_parse_host, "a host name or an IP address, without a port", "HOST")
HOST_NAMES: Final = Kind(
    _parse_host_names, "comma-separated host names without scheme or port", "NAMES"
)
TEXT: Final = Kind(str, "any string")
CURRENCY: Final = _name(r"[^\s\x00-\x1f]{0,4}", "at most four characters, such as $ or CHF")
FLAG: Final = Kind(_parse_flag, "true or false", "{true,false}")
MODULE: Final = _name(r"[a-z][a-z0-9_]{0,62}", "an edition name, such as bookstore")
WORD: Final = _name(r"[a-z0-9]{1,20}", "up to 20 lowercase letters and digits")
ORDINAL: Final = Kind(
    _parse_ordinal, "an integer from 0 to 9999, or a pod name that ends in one", "ID"
)
ADDRESSES: Final = Kind(
    _parse_addresses, "distinct comma-separated host:port pairs, in ID order", "ADDRESSES"
)
SUPERVISOR: Final[Kind[tuple[Address, ...]]] = Kind(
    lambda text: (_parse_address(text),) if text else (), "host:port", "HOST:PORT"
)
PORT: Final = whole(1, LAST_PORT)
OFFSET: Final = whole(1, 50_000)
TIME: Final = whole(1, 3_600_000)
COUNT: Final = whole(1, 10_000_000)
FAILING_STORE: Final = Kind(
    _parse_failing_store, "order-ID@order=NUMBER, such as order-2@order=5", "order-ID@order=N"
)
TLS_FILE: Final = file("an existing file (TLS requires a certificate, a key and a CA file)")
DATA_DIR: Final = Kind(
    _parse_data_dir, f"a directory whose file paths fit in {PATH_BYTES} bytes", "DIR"
)


@dataclass(frozen=True, slots=True)
class Setting[T]:
    """The definition of one setting. If it is unset, `derived` computes its value from the earlier
    fields. Without `derived`, the string `default` is parsed instead.

    `scope` says how `emporium up` treats the setting:

        store     taken from its option, environment variable or last run; included in backups
        machine   like `store`, but not included in backups
        data      fixed when the store is created
        run       taken from its option, and not saved for the next run
        launcher  set by `up` itself, or irrelevant to a store that runs on one machine
    """

    kind: Kind[T]
    default: str
    meaning: str
    derived: Callable[[Mapping[str, Any]], T] | None = None
    name: str = ""
    default_text: str = ""
    scope: Literal["store", "machine", "data", "run", "launcher"] = "store"

    @property
    def shown_default(self) -> str:
        """The default as command-line help describes it."""
        return self.default_text or self.default or "none"

    @property
    def variable(self) -> str:
        """The name of this setting's environment variable."""
        return PREFIX + self.name


# --- defaults that follow from other settings ---


def own_host(values: Mapping[str, Any]) -> str:
    """The default listen address: ::1 if that is this process's host in its role's address list,
    and otherwise 127.0.0.1."""
    listed, replica = values.get(values["role"], ()), values["replica"]
    return "::1" if replica < len(listed) and listed[replica].host == "::1" else "127.0.0.1"


def own_port(values: Mapping[str, Any]) -> int:
    """This process's port in its role's address list, or else its default port."""
    role, replica = values["role"], values["replica"]
    listed = values.get(role, ())
    return listed[replica].port if replica < len(listed) else default_port(role, replica)


def common_mode(values: Mapping[str, Any]) -> str:
    """The default election mode of a group, which is the `mode` setting for both groups."""
    return str(values["mode"])
