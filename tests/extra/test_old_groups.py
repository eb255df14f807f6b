"""Slots and queues that an earlier release stored are the same after their groups have split. Opt-in: ASTERISM_OLD_DATA
names archives as for test_old_tables.py. Those without sharded keys or messages prove little."""

import os
import tarfile

import pytest

from cluster import Cluster, command, wait_until
from keys import connect, connect_to_slots
from queues import api, bodies, confirming
from views import Sql

ARCHIVES = [path for path in os.environ.get("ASTERISM_OLD_DATA", "").split(":") if path]
pytestmark = [pytest.mark.extra(seconds=220, prints=True),
              pytest.mark.skipif(not ARCHIVES, reason="ASTERISM_OLD_DATA names no archives")]
GROUPS = 128


def take_contents(cluster):
    slots, channel = connect_to_slots(cluster), confirming(cluster)
    names = [queue["name"] for queue in api(cluster, "GET", "queues", "/").json()]
    return {key: slots.dump(key) for key in slots.scan_iter()}, {name: bodies(channel, name) for name in names}


def has_split(cluster):
    with Sql(cluster) as sql:
        (queues,), = sql("SELECT count(*) FROM asterism_groups WHERE scope = 'queues/' AND number > 1000000")
    return queues == GROUPS - 16 and len(connect(cluster, port="redis_cluster").execute_command("CLUSTER SLOTS")) == GROUPS


@pytest.mark.parametrize("archive", ARCHIVES)
def test_old_groups_split(archive, tmp_path):
    with tarfile.open(archive) as opened:
        for name in "whole", "split":
            opened.extractall(tmp_path / name)
    with Cluster(tmp_path / "whole" / "data", nodes=None) as cluster:
        keys, queues = take_contents(cluster)
    with Cluster(tmp_path / "split" / "data", nodes=None, redis_groups=GROUPS, queue_groups=GROUPS) as cluster:
        confirming(cluster).queue_delete("missing")  # only a service that is in use splits
        wait_until(lambda: has_split(cluster), 600, "the splits", every=0.5)
        assert take_contents(cluster) == (keys, queues)
        verified = command("verify", "--data", cluster.data, timeout=300)
        assert verified.returncode == 0, verified
    print(f"{archive}: {len(keys)} keys, {sum(map(len, queues.values()))} messages in {len(queues)} queues")
