"""Nodes return with a damaged or an empty write-ahead log, or with a new disk: docs/internals/disk-failures.md."""

import contextlib
import json
import shutil

import pytest

from cluster import Cluster, nodes_agree, own_status, wait_until
from emergency import (RECORDS, ROWS, Topic, begun, brokers, counts, damage_log, empty_log, errors, fill, must,
                       new_disk, note_process, run, segments, send, set_aside, states, wait_for_ok,
                       wait_until_all_are_up)
from load import Load

pytestmark = pytest.mark.long(seconds=150)


@pytest.mark.parametrize("destroy", [new_disk, empty_log])
def test_a_node_that_forgot_makes_no_majority_with_one_that_is_behind(tmp_path, destroy):
    with Cluster(tmp_path / "data") as cluster, contextlib.ExitStack() as starts:
        Topic(cluster, "probe")
        with Load(cluster) as load:
            late = Topic(cluster, "late", partitions=3)
            late.append(1)
            wait_until(lambda: nodes_agree(cluster), 20, "n3 to know the topics")
            cluster.kill(2)
            late.append(20)
            fill(cluster)
            load.goes_on()
            cluster.kill(0)
            cluster.kill(1)
            destroy(cluster.data / "n2/data")
            starting = []
            for i in 1, 2:
                starting.append(starts.enter_context(begun(cluster, "start", f"n{i + 1}")))
                note_process(cluster, i)
            wait_until(lambda: own_status(cluster.nodes[2]), 20, "n3 to run")
            # This lasts longer than an election.
            refused = send(brokers(cluster), "probe", 1, [0], seconds=4)
            cluster.start(0)
            assert [each.wait(30) for each in starting] == [0, 0]
            wait_until_all_are_up(cluster)
            late.check()
            assert counts(cluster) == (ROWS, RECORDS)
            assert refused, "n2 and n3 took a record"
        wait_for_ok(cluster)


