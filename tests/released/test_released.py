"""The data folders of all releases open whole, with one replica behind the others."""

import subprocess
import time

import pytest

import wall_clock
from cluster import Cluster, command, own_status, wait_until
from releases import FOLDER, NUMBERS, SERVICES

pytestmark = [pytest.mark.quick(seconds=60), pytest.mark.needs("all")]


def go_back_to(moment, monkeypatch):
    """Sets the clock of new processes, because records, messages and groups expire some days after the recording."""
    wall_clock.shift(monkeypatch, FAKETIME=f"{moment - time.time():+.0f}")


@pytest.mark.parametrize("release", SERVICES)
def test_what_was_acknowledged_is_there_and_all_replicas_agree(tmp_path, monkeypatch, release):
    def levels():
        return [own_status(node)["feature_level"] for node in cluster.nodes]

    subprocess.run(["tar", "-xf", FOLDER / f"{release}.tar.xz", "--no-same-owner", "-C", tmp_path], check=True)
    go_back_to(max(path.stat().st_mtime for path in tmp_path.glob("data/n1/data/*")) + 60, monkeypatch)
    with Cluster(tmp_path / "data", nodes=None) as cluster:
        wait_until(lambda: all(level["active"] == level["supported"] for level in levels()), 30, "the newest level")
        services = [kind(cluster, is_new=False) for kind in SERVICES[release]]
        for service in services:
            service.write(2, len(NUMBERS))
        found = {type(service).__name__: sorted(service.read()) for service in services}
        assert found == dict.fromkeys(found, [*NUMBERS, len(NUMBERS)])
        verified = command("verify", "--data", cluster.data, timeout=180)
        assert verified.returncode == 0, verified.stdout + verified.stderr


def test_the_folders_stay_small():
    assert sum(path.stat().st_size for path in FOLDER.glob("*.tar.xz")) <= 10 << 20
