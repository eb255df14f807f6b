"""`keys import zookeeper://…`, with a second cluster as the source."""

import json

import pytest
from kazoo import exceptions, security

from cluster import OTHER_PORT_OFFSET, Cluster
from test_keys_command import keys
from zookeeper import endpoint, kazoo

LOGIN = [("digest", "ada:secret")]


def tree(client, path="/"):
    """All but the ephemeral znodes. The count of a parent's changes includes that those have gone."""
    data, stat = client.get(path)
    if stat.ephemeralOwner:
        return {}
    found = {path: (data, client.get_acls(path)[0], stat._replace(cversion=0, numChildren=0))}
    for name in client.get_children(path):
        found |= tree(client, f"{path.rstrip('/')}/{name}")
    return found


def test_a_tree_is_imported_with_its_acls_and_counters(cluster, tmp_path):
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET) as other, kazoo(other, auth_data=LOGIN) as source:
        source.create("/app/large", bytes(1_000_000), makepath=True)
        source.create("/app/null", None)
        source.set("/app", b"changed")
        source.create("/private/inner", b"1", makepath=True)
        source.set_acls("/private", [security.make_digest_acl("ada", "secret", all=True)])
        source.ensure_path("/queue")
        for created in [source.create_async("/queue/job-", sequence=True) for _ in range(1500)][-3:]:
            source.delete(created.get(60))
        source.create("/queue/lock-", ephemeral=True, sequence=True)
        address = "%s:%d" % endpoint(other, 0)

        refused = keys(cluster, "import", f"zookeeper://{address}", code=1)
        assert "the znode /private and all below it" in refused and "so nothing was" in refused
        assert "1 item could not" in keys(cluster, "import", f"zookeeper://{address}", "--unusable", "skip", code=1)
        assert "--flush" in keys(cluster, "import", f"zookeeper://ada:secret@{address}", code=1)
        summary = json.loads(keys(cluster, "import", f"zookeeper://ada:secret@{address}", "--flush", "--json"))
        assert summary == {"imported": 1503, "ephemeral": 1, "source_changed": False, "left_out": 0, "reasons": []}

        with kazoo(cluster, auth_data=LOGIN) as target, kazoo(cluster) as stranger:
            assert tree(target) == tree(source)
            name, stat = target.create("/queue/job-", sequence=True, include_data=True)
            assert name == "/queue/job-0000001501" and stat.czxid > source.exists("/queue").pzxid
            with pytest.raises(exceptions.NoAuthError):
                stranger.get("/private")
