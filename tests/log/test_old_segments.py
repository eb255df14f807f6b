"""A bit flips in a segment file that is no longer written, which a start does not read."""

import pytest

from cluster import Cluster, wait_until
from emergency import (Topic, begun_command, errors, flip, must, replace, run, segments, set_aside, size_of, status,
                       wait_for_ok)
from load import Load

pytestmark = pytest.mark.long(seconds=30)

RECORDS, RECORD_BYTES = 40, 200_000


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as running:
        yield running
    print(running.log_tails())


def old_topic(cluster):
    """So large that a snapshot covers its first records, which no node has in memory after the restart."""
    topic = Topic(cluster, "old", "segment.bytes=1000000")
    topic.append(5 * RECORDS, RECORD_BYTES)
    wait_for_ok(cluster)
    cluster.end()
    cluster.begin()
    return topic


def damage(cluster, node):
    """The oldest topic's second file, in the midst of its first record. It may have no other: a file ends where the next
    write, which can have several records, does not fit."""
    flip(segments(cluster, node, "1")[1], RECORD_BYTES // 2)


def wait_for_rebuild(cluster, node):
    wait_until(lambda: set_aside(cluster, node), 30, "the damaged files to be set aside")
    wait_until(lambda: size_of(segments(cluster, node, "1")) > RECORDS * RECORD_BYTES, 20,
               "the partition to come back")
    wait_for_ok(cluster)


def test_consumers_get_past_the_damage_of_a_leader(cluster):
    topic = old_topic(cluster)
    with Load(cluster):
        (leader,) = topic.leaders()
        damage(cluster, leader)
        topic.check()
        wait_for_rebuild(cluster, leader)
        topic.check()


def test_another_node_is_replaced_beside_a_damaged_leader(cluster):
    topic = old_topic(cluster)
    with Load(cluster):
        (leader,) = topic.leaders()
        dead = (leader + 1) % 3
        cluster.kill(dead)
        damage(cluster, leader)
        replace(cluster, cluster.nodes[dead]["name"])
        topic.check()
        wait_for_rebuild(cluster, leader)


def test_the_scrub_finds_damage_that_nobody_reads(cluster):
    topic = Topic(cluster, "old", "segment.bytes=1000000")
    topic.append(RECORDS, RECORD_BYTES)
    wait_for_ok(cluster)
    follower = (topic.leaders()[0] + 1) % 3
    # The records were acknowledged by a majority, which need not include it.
    wait_until(lambda: size_of(segments(cluster, follower, "1")) > RECORDS * RECORD_BYTES, 20, "the follower's files")
    with Load(cluster):
        cluster.kill(follower)
        damage(cluster, follower)
        cluster.start(follower)
        wait_for_rebuild(cluster, follower)


def delete_oldest(cluster, node):
    for path in segments(cluster, node, "1")[:2]:
        path.unlink()


@pytest.mark.parametrize("destroy", [damage, delete_oldest])
def test_an_only_replica_goes_on_behind_its_damage_when_the_operator_says_so(cluster, destroy):
    topic = Topic(cluster, "old", "segment.bytes=1000000", replicas=1)
    topic.append(RECORDS, RECORD_BYTES)
    (node,) = topic.leaders()
    with Load(cluster):
        cluster.kill(node)
        destroy(cluster, node)
        cluster.start(node)
        with begun_command(cluster, "consume", "old"):
            wait_until(lambda: "topic old" in errors(cluster), 20, "status to name the topic", every=0.1)
        wait_until(lambda: "asterism recover --lose-data" in errors(cluster) and run(cluster, "status").returncode == 1, 20,
                   "status to advise and fail", every=0.1)
        assert run(cluster, "recover").returncode == 1 and not set_aside(cluster, node)
        must(cluster, "recover", "--lose-data")
        assert sum(len(list(folder.glob("*.log"))) for folder in set_aside(cluster, node)) == 2 * (destroy is damage)
        wait_until(lambda: not status(cluster)["errors"], 20, "the error to end", every=0.1)
        topic.append(1)
        left = [int(line) for line in must(cluster, "consume", "old").splitlines()]
        assert 0 < left[0] <= RECORDS / 3 and left == list(range(left[0], RECORDS + 1))
        assert int(must(cluster, "consume", "old", "--from", RECORDS)) == RECORDS, "offsets have changed"
