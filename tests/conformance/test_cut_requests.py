"""An empty chunked body whose last bytes arrive separately, as Hadoop's WebHDFS client sends it for an empty file."""

import contextlib
import http.client
import http.server
import pathlib
import socket
import struct
import threading

import pytest
import requests

from applications import deploy
from cluster import OTHER_PORT_OFFSET, PORT_OFFSET, Cluster, is_alive, wait_until
from ethereum import Refused, ask

CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n"
EMPTY_BODY = (b"0\r\n", b"\r", b"\n")
APPLICATION = "return {http = function(request) return {status = 200, body = tostring(#request.body)} end}"


def peer_has_read_all(connection):
    """By the kernel's table of sockets: the peer's end has acknowledged all bytes, and has none in its queue."""
    def as_listed(address):
        return "{:08X}:{:04X}".format(*struct.unpack("=I", socket.inet_aton(address[0])), address[1])

    here, there = as_listed(connection.getsockname()), as_listed(connection.getpeername())
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()]
    queues = {(row[1], row[2]): row[4].split(":") for row in rows}
    if (here, there) not in queues or (there, here) not in queues:
        return False
    return int(queues[here, there][0], 16) == 0 and int(queues[there, here][1], 16) == 0


def send_separately(connection, pieces):
    """The peer gets each piece in a read of its own."""
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for piece in pieces[:-1]:
        connection.sendall(piece)
        wait_until(lambda: peer_has_read_all(connection), 10, f"the peer to read {piece}", every=0.002)
    connection.sendall(pieces[-1])


def answer(address, request_line, body):
    """Returns when the node has closed the connection: some handlers answer before the body is decoded."""
    head = f"{request_line} HTTP/1.1\r\nHost: {address[0]}\r\nConnection: close\r\n".encode() + CHUNKED
    with socket.create_connection(address, 30) as connection:
        send_separately(connection, (head, *body))
        response = http.client.HTTPResponse(connection)
        response.begin()
        content = response.read()
        assert connection.recv(1) == b""
        return response.status, content


@pytest.mark.parametrize("port, request_line, status", [
    ("http", "GET /healthz", 200), ("ethereum", "POST /", 200), ("bitcoin", "POST /", 500), ("tracker", "GET /scrape", 200),
    ("webhdfs", "GET /webhdfs/v1/?op=GETHOMEDIRECTORY", 200)])
def test_each_port_answers_as_it_does_to_one_piece(cluster, port, request_line, status):
    address = (cluster.nodes[0]["address"], cluster.nodes[0][port])
    cut = answer(address, request_line, EMPTY_BODY)
    assert cut[0] == status, cut
    assert answer(address, request_line, [b"".join(EMPTY_BODY)]) == cut


def test_an_empty_file_is_created(cluster):
    first, _, third = cluster.nodes
    created = answer((first["address"], first["webhdfs"]), "PUT /webhdfs/v1/empty?op=CREATE&data=true", EMPTY_BODY)
    assert created == (201, b"")
    found = requests.get(f"http://{third['address']}:{third['webhdfs']}/webhdfs/v1/empty?op=GETFILESTATUS", timeout=30)
    assert found.json()["FileStatus"]["length"] == 0


def test_an_application_gets_the_empty_body(cluster):
    address = (cluster.nodes[0]["address"], 8080 + PORT_OFFSET)
    deploy(cluster, "length", APPLICATION, "--port", address[1])
    assert answer(address, "POST /", EMPTY_BODY) == (200, b"0")


class EmptyAnswers(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        send_separately(self.connection, (b"HTTP/1.1 200 OK\r\n" + CHUNKED, *EMPTY_BODY))


@contextlib.contextmanager
def serving(handler):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def test_the_same_body_from_the_server_of_a_fork(tmp_path):
    with serving(EmptyAnswers) as url, Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, fork_url=url) as forked:
        with pytest.raises(Refused, match="the response is not JSON-RPC"):
            ask(forked, 0, "eth_blockNumber")
        assert is_alive(forked.nodes[0]["pid"])
