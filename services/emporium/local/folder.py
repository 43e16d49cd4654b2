"""The data directory of a local store: its layout, permissions and metadata files.

    store.json        the store's edition and numbers of replicas; stays after `down`
    formed            marks that the catalog has run, so it must not return to the initial stock
    restoring         `restore` or `group force-new` has not finished replacing the journals
    archive-result    the archive's state when the store stopped, which `down` prints
    settings.json     the options that `up` remembers
    run.json          the run file: settings and processes of the store while it runs
    run.lock          locked while a command changes the run file
    events            kills, pauses and starts since the store was started, a line each
    operator-token    bearer token of the operator routes, mode 0600
    manage-token      bearer token that edits items and orders, mode 0600
    sell-token        bearer token that places, confirms and cancels orders, mode 0600
    read-token        bearer token that reads orders and the event feed, mode 0600
    tokens            hashes of the named tokens
    https.crt, .key   optional certificate and key, which enable HTTPS
    secret            the secret that the roles share on the internal port, mode 0600
    items             the initial items, if they differ from the edition's defaults
    replicas/NAME/    journal and durability marker of catalog-0, order-2 …; or NOT_PULLED
    logs/NAME.log     standard output and error of a process
    output/           the activity logs: each role's operations, in the course designs' format

The default for `--data` is `emporium` in `$XDG_STATE_HOME`, or in `~/.local/state` if it is unset.
That location belongs to the user and survives a reboot, on both Linux and macOS.
"""

import contextlib
import fcntl
import json
import os
import secrets
import shlex
import shutil
import stat
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from emporium.core.contracts.health.commands import FORCE_NEW
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.price_decimals import decimals_in
from emporium.core.migrations import store_files
from emporium.core.ops.config.setting_kinds import secret_lines
from emporium.core.ops.config.store_variable import STORE_VARIABLE
from emporium.core.ops.config.token_files import MAX_TOKENS, read_tokens
from emporium.core.ops.files import PATH_BYTES, fits, replace_file
from emporium.core.ops.paths import exists
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.layout import GROUP_SIZES
from emporium.local.private_format import PRIVATE_FORMAT

FOLDERS = ("logs", "output", "replicas")
NOT_PULLED = "NOT_PULLED"
"""A marker file that takes the place of a journal that could not be copied from a Kubernetes pod.
The pod's volume may still hold the journal, so recovery must not treat the journal as lost."""
FORCED_ROLE = "force_new"
"""The JSON key in the file `restoring` that names the group (catalog or order) that an unfinished
`emporium group force-new` was replacing."""
FORMAT = 2
"""Version of store.json and run.json."""
REMOVE_HINT = "stop all processes of the store, then delete the file"
_OTHER_DIRECTORY = "choose another directory with --data DIR"
FIRST_PID, LAST_PID = 2, 2**31 - 1
FILES = (
    "store.json",
    "run.json",
    "run.lock",
    "events",
    "operator-token",
    "manage-token",
    "sell-token",
    "read-token",
    "tokens",
    "https.crt",
    "https.key",
    "https-ca.crt",
    "secret",
    "items",
    "settings.json",
)
MARKERS = ("formed", "restoring", "archive-result")
FOREIGN_SHOWN = 3
LONGEST_NAME = "catalog-0"  # the longest replica name, for the path length check


def default_root() -> Path:
    """The default data directory. Raises LocalError if the user has no home directory."""
    state = Path(os.environ.get("XDG_STATE_HOME", ""))
    base = state if state.is_absolute() else _home() / ".local" / "state"
    return base / "emporium"


def _home() -> Path:
    try:
        return Path.home().absolute()
    except RuntimeError:  # HOME isn't set, and the user isn't in passwd
        raise LocalError(
            f"cannot find the home directory of user ID {os.getuid()}",
            "pass --data DIR, or set HOME or XDG_STATE_HOME",
        ) from None


