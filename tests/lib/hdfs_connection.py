"""A connection of HDFS's own protocol that stays open, and a writer that uses it as HBase's log writer does."""

import base64
import hashlib
import os
import re
import socket
import struct
from typing import Any

NEGOTIATE, INITIATE = 1, 2
SASL_CALL, CONTEXT_CALL = -33, -3
PROTOCOL = "org.apache.hadoop.hdfs.protocol.ClientProtocol"


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def message(*fields: tuple[int, int | bytes | str]) -> bytes:
    """In the encoding of Protocol Buffers."""
    encoded = b""
    for number, value in fields:
        if isinstance(value, int):
            encoded += varint(number << 3) + varint(value)
        else:
            value = value.encode() if isinstance(value, str) else value
            encoded += varint(number << 3 | 2) + varint(len(value)) + value
    return encoded


def take_varint(encoded: bytes) -> tuple[int, bytes]:
    """The number, and what follows it."""
    if encoded[0] < 0x80:
        return encoded[0], encoded[1:]
    high, left = take_varint(encoded[1:])
    return high << 7 | encoded[0] & 0x7F, left


def take_sized(encoded: bytes) -> tuple[bytes, bytes]:
    size, left = take_varint(encoded)
    return left[:size], left[size:]


def fields_of(encoded: bytes) -> dict[int, Any]:
    """The last value of each field, of a message that has only varints and sized fields."""
    fields: dict[int, Any] = {}
    while encoded:
        key, encoded = take_varint(encoded)
        fields[key >> 3], encoded = take_sized(encoded) if key & 7 == 2 else take_varint(encoded)
    return fields


def token_parts(token: str) -> tuple[bytes, bytes]:
    """The identifier and the password in a token's `urlString`."""
    left = base64.urlsafe_b64decode(token + "=" * (-len(token) % 4))
    parts = []
    for _ in range(2):
        more = 0x90 - left[0] if left[0] >= 0x80 else 0  # Hadoop's numbers: so many bytes follow
        size = int.from_bytes(left[1:1 + more], "big") if more else left[0]
        parts.append(left[1 + more:1 + more + size])
        left = left[1 + more + size:]
    return parts[0], parts[1]


class HdfsConnection:
    """Its user shows a delegation token, or is ada."""

    def __init__(self, host: str, port: int, token: str | None = None) -> None:
        self.client_id, self.call_id = os.urandom(16), 0
        self.retries: int | None = None
        self.socket = socket.create_connection((host, port), timeout=30)
        self.answers = self.socket.makefile("rb")
        if token is None:
            self.socket.sendall(b"hrpc\x09\x00\x00")
            self.send(CONTEXT_CALL, message((2, message((1, "ada"))), (3, PROTOCOL)))
            return
        self.socket.sendall(b"hrpc\x09\x00\xdf")
        offer = self.ask(SASL_CALL, message((2, NEGOTIATE)))
        challenge = re.search(rb'nonce="([^"]+)"', offer)
        assert challenge, offer
        identifier, password = token_parts(token)
        self.ask(SASL_CALL, message((2, INITIATE), (3, self.proof(identifier, password, challenge[1].decode())),
                                    (4, message((1, "TOKEN"), (2, "DIGEST-MD5"), (3, ""), (4, "default")))))
        self.send(CONTEXT_CALL, message((3, PROTOCOL)))

    @staticmethod
    def proof(identifier: bytes, password: bytes, nonce: str) -> str:
        """RFC 2831."""
        name, secret = (base64.b64encode(each).decode() for each in (identifier, password))
        session = hashlib.md5(f"{name}:default:{secret}".encode()).digest() + f":{nonce}:c".encode()
        asked = hashlib.md5(b"AUTHENTICATE:/default").hexdigest()
        response = hashlib.md5(f"{hashlib.md5(session).hexdigest()}:{nonce}:00000001:c:auth:{asked}".encode()).hexdigest()
        return (f'username="{name}",realm="default",nonce="{nonce}",nc=00000001,cnonce="c",digest-uri="/default",'
                f"response={response},qop=auth")

    def send(self, call: int, *messages: bytes) -> None:
        numbered = call * 2 if call >= 0 else -call * 2 - 1
        header = message((1, 2), (2, 0), (3, numbered), (4, self.client_id))
        if self.retries is not None:
            header += message((5, self.retries * 2))
        frame = b"".join(varint(len(each)) + each for each in (header, *messages))
        self.socket.sendall(len(frame).to_bytes(4, "big") + frame)

    def ask(self, call: int, *messages: bytes) -> bytes:
        self.send(call, *messages)
        return self.answers.read(int.from_bytes(self.answers.read(4), "big"))

    def find(self, path: str) -> bytes:
        """What the node answers to getFileInfo(), as it is encoded."""
        return self.ask(1, message((1, "getFileInfo"), (2, PROTOCOL), (3, 1)), message((1, path)))

    def call(self, method: str, *fields: tuple[int, int | bytes | str]) -> dict[int, Any]:
        """The fields of the response. The call must succeed."""
        self.call_id += 1
        header, left = take_sized(self.ask(self.call_id, message((1, method), (2, PROTOCOL), (3, 1)), message(*fields)))
        assert fields_of(header)[2] == 0, header
        return fields_of(take_sized(left)[0])

    def refusal(self, method: str, *fields: tuple[int, int | bytes | str]) -> tuple[str, str]:
        """The Java class and the message of the exception. The call must fail."""
        self.call_id += 1
        answer = self.ask(self.call_id, message((1, method), (2, PROTOCOL), (3, 1)), message(*fields))
        header = fields_of(take_sized(answer)[0])
        assert header[2] != 0, header
        return header[4].decode(), header[5].decode()

    def recover_lease(self, path: str) -> None:
        assert self.call("recoverLease", (1, path), (2, "DFSClient_recovering"))[1] == 1


class LogWriter:
    """Writes one block without checksums. It sets no sync flag and never calls fsync: a flush is an acknowledged packet."""

    def __init__(self, node: dict[str, Any], path: str, created_by: HdfsConnection | None = None) -> None:
        client = "DFSClient_NONMAPREDUCE_1_1"
        self.names = created_by or HdfsConnection(node["address"], node["hdfs"])
        if created_by is None:
            self.names.call("create", (1, path), (2, message((1, 0o644))), (3, client), (4, 1), (5, 1), (6, 3), (7, 1 << 28))
        self.block = fields_of(self.names.call("addBlock", (1, path), (2, client))[1])[1]
        self.socket = socket.create_connection((node["address"], node["hdfs_data"]), timeout=30)
        self.answers = self.socket.makefile("rb")
        self.offset = self.sequence = 0
        header = message((1, message((1, self.block))), (2, client))
        operation = message((1, header), (4, 6), (5, 1), (6, 0), (7, 0), (8, 0), (9, message((1, 0), (2, 512))))
        self.socket.sendall(struct.pack(">hb", 28, 80) + varint(len(operation)) + operation)
        assert self.next_answer()[1] == 0

    def next_answer(self) -> dict[int, Any]:
        return fields_of(self.answers.read(self.answers.read(1)[0]))  # all are shorter than 128 bytes

    def send(self, data: bytes) -> None:
        header = struct.pack("<Bq Bq B? Bi", 0x09, self.offset, 0x11, self.sequence, 0x18, False, 0x25, len(data))
        self.socket.sendall(struct.pack(">ih", 4 + len(data), len(header)) + header + data)
        self.offset += len(data)
        self.sequence += 1

    def is_acknowledged(self) -> bool:
        """Waits for the answer to the oldest packet that has none."""
        return bool(self.next_answer()[2] == 0)
