"""Targets with the faults of S3-compatible servers, and the check that detects them."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from werkzeug import Response
from werkzeug.serving import make_server

from emporium.admin import backup_job
from emporium.admin.archive import target_check
from emporium.admin.archive.target_check import check_target
from emporium.admin.backup import object_store
from emporium.admin.backup.object_store import StorageError, open_target
from tests.support.fakes.fake_s3 import FakeS3, error

KEYS = "[default]\naws_access_key_id={}\naws_secret_access_key=test\n"


@pytest.fixture
def s3(tmp_path, monkeypatch):
    """The only server that boto3 knows."""
    server = make_server("127.0.0.1", 0, fake := FakeS3(), threaded=True)
    threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    (tmp_path / "keys").write_text(KEYS.format("FIRST"))
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "keys"))
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{server.port}")
    yield fake
    server.shutdown()
    server.server_close()


@pytest.fixture
def objects(s3):  # noqa: ARG001
    """Its bucket."""
    with open_target("s3://bucket") as opened:
        yield opened


def failing(methods, status, code):
    """A fault for all requests with these methods."""
    return lambda request: request.method in methods and error(status, code)


def ignoring_conditions(request):
    """As Garage does."""
    request.environ.pop("HTTP_IF_NONE_MATCH", None)


def framing(request):
    """Stores more than the object."""
    request.data += b"\r\n"


def test_an_unusable_target_fails_the_check(s3, objects):
    """The public code has the cause, and no object remains."""
    for fault, cause in (
        (framing, "written"),
        (lambda r: r.method == "PUT" and Response(), "written"),
        (failing("PUT", 403, "AccessDenied"), "AccessDenied"),
        (failing("PUT", 501, "NotImplemented"), "If-None-Match"),
        (failing("PUT", 412, "PreconditionFailed"), "do not exist"),
        (lambda r: r.args and Response("<ListBucketResult/>"), "listings"),
        (lambda r: setattr(r, "args", {"prefix": r.args.get("prefix")}), "listings"),
    ):
        s3.fault = fault
        with pytest.raises(StorageError) as raised:
            check_target(objects)
        assert cause in raised.value.code
        assert not s3.objects


def test_a_limited_target_is_reported(s3, objects, monkeypatch):
    """Objects that cannot be deleted do not accumulate, and a later check removes them."""
    monkeypatch.setattr(target_check, "MAX_LEFT", 2)
    s3.fault = ignoring_conditions
    assert "If-None-Match" in check_target(objects)
    s3.fault = failing("POST DELETE", 403, "AccessDenied")
    for _ in range(6):
        assert "AccessDenied" in check_target(objects)
    assert len(s3.objects) == 3
    s3.fault = lambda _: None
    monkeypatch.setattr(target_check, "ABANDONED_S", -60)
    assert check_target(objects) == ""
    assert not s3.objects


def test_the_check_passes_with_one_write_per_key_and_second(s3, objects, monkeypatch):
    """As on R2."""
    written = set()

    def limit(request):
        if request.method == "GET":
            return None
        return error(429, "SlowDown") if request.path in written else written.add(request.path)

    s3.fault = limit
    monkeypatch.setattr(target_check, "sleep", lambda _: written.clear())
    assert check_target(objects) == ""
    assert not s3.objects


def test_concurrent_checks_leave_nothing_in_a_directory(tmp_path, monkeypatch):
    """Each removes the subdirectory that the other is about to write to."""
    monkeypatch.setattr(os, "fsync", lambda _: None)
    with open_target(str(tmp_path)) as objects, ThreadPoolExecutor(2) as pool:
        assert not any(pool.map(check_target, [objects] * 200))
    assert not list(tmp_path.iterdir())


def test_deletion_works_with_and_without_batches(s3, objects):
    """Google Cloud Storage may lack them, and reports a missing key."""
    s3.objects |= dict.fromkeys("abcde", b"")
    objects.delete("a")
    objects.delete("abc")
    assert s3.methods == ["DELETE", "POST"]
    s3.fault = failing("POST", 400, "NotImplemented")
    objects.delete("cde")
    assert not s3.objects


@pytest.mark.parametrize("response", [(400, "ExpiredToken"), (403, "InvalidAccessKeyId")])
def test_renewed_credentials_are_read(s3, objects, tmp_path, monkeypatch, response):
    """Each thread fails at most once, although the others replace its client."""
    monkeypatch.setattr(object_store, "MIN_CLIENT_S", 0)
    objects.put("a", b"1")
    (tmp_path / "keys").write_text(KEYS.format("SECOND"))
    s3.fault = lambda request: "FIRST" in request.headers["Authorization"] and error(*response)

    def read(key):
        with suppress(StorageError):
            objects.get(key)
        return objects.get(key)

    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(read, "a" * 16)) == {b"1"}


def test_a_mounted_secret_outranks_the_environment(s3, objects, tmp_path, monkeypatch):
    """Kubernetes updates only the files."""
    monkeypatch.setattr(object_store, "MIN_CLIENT_S", 0)
    monkeypatch.setenv("S3_KEYS_DIRECTORY", str(tmp_path))
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "FIRST")
        (tmp_path / name).write_text("FIRST")
    s3.fault = lambda r: "=SECOND/" not in r.headers["Authorization"] and error(403, "Denied")
    with pytest.raises(StorageError):
        objects.get("a")
    (tmp_path / "AWS_ACCESS_KEY_ID").write_text("SECOND\n")
    assert objects.get("a") is None


def test_aws_login_names_the_missing_package(objects, tmp_path, monkeypatch):
    """Also in the code, which `status` shows."""
    pytest.importorskip("botocore", "1.41")
    monkeypatch.setattr("botocore.credentials.EC", None)
    (tmp_path / "keys").unlink()
    (tmp_path / "config").write_text("[default]\nlogin_session=test\n")
    with pytest.raises(StorageError, match="pip install") as raised:
        objects.get("a")
    assert "[crt]" in raised.value.code


def test_the_backup_job_uploads_to_a_strict_server(s3, tmp_path, monkeypatch, capsys):
    """An invalid endpoint is an ordinary failure."""
    made = tmp_path / "shop-20300101T000000Z.backup"
    monkeypatch.setattr(backup_job, "InClusterPods", str)
    monkeypatch.setattr(backup_job, "make_backup_soon", lambda *_: made.write_text("x") and made)
    words = [str(tmp_path), "--store=shop", "--bucket=bucket"]
    assert backup_job.main(words) == 0
    assert s3.objects[made.name] == b"x"
    monkeypatch.setenv("AWS_ENDPOINT_URL", "no endpoint")
    assert backup_job.main(words) == 1
    assert "no endpoint" in capsys.readouterr().out
