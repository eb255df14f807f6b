"""Real nodes are killed and frozen under an application. With -s it prints how long each takeover took."""

import collections
import socket
import time

import pytest
import requests

from applications import app, call, deploy, listed, post
from cluster import PORT_OFFSET, Cluster, command, wait_until

pytestmark = pytest.mark.long(seconds=80)

PORT = 8080 + PORT_OFFSET
SOURCE = """return {
    init = function() count = state.get("count") or 0 end,
    add = function() state.put("count", count + 1) count = count + 1 return count end,
    http = function() return "epoch " .. app.epoch end}"""


def add_at(cluster, node):
    def added():
        try:
            return post(cluster, node, "call", name="count", function="add").json().get("result")
        except requests.RequestException:
            return None
    return wait_until(added, 60, "an addition")


def test_a_killed_nodes_application_goes_on_and_moves_back(cluster):
    deploy(cluster, "count", SOURCE, "--node", "n1", "--move-back", "--port", PORT)
    assert add_at(cluster, 1) == 1
    cluster.kill(0)
    began = time.monotonic()
    assert add_at(cluster, 1) == 2
    print(f"takeover after a kill: {time.monotonic() - began:.2f} s")
    assert listed(cluster, "count")["node"] != "n1"
    assert requests.get(f"http://127.0.0.3:{PORT}/", timeout=30).text == f"epoch {listed(cluster, 'count')['epoch']}"
    # A node that is down is not waited for.
    deploy(cluster, "other", SOURCE, "--port", PORT + 10)
    cluster.start(0)
    wait_until(lambda: listed(cluster, "count")["node"] == "n1", 60, "its return")
    assert add_at(cluster, 0) == 3


def test_a_frozen_instance_answers_nothing_when_it_wakes(cluster):
    frozen = deploy(cluster, "count", SOURCE, "--node", "n2", "--port", PORT)["epoch"]
    before = add_at(cluster, 2)
    with socket.create_connection(("127.0.0.2", PORT), 30) as waiting:
        cluster.freeze(1)
        began = time.monotonic()
        assert add_at(cluster, 2) == before + 1
        print(f"takeover after a freeze: {time.monotonic() - began:.2f} s")
        waiting.sendall(b"GET / HTTP/1.1\r\nHost: 127.0.0.2\r\nConnection: close\r\n\r\n")
        cluster.thaw(1)
        assert not waiting.makefile("rb").read().endswith(f"epoch {frozen}".encode())
    assert add_at(cluster, 1) == before + 2


def test_applications_are_spread_evenly_and_handed_over(cluster):
    def spread():
        many = [each for each in app(cluster, "list") if each["name"].startswith("many")]
        return all(each["state"] == "running" for each in many) and collections.Counter(each["node"] for each in many)

    def gather():
        for name in names:
            assert post(cluster, 0, "deploy", name=name, release=release).status_code == 200
        wait_until(lambda: spread() == {"n3": 40}, 60, "their start on n3")

    def takeovers():
        return sum(cluster.log(node).count("takes over the application many") for node in range(3))

    names = [f"many{i}" for i in range(40)]
    release = {"main": "main", "files": {"main.lua": "return {}"}, "node": "n3"}
    gather()
    stopped = command("node", "stop", "n3", "--data", cluster.data, timeout=180)
    assert stopped.returncode == 0, stopped.stderr
    assert min(wait_until(spread, 60, "the handover")[node] for node in ("n1", "n2")) >= 18
    assert takeovers() == 0
    cluster.start(2)
    gather()
    cluster.kill(2)
    taken = wait_until(lambda: (now := spread()) and "n3" not in now and now, 60, "the takeover")
    assert min(taken[node] for node in ("n1", "n2")) >= 18
    cluster.start(2)


def test_a_port_answers_without_a_majority_and_closes_when_its_application_has_stopped(cluster):
    def status():
        try:
            return requests.get(f"http://127.0.0.1:{PORT + 20}/", timeout=60).status_code
        except requests.ConnectionError:
            return "closed"

    deploy(cluster, "lonely", SOURCE, "--port", PORT + 20)
    for node in 1, 2:
        cluster.kill(node)
    wait_until(lambda: status() == 503, 60, "the lease to end")
    asks_the_registry = time.monotonic() + 15
    while time.monotonic() < asks_the_registry:
        assert status() == 503
    for node in 1, 2:
        cluster.start(node)
    wait_until(lambda: status() == 200, 60, "the application to return")
    app(cluster, "stop", "lonely")
    wait_until(lambda: status() == "closed", 60, "the port to close", every=0.5)


def test_state_survives_a_decommission_and_a_restart_of_all(cluster):
    deploy(cluster, "count", SOURCE)
    before = add_at(cluster, 0)
    assert command("node", "add", "--data", cluster.data, timeout=180).returncode == 0
    assert app(cluster, "move", "count", "n4")[0]["node"] == "n4"
    assert call(cluster, "count", "add") == before + 1
    removed = command("node", "decommission", "n4", "--data", cluster.data, timeout=180)
    assert removed.returncode == 0, removed.stderr
    assert add_at(cluster, 0) == before + 2
    assert not any("the lease of n4 has expired" in cluster.log(node) for node in range(3))
    cluster.kill_all()
    with Cluster(cluster.data) as again:
        assert add_at(again, 2) == before + 3
