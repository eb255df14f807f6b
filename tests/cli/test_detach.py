"""`asterism up --detach` and `asterism down`."""

import json
import os
import signal
import socket

import pytest

from cluster import PORT_OFFSET, Cluster, answers, command, is_alive, wait_until


@pytest.fixture
def data(tmp_path):
    yield tmp_path / "data"
    command("down", "--data", tmp_path / "data", timeout=120)


def detach(data, *options):
    return command("up", "--detach", "--data", data, "--port-offset", PORT_OFFSET, *options, timeout=120)


def down(data):
    done = command("down", "--data", data, "--json", timeout=120)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)["stopped"]


def test_a_detached_cluster_serves_until_down_and_keeps_its_data(data):
    started = detach(data, "--nodes", 1, "--json")
    assert started.returncode == 0, started.stderr
    ready = json.loads(started.stdout)
    (node,) = ready["nodes"]
    assert answers(node["address"], node["cql"])
    assert os.getsid(ready["pid"]) == ready["pid"], "closing the terminal would end it"
    assert command("fs", "mkdir", "/kept", "--data", data).returncode == 0
    second = detach(data)
    assert second.returncode == 1 and f"stop it with asterism down --data {data}" in second.stderr

    assert down(data) == ["n1"]
    assert not is_alive(node["pid"])
    wait_until(lambda: not is_alive(ready["pid"]), 20, "up to end")
    assert down(data) == []

    banner = detach(data).stdout
    assert "Asterism is up: 1 node in" in banner and f"asterism down --data {data}" in banner and "Ctrl-C" not in banner
    assert "/kept" in command("fs", "ls", "/", "--data", data).stdout
    assert "Asterism is down: 1 node stopped" in command("down", "--data", data).stdout


def test_the_log_of_a_detached_cluster_has_its_events_and_not_its_password(data):
    ready = json.loads(detach(data, "--nodes", 1, "--authentication", "--json").stdout)
    os.kill(ready["nodes"][0]["pid"], signal.SIGKILL)
    log = wait_until((data / "up.log").read_text, 20, "the event")
    assert json.loads(log)["event"] == "node_down" and ready["admin_password"] not in log


def test_a_start_that_fails_is_reported_by_the_command(data):
    with socket.create_server(("127.0.0.1", 7000 + PORT_OFFSET)):
        done = detach(data, "--nodes", 1)
    assert done.returncode == 1 and "--port-offset" in done.stderr and done.stdout == ""
    assert down(data) == []


@pytest.mark.parametrize("number", [signal.SIGCONT, signal.SIGSTOP], ids=["running", "suspended"])
def test_down_ends_an_up_in_the_foreground(data, number):
    with Cluster(data, 1) as cluster:
        cluster.up.send_signal(number)
        assert down(data) == ["n1"]
        assert cluster.up.wait(20) == 0 and not is_alive(cluster.nodes[0]["pid"])


def test_down_stops_nodes_that_run_without_up(data):
    with Cluster(data, 1) as cluster:
        cluster.end()
        cluster.start(0)
        assert down(data) == ["n1"] and not is_alive(cluster.nodes[0]["pid"])


def test_down_creates_no_folder(data):
    done = command("down", "--data", data)
    assert done.returncode == 0 and "holds no cluster" in done.stdout and not data.exists()
