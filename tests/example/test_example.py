"""A service that exists in this folder only gets its options, settings, reports, grants and simulated runs from its
descriptor. ASTERISM is the program of main.cc."""

import json
import socket

import requests

from cluster import PORT_OFFSET, Cluster, command

PORT = 7100 + PORT_OFFSET


def add(node, **options):
    return requests.post(f"http://{node['address']}:{node['counter']}/add", timeout=30, **options)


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
                          "GRANT MODIFY ON QUEUE q TO admin")
        assert "cannot be granted on queues" in refused.stderr


def test_the_simulator_runs_its_workload_and_finds_its_planted_bug():
    planted = command("sim", "--json", "--plant", "count_twice", "--seeds", 100, "--until-failure")
    last = json.loads(planted.stdout.splitlines()[-1])
    assert planted.returncode == 1 and "the counter is" in last["failure"]
    assert command("sim", "--seed", last["seed"], "--seeds", 1).returncode == 0
