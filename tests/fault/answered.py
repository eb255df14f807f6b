"""`asterism status` gives each node one second to answer, at most twice, which a machine that stalls can exceed."""

import json

from cluster import command, wait_until

LATE = ("the deadline passed", "it did not answer in time")


def status(cluster):
    """The first status for which no node was late. Not for a cluster with a frozen node."""
    def in_time():
        shown = json.loads(command("status", "--data", cluster.data, "--json").stdout)
        return not any(node.get("error") in LATE for node in shown["nodes"]) and shown

    return wait_until(in_time, 10, "every node that runs to answer in time")


def states(cluster):
    return {node["name"]: node["state"] for node in status(cluster)["nodes"]}