@dataclass(frozen=True, slots=True)
class StoreFolder:
    """A store's data directory and the paths of its files."""

    root: Path

    @staticmethod
    def at(path: str | os.PathLike[str] | None) -> StoreFolder:
        """The directory given with `--data`, or the default directory. Raises LocalError."""
        if not path:
            return StoreFolder(default_root())
        try:
            return StoreFolder(Path(path).expanduser().absolute())
        except RuntimeError:
            raise LocalError(f"cannot find the home directory for {str(path)!r}") from None

    @property
    def store_file(self) -> Path:
        """The file that records the store's edition and replica counts."""
        return self.root / "store.json"

    @property
    def settings_file(self) -> Path:
        """The file in which `emporium up` saves its options for later starts."""
        return self.root / "settings.json"

    @property
    def formed_file(self) -> Path:
        """A marker file that exists once the catalog group has formed and become ready."""
        return self.root / "formed"

    @property
    def restoring_file(self) -> Path:
        """A marker file that exists while a `restore` or `group force-new` is unfinished."""
        return self.root / "restoring"

    @property
    def archive_result_file(self) -> Path:
        """The file that records the archive's state when the store stopped."""
        return self.root / "archive-result"

    @property
    def run_file(self) -> Path:
        """The file that lists the running store's processes and their settings."""
        return self.root / "run.json"

    @property
    def events_file(self) -> Path:
        """The log of process kills, pauses and starts since the store was started."""
        return self.root / "events"

    @property
    def token_file(self) -> Path:
        """The file with the operator's bearer token."""
        return self.root / "operator-token"

    @property
    def sell_token_file(self) -> Path:
        """The file with the bearer token of a shop's backend."""
        return self.root / "sell-token"

    @property
    def read_token_file(self) -> Path:
        """The file with the bearer token of feed consumers and reports."""
        return self.root / "read-token"

    @property
    def token_files(self) -> dict[str, Path]:
        """The token files by privilege level, most privileged first."""
        return {
            "operator": self.token_file,
            "manage": self.root / "manage-token",
            "sell": self.sell_token_file,
            "read": self.read_token_file,
        }

    @property
    def secret_file(self) -> Path:
        """The file with the secret that authenticates the processes on their internal ports."""
        return self.root / "secret"

    @property
    def items_file(self) -> Path:
        """The file with the initial items, if they differ from the edition's defaults."""
        return self.root / "items"

    @property
    def output(self) -> Path:
        """The directory of the activity logs."""
        return self.root / "output"

    def replica(self, name: str) -> Path:
        """The directory of one replica's journal."""
        return self.root / "replicas" / name

    def removed(self, role: str, replicas: int) -> list[Path]:
        """The leftover directories of replicas whose ids are outside a group of size `replicas`."""
        folders = [self.replica(f"{role}-{number}") for number in range(replicas, GROUP_SIZES[-1])]
        return [folder for folder in folders if folder.is_dir()]

    def log(self, name: str) -> Path:
        """The file with the standard output and error of the process `name`."""
        return self.root / "logs" / f"{name}.log"

    def was_used(self) -> bool:
        """Whether the directory shows that it has had a store or an unfinished restore."""
        return exists(self.store_file) or any(exists(self.root / name) for name in MARKERS)

    def start_hint(self) -> str:
        """How to start the store. Without replica data, a bare `up` would create another store."""
        if any(each.name != "lock" for each in self.root.glob("replicas/*/*")):
            return f"start it with {self.command('up')}, or pass --data DIR"
        return (
            "pass --data DIR, or run the `up` command with which the store was started, with all"
            " its options; for a new store, see `emporium up --help`"
        )

    def command(self, words: str) -> str:
        """Format `emporium WORDS` for a hint, adding `--data` if this directory requires it."""
        return f"`emporium {words}{self._option()}`"

    def _option(self) -> str:
        try:
            if self.root == default_root() and not os.environ.get(STORE_VARIABLE):
                return ""
        except LocalError:  # the user has no home directory
            pass
        return f" --data {shlex.quote(str(self.root))}"

    def check(self) -> None:
        """Raise LocalError if the path cannot be a data directory: it is too long, unreadable or
        not a directory, or one of its entries has the wrong file type."""
        found = self._mode(self.root, stat.S_ISDIR, "a directory")
        if not fits(self.replica(LONGEST_NAME)):
            raise self._unusable(f"is too long: paths in it are limited to {PATH_BYTES} bytes")
        if found is None:
            return
        if not os.access(self.root, os.R_OK | os.X_OK):
            raise self._unusable(f"is not readable by user ID {os.geteuid()}{self._owner()}")
        for name in FILES:
            self._mode(self.root / name, stat.S_ISREG, "a file")
        for name in FOLDERS:
            self._mode(self.root / name, stat.S_ISDIR, "a directory")

    def _mode(self, path: Path, expected: Callable[[int], bool], kind: str) -> int | None:
        """The path's `st_mode`, or None if it does not exist. Raises LocalError if it is
        inaccessible or not of the `expected` type."""
        try:
            mode = path.stat().st_mode
        except FileNotFoundError:
            if path.is_symlink():
                raise self._unusable("is a broken symbolic link", path) from None
            return None
        except OSError as error:
            raise self._unusable(f"cannot be used: {error.strerror}", path) from None
        if not expected(mode):
            raise self._unusable(f"is not {kind}", path)
        return mode

    def _unusable(self, why: str, path: Path | None = None) -> LocalError:
        what = f"the data directory {self.root}" if path in (None, self.root) else path
        return LocalError(f"{what} {why}", _OTHER_DIRECTORY)

    def _owner(self) -> str:
        owner = self.root.stat().st_uid
        return "" if owner == os.geteuid() else f"; it belongs to user ID {owner}"

    def _check_usable(self) -> None:
        """Raise LocalError if the directory belongs to another user, is read-only, or contains
        unrelated files instead of a store."""
        self.check()
        if not exists(self.root):
            return
        if self._owner():
            raise LocalError(
                f"the data directory {self.root} is not owned by user ID {os.geteuid()}"
                f"{self._owner()}",
                f"run the command as that user, or {_OTHER_DIRECTORY}",
            )
        if not os.access(self.root, os.W_OK):
            read_only = os.statvfs(self.root).f_flag & os.ST_RDONLY
            cause = "read-only file system" if read_only else "permission denied"
            raise self._unusable(f"is not writable: {cause}")
        known = {*FILES, *MARKERS, *FOLDERS, "lost+found"}
        foreign = sorted(
            each.name
            for each in self.root.iterdir()
            if each.name not in known and not each.name.startswith(".")
        )
        if foreign and not exists(self.store_file):
            some = ", ".join(foreign[:FOREIGN_SHOWN]) + (", …" if foreign[FOREIGN_SHOWN:] else "")
            raise self._unusable(f"is neither empty nor a store: it contains {some}")

    def make(self) -> None:
        """Create the directory if necessary, and restrict it to its owner, because it contains the
        tokens. Raises LocalError."""
        self._check_usable()
        try:
            self.root.mkdir(parents=True, exist_ok=True, mode=0o700)
            self._make_private()
            for part in FOLDERS:
                (self.root / part).mkdir(exist_ok=True, mode=0o700)
        except OSError as error:
            raise LocalError(
                f"cannot create the data directory {self.root}: {error.strerror}"
            ) from None

    def _make_private(self) -> None:
        """Remove the permissions of other users. Raises LocalError if the directory is accessible
        to them and contains unrelated subdirectories."""
        if stat.S_IMODE(self.root.stat().st_mode) & 0o077:
            others = [each.name for each in self.root.iterdir() if each.is_dir()]
            foreign = sorted({*others} - {*FOLDERS, "lost+found"})  # mkfs creates lost+found
            if foreign:
                raise LocalError(
                    f"{self.root} is accessible to other users and contains the unrelated"
                    f" directory {foreign[0]}",
                    _OTHER_DIRECTORY,
                )
            self.root.chmod(0o700)
        for path in (*self.token_files.values(), self.secret_file, self.run_file, self.store_file):
            if exists(path):
                path.chmod(0o600)

    @contextmanager
    def removed_on_failure(self, keep: Callable[[], bool]) -> Iterator[None]:
        """If the block fails, delete the directory if it was new, or empty it if it was empty
        before. Nothing is removed if `keep()` returns True."""
        missing = [path for path in (self.root, *self.root.parents) if not exists(path)]
        fresh = bool(missing) or not any(self.root.iterdir())
        try:
            yield
        except BaseException:
            if fresh and self.root.is_dir() and not keep():
                self._remove(missing)
            raise

    def _remove(self, made: list[Path]) -> None:
        """Delete the directory's contents, and then the newly created directories in `made`."""
        for each in self.root.iterdir():
            if each.is_dir() and not each.is_symlink():
                shutil.rmtree(each)
            else:
                each.unlink()
        for path in made:
            with contextlib.suppress(OSError):  # another program has put a file into it
                path.rmdir()

    def make_secrets(self) -> None:
        """Generate the tokens and the secret, unless they exist."""
        _write_if_missing(self.token_file, secrets.token_urlsafe(32))
        _write_if_missing(self.secret_file, secrets.token_hex(32))
        self.make_scoped_tokens()

    def make_scoped_tokens(self) -> None:
        """Create the manage, sell and read tokens if they are missing, and validate all tokens.
        Raises LocalError."""
        for path in (self.token_files["manage"], self.sell_token_file, self.read_token_file):
            _write_if_missing(path, secrets.token_urlsafe(32))
        kind, seen = secret_lines(MAX_TOKENS), dict[str, Path]()
        for path in filter(Path.exists, self.token_files.values()):
            hint = f"delete {path.name} to have a new token generated"
            try:
                tokens = kind.parse(str(path))
            except ValueError, OSError:
                raise LocalError(f"{path} must be {kind.allowed}", hint) from None
            for token in tokens:
                if (first := seen.setdefault(token, path)) != path:
                    raise LocalError(f"{path} must differ from {first.name}", hint)

    def token(self) -> str:
        """The operator token to send, or an empty string if it is missing or unreadable."""
        try:
            return "".join(read_tokens(self.token_file)[-1:])
        except OSError, UnicodeError:
            return ""

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Lock the run file, so that no two commands start the same replica. Raises LocalError."""
        path = self.root / "run.lock"
        try:
            lock = path.open("a", encoding="utf-8")
        except FileNotFoundError:
            raise LocalError(f"the data directory {self.root} was moved or deleted") from None
        except OSError as error:
            raise LocalError(f"cannot open {path}: {error.strerror}") from None
        with lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield


def _write_if_missing(path: Path, text: str) -> None:
    """Write a token or secret to `path` unless the file exists. An empty file counts as missing: a
    full disk may leave one, and an empty secret protects nothing."""
    if not exists(path) or not path.stat().st_size:
        write_private(path, text + "\n")


def write_private(path: Path, text: str) -> None:
    """Atomically replace `path` with a file that only its owner can read. On failure, raises
    LocalError and leaves the old file in place. Root leaves another user's file to that user."""
    try:
        is_foreign = not os.geteuid() and exists(path) and path.stat().st_uid
        replace_file(path, text, path.stat() if is_foreign else None)
    except OSError as error:
        raise LocalError(f"cannot write {path}: {error.strerror}") from None


