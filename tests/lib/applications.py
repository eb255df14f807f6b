"""Deploys and calls applications, and runs Erlang beside a cluster."""

import json
import os
import re
import subprocess

import requests

from cluster import ROOT, command


def tours(page):
    return dict(re.findall(r"```lua\n-- (?:examples/)?(\w+)\.lua\n(.*?)```", (ROOT / page).read_text(), re.S))


TOURS = tours("docs/services/applications/README.md") | tours("docs/services/applications/examples.md")
OBJECT_TOURS = tours("docs/services/applications/objects.md")


def app(cluster, *arguments):
    """The lines of JSON that the command prints."""
    done = command("app", arguments[0], "--data", cluster.data, "--json", *arguments[1:], timeout=90)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def refusal(cluster, *arguments):
    done = command("app", arguments[0], "--data", cluster.data, *arguments[1:], timeout=90)
    assert done.returncode == 1, done.stdout
    return done.stderr


def written(cluster, name, source):
    path = cluster.data.parent / f"{name}.lua"
    path.write_text(source)
    return path


def deploy(cluster, name, source=None, *options):
    """Without a source: the program of that name in the documentation."""
    return app(cluster, "deploy", written(cluster, name, source or TOURS[name]), *options)[0]


def call(cluster, *arguments):
    return app(cluster, "call", *arguments)[0]["result"]


def listed(cluster, name):
    return next(each for each in app(cluster, "list") if each["name"] == name)


def objects(cluster, *arguments):
    return app(cluster, "objects", *arguments)[0]


def post(cluster, node, action, auth=None, timeout=40, **body):
    """With the folder's secret, unless `auth` is given."""
    at = cluster.nodes[node]
    secret = (cluster.data / at["name"] / "node.secret").read_text().strip()
    headers = {"Authorization": f"Bearer {secret}"} if auth is None else {}
    return requests.post(f"http://{at['address']}:{at['http']}/applications/{action}", json=body, headers=headers, auth=auth,
                         timeout=timeout)


def environment(cluster):
    return {**os.environ, "HOME": str(cluster.data.parent), "ERL_EPMD_PORT": str(cluster.nodes[0]["epmd"]),
            "ERL_CRASH_DUMP_SECONDS": "0", "LANG": "C.UTF-8"}


# No epmd is started, and the node listens on loopback only.
FLAGS = ["-start_epmd", "false", "-kernel", "inet_dist_use_interface", "{127,0,0,1}", "+S", "1", "+sbwt", "none"]


def erlang(cluster, script, *flags, name="me", cookie="asterism", timeout=120):
    """Runs expressions, in which N1, N2 and N3 are the cluster's nodes, and returns their output. Matches are assertions."""
    nodes = "".join(f"N{i + 1} = '{node['name']}@{node['address']}', " for i, node in enumerate(cluster.nodes))
    guarded = f'try {nodes}{script}, halt(0) catch C:E:S -> io:format("~p~n", [{{C, E, S}}]), halt(1) end'
    done = subprocess.run([os.environ.get("ASTERISM_ERL", "erl"), "-noshell", "-name", f"{name}@127.0.0.1", "-setcookie",
                           cookie, *FLAGS, *flags, "-eval", guarded],
                          env=environment(cluster), capture_output=True, text=True, timeout=timeout)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
