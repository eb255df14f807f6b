"""S3 while nodes are killed: conditional writers have one winner, readers see whole objects, and tools finish."""

import collections
import concurrent.futures
import contextlib
import hashlib
import itertools
import os
import random
import threading

import pytest
import requests

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from s3 import MIB, Endpoint, fs

pytestmark = pytest.mark.long(seconds=120)

WRITERS, KILLS, WINS_BETWEEN_KILLS = 4, 6, 10


def sealed(head):
    """A body that shows whether it is whole."""
    body = head.encode() + b"\n" + os.urandom(random.choice([100, 200_000]))
    return body + hashlib.md5(body).digest()


class Race:
    """Each body names the ETag that it is to replace. Whoever is told of a body, by an answer or by a read, notes it."""

    def __init__(self, cluster, bucket):
        self.urls = [Endpoint(cluster, node).url + f"/{bucket}/" for node in range(3)]
        self.winners = collections.defaultdict(set)  # by what they have replaced
        self.is_over = threading.Event()

    def ask(self, method, key, **more):
        with contextlib.suppress(requests.ConnectionError, requests.Timeout, requests.exceptions.ChunkedEncodingError):
            answer = requests.request(method, random.choice(self.urls) + key, timeout=60, **more)
            if answer.status_code != 503:
                return answer
        return None

    def read(self, key):
        answer = self.ask("GET", key)
        if answer is not None and answer.status_code != 404:
            body = answer.content
            assert answer.status_code == 200 and hashlib.md5(body[:-16]).digest() == body[-16:], "a part of an object"
            self.winners[body.partition(b"\n")[0].decode()].add(answer.headers["ETag"])
        return answer

    def write(self, key, replaced, condition):
        answer = self.ask("PUT", key, data=sealed(replaced), headers=condition)
        assert answer is None or answer.status_code in (200, 412), answer.text
        if answer is not None and answer.ok:
            self.winners[replaced].add(answer.headers["ETag"])
        return answer

    def run(self):
        for lock in map(str, itertools.count()):
            while self.write(lock, lock, {"If-None-Match": "*"}) is None:
                pass
            found = self.read(lock)
            assert found is None or found.ok, "the winner's object is missing"
            if (register := self.read("register")) is not None:
                self.write("register", register.headers["ETag"], {"If-Match": register.headers["ETag"]})
            if self.is_over.is_set():
                return int(lock)


@pytest.fixture(params=["directory", "flat"])
def bucket(cluster, request):
    name = f"b{random.getrandbits(64)}"
    fs(cluster, "bucket", name, *["--flat"] * (request.param == "flat"))
    return name


def test_exactly_one_conditional_writer_wins(cluster, bucket):
    race = Race(cluster, bucket)
    assert requests.put(race.urls[0] + "register", sealed("first")).ok
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(race.run) for _ in range(WRITERS)]

        def wait_for_wins():
            wanted = len(race.winners) + WINS_BETWEEN_KILLS
            wait_until(lambda: len(race.winners) >= wanted or any(each.done() for each in writers), 120, "further winners")

        try:
            for victim in (kill % 3 for kill in range(KILLS)):
                wait_for_wins()
                cluster.kill(victim)
                wait_for_wins()
                cluster.start(victim)
        finally:
            race.is_over.set()
        last_lock = max(each.result() for each in writers)
    for lock in range(last_lock + 1):
        assert wait_until(lambda: race.read(str(lock)) is not None and race.winners[str(lock)], 60, "a lock")
    assert {replaced: etags for replaced, etags in race.winners.items() if len(etags) != 1} == {}
    # Every acknowledged replacement lies on the one chain that ends at the present object.
    present = wait_until(lambda: race.read("register"), 60, "the register").headers["ETag"]
    chain = ["first"]
    while chain[-1] in race.winners:
        chain += race.winners[chain[-1]]
    assert chain[-1] == present and len(chain) > KILLS
    assert {replaced for replaced in race.winners if not replaced.isdigit()} == set(chain[:-1])


def test_tools_finish_while_nodes_are_killed(cluster, bucket, tmp_path):
    """One of them at a node that dies itself, which its own retries have to cover."""
    folder = tmp_path / "folder"
    folder.mkdir()
    for k in range(150):
        (folder / f"f{k}").write_bytes(os.urandom(20 * MIB if k % 50 == 25 else k * 1000))
    s3 = Endpoint(cluster, 0).boto(attempts=10)
    aws, rclone = Endpoint(cluster, 0).aws(), Endpoint(cluster, 1).rclone(tmp_path)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        copies = [pool.submit(aws, "s3", "sync", folder, f"s3://{bucket}/aws"),
                  pool.submit(rclone, "copy", "--bwlimit", "10M", "--low-level-retries", "30", "--s3-upload-cutoff", "8M",
                              folder, f"s3:{bucket}/rclone")]
        wait_until(lambda: s3.list_objects_v2(Bucket=bucket, Prefix="aws/")["KeyCount"] > 0, 60, "the copies to begin")
        for victim in 1, 2:
            cluster.kill(victim)
            cluster.start(victim)
        for copy in copies:
            copy.result()
    for prefix in "aws", "rclone":
        Endpoint(cluster, 2).rclone(tmp_path)("check", "--download", folder, f"s3:{bucket}/{prefix}")


def test_objects_that_fill_the_disk_can_be_deleted(small_disk):
    with Cluster(small_disk, nodes=1, port_offset=OTHER_PORT_OFFSET) as small:
        url = Endpoint(small, 0).url + "/full"

        def fill(prefix, size):
            for k in range(20_000):
                status = requests.put(f"{url}/{prefix}{k}", os.urandom(size)).status_code
                if status != 200:
                    assert status == 507
                    return k
            raise AssertionError("the disk takes everything")

        assert requests.put(url).ok
        large = fill("large", 5 * MIB)
        fill("small", 60_000)
        for k in range(large):
            assert requests.delete(f"{url}/large{k}").status_code == 204
        wait_until(lambda: requests.put(f"{url}/again", bytes(60_000)).ok, 180, "room for a small object")


def test_a_restore_gives_no_earlier_etag_to_other_content(tmp_path):
    (tmp_path / "line").write_text("one\n")
    etags = []
    with Cluster(tmp_path / "first", nodes=1, port_offset=OTHER_PORT_OFFSET) as first:
        fs(first, "bucket", "web")
        for verb in "put", "append":
            fs(first, verb, tmp_path / "line", "s3://web/page")
            etags.append(requests.head(Endpoint(first, 0).url + "/web/page").headers["ETag"])
        assert command("backup", tmp_path / "backup", "--data", first.data).returncode == 0
    with Cluster(tmp_path / "second", nodes=1, port_offset=OTHER_PORT_OFFSET) as second:
        assert command("restore", tmp_path / "backup", "--data", second.data).returncode == 0
        answer = requests.get(Endpoint(second, 0).url + "/web/page", headers={"If-None-Match": etags[0]})
        assert (answer.status_code, answer.text) == (200, "one\none\n")


def test_the_health_check_of_the_cluster_needs_a_majority(cluster):
    url = Endpoint(cluster, 0).url + "/minio/health/"
    wait_until(lambda: requests.get(url + "cluster").ok, 30, "a majority")
    for victim in 1, 2:
        cluster.kill(victim)
    wait_until(lambda: requests.get(url + "cluster").status_code == 503, 30, "the loss of the majority")
    assert requests.get(url + "live").ok
    for victim in 1, 2:
        cluster.start(victim)