def write_json(path: Path, content: dict[str, Any]) -> None:
    """Write a JSON object and the format version with `write_private`. Raises LocalError."""
    write_private(path, json.dumps({"format": FORMAT, **content}, indent=1) + "\n")


def read_json(path: Path) -> dict[str, Any] | None:
    """Read a JSON object and check its format version. Returns None if the file does not exist.
    Raises LocalError."""
    try:
        content = json.loads(path.read_text("utf-8"))
    except FileNotFoundError:
        return None
    except OSError as error:
        raise LocalError(f"cannot read {path}: {error.strerror}") from None
    except ValueError, RecursionError:
        raise LocalError(f"{path} is corrupt: invalid JSON", REMOVE_HINT) from None
    if not isinstance(content, dict):
        raise LocalError(f"{path} is corrupt: expected a JSON object", REMOVE_HINT)
    if content.get("format") not in (store_files.FORMAT, FORMAT, PRIVATE_FORMAT):
        raise LocalError(
            f"{path} was written by another version of Emporium: found format"
            f" {str(content.get('format'))[:40]}, expected {store_files.FORMAT} or {FORMAT}",
            f"use the version that started the store, or {_OTHER_DIRECTORY}",
        )
    return content


def read_run_file(path: Path) -> dict[str, Any] | None:
    """Read and validate the run file. Returns None if it does not exist, or if it was copied from
    another directory and so lists another store's processes. Raises LocalError."""
    content = read_json(path)
    if content is None:
        return None
    content = store_files.convert_run_file(content)
    entries = content.get("processes")
    valid = isinstance(content.get("plan"), dict) and isinstance(entries, dict)
    command = content.get("command")
    valid = valid and isinstance(command, list) and all(isinstance(word, str) for word in command)
    killed = content.get("killed")
    valid = valid and isinstance(killed, list) and all(isinstance(name, str) for name in killed)
    supervisor = content.get("supervisor")
    keys = [*(entries.values() if isinstance(entries, dict) else ()), *filter(None, [supervisor])]
    if not valid or not all(_is_key(each) for each in keys):
        raise LocalError(f"{path} is corrupt: missing or invalid fields", REMOVE_HINT)
    return None if _is_copied(content, path) else content


