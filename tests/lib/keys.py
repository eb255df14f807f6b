"""Clients of Redis's protocol: Debian's redis-py and redis-cli, and a raw connection."""

import contextlib
import shutil
import socket
import subprocess

import redis

from cluster import OTHER_PORT_OFFSET, answers, is_alive, wait_until

REAL_PORT = OTHER_PORT_OFFSET + 6378


@contextlib.contextmanager
def real_redis(folder, *options):
    """Debian's Redis on REAL_PORT, with the folder's dump.rdb."""
    # Debian's redis-server is a link to this program of redis-tools, and its package would start a service.
    program = folder / "redis-server"
    if not program.exists():
        program.symlink_to(shutil.which("redis-check-rdb"))
    with subprocess.Popen([program, "--bind", "127.0.0.1", "--port", str(REAL_PORT), "--dir", folder, "--save", "", *options],
                          stdout=subprocess.DEVNULL) as server:
        try:
            wait_until(lambda: answers("127.0.0.1", REAL_PORT), 20, "Redis")
            yield
        finally:
            server.kill()


def connect(cluster, node=0, port="redis", **options):
    return redis.Redis(cluster.nodes[node]["address"], cluster.nodes[node][port], **{"socket_timeout": 60, **options})


def connect_to_slots(cluster, **options):
    nodes = [redis.cluster.ClusterNode(node["address"], node["redis_cluster"]) for node in cluster.nodes[:3]]
    return redis.RedisCluster(startup_nodes=nodes, socket_timeout=60, **options)


def url(cluster, node):
    return f"redis://{cluster.nodes[node]['address']}:{cluster.nodes[node]['redis']}"


def primary(cluster):
    """The node that leads the standalone server's group. No node may be frozen."""
    alive = [i for i, node in enumerate(cluster.nodes) if is_alive(node["pid"])]
    client = connect(cluster, alive[0])
    client.dbsize()

    def named():
        name = client.info("replication").get("primary_node")
        return [i for i in alive if cluster.nodes[i]["name"] == name]

    return wait_until(named, 30, "a primary")[0]


def redis_cli(cluster, node, *arguments, port="redis", **options):
    where = "-h", cluster.nodes[node]["address"], "-p", str(cluster.nodes[node][port])
    return subprocess.run(["redis-cli", *where, *arguments], capture_output=True, text=True, timeout=60, **options).stdout


def exchange(cluster, sent, node=0):
    """All that the node answers before it closes the connection."""
    with socket.create_connection((cluster.nodes[node]["address"], cluster.nodes[node]["redis"]), 30) as connection:
        connection.sendall(sent)
        return connection.makefile("rb").read()


def wait_for_blocked(client, count):
    wait_until(lambda: client.info("clients")["blocked_clients"] == count, 30, f"{count} blocked clients")
