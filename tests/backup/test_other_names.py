"""`restore --as`: a table, topic, queue or directory comes back beside its original, which stays as it is."""

import pytest

import queues
import shop
from cluster import Cluster, command

pytestmark = pytest.mark.long(seconds=30)


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    """A cluster and the folder of its backup."""
    folder = tmp_path_factory.mktemp("other_names")
    with Cluster(folder / "data") as cluster:
        shop.fill_tables(cluster)
        shop.cql(cluster, "CREATE INDEX by_name ON shop.items (name)")
        shop.fill_log(cluster)
        shop.fill_files(cluster)
        channel = queues.confirming(cluster)
        channel.queue_declare("work", durable=True)
        for body in "a", "b":
            channel.basic_publish("", "work", body)
        channel.connection.close()
        shop.run(cluster, "backup", folder / "backups")
        yield cluster, folder / "backups"


def test_a_table(saved):
    cluster, folder = saved
    rows = shop.cql(cluster, "SELECT id, name, writetime(name) FROM shop.items")
    shop.cql(cluster, "DELETE FROM shop.items WHERE id = 5")
    (restored,) = shop.run_json(cluster, "restore", folder, "--table", "shop.items", "--as", "shop.before")
    assert "lacks the indexes and views of items" in restored["notes"][0]
    assert shop.cql(cluster, "SELECT id, name, writetime(name) FROM shop.before") == rows
    assert len(shop.cql(cluster, "SELECT id FROM shop.items")) == len(rows) - 1
    assert "table shop.before" in shop.refused(cluster, "restore", folder, "--table", "shop.items", "--as", "before")
    shop.run(cluster, "restore", folder, "--table", "shop.stock", "--as", "before", "--replace")
    assert shop.cql(cluster, "SELECT * FROM shop.before") == shop.cql(cluster, "SELECT * FROM shop.stock")
    ids = shop.cql(cluster, "SELECT id FROM system_schema.tables WHERE keyspace_name = 'shop'")
    assert len({row["id"] for row in ids}) == 3


def test_a_topic(saved):
    cluster, folder = saved
    before = shop.records(cluster, "orders", 3)
    shop.produce(cluster, "orders", [b"later"], 1)
    shop.run(cluster, "restore", folder, "--topic", "orders", "--as", "orders-before")
    assert shop.records(cluster, "orders-before", 3) == before
    assert shop.records(cluster, "orders", 3)[0][-1][3] == b"later"
    assert "nothing was restored" in shop.refused(cluster, "restore", folder, "--topic", "orders", "--as", "no topic")


def test_a_queue(saved):
    cluster, folder = saved
    channel = queues.confirming(cluster)
    assert queues.bodies(channel, "work") == [b"a", b"b"]
    shop.run(cluster, "restore", folder, "--queue", "work", "--as", "work before")
    assert queues.bodies(channel, "work before") == [b"a", b"b"]
    assert queues.ready(channel, "work") == 0


def test_a_directory_and_a_file(saved):
    cluster, folder = saved
    shop.write(cluster, "/shop/reports-old/q1", b"overwritten")
    shop.run(cluster, "restore", folder, "--directory", "/shop", "--as", "/restored/shop/")
    assert shop.read(cluster, "/restored/shop/large") == shop.LARGE
    assert shop.read(cluster, "/restored/shop/reports-old/q1") == b"last year"
    assert shop.read(cluster, "/shop/reports-old/q1") == b"overwritten"
    shop.run(cluster, "restore", folder, "--directory", "/shop/reports-old/q1", "--as", "/shop/reports-old/q1.saved")
    assert shop.read(cluster, "/shop/reports-old/q1.saved") == b"last year"
    assert "nothing was restored" in shop.refused(cluster, "restore", folder, "--directory", "/shop", "--as", "relative")


@pytest.mark.parametrize("options", [(), ("--keyspace", "shop"), ("--directory", "/"), ("--wallet", "till"),
                                     ("--service", "log")])
def test_one_thing_must_be_chosen(saved, options):
    cluster, folder = saved
    done = command("restore", folder, *options, "--as", "other", "--data", cluster.data)
    assert done.returncode == 2 and "--as renames one" in done.stderr


def test_the_new_name_is_not_taken_for_a_login():
    assert all(option in command("restore", "--help").stdout for option in ("--as", "--user", "--password-file"))
