"""Stores an archive's objects, either under an S3 prefix or in a directory."""

import base64
import contextlib
import hashlib
import os
import tempfile
import threading
import time
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import Any, Final, Protocol

lazy import boto3
lazy from botocore.config import Config
lazy from botocore.exceptions import BotoCoreError, ClientError

from emporium.core.ops.config.archive_target import S3, TARGET
from emporium.core.ops.files import sync_file, sync_folder
from emporium.core.ops.text_files import read_text
from emporium.local.errors import CommandLineError, LocalError

CONNECTIONS: Final = 16
# Minimum client lifetime: a new client costs CPU time, and may request credentials.
MIN_CLIENT_S: Final = 5
_MAX_DELETED: Final = 1_000  # keys per request
# S3's error code for a collision with a concurrent write. That write may still fail, so the object
# need not exist.
_CONFLICT: Final = "ConditionalRequestConflict"
_UNSUPPORTED: Final = "NotImplemented"
_BUSY: Final = (429, 503)
_CAUSES: Final = {"MissingDependencyException": "the package botocore[crt] is required"}


class StorageError(LocalError):
    """A request failed, and may still have taken effect. `code` is safe to publish, because it
    names no bucket or account."""

    def __init__(self, where: str, code: str, detail: object = "") -> None:
        super().__init__(f"{where}: {detail or code}")
        self.code = code


class Throttled(StorageError):
    """The server asks for fewer requests."""


class _Expected(StorageError):
    """An error response that is a normal outcome of its request, such as NoSuchKey."""


class Objects(Protocol):
    """An object store with atomic writes. All methods are thread-safe, and may raise
    StorageError."""

    url: str

    def get(self, key: str) -> bytes | None:
        """Read an object, or return None if it does not exist."""

    def create(self, key: str, data: bytes) -> bool:
        """Write an object unless it exists. Of concurrent calls, at most one returns True."""

    def put(self, key: str, data: bytes) -> None:
        """Write or replace an object."""

    def entries(self, prefix: str, after: str = "") -> Iterator[tuple[str, str]]:
        """List the objects and prefixes directly below `prefix` that sort after `after`, in order.
        Each name comes with a version string that changes when the object is replaced or
        truncated."""

    def names(self, prefix: str, after: str = "") -> Iterator[str]:
        """Like `entries`, but without the version strings."""
        return (name for name, _ in self.entries(prefix, after))

    def delete(self, keys: Iterable[str]) -> None:
        """Delete the objects, ignoring missing keys."""


@contextlib.contextmanager
def open_target(target: str, *, patient: bool = False) -> Iterator[Objects]:
    """Open a bucket or directory without accessing it yet. `patient` enables retries and a longer
    timeout, for callers that do not retry themselves. Raises CommandLineError."""
    url = ""
    with contextlib.suppress(ValueError):
        url = TARGET.parse(target)
    if not url:
        raise CommandLineError(f"{target!r} must be {TARGET.allowed}")
    if url.startswith(S3):
        with contextlib.closing(_Bucket(url, patient=patient)) as bucket:
            yield bucket
    else:
        yield _Directory(url)


