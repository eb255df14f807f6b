"""`asterism fault`"""

import json
import time

import pytest
import requests

import keys
from cluster import OTHER_PORT_OFFSET, Cluster, command, own_status, wait_until

pytestmark = pytest.mark.long(seconds=20)


def fault(cluster, *arguments):
    done = command("fault", *arguments, "--json", "--data", cluster.data)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)["faults"]


def seen_up(cluster):
    return [member["up"] for member in own_status(cluster.nodes[0])["nodes"]]


def test_a_cut_heals_itself_also_after_node_start(cluster):
    cluster.kill(2)
    cluster.start(2)
    wait_until(lambda: all(seen_up(cluster)), 30, "n3 to be up")
    assert fault(cluster, "cut", "n3", "--seconds", 12)["n3"]["cut"]
    wait_until(lambda: seen_up(cluster) == [True, True, False], 12, "n3 to be missed")
    assert "n3 has a fault" in command("status", "--data", cluster.data).stdout
    wait_until(lambda: all(seen_up(cluster)), 30, "n3 to be back")
    assert fault(cluster, "list") == {}


def test_a_write_waits_for_a_majority_that_is_delayed(cluster):
    client = keys.connect(cluster)

    def fastest_write():
        times = []
        for _ in range(5):
            begun = time.monotonic()
            client.incr("writes")
            times.append(time.monotonic() - begun)
        return min(times)

    for name in "n1", "n2", "n3":
        faults = fault(cluster, "delay", name, 100)
    assert {name: each["delay_ms"] for name, each in faults.items()} == {"n1": 100, "n2": 100, "n3": 100}
    assert fastest_write() >= 0.2
    assert list(fault(cluster, "heal", "n2")) == ["n1", "n3"]
    assert fault(cluster, "heal") == {}
    assert fastest_write() < 0.1


@pytest.mark.parametrize("secret, body, status", [
    ("", {"cut": True, "seconds": 5}, 403), ("wrong", {"cut": True, "seconds": 5}, 403), (None, {"cut": True}, 400),
    (None, {"cut": True, "seconds": 3601}, 400), (None, {"delay_ms": -1, "seconds": 5}, 400), (None, [], 400)])
def test_a_fault_needs_the_secret_and_an_end(cluster, secret, body, status):
    secret = (cluster.data / "n1" / "node.secret").read_text() if secret is None else secret
    answer = requests.post(f"http://127.0.0.1:{cluster.nodes[0]['http']}/local/fault", json=body, timeout=10,
                           headers={"Authorization": f"Bearer {secret}"} if secret else {})
    assert answer.status_code == status
    assert fault(cluster, "list") == {}


def test_a_node_that_is_cut_off_can_be_stopped(cluster):
    fault(cluster, "cut", "n3")
    wait_until(lambda: seen_up(cluster) == [True, True, False], 30, "n3 to be missed")
    stopped = command("node", "stop", "n3", "--data", cluster.data)
    assert stopped.returncode == 0, stopped.stderr
    cluster.start(2)
    assert fault(cluster, "list") == {}


def test_with_logins_and_tls(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET, authentication=True, tls=True) as guarded:
        assert fault(guarded, "delay", "n2", 50)["n2"]["delay_ms"] == 50
        assert command("verify", "--data", guarded.data).returncode == 0