def test_a_lone_founder_with_a_new_disk_returns_to_the_cluster_that_grew_from_it(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        for _ in range(2):
            cluster.nodes.append(json.loads(must(cluster, "node", "add", "--json")))
        fill(cluster)
        with Load(cluster):
            cluster.kill(0)
            new_disk(cluster.data / "n1/data")
            cluster.start(0)
            assert [member["name"] for member in own_status(cluster.nodes[0])["nodes"]] == ["n1", "n2", "n3"]
            wait_until_all_are_up(cluster)
            wait_for_ok(cluster)
            # From here on, n1 is needed for everything.
            cluster.kill(1)
            assert counts(cluster) == (ROWS, RECORDS)
            cluster.start(1)


def test_a_node_whose_data_was_deleted_starts_without_its_marker(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        fill(cluster)
        with Load(cluster):
            cluster.kill(1)
            shutil.rmtree(cluster.data / "n2/data")
            refused = run(cluster, "node", "start", "n2")
            assert refused.returncode == 1 and "node.served" in refused.stderr, refused.stderr
            (cluster.data / "n2/node.served").unlink()
            cluster.start(1)
            wait_until_all_are_up(cluster)
            assert counts(cluster) == (ROWS, RECORDS)
        wait_for_ok(cluster)


@pytest.mark.parametrize("destroy", [empty_log, damage_log])
def test_a_single_node_without_its_log_refuses_to_start_and_deletes_nothing(tmp_path, destroy):
    def stored():
        return {path: path.read_bytes() for folder in ("log", "files") for path in (data / folder).rglob("*")
                if path.is_file()}

    data = tmp_path / "data/n1/data"
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        fill(cluster, replicas=1)
        with Load(cluster, replicas=1):
            cluster.kill(0)
            shutil.copytree(data / "wal", tmp_path / "wal")
            destroy(data)
            before = stored()
            for _ in range(2):
                refused = run(cluster, "node", "start", "n1")
                assert refused.returncode == 1 and "wal" in refused.stderr, refused.stdout + refused.stderr
                assert before and stored() == before
            shutil.rmtree(data / "wal")
            shutil.copytree(tmp_path / "wal", data / "wal")
            cluster.start(0)
            assert counts(cluster) == (ROWS, RECORDS)
        assert not errors(cluster) and not list(data.glob("store.damaged-*"))


def test_a_flipped_bit_in_the_log_costs_no_segment_file(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        single = Topic(cluster, "single", partitions=3, replicas=1)
        single.append(10, 300_000)
        assert 1 in single.leaders()
        alone = {path.parent for path in segments(cluster, 1)}
        triple = Topic(cluster, "triple")
        triple.append(10, 300_000)
        with Load(cluster):
            wait_for_ok(cluster)
            cluster.kill(1)
            shared = {path.parent.name: path.read_bytes() for path in segments(cluster, 1) if path.parent not in alone}
            damage_log(cluster.data / "n2/data")
            cluster.start(1)
            wait_until_all_are_up(cluster)
            for topic in single, triple:
                topic.append(1)
                topic.check()
            kept = {folder.stem: next(folder.glob("*.log")).read_bytes() for folder in set_aside(cluster, 1)}
            assert sorted(kept) == sorted(shared) and kept == shared
            assert "of topic single may be lost" in errors(cluster) and "triple" not in errors(cluster)


@pytest.mark.parametrize("nodes", [2, 3])
def test_of_two_replicas_the_intact_one_leads_after_both_restart(tmp_path, nodes):
    """With two nodes, that holds for the metadata too."""
    with Cluster(tmp_path / "data", nodes=nodes) as cluster:
        fill(cluster, replicas=2)
        with Load(cluster, replicas=2):
            cluster.kill_all()
            damage_log(cluster.data / "n2/data")
            cluster.begin()
            wait_until_all_are_up(cluster)
            Topic(cluster, "new", replicas=2).append(1)
            assert counts(cluster) == (ROWS, RECORDS)
        wait_for_ok(cluster)


@pytest.mark.parametrize("command", ["up", "node start"])
def test_with_two_logs_of_three_damaged_only_the_operator_lets_groups_go_on(tmp_path, command):
    """Neither command gets ready before that."""
    starting = []
    with Cluster(tmp_path / "data") as cluster, contextlib.ExitStack() as starts:
        fill(cluster)
        with Load(cluster) as load:
            cluster.kill(1)
            load.goes_on()  # so n1 has all that is acknowledged
            if command == "up":
                cluster.kill_all()
            cluster.kill(2)
            for name in "n2", "n3":
                damage_log(cluster.data / name / "data")
            if command == "up":
                cluster.launch()
            else:
                # A leader that outlasts their absence rebuilds both, and needs no operator.
                wait_until(lambda: own_status(cluster.nodes[0])["metadata"]["leader"] != "n1", 20, "n1 to step down")
            for i in range(3):
                if command == "node start" and i > 0:
                    starting.append(starts.enter_context(begun(cluster, "start", f"n{i + 1}")))
                note_process(cluster, i)
            wait_until(lambda: "metadata" in errors(cluster), 20, "status to name the metadata", every=0.1)
            assert "asterism recover --lose-data" in errors(cluster) and run(cluster, "status").returncode == 1
            listed = run(cluster, "recover")
            assert listed.returncode == 1 and "metadata" in listed.stdout and "nothing was done" in listed.stderr
            wait_until(lambda: states(cluster)["n2"] == states(cluster)["n3"] == "starting", 10, "n2 and n3 to show")
            assert "topic orders" in must(cluster, "recover", "--lose-data")
            if command == "up":
                cluster.wait_until_ready()
            assert all(each.wait(30) == 0 for each in starting)
            wait_until_all_are_up(cluster)
            assert counts(cluster) == (ROWS, RECORDS)
        wait_for_ok(cluster)
        assert must(cluster, "recover") == "nothing needs to be recovered\n"
