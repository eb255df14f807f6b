"""Checks that no two copies of anything share a machine."""

import collections


def machine_of(name):
    return name.partition("-core")[0]


def assert_apart(nodes, count=3):
    """`nodes` has the names of the nodes with a copy."""
    assert len(nodes) == len(set(map(machine_of, nodes))) == count, nodes


def assert_shards_and_voters_apart(get):
    """`get` gives the JSON of a node's HTTP path. Returns the names of the nodes that have shards."""
    voters = get("/status")["metadata"]["voters"]
    assert_apart(voters, max(len(voters), 3))
    page = get("/shards")
    names = {node["id"]: node["name"] for node in page["nodes"]}
    holders = [[names[each] for each in shard["replicas"]] for shard in page["shards"]]
    for nodes in holders:
        assert_apart(nodes)
    return set().union(*holders)


def holders_of_pieces(folders):
    """By piece, the names of the nodes that have it on their disks. `folders` are those of machines."""
    holders = collections.defaultdict(list)
    for folder in folders:
        for node in folder, *folder.glob("core*"):
            for piece in node.glob("data/files/*/*"):
                holders[piece.name].append(folder.name if node == folder else f"{folder.name}-{node.name}")
    return holders
