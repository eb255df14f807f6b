import pytest

from ipfs import Ipfs


@pytest.fixture(scope="module")
def nodes(cluster):
    """A client of Kubo's RPC for each of the three nodes that the tests of one file share."""
    return [Ipfs.of(cluster, i) for i in range(len(cluster.nodes))]
