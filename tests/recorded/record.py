"""Records logs with the patched program $ASTERISM: record.py FOLDER [SCENARIO…]. See README.md."""

import collections
import os
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))

import other_scenarios
import queue_scenarios
import redis_scenarios
from cluster import Cluster
from queues import STOMP_PORT

SCENARIOS = {each.__name__: each for module in (redis_scenarios, queue_scenarios, other_scenarios) for each in module.ALL}
METADATA_GROUP = "0"
CONTENTS_EVERY = 20  # entries of a group


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def sized(data):
    return varint(len(data)) + data


def unhex(word):
    return None if word == "-" else bytes.fromhex(word[1:])


def encode_changes(changes):
    removed = [sized(key) for key, value in sorted(changes.items()) if value is None]
    written = [sized(key) + sized(value) for key, value in sorted(changes.items()) if value is not None]
    return b"".join([varint(len(removed)), *removed, varint(len(written)), *written])


def encode(lines):
    """From the lines of record.patch to the format of README.md."""
    left = collections.Counter(line.split(" ", 1)[0] for line in lines)
    changes = collections.defaultdict(dict)
    for line in lines:
        group, index, term, error, *words = line.split()
        entry, outcome, *pairs = map(unhex, words)
        changes[group].update(zip(pairs[::2], pairs[1::2]))
        left[group] -= 1
        yield varint(int(group)) + varint(int(index)) + varint(int(term)) + sized(entry)
        yield sized((b"ok " if error == "0" else b"error %d " % (int(error) - 1)) + outcome)
        has_contents = left[group] == 0 or (group != METADATA_GROUP and left[group] % CONTENTS_EVERY == 0)
        yield b"\1" + encode_changes(changes.pop(group)) if has_contents else b"\0"


def record(name, folder):
    with tempfile.TemporaryDirectory() as scratch:
        applied, encoded = pathlib.Path(scratch, "applied"), pathlib.Path(scratch, "encoded")
        os.environ.update(ASTERISM_RECORD=str(applied), HADOOP_USER_NAME="ada", USER="ada")
        with Cluster(pathlib.Path(scratch, "data"), nodes=1, stomp_port=STOMP_PORT) as cluster:
            SCENARIOS[name](cluster)
        lines = applied.read_text().splitlines()
        encoded.write_bytes(b"".join(encode(lines)))
        assert scratch.encode() not in encoded.read_bytes(), "the recording has a path of this machine"
        subprocess.run(["zstd", "-q", "-f", "-19", encoded, "-o", folder / f"{name}.zst"], check=True)
        print(f"{name}: {len(lines)} entries of {len({line.split(' ', 1)[0] for line in lines})} groups")


if __name__ == "__main__":
    for chosen in sys.argv[2:] or SCENARIOS:
        record(chosen, pathlib.Path(sys.argv[1]))
