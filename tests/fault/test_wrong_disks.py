"""Nodes return with disks that look whole and are not: another one's, an older copy, or one that lacks a part."""

import contextlib
import os
import shutil

import pytest
import requests

from cluster import Cluster, nodes_agree, own_status, wait_until
from emergency import (RECORDS, ROWS, Topic, begun, counts, cut_log, errors, file_url, fill, must, new_disk,
                       note_process, run, states, upload, wait_for_ok, wait_until_all_are_up)
from load import Load

pytestmark = pytest.mark.long(seconds=40)


def swap(one, other):
    one.rename(one.with_name("between"))
    other.rename(one)
    one.with_name("between").rename(other)


def trim_logs(cluster):
    """Writes rows until the first segment of n1's write-ahead log is gone."""
    first = min((cluster.data / "n1/data/wal").glob("*.wal"))
    wait_until(lambda: run(cluster, "bench", "write", "--seconds", 1, "--value-bytes", 16000) and not first.exists(),
               60, "the log to be trimmed")


def test_a_node_refuses_the_volume_of_another(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        fill(cluster)
        with Load(cluster):
            cluster.kill(1)
            cluster.kill(2)
            swap(cluster.data / "n2/data", cluster.data / "n3/data")
            refused = run(cluster, "node", "start", "n2")
            assert refused.returncode == 1 and "another node or cluster" in refused.stderr, refused.stderr
            swap(cluster.data / "n2/data", cluster.data / "n3/data")
            cluster.start(1)
            cluster.start(2)
            assert counts(cluster) == (ROWS, RECORDS)


def test_what_an_older_copy_of_a_disk_has_cost_is_reported(tmp_path):
    with Cluster(tmp_path / "data") as cluster, contextlib.ExitStack() as starts:
        topic = Topic(cluster, "events")
        topic.append(5, idempotent=False)
        wait_for_ok(cluster)
        cluster.kill(1)
        shutil.copytree(cluster.data / "n2/data", tmp_path / "copy")
        cluster.start(1)
        wait_for_ok(cluster)
        cluster.kill(2)
        topic.append(5, idempotent=False)
        topic.append(1, idempotent=False)  # so n1 has written down that the others are committed
        cluster.kill(0)
        cluster.kill(1)
        shutil.rmtree(cluster.data / "n2/data")
        shutil.copytree(tmp_path / "copy", cluster.data / "n2/data")
        for i in 1, 2:
            starts.enter_context(begun(cluster, "start", f"n{i + 1}"))
            note_process(cluster, i)
        wait_until(lambda: own_status(cluster.nodes[1]) and own_status(cluster.nodes[2]), 20, "n2 and n3 to run")
        topic.append(10, idempotent=False)
        cluster.start(0)
        wait_until(lambda: "topic events has lost acknowledged writes" in errors(cluster), 20, "a report", every=0.1)
        run(cluster, "verify", "--accept-losses")
        wait_for_ok(cluster)


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_log_that_was_cut_short_counts_as_lost(tmp_path, nodes):
    data = tmp_path / "data/n1/data"
    with Cluster(tmp_path / "data", nodes=nodes) as cluster:
        fill(cluster, replicas=nodes)
        must(cluster, "node", "stop", "n1", "--force")
        shutil.copytree(data / "wal", tmp_path / "wal")
        cut_log(data)
        if nodes == 1:
            refused = run(cluster, "node", "start", "n1")
            assert refused.returncode == 1 and "Nothing was deleted" in refused.stderr, refused.stdout + refused.stderr
            shutil.copytree(tmp_path / "wal", data / "wal", dirs_exist_ok=True)
        cluster.start(0)
        assert (data / "wal.damaged-1").exists() == (nodes > 1)
        wait_until_all_are_up(cluster)
        assert counts(cluster) == (ROWS, RECORDS)
        wait_for_ok(cluster)


def test_an_only_node_does_not_serve_its_files_as_empty_when_their_names_are_lost(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        for k in range(100):  # more than the group keeps in its log
            upload(cluster, f"/{k}", bytes(60_000))
        trim_logs(cluster)
        cluster.kill(0)
        shutil.rmtree(cluster.data / "n1/data/state")
        cluster.start(0)
        wait_until(lambda: "all its replicas, on n1, are lost" in errors(cluster), 20, "a report", every=0.1)
        must(cluster, "recover", "--lose-data")
        upload(cluster, "/second")
        assert must(cluster, "fs", "ls", "/").split()[-1].endswith("second")


def test_new_files_do_not_get_the_pieces_of_lost_ones(tmp_path):
    def write(names):
        contents = {name: os.urandom(400_000) for name in names}
        for name, content in contents.items():
            upload(cluster, f"/{name}", content)
        return contents

    def holds_names(node):
        return any(b"old-name-9" in path.read_bytes() for path in (cluster.data / node["name"]).glob("data/wal/*.wal"))

    with Cluster(tmp_path / "data", nodes=5) as cluster:
        write(f"old-name-{k}" for k in range(10))
        wait_until(lambda: nodes_agree(cluster) and sum(map(holds_names, cluster.nodes)) == 3, 20, "three replicas")
        lost = [node["name"] for node in cluster.nodes if holds_names(node)]
        cluster.kill_all()
        for name in lost:
            new_disk(cluster.data / name / "data")
        cluster.launch()
        for i in range(5):
            note_process(cluster, i)
        wait_until(lambda: "recover --lose-data" in errors(cluster) and "down" not in states(cluster).values(), 20,
                   "a report", every=0.1)
        must(cluster, "recover", "--lose-data")
        cluster.wait_until_ready()
        for name, content in write(f"new-{k}" for k in range(10)).items():
            for address in cluster.addresses():
                assert requests.get(file_url(cluster, address, f"/{name}", "OPEN"), timeout=60).content == content
