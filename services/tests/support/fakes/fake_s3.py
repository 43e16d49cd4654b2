"""An S3 server in memory, for the faults that the real servers of `s3_server.py` do not have."""

import base64
import hashlib
import re

from werkzeug import Request, Response


def error(status, code):
    """An error response."""
    return Response(f"<Error><Code>{code}</Code><Message>{code}</Message></Error>", status)


class FakeS3:
    """A WSGI application. Like the strictest servers, it requires Content-MD5 and rejects newer
    checksums. `fault` gets each request, and may change it or return its response."""

    def __init__(self):
        self.objects, self.methods, self.fault = {}, [], lambda _: None

    @Request.application
    def __call__(self, request):
        """Serve a request."""
        self.methods.append(request.method)
        digest = base64.b64encode(hashlib.md5(request.get_data(), usedforsecurity=False).digest())
        if "checksum" in str(request.headers).lower():
            return error(400, "InvalidArgument")
        if request.data and request.headers.get("Content-MD5") != digest.decode():
            return error(400, "BadDigest")
        return self.fault(request) or self._apply(request, request.path[1:].partition("/")[2])

    def _apply(self, request, key):
        if request.method == "PUT":
            if "If-None-Match" in request.headers and key in self.objects:
                return error(412, "PreconditionFailed")
            self.objects[key] = request.data
            return Response()
        if request.method == "POST":
            for each in re.findall("<Key>(.*?)</Key>", request.data.decode()):
                self.objects.pop(each, None)
            return Response("<DeleteResult/>")
        if not key:
            return self._list(request.args["prefix"], request.args.get("start-after", ""))
        if key not in self.objects:
            return error(404, "NoSuchKey")
        if request.method == "DELETE":
            del self.objects[key]
        return Response(self.objects.get(key))

    def _list(self, prefix, after):
        keys = (key for key in list(self.objects) if key.startswith(prefix) and key > after)
        rows = (
            f"<CommonPrefixes><Prefix>{prefix}{name}/</Prefix></CommonPrefixes>"
            if slash
            else f"<Contents><Key>{prefix}{name}</Key></Contents>"
            for name, slash in sorted({key.removeprefix(prefix).partition("/")[:2] for key in keys})
        )
        return Response(f"<ListBucketResult>{''.join(rows)}</ListBucketResult>")
