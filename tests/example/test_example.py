"""A service that exists in this folder only gets its options, settings, reports, grants and simulated runs from its
descriptor. ASTERISM is the program of main.cc."""

import json
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests

from cluster import PORT_OFFSET, Cluster, command

pytestmark = pytest.mark.long(seconds=90, program="tests/example")

PORT = 7100 + PORT_OFFSET


def add(node, **options):
    return requests.post(f"http://{node['address']}:{node['counter']}/add", timeout=30, **options)


def get(node, path, **parameters):
    return requests.get(f"http://{node['address']}:{node['counter']}{path}", params=parameters, timeout=30)


def await_total(node, least):
    answers = (get(node, "/total", least=least) for _ in range(5))
    return next(answer.text for answer in answers if answer.status_code == 200)


def test_it_is_served_replicated_and_reported(tmp_path):
    with Cluster(tmp_path / "data", counter_step=5) as cluster:
        assert [node["counter"] for node in cluster.nodes] == [PORT] * 3
        assert [add(node).text for node in cluster.nodes] == ["5", "10", "15"]
        assert "counter_leader" in requests.get(f"http://127.0.0.1:{cluster.nodes[0]['http']}/metrics", timeout=30).text
        assert command("verify", "--data", cluster.data).returncode == 0
        cluster.kill(0)
        assert add(cluster.nodes[1]).text == "20"
        cluster.kill_all()
    assert "counter_step = 5\n" in (cluster.data / "n2/node.toml").read_text()
    with Cluster(cluster.data, counter_port=7101) as cluster:
        assert cluster.nodes[0]["counter"] == PORT + 1
        assert add(cluster.nodes[0]).text == "25"
        assert command("counter", "--data", cluster.data).stdout == "25\n"


def test_the_total_follows_counters_in_many_groups_although_a_node_is_killed(tmp_path):
    with Cluster(tmp_path / "data") as cluster, ThreadPoolExecutor() as pool:
        assert get(cluster.nodes[2], "/total", least=1).status_code == 204
        for name in range(30):
            assert add(cluster.nodes[name % 3], params={"name": name}).text == "1"
        total = pool.submit(await_total, cluster.nodes[2], 31)
        assert command("verify", "--data", cluster.data).returncode == 0
        assert add(cluster.nodes[0], params={"name": 7}).text == "2"
        cluster.kill(0)
        assert total.result() == "31"
        assert get(cluster.nodes[1], "/value", name=7).text == "2"
        assert get(cluster.nodes[1], "/value", name="n" * 101).status_code == 400
        assert get(cluster.nodes[1], "/total", least="many").status_code == 400


def test_its_setting_has_a_range(tmp_path):
    refused = command("up", "--data", tmp_path, "--port-offset", PORT_OFFSET, "--counter-step", 1001)
    assert refused.returncode == 1 and "counter_step must be a number from 1 to 1000" in refused.stderr


def test_a_taken_port_turns_it_off_unless_it_holds_data(tmp_path):
    with socket.create_server(("127.0.0.1", PORT)), Cluster(tmp_path / "data", nodes=1) as cluster:
        assert cluster.nodes[0]["counter"] is None
    with Cluster(cluster.data, nodes=1, services="counter") as cluster:
        assert cluster.nodes[0]["kafka"] is None and add(cluster.nodes[0]).text == "1"
    with socket.create_server(("127.0.0.1", PORT)):
        refused = command("up", "--data", cluster.data)
    assert refused.returncode == 1 and "--counter-port chooses another port" in refused.stderr


def test_permissions_are_granted_on_its_resources(tmp_path):
    password = tmp_path / "password"
    password.write_text("a long password\n")
    with Cluster(tmp_path / "data", nodes=1, authentication=True, admin_password_file=password) as cluster:
        assert add(cluster.nodes[0]).status_code == 401
        assert add(cluster.nodes[0], auth=("admin", "a long password")).text == "1"
        login = "--data", cluster.data, "--login-file", password
        for on in "counter visits", "all counters":
            assert command("user", "grant", "admin", "modify", "--on", on, *login).returncode == 0
            assert on in command("user", "list", "admin", *login).stdout
        refused = command("cql", "--data", cluster.data, "--user", "admin", "--password-file", password, "-e",
                          "GRANT MODIFY ON SHELL s TO admin")
        assert "cannot be granted on shells" in refused.stderr


def test_the_simulator_runs_its_workload():
    assert command("sim", "--service", "counter", "--seeds", 5, timeout=180).returncode == 0


@pytest.mark.parametrize("bug, seed, symptom", [
    ("count_twice", 1, "the counter is"),
    ("repeat_batch", 2, "the counter is"),
    ("repeat_hand_over", 2, "the total is"),
    ("drop_hand_over", 1, "the total is"),
    ("forget_timers", 1, "the total is"),
])
def test_the_simulator_finds_a_planted_bug(bug, seed, symptom):
    """The search starts at a seed that finds the bug, and that passes without it in the test above."""
    planted = command("sim", "--json", "--plant", bug, "--seed", seed, "--seeds", 100, "--until-failure")
    last = next(run for run in map(json.loads, planted.stdout.splitlines()) if run.get("failure"))
    assert planted.returncode == 1 and symptom in last["failure"]
