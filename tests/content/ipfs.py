"""A small client of Kubo's RPC. Options are keywords, with `_` for `-`: node.add(b"hi", cid_version=1)."""

import base64
import contextlib
import dataclasses
import http.client
import json
import ssl
import urllib.parse
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, BinaryIO

from cluster import Cluster

BOUNDARY = "5f1c0d9a7be34c62a8d47e90b13f6c25"
Line = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Symlink:
    target: str


# By path: the bytes of a file, a symlink, or None for a directory. The entries of a directory follow one another.
Parts = Mapping[str, bytes | Symlink | None]


class IpfsError(Exception):
    """The status is 200 if the error came in the trailer; `body` then has what came before it."""

    def __init__(self, status: int, message: str, body: bytes = b"") -> None:
        super().__init__(message)
        self.status, self.message, self.body = status, message, body


def multipart(parts: Parts) -> Iterator[bytes]:
    for path, content in parts.items():
        kind = "x-directory" if content is None else "symlink" if isinstance(content, Symlink) else "octet-stream"
        yield (f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="file"; filename="{urllib.parse.quote(path, safe="")}"\r\n'
               f"Content-Type: application/{kind}\r\n\r\n").encode()
        yield content.target.encode() if isinstance(content, Symlink) else content or b""
        yield b"\r\n"
    yield f"--{BOUNDARY}--\r\n".encode()


def read_chunked(wire: BinaryIO) -> tuple[bytes, str]:
    """The body and its X-Stream-Error, which http.client would drop."""
    chunks = []
    while True:
        line = wire.readline()
        if not line:
            raise ConnectionError("the answer was cut off")
        if int(line, 16) == 0:
            return b"".join(chunks), http.client.parse_headers(wire).get("X-Stream-Error", "")
        chunks.append(wire.read(int(line, 16)))
        wire.readline()


@dataclasses.dataclass(frozen=True)
class Ipfs:
    host: str
    port: int
    login: tuple[str, str] | None = None
    tls: ssl.SSLContext | None = None
    timeout_s: float = 60

    @classmethod
    def of(cls, cluster: Cluster, i: int = 0, **more: Any) -> "Ipfs":
        return cls(cluster.nodes[i]["address"], cluster.nodes[i]["ipfs_api"], **more)

    @property
    def api(self) -> str:
        """For `ipfs --api`."""
        return f"/ip4/{self.host}/tcp/{self.port}"

    def request(self, target: str, body: Iterable[bytes] | None = None, headers: Mapping[str, str] = {},
                method: str = "POST") -> bytes:
        """`target` follows /api/v0/. A body is sent as multipart/form-data."""
        sent = {"Content-Type": f"multipart/form-data; boundary={BOUNDARY}"} if body else {}
        if self.login:
            sent["Authorization"] = "Basic " + base64.b64encode(":".join(self.login).encode()).decode()
        connection = (http.client.HTTPSConnection(self.host, self.port, timeout=self.timeout_s, context=self.tls) if self.tls
                      else http.client.HTTPConnection(self.host, self.port, timeout=self.timeout_s))
        with contextlib.closing(connection):
            connection.request(method, "/api/v0/" + target, body, {**sent, **headers})
            with connection.getresponse() as response:
                answer, late = read_chunked(response.fp) if response.chunked else (response.read(), "")
        if response.status != 200:
            is_json = response.getheader("Content-Type") == "application/json"
            raise IpfsError(response.status, json.loads(answer)["Message"] if is_json else answer.decode().strip())
        if late:
            raise IpfsError(200, late, answer)
        return answer

    def raw(self, command: str, /, *arguments: str, parts: Parts | None = None, **options: Any) -> bytes:
        query = [("arg", argument) for argument in arguments]
        for name, value in options.items():
            query.append((name.replace("_", "-"), json.dumps(value) if isinstance(value, bool) else value))
        return self.request(f"{command}?{urllib.parse.urlencode(query)}", None if parts is None else multipart(parts))

    def lines(self, command: str, /, *arguments: str, **options: Any) -> list[Line]:
        return [json.loads(line) for line in self.raw(command, *arguments, **options).splitlines()]

    def call(self, command: str, /, *arguments: str, **options: Any) -> Line:
        """The last line."""
        return self.lines(command, *arguments, **options)[-1]

    def add(self, content: bytes, **options: Any) -> str:
        return str(self.call("add", parts={"": content}, **options)["Hash"])

    def add_tree(self, parts: Parts, **options: Any) -> str:
        """The CID of a directory that has the parts."""
        return str(self.call("add", parts=parts, wrap_with_directory=True, **options)["Hash"])

    def cat(self, path: str, **options: Any) -> bytes:
        return self.raw("cat", path, **options)

    def import_car(self, car: bytes, **options: Any) -> list[Line]:
        return self.lines("dag/import", parts={"": car}, **options)

    def put_record(self, name: str, record: bytes) -> None:
        self.raw("routing/put", f"/ipns/{name}", parts={"": record}, allow_offline=True)

    def pins(self, type: str = "recursive") -> set[str]:
        return set(self.call("pin/ls", type=type).get("Keys", {}))