class _Directory(Objects):
    """Stores objects as files that only the owner can read. Requires hard links."""

    def __init__(self, url: str) -> None:
        self.url = url

    @contextlib.contextmanager
    def _path(self, key: str) -> Iterator[Path]:
        path = Path(self.url, key)
        try:
            yield path
        except OSError as error:
            raise StorageError(str(path), error.strerror or type(error).__name__) from None

    @contextlib.contextmanager
    def _staged(self, path: Path, data: bytes) -> Iterator[Path]:
        handle, name = _temporary_beside(path)
        try:
            with os.fdopen(handle, "wb") as file:
                file.write(data)
            sync_file(Path(name))
            yield Path(name)
        finally:
            Path(name).unlink(missing_ok=True)
        with contextlib.suppress(FileNotFoundError):  # the object is already deleted
            sync_folder(path.parent)

    def get(self, key: str) -> bytes | None:
        with self._path(key) as path, contextlib.suppress(FileNotFoundError):
            return path.read_bytes()
        return None

    def create(self, key: str, data: bytes) -> bool:
        with self._path(key) as path, self._staged(path, data) as staged:
            try:
                path.hardlink_to(staged)
            except FileExistsError:
                return False
            return True

    def put(self, key: str, data: bytes) -> None:
        with self._path(key) as path, self._staged(path, data) as staged:
            staged.replace(path)

    def names(self, prefix: str, after: str = "") -> Iterator[str]:
        with (
            self._path(prefix) as path,
            contextlib.suppress(FileNotFoundError),
            os.scandir(path) as entries,
        ):
            return iter(sorted(each.name for each in entries if each.name > after))
        return iter(())

    def entries(self, prefix: str, after: str = "") -> Iterator[tuple[str, str]]:
        for name in self.names(prefix, after):
            with self._path(prefix) as path, contextlib.suppress(FileNotFoundError):
                found = (path / name).stat()
                yield name, f"{found.st_size} {found.st_mtime_ns}"

    def delete(self, keys: Iterable[str]) -> None:
        for key in keys:
            with self._path(key) as path:
                path.unlink(missing_ok=True)
                with contextlib.suppress(OSError):  # the directory is not empty
                    path.parent.rmdir()


def _temporary_beside(path: Path, retries: int = 20) -> tuple[int, str]:
    """Create a temporary file next to `path`. Retries, because a concurrent `delete` can remove the
    directory while it is empty."""
    try:
        for missing in [each for each in reversed(path.parents) if not each.exists()]:
            missing.mkdir(mode=0o700, exist_ok=True)
            sync_folder(missing.parent)
        return tempfile.mkstemp(prefix=".", dir=path.parent)
    except FileNotFoundError, FileExistsError:
        if not retries:
            raise
    return _temporary_beside(path, retries - 1)


def s3_client(timeout_s: float, attempts: int) -> Any:
    """Create a boto3 S3 client, which the caller must close. Credentials, region and endpoint come
    from boto3's standard sources, but key files in `S3_KEYS_DIRECTORY` take precedence. Raises
    boto3's errors, OSError and ValueError."""
    config = Config(
        connect_timeout=timeout_s,
        read_timeout=timeout_s,
        retries={"mode": "standard", "total_max_attempts": attempts},
        max_pool_connections=CONNECTIONS,
        request_checksum_calculation="when_required",
        response_checksum_validation="when_required",
    )
    client = boto3.Session(**_mounted_keys()).client("s3", config=config)
    for operation in ("PutObject", "UploadPart", "DeleteObjects"):
        client.meta.events.register_last(f"before-call.s3.{operation}", _use_md5)
    return client


def _mounted_keys() -> dict[str, str]:
    """Read the AWS keys from files. Kubernetes updates the files of a mounted Secret, but not a
    container's environment."""
    directory = os.environ.get("S3_KEYS_DIRECTORY")
    names = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
    paths = [Path(directory, name) for name in names] if directory else []
    return {path.name.lower(): read_text(path).strip() for path in paths if path.exists()}


def _use_md5(params: dict[str, Any], **_: object) -> None:
    """Replace boto3's checksum of a request with Content-MD5.

    Some servers reject boto3's checksums, or store their chunk framing as data. Content-MD5 is
    portable, and satisfies Object Lock and DeleteObjects, which require a checksum.
    """
    body, digest = params["body"], hashlib.md5(usedforsecurity=False)
    if isinstance(body, bytes):
        digest.update(body)
    else:
        start = body.tell()
        while chunk := body.read(2**20):
            digest.update(chunk)
        body.seek(start)
    params["headers"]["Content-MD5"] = base64.b64encode(digest.digest()).decode()
    params["context"].pop("checksum", None)