def directory_identity(root: Path) -> dict[str, str]:
    """The path and inode of a data directory, as recorded in its run file. If both differ from the
    recorded values, the run file was copied from another directory."""
    identity = {"path": os.path.realpath(root)}
    with contextlib.suppress(OSError):  # the directory may have been deleted
        found = root.stat()
        identity["inode"] = f"{found.st_dev}:{found.st_ino}"
    return identity


def _is_copied(content: dict[str, Any], path: Path) -> bool:
    if isinstance(recorded := content.get("directory"), dict):
        return all(recorded.get(key) != own for key, own in directory_identity(path.parent).items())
    # The run file of an earlier release has no "directory". A store's processes run in its data
    # directory, so the file is a copy if they run in another directory that also has a run file.
    for process in content["processes"].values():
        key = processes.ProcessKey(process["pid"], process["started"])
        with contextlib.suppress(OSError):
            if directory := processes.working_directory(key):
                return exists(directory / path.name) and not directory.samefile(path.parent)
    return False


def _is_key(entry: object) -> bool:
    """Whether an entry is a valid `ProcessKey`. Pids below 2 are invalid, because a signal to them
    would reach unrelated processes."""
    if not isinstance(entry, dict) or not isinstance(entry.get("started"), str):
        return False
    pid = entry.get("pid")
    return isinstance(pid, int) and FIRST_PID <= pid <= LAST_PID


