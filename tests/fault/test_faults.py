"""One node at a time fails under load: nothing acknowledged is lost, and clients of the other nodes notice nothing."""

import pytest

import namespaces
from chaos import load_under_faults, wait_for_equal_replicas
from cluster import Cluster

pytestmark = pytest.mark.long(seconds=140, lock="bridge")

SECONDS = 30


def kill_and_freeze(cluster):
    return {"kill": (cluster.kill, cluster.start), "freeze": (cluster.freeze, cluster.thaw)}


def test_kills_and_freezes(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        assert load_under_faults(cluster, kill_and_freeze(cluster), SECONDS) > 2000
        wait_for_equal_replicas(cluster)


def test_cut_off(tmp_path):
    reason = namespaces.why_not()
    if reason:
        pytest.skip(reason)
    with namespaces.NamespaceCluster(tmp_path / "data") as cluster:
        faults = {"cut off": (cluster.cut_off, cluster.rejoin)}
        assert load_under_faults(cluster, faults, SECONDS) > 2000
        wait_for_equal_replicas(cluster, 0)