class _Bucket(Objects):
    """Stores objects in S3.

    The boto3 client is created for the first request. It reads a credentials file only once, so
    changed credentials require a new client. Servers report bad credentials in many ways, so the
    client is replaced after any unexpected failure.
    """

    def __init__(self, url: str, *, patient: bool) -> None:
        self.url, self._patient = url, patient
        self._bucket, _, self._prefix = f"{url.removeprefix(S3)}/".partition("/")
        self._client: Any = None
        self._connecting = threading.Lock()
        self._created_at, self._has_failed = 0.0, False

    def _connect(self) -> Any:
        with self._connecting:
            if self._has_failed and time.monotonic() - self._created_at >= MIN_CLIENT_S:
                self.close()  # other threads can still finish their requests
            if (client := self._client) is None:
                timeout_s, attempts = (20, 4) if self._patient else (10, 1)
                client = self._client = s3_client(timeout_s, attempts)
                self._created_at, self._has_failed = time.monotonic(), False
            return client

    @contextlib.contextmanager
    def _s3(self, key: str, *expected: str) -> Iterator[Any]:
        """Yield the boto3 client for a request about `key`, and convert the request's errors to
        StorageError. An S3 error code that is listed in `expected` raises the subclass
        _Expected."""
        client = None
        try:
            yield (client := self._connect())
        except (ClientError, BotoCoreError, ValueError, OSError) as error:
            where, code = f"{self.url}/{key}", type(error).__name__
            if isinstance(error, ClientError):
                code = str(error.response.get("Error", {}).get("Code"))
                if code in expected:
                    raise _Expected(where, code, error) from None
                if error.response.get("ResponseMetadata", {}).get("HTTPStatusCode") in _BUSY:
                    raise Throttled(where, code, error) from None
            with self._connecting:
                self._has_failed |= client is self._client
            raise StorageError(where, _CAUSES.get(code, code), error) from None

    def close(self) -> None:
        client, self._client = self._client, None
        if client is not None:
            client.close()

    def get(self, key: str) -> bytes | None:
        with contextlib.suppress(_Expected), self._s3(key, "NoSuchKey") as s3:
            return bytes(s3.get_object(Bucket=self._bucket, Key=self._prefix + key)["Body"].read())
        return None

    def create(self, key: str, data: bytes) -> bool:
        where = {"Bucket": self._bucket, "Key": self._prefix + key}
        for _ in range(3):
            try:
                with self._s3(key, "PreconditionFailed", _CONFLICT, _UNSUPPORTED) as s3:
                    s3.put_object(**where, Body=data, IfNoneMatch="*")
                return True
            except _Expected as error:
                if error.code == _UNSUPPORTED:
                    cause = "it rejects conditional writes with If-None-Match"
                    raise StorageError(self.url, cause, f"{cause} ({error})") from None
                if error.code != _CONFLICT:
                    return False
        raise StorageError(f"{self.url}/{key}", _CONFLICT)

    def put(self, key: str, data: bytes) -> None:
        with self._s3(key) as s3:
            s3.put_object(Bucket=self._bucket, Key=self._prefix + key, Body=data)

    def entries(self, prefix: str, after: str = "") -> Iterator[tuple[str, str]]:
        below = self._prefix + (prefix and f"{prefix}/")
        start = {"StartAfter": below + after} if after else {}
        with self._s3(prefix) as s3:
            pages = s3.get_paginator("list_objects_v2")
            for page in pages.paginate(Bucket=self._bucket, Prefix=below, Delimiter="/", **start):
                found = {each["Prefix"].rstrip("/"): "" for each in page.get("CommonPrefixes", ())}
                for each in page.get("Contents", ()):
                    found[each["Key"]] = f"{each.get('Size')} {each.get('ETag')}"
                yield from sorted((key.removeprefix(below), text) for key, text in found.items())

    def delete(self, keys: Iterable[str]) -> None:
        remaining = iter(keys)
        while batch := list(islice(remaining, _MAX_DELETED)):
            if len(batch) == 1 or not self._delete_batch(batch):
                for key in batch:
                    with contextlib.suppress(_Expected), self._s3(key, "NoSuchKey") as s3:
                        s3.delete_object(Bucket=self._bucket, Key=self._prefix + key)

    def _delete_batch(self, keys: list[str]) -> bool:
        """Delete the keys in one request. Returns False if the server does not support that."""
        named = [{"Key": self._prefix + key} for key in keys]
        with contextlib.suppress(_Expected), self._s3("", _UNSUPPORTED) as s3:
            done = s3.delete_objects(Bucket=self._bucket, Delete={"Objects": named})
            for error in done.get("Errors", ()):
                if error["Code"] != "NoSuchKey":
                    raise StorageError(f"{S3}{self._bucket}/{error['Key']}", error["Code"])
            return True
        return False
