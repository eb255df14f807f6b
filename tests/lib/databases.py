"""Clients of the service databases, and the processes of its servers."""

import contextlib
import json
import os
import pathlib
import subprocess

import psycopg

from cluster import command, wait_until
from postgresql import PROGRAMS

REPLICA = "postgresql_replica"


def connect(cluster, node=0, port="postgresql", **options):
    options = {"dbname": "shop", "user": "ada", "connect_timeout": 60, "autocommit": True} | options
    return psycopg.connect(host=cluster.nodes[node]["address"], port=cluster.nodes[node][port], **options)


def sql(cluster, text, node=0, port="postgresql", **options):
    """The first value of the result, on a connection of its own."""
    with connect(cluster, node, port, **options) as connection:
        cursor = connection.execute(text)
        return cursor.fetchone()[0] if cursor.description else None


def tool(cluster, node, name, *arguments, given=None):
    where = ["-h", cluster.nodes[node]["address"], "-p", cluster.nodes[node]["postgresql"]]
    done = subprocess.run([PROGRAMS / name, *map(str, [*where, *arguments])], input=given, capture_output=True, text=True,
                          timeout=180)
    assert done.returncode == 0, done.stderr
    return done.stdout


def must(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data, timeout=180)
    assert done.returncode == 0, done
    return done.stdout


def instance(cluster):
    done = command("db", "status", "--json", "--data", cluster.data)
    return json.loads(done.stdout)["instances"][0] if done.returncode == 0 else {"servers": []}


def settled(cluster, standbys=2):
    """Waits for so many standbys and a primary. Returns their nodes, the primary's first."""
    def roles():
        servers = instance(cluster)["servers"]
        primary, others = ([int(each["node"][1:]) - 1 for each in servers if each["role"] == role]
                           for role in ("primary", "standby"))
        return len(primary) == 1 and len(others) == standbys and primary + others

    return wait_until(roles, 90, f"a primary and {standbys} standbys", every=0.2)


def processes(folder):
    """{pid: title} of the processes that work within the folder."""
    found = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if os.readlink(process / "cwd").startswith(f"{folder}/"):
                found[int(process.name)] = (process / "cmdline").read_text()
    return found


def signal_server(cluster, node, title, number):
    """Signals those processes of the node's server that have this text in their title, and returns them."""
    chosen = [pid for pid, its in processes(cluster.data / cluster.nodes[node]["name"]).items() if title in its]
    assert chosen, title
    for pid in chosen:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
    return chosen