def _replica_files(folder: StoreFolder) -> set[str]:
    """The file names in the replicas' directories. Raises LocalError if no file is found and a
    directory is unreadable, so that an unreadable store is not mistaken for an empty one."""
    replicas = folder.root / "replicas"
    try:
        return {each.name for each in replicas.glob("*/*")} or {
            each.name for path in replicas.iterdir() if path.is_dir() for each in path.iterdir()
        }
    except FileNotFoundError, NotADirectoryError:
        return set()
    except OSError as error:
        raise LocalError(f"cannot read {error.filename}: {error.strerror}") from None


def forced_role(folder: StoreFolder) -> str:
    """Return the role whose group an unfinished `group force-new` was replacing, or an empty
    string."""
    try:
        role = (read_json(folder.restoring_file) or {}).get(FORCED_ROLE)
    except LocalError:  # an unreadable marker counts as an unfinished restore
        return ""
    return str(role) if role in tuple(GROUPS) else ""


def read_store(folder: StoreFolder) -> dict[str, Any] | None:
    """Read store.json, or return None if there is no replica data yet. Raises LocalError if
    store.json is missing or corrupt, or if the data is unreadable or only partly restored."""
    if role := forced_role(folder):
        raise LocalError(
            f"the replacement of the {role} group in {folder.root} did not finish",
            f"run {folder.command(f'{FORCE_NEW} {role}')} again",
        )
    if exists(folder.restoring_file):
        raise LocalError(
            f"a restore into {folder.root} is running or did not finish",
            f"run {folder.command('restore FILE')} again"
            + ", or delete the directory to start an empty store" * (not _replica_files(folder)),
        )
    names = _replica_files(folder)
    if not names:
        return None
    store = read_json(folder.store_file)
    if store is None:
        if names == {"lock"}:  # left by a restore that failed before it changed anything
            return None
        raise LocalError(
            f"{folder.root} contains replica data but no store.json",
            _OTHER_DIRECTORY,
        )
    if not isinstance(store.get("edition"), str) or any(
        store.get(role) not in GROUP_SIZES for role in GROUPS
    ):
        raise LocalError(
            f"{folder.store_file} is corrupt: missing or invalid edition or replica counts",
            _OTHER_DIRECTORY,
        )
    try:
        decimals_in(store)
    except ValueError as error:
        raise LocalError(f"{folder.store_file} is corrupt: {error}") from None
    return store
