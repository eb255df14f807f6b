"""A server of S3 with one bucket, in this process: what backups use of the protocol, with signatures checked."""

import base64
import hashlib
import hmac
import http.server
import os
import re
import ssl
import threading
import urllib.parse
from xml.sax.saxutils import escape

ACCESS_KEY, SECRET_KEY, SESSION_TOKEN, REGION = "the-access-key", "the/secret+key", "the-session-token", "eu-test-1"
NAME = "vault"
KEYS_OF_A_PAGE = 3
# An answer of `Bucket.intercept`: the request takes effect, and the connection ends without a response.
LOSE_ANSWER = "lose the answer"


def etag(content):
    return f'"{hashlib.md5(content).hexdigest()}"'


def error(status, code):
    return status, f"<Error><Code>{code}</Code><Message>from the test</Message></Error>".encode(), {}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def setup(self):
        super().setup()
        self.server.bucket.connections += 1

    def is_signed(self, path, query, body):
        match = re.fullmatch(rf"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/(\d{{8}}/{REGION}/s3/aws4_request), ?"
                             r"SignedHeaders=([\w;-]+), ?Signature=(\w+)", self.headers.get("Authorization", ""))
        if not match:
            return False
        scope, names, signature = match.groups()
        body_hash = hashlib.sha256(body).hexdigest()
        must_be_signed = {"host"} | {name.lower() for name in self.headers if name.lower().startswith("x-amz-")}
        pairs = [f"{name}={urllib.parse.quote(value, safe='')}" for name, value in sorted(query.items())]
        lines = [f"{name}:{self.headers[name]}" for name in names.split(";")]
        canonical = "\n".join([self.command, urllib.parse.quote(path), "&".join(pairs), *lines, "", names, body_hash])
        text = "\n".join(["AWS4-HMAC-SHA256", self.headers["x-amz-date"], scope, hashlib.sha256(canonical.encode()).hexdigest()])
        key = f"AWS4{SECRET_KEY}".encode()
        for part in [*scope.split("/"), text]:
            key = hmac.digest(key, part.encode(), "sha256")
        return (key.hex() == signature and must_be_signed <= set(names.split(";")) and
                self.headers["x-amz-content-sha256"] == body_hash and self.headers["x-amz-security-token"] == SESSION_TOKEN)

    def serve(self):
        bucket = self.server.bucket
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        target = urllib.parse.urlsplit(self.path)
        path, query = urllib.parse.unquote(target.path), dict(urllib.parse.parse_qsl(target.query, keep_blank_values=True))
        name, _, key = path[1:].partition("/")
        if not self.is_signed(path, query, body):
            return self.answer(*error(403, "SignatureDoesNotMatch"))
        if name != NAME:
            return self.answer(*error(404, "NoSuchBucket"))
        bucket.requests.append((self.command, key))
        fault = bucket.intercept(self.command, key)
        if isinstance(fault, int):
            return self.answer(*error(fault, "Planted"))
        with bucket.mutex:
            response = bucket.carry_out(self.command, key, self.headers, body) if key else bucket.page(query)
        if fault == LOSE_ANSWER:
            self.close_connection = True
        else:
            self.answer(*response)

    def answer(self, status, body, headers):
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_DELETE = serve


class Bucket:
    """`intercept(method, key)` sees each request first, and returns None, a status or LOSE_ANSWER. `tls` is the files of a
    certificate and its key."""

    def __init__(self, tls=None):
        self.objects, self.requests, self.connections = {}, [], 0
        self.intercept = lambda method, key: None
        self.obeys_conditions = True
        self.has_object_lock = False  # it then takes no object without a checksum
        self.empty_pages = 0  # with which each listing begins
        self.mutex = threading.Lock()
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.bucket = self
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.endpoint = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def export(self, monkeypatch):
        """Commands reach this server from now on, and no other."""
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            monkeypatch.delenv(name)
        for name, value in {"ENDPOINT_URL": self.endpoint, "REGION": REGION, "ACCESS_KEY_ID": ACCESS_KEY,
                            "SECRET_ACCESS_KEY": SECRET_KEY, "SESSION_TOKEN": SESSION_TOKEN}.items():
            monkeypatch.setenv(f"AWS_{name}", value)

    def keys(self, part):
        """Those that contain the text, the smallest object first."""
        with self.mutex:
            return sorted((key for key in self.objects if part in key), key=lambda key: len(self.objects[key]))

    def flip_a_byte(self, key):
        content = bytearray(self.objects[key])
        content[len(content) // 2] ^= 1
        self.objects[key] = bytes(content)

    def carry_out(self, method, key, headers, body):
        present = self.objects.get(key)
        if method == "DELETE":
            self.objects.pop(key, None)
            return 204, b"", {}
        if present is None and (method == "GET" or "If-Match" in headers):
            return error(404, "NoSuchKey")
        if method == "GET":
            return 200, present, {"ETag": etag(present)}
        if self.has_object_lock and headers.get("Content-MD5") != base64.b64encode(hashlib.md5(body).digest()).decode():
            return error(400, "InvalidRequest")
        if self.obeys_conditions and present is not None:
            if "If-None-Match" in headers or headers.get("If-Match", etag(present)) != etag(present):
                return error(412, "PreconditionFailed")
        self.objects[key] = body
        return 200, b"", {"ETag": etag(body)}

    def page(self, query):
        token = query.get("continuation-token", "empty &0")
        if token.startswith("empty &") and (number := int(token.removeprefix("empty &"))) < self.empty_pages:
            return 200, (f"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>empty &amp;{number + 1}"
                         "</NextContinuationToken></ListBucketResult>").encode(), {}
        after = token.removeprefix("after &") if token.startswith("after &") else ""
        keys = sorted(key for key in self.objects if key.startswith(query["prefix"]) and key > after)
        shown, goes_on = keys[:KEYS_OF_A_PAGE], len(keys) > KEYS_OF_A_PAGE
        xml = "".join(f"<Contents><Key>{escape(key)}</Key></Contents>" for key in shown)
        xml += f"<IsTruncated>{str(goes_on).lower()}</IsTruncated>"
        if goes_on:
            xml += f"<NextContinuationToken>{escape('after &' + shown[-1])}</NextContinuationToken>"
        return 200, f"<ListBucketResult>{xml}</ListBucketResult>".encode(), {}
