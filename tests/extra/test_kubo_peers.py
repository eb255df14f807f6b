"""Kubo and a real cluster as peers: bitswap while a node is killed, and the LAN's DHT. ASTERISM_KUBO names Kubo's program."""

import contextlib
import json
import os
import subprocess
import sys

import pytest

from cluster import ROOT, Cluster, wait_until

sys.path.insert(0, str(ROOT / "tests" / "content"))
from transfers import RpcNode, check_copy, check_fetching, check_serving, make_folder, nodes_of  # noqa: E402

pytestmark = pytest.mark.extra(seconds=220)

FILES, LARGE_MB = 1000, 200
PROVIDER_EVENT = 4


@contextlib.contextmanager
def running_kubo(folder):
    """On loopback, without bootstrap peers, mDNS, delegated routers and telemetry."""
    program = os.environ.get("ASTERISM_KUBO") or pytest.skip("ASTERISM_KUBO is not set")
    environment = {**os.environ, "IPFS_PATH": str(folder), "IPFS_TELEMETRY": "off"}
    subprocess.run([program, "init", "--profile=test"], env=environment, check=True, capture_output=True)
    config = json.loads((folder / "config").read_text())
    config["Routing"]["Type"] = "dht"
    config["HTTPRetrieval"] = {"Enabled": False}
    (folder / "config").write_text(json.dumps(config))
    with subprocess.Popen([program, "daemon"], env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert any(line.startswith("Daemon is ready") for line in process.stdout), "Kubo has not started"
            yield RpcNode("127.0.0.1", int((folder / "api").read_text().split("/")[-1]))
        finally:
            process.kill()


@pytest.fixture
def kubo(tmp_path):
    with running_kubo(tmp_path / "kubo") as node:
        yield node


@pytest.fixture
def own_cluster(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        yield cluster


@pytest.fixture
def far_kubo(tmp_path, kubo):
    """It knows only the other Kubo."""
    with running_kubo(tmp_path / "far_kubo") as node:
        node.connect(kubo.address)
        yield node


def providers(node, cid):
    events = node.rpc.lines("routing/findprovs", cid)
    return {peer["ID"] for event in events if event["Type"] == PROVIDER_EVENT for peer in event["Responses"]}


def test_kubo_fetches_from_the_cluster_of_which_it_knows_one_node(own_cluster, kubo, tmp_path):
    check_serving(own_cluster, kubo, make_folder(tmp_path / "original", FILES, LARGE_MB), tmp_path / "copy", told=1)


def test_the_cluster_fetches_from_kubo(own_cluster, kubo, tmp_path):
    check_fetching(own_cluster, kubo, make_folder(tmp_path / "original", FILES, LARGE_MB), tmp_path)


def test_a_kubo_that_has_never_met_the_cluster_finds_it(own_cluster, kubo, far_kubo, tmp_path):
    nodes = nodes_of(own_cluster)
    original = make_folder(tmp_path / "original", 3, 1)
    cid = nodes[0].add(original)
    nodes[0].connect(kubo.address)
    wait_until(lambda: providers(far_kubo, cid) >= {node.id for node in nodes}, 30, "all nodes to be providers", every=0.2)
    check_copy(far_kubo, cid, original, tmp_path / "copy")


def test_the_cluster_finds_a_kubo_that_it_has_never_met(own_cluster, kubo, far_kubo, tmp_path):
    node = nodes_of(own_cluster)[0]
    original = make_folder(tmp_path / "original", 3, 1)
    cid = far_kubo.add(original)
    wait_until(lambda: far_kubo.id in providers(kubo, cid), 30, "the far Kubo to announce its content", every=0.2)
    node.connect(kubo.address)
    check_copy(node, cid, original, tmp_path / "copy")
    assert far_kubo.id in node.peers()
    assert far_kubo.id in providers(node, cid)


def test_names_resolve_in_both_directions(own_cluster, kubo, tmp_path):
    node = nodes_of(own_cluster)[0]
    cid = node.add(make_folder(tmp_path / "original", 1, 0))
    node.connect(kubo.address)
    wait_until(lambda: providers(kubo, cid), 30, "Kubo to take the cluster into its routing table", every=0.2)
    for publisher, resolver in [(node, kubo), (kubo, node)]:
        name = publisher.rpc.call("name/publish", f"/ipfs/{cid}")["Name"]
        assert resolver.rpc.call("name/resolve", name)["Path"] == f"/ipfs/{cid}"
