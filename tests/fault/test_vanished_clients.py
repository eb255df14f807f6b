"""TCP's keepalive ends the connection of a client whose machine has vanished."""

import contextlib
import ctypes
import os
import socket
import struct

import pytest

import databases
from cluster import Cluster, wait_until

SO_ATTACH_FILTER, BPF_RETURN = 26, 6
KEEPALIVE_TIMER = "02"
NOT_TCP_PORTS = {"pid", "dht"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("vanished") / "data", nodes=1) as running:
        yield running


def timer_of_servers_end(client):
    ends = [f":{client.getpeername()[1]:04X}", f":{client.getsockname()[1]:04X}"]
    with open("/proc/net/tcp") as table:
        return next((row[5][:2] for row in map(str.split, table) if [row[1][-5:], row[2][-5:]] == ends), None)


def drop_all_packets(client):
    program = ctypes.create_string_buffer(struct.pack("HBBI", BPF_RETURN, 0, 0, 0))
    client.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(program)))


def test_every_port_probes_its_idle_clients(cluster):
    node = cluster.nodes[0]
    ports = {name: port for name, port in node.items() if type(port) is int and port > 1024 and name not in NOT_TCP_PORTS}
    assert len(ports) > 20
    for name, port in ports.items():
        with socket.create_connection((node["address"], port)) as client:
            wait_until(lambda: timer_of_servers_end(client) == KEEPALIVE_TIMER, 5, f"a keepalive timer on {name}")


@pytest.mark.parametrize("set_by", ["client", "instance"])
def test_postgresql_frees_its_locks_as_soon_as_the_settings_say(cluster, set_by):
    settings = ["tcp_keepalives_idle=1", "tcp_keepalives_interval=1s", "tcp_keepalives_count=2"]
    databases.sql(cluster, "SELECT 1")
    if set_by == "instance":
        databases.must(cluster, "db", "settings", *settings)
    options = " ".join(f"-c {each}" for each in settings if set_by == "client")
    with contextlib.closing(databases.connect(cluster, keepalives=0, options=options)) as vanishing:
        vanishing.execute("SELECT pg_advisory_lock(1)")
        with socket.socket(fileno=os.dup(vanishing.fileno())) as client:
            wait_until(lambda: timer_of_servers_end(client) == KEEPALIVE_TIMER, 5, "all bytes to be acknowledged")
            drop_all_packets(client)
        assert not databases.sql(cluster, "SELECT pg_try_advisory_lock(1)")
        databases.sql(cluster, "SELECT pg_advisory_lock(1)", options="-c lock_timeout=20s")
