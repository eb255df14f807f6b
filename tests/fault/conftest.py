import pytest

from stalls import watched_cluster


@pytest.fixture
def watched(tmp_path):
    with watched_cluster(tmp_path / "data") as cluster:
        yield cluster
