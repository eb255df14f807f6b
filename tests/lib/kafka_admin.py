"""The requests of Kafka's administrators that Debian's clients lack, on the wire, after a login by PLAIN."""

import hashlib
import io
import socket
import struct

from kafka_clients import bootstrap, text

HASHES = {1: "sha256", 2: "sha512"}


def compact(value):
    """Of a text, or of bytes, shorter than 127."""
    raw = value.encode() if isinstance(value, str) else value
    return bytes([len(raw) + 1]) + raw


def structs(items):
    return bytes([len(items) + 1]) + b"".join(item + b"\0" for item in items)


def numbers(values):
    return b"\0" if values is None else bytes([len(values) + 1]) + struct.pack(f">{len(values)}i", *values)


class Answer(io.BytesIO):
    """The fields of a response in a flexible version."""

    def number(self, kind):
        return struct.unpack(">" + kind, self.read(struct.calcsize(kind)))[0]

    def length(self):
        first = self.number("B")
        return (first if first < 128 else first - 128 + 128 * self.number("B")) - 1

    def text(self):
        return self.read(max(self.length(), 0)).decode()

    def error(self):
        """The code; its message is skipped."""
        code = self.number("h")
        self.text()
        return code

    def numbers(self):
        return [self.number("i") for _ in range(self.length())]

    def structs(self, read):
        return [(read(), self.read(1))[0] for _ in range(self.length())]

    def errors_of_partitions(self):
        topics = self.structs(lambda: (self.text(), self.structs(lambda: (self.number("i"), self.error()))))
        return [error for _, partitions in topics for _, error in partitions]


class WireAdmin:
    def __init__(self, cluster, name=None, password=None, node=0):
        host, port = bootstrap(cluster, node).rsplit(":", 1)
        self.address, self.login = (host, int(port)), name and f"\0{name}\0{password}".encode()

    def ask(self, api, version, body, skip=4):
        """The response behind `skip` bytes, its throttle time. The version must be a flexible one."""
        requests = [(17, 1, text(b"PLAIN")), (36, 0, struct.pack(">i", len(self.login)) + self.login)] if self.login else []
        requests.append((api, version, b"\0" + body + b"\0"))
        with socket.create_connection(self.address, 30) as connection, connection.makefile("rb") as answers:
            for key, number, fields in requests:
                connection.sendall(struct.pack(">ihhih", 10 + len(fields), key, number, 7, -1) + fields)
                answer = answers.read(struct.unpack(">i", answers.read(4))[0])
        return Answer(answer[5 + skip:])

    def set_credential(self, name, mechanism, password, iterations=4096):
        salted = hashlib.pbkdf2_hmac(HASHES[mechanism], password.encode(), b"salt", iterations)
        upsertion = compact(name) + struct.pack(">bi", mechanism, iterations) + compact("salt") + compact(salted)
        return self._alter_credentials([], [upsertion])

    def delete_credential(self, name, mechanism):
        return self._alter_credentials([compact(name) + bytes([mechanism])], [])

    def _alter_credentials(self, deletions, upsertions):
        answer = self.ask(51, 0, structs(deletions) + structs(upsertions))
        return answer.structs(lambda: (answer.text(), answer.error()))[0][1]

    def credentials(self, name):
        """Iterations by mechanism, or an error."""
        answer = self.ask(50, 0, structs([compact(name)]))
        if error := answer.error():
            return error
        [(_, error, found)] = answer.structs(
            lambda: (answer.text(), answer.error(), answer.structs(lambda: (answer.number("b"), answer.number("i")))))
        return error or dict(found)

    def reassign(self, topic, replicas):
        """`replicas`: by partition; None cancels. The error of each partition, or that of the request."""
        partitions = [struct.pack(">i", index) + numbers(nodes) for index, nodes in replicas.items()]
        answer = self.ask(45, 0, struct.pack(">i", 20_000) + structs([compact(topic) + structs(partitions)]))
        return answer.error() or answer.errors_of_partitions()

    def reassignments(self):
        """(partition, replicas, adding, removing) by topic."""
        answer = self.ask(46, 0, struct.pack(">i", 20_000) + b"\0")
        assert answer.error() == 0

        def partition():
            return answer.number("i"), answer.numbers(), answer.numbers(), answer.numbers()
        return dict(answer.structs(lambda: (answer.text(), answer.structs(partition))))

    def elect(self, topic, partition, unclean=False):
        answer = self.ask(43, 2, bytes([unclean]) + structs([compact(topic) + numbers([partition])]) + struct.pack(">i", 20_000))
        return answer.number("h") or answer.errors_of_partitions()[0]
