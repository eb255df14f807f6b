"""Clients of the service streams, which speaks PostgreSQL's protocol."""

import os
import subprocess

import psycopg


def url(cluster, node=0, user="ada", scheme="postgresql"):
    return f"{scheme}://{user}@{cluster.nodes[node]['address']}:{cluster.nodes[node]['sql']}/streams"


def connect(cluster, node=0, autocommit=True, **options):
    return psycopg.connect(url(cluster, node), autocommit=autocommit, **options)


def rows(connection, query, parameters=None):
    return connection.execute(query, parameters).fetchall()


def psql(cluster, *commands, node=0, stdin=None):
    """The output of the commands, unaligned. They must succeed."""
    arguments = [part for command in commands for part in ("-c", command)]
    done = subprocess.run(["psql", "-X", "-A", "-v", "ON_ERROR_STOP=1", url(cluster, node), *arguments], input=stdin,
                          capture_output=True, text=True, timeout=60, env={**os.environ, "LC_ALL": "C"})
    assert done.returncode == 0, done.stderr
    return done.stdout
