"""JSON-RPC with the nodes of a cluster."""

import base64
import itertools
import json
import socket
import urllib.request


class Refused(Exception):
    """What the chain said; `error` has its code and data."""

    def __init__(self, error):
        super().__init__(error["message"])
        self.error = error


def address(cluster, node=0):
    return f"{cluster.nodes[node]['address']}:{cluster.nodes[node]['ethereum']}"


def post(cluster, node, body, timeout=10):
    request = urllib.request.Request(f"http://{address(cluster, node)}", json.dumps(body).encode(),
                                     {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=timeout) as response:
        return json.load(response)


def ask(cluster, node, method, *parameters, timeout=10):
    answer = post(cluster, node, {"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}, timeout)
    if "error" in answer:
        raise Refused(answer["error"])
    return answer["result"]


class WebSocket:
    """JSON-RPC over a WebSocket. `login` is "name:password"."""

    def __init__(self, cluster, node=0, login=None):
        self.socket = socket.create_connection((cluster.nodes[node]["address"], cluster.nodes[node]["ethereum"]), 30)
        self.stream = self.socket.makefile("rb")
        authorization = f"Authorization: Basic {base64.b64encode(login.encode()).decode()}\r\n" if login else ""
        self.socket.sendall(f"GET / HTTP/1.1\r\nHost: {address(cluster, node)}\r\n{authorization}"
                            "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                            "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n".encode())
        assert b" 101 " in list(iter(self.stream.readline, b"\r\n"))[0]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stream.close()
        self.socket.close()

    def call(self, method, *parameters):
        """Returns the next message."""
        text, mask = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}).encode(), bytes(4)
        size = bytes([0x80 | len(text)]) if len(text) < 126 else b"\xfe" + len(text).to_bytes(2, "big")
        self.socket.sendall(b"\x81" + size + mask + text)
        return self.receive()

    def receive(self):
        """None if the node has closed the connection."""
        head = self.stream.read(2)
        if not head:
            return None
        size = head[1] if head[1] < 126 else int.from_bytes(self.stream.read(2 if head[1] == 126 else 8), "big")
        return json.loads(self.stream.read(size))


class Sender:
    """Pays one wei after the other from a development account; a transaction that was not answered is sent again as it
    was, through the next node."""

    def __init__(self, cluster, account):
        self.cluster = cluster
        self.account = account
        self.acknowledged = []  # hashes, in the order of their nonces

    def send_while(self, condition):
        for attempt in itertools.count():
            if not condition():
                return
            try:
                transaction = {"from": self.account, "to": "0x" + "ee" * 20, "value": "0x1", "gas": hex(21000),
                               "nonce": hex(len(self.acknowledged)), "gasPrice": hex(10**10)}
                self.acknowledged.append(ask(self.cluster, attempt % len(self.cluster.nodes), "eth_sendTransaction",
                                             transaction, timeout=5))
            except Refused as refused:
                if "already known" not in str(refused):
                    raise
                self.acknowledged.append(None)  # an attempt without an answer had succeeded
            except OSError:
                pass
