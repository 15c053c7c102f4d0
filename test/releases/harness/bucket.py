"""An S3 service with one bucket, reduced to the requests of a cluster. Its objects are the files of a folder."""

from __future__ import annotations

import contextlib
import threading
import urllib.parse
from collections.abc import Iterator
from datetime import datetime, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .api import Api, Headers, Response
from .report import Json, wait_until

ADDRESS = "s3://builds/quorate?addressing=path"
ACCESS_KEY = "key-of-the-cluster"


class BucketServer:
    def __init__(self, folder: Path) -> None:
        self.folder, self.url = folder, ""
        self._lock = threading.Lock()

    @property
    def credentials(self) -> dict[str, str]:
        return {"accessKeyId": ACCESS_KEY, "secretAccessKey": "unchecked", "region": "here", "endpoint": self.url}

    @contextlib.contextmanager
    def listening(self, host: str, port: int) -> Iterator[None]:
        lock, respond = self._lock, self._respond

        class Handler(BaseHTTPRequestHandler):
            def handle_request(self) -> None:
                content = self.rfile.read(int(self.headers.get("content-length", 0)))
                with lock:
                    status, headers, body = respond(self, content)
                self.send_response(status)
                for name, value in {"content-length": str(len(body)), **headers}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_PUT = do_DELETE = handle_request

            def log_message(self, *_: object) -> None:
                pass

        self.folder.mkdir(exist_ok=True)
        with ThreadingHTTPServer((host, port), Handler) as server:
            self.url = f"http://{host}:{server.server_port}"
            threading.Thread(target=server.serve_forever, daemon=True).start()
            try:
                yield
            finally:
                server.shutdown()

    def _respond(self, request: BaseHTTPRequestHandler, content: bytes) -> Response:
        url = urllib.parse.urlsplit(request.path)
        query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        if ACCESS_KEY not in request.headers.get("authorization", "") + query.get("X-Amz-Credential", ""):
            return _error(403, "InvalidAccessKeyId")
        key = urllib.parse.unquote(url.path)[1:].partition("/")[2]
        if not key:
            return self._list(query)
        file = self.folder / urllib.parse.quote(key, safe="")
        if request.command == "PUT":
            file.write_bytes(content)
            return Response(200, {"etag": '"unchecked"'}, b"")
        if request.command == "DELETE":
            file.unlink(missing_ok=True)
            return Response(204, {}, b"")
        return _read(file.read_bytes(), request.headers.get("range")) if file.exists() else _error(404, "NoSuchKey")

    def _list(self, query: dict[str, str]) -> Response:
        if "uploads" in query:
            return _document("ListMultipartUploadsResult", "<IsTruncated>false</IsTruncated>")
        files = {urllib.parse.unquote(file.name): file for file in self.folder.iterdir()}
        items = [_describe(key, files[key]) for key in sorted(files) if key.startswith(query.get("prefix", ""))]
        return _document("ListBucketResult", "<IsTruncated>false</IsTruncated>" + "".join(items))


def wait_for_uploads(api: Api) -> None:
    """Waits until everything that the members have stored so far is in the bucket."""
    now = _timestamp(datetime.now(timezone.utc))

    def has_uploaded(member: Json) -> bool:
        return (member.get("bucket", {}).get("uploadedUntil") or "") > now

    wait_until("the uploads to the bucket", lambda: all(map(has_uploaded, api.get("/v1/storage")["members"])))


def _read(content: bytes, wanted: str | None) -> Response:
    if wanted is None:
        return Response(200, {}, content)
    first, _, last = wanted.partition("=")[2].partition("-")
    start, end = int(first), min(int(last or len(content)), len(content) - 1)
    headers: Headers = {"content-range": f"bytes {start}-{end}/{len(content)}"}
    return Response(206, headers, content[start : end + 1])


def _describe(key: str, file: Path) -> str:
    status = file.stat()
    modified = _timestamp(datetime.fromtimestamp(status.st_mtime, timezone.utc))
    return f"<Contents><Key>{key}</Key><Size>{status.st_size}</Size><LastModified>{modified}</LastModified></Contents>"


def _timestamp(moment: datetime) -> str:
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def _document(root: str, content: str, status: int = 200) -> Response:
    return Response(status, {"content-type": "application/xml"}, f"<{root}>{content}</{root}>".encode())


def _error(status: int, code: str) -> Response:
    return _document("Error", f"<Code>{code}</Code>", status)
