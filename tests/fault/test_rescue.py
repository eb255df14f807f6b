"""`asterism rescue` on real processes (docs/operate/disaster.md#rescue)."""

import contextlib
import itertools
import json
import shutil

import pytest

import applications
import ethereum
import keys
import queues
import shop
import streams
from answered import states
from cluster import Cluster, is_alive, nodes_agree, own_status, wait_until
from emergency import ROWS, RECORDS, begun, begun_command, counts, fill, must, produce, run, wait_for_ok
from load import Load
from zookeeper import kazoo

pytestmark = pytest.mark.long(seconds=140)

SERVICES = {"cluster", "tables", "log", "queues", "keys", "streams", "files", "jobs", "swarms", "content", "applications",
            "databases", "ledgers"}


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as running:
        yield running
    print(running.log_tails())


def destroy(cluster, *nodes):
    for node in nodes:
        cluster.kill(node)
        shutil.rmtree(cluster.data / cluster.nodes[node]["name"])


@contextlib.contextmanager
def out_of_sight(cluster, *names):
    """The command must not see these folders, as if they were on other machines."""
    for name in names:
        (cluster.data / name).rename(cluster.data.parent / name)
    yield
    for name in names:
        (cluster.data.parent / name).rename(cluster.data / name)


def rescue(cluster):
    report, = shop.run_json(cluster, "rescue", "--yes")
    assert report["rescued"]
    return report


def missing(report, service):
    return "; ".join(text for each in report["services"] if each["service"] == service for text in each["may_be_missing"])


def add_machine(cluster):
    cluster.nodes.append({**cluster.nodes[0], **json.loads(must(cluster, "node", "add", "--json"))})


def write_more(cluster, number):
    """To the services that `shop` leaves out, through the first node."""
    keys.connect(cluster).rpush("numbers", number)
    with kazoo(cluster, 0) as client:
        client.create(f"/numbers/{number}", makepath=True)
    channel = queues.confirming(cluster)
    channel.queue_declare("numbers", durable=True)
    channel.basic_publish("", "numbers", str(number))
    channel.connection.close()
    streams.psql(cluster, "CREATE TABLE IF NOT EXISTS numbers (n int)", f"INSERT INTO numbers VALUES ({number})")


def check_more(cluster, count):
    """The numbers from 0 on are there."""
    assert [int(each) for each in keys.connect(cluster).lrange("numbers", 0, -1)] == list(range(count))
    with kazoo(cluster, 0) as client:
        assert len(client.get_children("/numbers")) == count
    with queues.connect(cluster) as connection:
        assert queues.ready(connection.channel(), "numbers") == count
    with streams.connect(cluster) as connection:
        assert streams.rows(connection, "SELECT count(*) FROM numbers") == [(count,)]


def test_one_of_three_machines_serves_all_that_it_had_and_grows_to_three_again(cluster):
    shop.fill(cluster)
    write_more(cluster, 0)
    with Load(cluster) as load:
        before = shop.seen(cluster)
        destroy(cluster, 2)
        # Every acknowledgement needs n1 now, so nothing may be missing later.
        load.goes_on()
        write_more(cluster, 1)
        destroy(cluster, 1)
        report = rescue(cluster)
        assert (report["stay"], report["gone"], report["lost"]) == (["n1"], ["n2", "n3"], [])
        assert {each["service"] for each in report["services"]} == SERVICES
        assert "topic orders" in missing(report, "log") and "keyspace shop" in missing(report, "tables")
        assert states(cluster) == {"n1": "up"} and shop.seen(cluster) == before
        write_more(cluster, 2)
        load.goes_on()
        add_machine(cluster)
        add_machine(cluster)
    assert list(states(cluster)) == ["n1", "n4", "n5"] and "nothing to rescue" in shop.refused(cluster, "rescue", "--yes")
    wait_for_ok(cluster)
    cluster.kill(0)
    cluster.nodes.reverse()
    wait_until(lambda: nodes_agree(cluster), 30, "the new machines to find n1 down")
    check_more(cluster, 3)
    assert (shop.records(cluster, "orders", 3), shop.tree(cluster, "/shop")) == (before["orders"], before["files"])
    assert shop.cql(cluster, "SELECT * FROM shop.stock") == before["stock"]


def test_nothing_changes_with_a_majority_or_without_yes(cluster):
    fill(cluster)
    assert "nothing to rescue" in shop.refused(cluster, "rescue", "--yes")
    cluster.kill(2)
    assert "asterism node replace n3" in shop.refused(cluster, "rescue", "--yes")
    cluster.freeze(1)
    assert "n2 runs as process" in shop.refused(cluster, "rescue", "--yes")
    cluster.kill(1)
    assert "asterism rescue" in shop.refused(cluster, "recover", "--lose-data")
    shown = run(cluster, "rescue")
    assert shown.returncode == 1 and "gone: n2, n3" in shown.stdout and "--yes" in shown.stderr
    assert "the latest writes to topic orders" in shown.stdout
    assert json.loads(run(cluster, "rescue", "--json").stdout)["rescued"] is False
    cluster.start(1)
    cluster.start(2)
    wait_for_ok(cluster)
    assert list(states(cluster)) == ["n1", "n2", "n3"] and counts(cluster) == (ROWS, RECORDS)


def test_a_survivor_that_was_stopped_is_rescued_with_logins_and_tls(tmp_path):
    password = tmp_path / "password"
    password.write_text("a long enough password\n")
    with Cluster(tmp_path / "data", tls=True, authentication=True, admin_password_file=password) as cluster:
        def cql(text):
            return shop.run_json(cluster, "cql", "--user", "admin", "--password-file", password, "--consistency", "ALL",
                                 "-e", text)

        cql("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
            "CREATE TABLE shop.t (k int PRIMARY KEY); INSERT INTO shop.t (k) VALUES (7)")
        cluster.kill_all()
        assert "asterism node start" in shop.refused(cluster, "rescue", "--yes")
        cluster.start(1)
        assert rescue(cluster)["stay"] == ["n2"]
        assert cql("SELECT k FROM shop.t") == [{"k": 7}] and states(cluster) == {"n2": "up"}
        assert "RESCUE WITHOUT n1, n3" in (cluster.data / "n2/audit.log").read_text()


def test_the_old_majority_returns_and_learns_that_it_is_out(cluster):
    fill(cluster)
    must(cluster, "verify")
    cluster.freeze(1)
    cluster.freeze(2)
    with out_of_sight(cluster, "n2", "n3"):
        rescue(cluster)
        produce(cluster)
    cluster.thaw(1)
    cluster.thaw(2)
    for old in cluster.nodes[1:]:
        wait_until(lambda: (own_status(old) or {}).get("state") == "left", 30, f"{old['name']} to learn that it is out")
    assert "n2 has stopped" in must(cluster, "node", "stop", "n2")
    wait_until(lambda: not is_alive(cluster.nodes[1]["pid"]), 10, "n2 to end")
    cluster.kill_all()
    cluster.start(0)
    with begun(cluster, "start", "n2") as second, begun(cluster, "start", "n3") as third:
        for start in second, third:
            assert start.wait(60) == 1 and "has left this cluster" in start.stderr.read()
    with out_of_sight(cluster, "n2", "n3"):
        produce(cluster)
        assert states(cluster) == {"n1": "up"} and counts(cluster) == (ROWS, 3 * RECORDS)


def test_neither_side_of_a_rescue_pushes_out_the_backups_of_the_other(cluster, tmp_path):
    folder = tmp_path / "backups"
    must(cluster, "backup", folder, "--keep", 1)
    cluster.kill(1)
    cluster.kill(2)
    with out_of_sight(cluster, "n2", "n3"):
        rescue(cluster)
        assert "before the rescue" in run(cluster, "backup", folder, "--keep", 1).stderr
        must(cluster, "backup", folder, "--new-cluster")
        must(cluster, "backup", folder, "--keep", 2)
    cluster.kill(0)
    with out_of_sight(cluster, "n1"):
        with begun(cluster, "start", "n2") as second, begun(cluster, "start", "n3") as third:
            assert second.wait(60) == third.wait(60) == 0
        try:
            assert "rescued without these machines" in run(cluster, "backup", folder, "--keep", 1).stderr
        finally:
            for name in "n2", "n3":
                must(cluster, "node", "stop", name, "--force")


def test_an_interrupted_rescue_goes_on(cluster):
    fill(cluster)
    must(cluster, "verify")
    destroy(cluster, 1, 2)
    with begun_command(cluster, "rescue", "--yes"):
        wait_until((cluster.data / "n1/data/shunned-2").exists, 30, "the rescue to begin", every=0.002)
        cluster.kill(0)
    cluster.start(0)
    report = rescue(cluster)
    assert states(cluster) == {"n1": "up"} and counts(cluster) == (ROWS, RECORDS)
    assert rescue(cluster) == report


def test_a_view_that_is_behind_its_sinks_goes_on_writing_and_names_the_doubt(tmp_path):
    """The two survivors are cut off one after the other, so some flows and partitions are older than others."""
    views = range(4)
    with Cluster(tmp_path / "data", nodes=5, datacenters=2) as cluster:
        cluster.nodes.sort(key=lambda node: node["datacenter"] == "dc1")

        def create(v):
            shop.run(cluster, "topic", "create", f"out{v}", "--partitions", 3)
            streams.psql(cluster, f"CREATE TABLE t{v} (n int)",
                         f"CREATE MATERIALIZED VIEW v{v} WITH (topic = 'out{v}') AS SELECT n FROM t{v}")

        def insert(node, numbers):
            with streams.connect(cluster, node) as connection:
                for v, n in itertools.product(views, numbers):
                    connection.execute(f"INSERT INTO t{v} VALUES ({n})")

        def query(statement, node=0):
            with streams.connect(cluster, node) as connection:
                return streams.rows(connection, statement)

        def in_topic(v):
            return {json.loads(record[3])["n"] for each in shop.records(cluster, f"out{v}", 3) for record in each}

        for v in views:
            create(v)
        for survivor in (0, 1):
            insert(4, range(30 * survivor, 30 * survivor + 30))
            wait_until(lambda: query("SELECT sum(unsent_records) FROM asterism_views", 4) == [(0,)], 60, "the rows are sent")
            cluster.cut_off(survivor)
        destroy(cluster, 2, 3, 4)
        for survivor in (0, 1):
            cluster.rejoin(survivor)
        del cluster.nodes[2:]
        wait_until(lambda: run(cluster, "rescue", "--yes").returncode == 0, 60, "the rescue")
        insert(0, range(-7, 0))
        for v in views:
            wait_until(lambda: in_topic(v) >= set(range(-7, 0)), 30, f"the new rows in out{v}")
        create("new")
        doubted = query("SELECT name FROM asterism_views WHERE problem LIKE '%rescue%' ORDER BY name")
        assert doubted == [(f"v{v}",) for v in views]


@pytest.mark.parametrize("lost, left", [("dc1", "dc2"), ("dc2", "dc1")])
def test_either_of_two_datacenters_goes_on_alone(tmp_path, lost, left):
    """dc1 has three machines and the majority of the metadata, dc2 two."""
    with Cluster(tmp_path / "data", nodes=5, datacenters=2) as cluster:
        cluster.nodes.sort(key=lambda node: node["datacenter"] == lost)
        topology = "WITH replication = {'class': 'NetworkTopologyStrategy'"
        shop.cql(cluster, f"CREATE KEYSPACE shop {topology}, 'dc1': 2, 'dc2': 2}};"
                          f"CREATE KEYSPACE far {topology}, '{lost}': 1}};"
                          "CREATE TABLE shop.t (k int PRIMARY KEY); CREATE TABLE far.t (k int PRIMARY KEY);" +
                 "".join(f"INSERT INTO shop.t (k) VALUES ({k});" for k in range(ROWS)))
        shop.fill_log(cluster)
        shop.fill_files(cluster)
        shop.run(cluster, "chain", "send", 1, "--value", "1ether")
        applications.deploy(cluster, "counter")
        applications.call(cluster, "counter", "add", "5")
        write_more(cluster, 0)
        before = shop.records(cluster, "orders", 3, group="billing"), shop.tree(cluster, "/shop")
        wait_for_ok(cluster)
        destroy(cluster, *[i for i, node in enumerate(cluster.nodes) if node["datacenter"] == lost])
        report = rescue(cluster)
        assert report["stay"] == [node["name"] for node in cluster.nodes if node["datacenter"] == left]
        assert "keyspace far: no replica is left" in missing(report, "tables")
        assert (shop.records(cluster, "orders", 3, group="billing"), shop.tree(cluster, "/shop")) == before
        assert len(shop.cql(cluster, "SELECT k FROM shop.t")) == ROWS
        assert ethereum.ask(cluster, 0, "eth_blockNumber", timeout=90) == "0x1"
        assert applications.call(cluster, "counter", "add", "1") == 6
        write_more(cluster, 1)
        check_more(cluster, 2)
        assert shop.refused(cluster, "cql", "-e", "INSERT INTO far.t (k) VALUES (2)", "--consistency", "ALL")
        shop.cql(cluster, f"ALTER KEYSPACE far {topology}, '{left}': 2}}; INSERT INTO far.t (k) VALUES (1)")
        assert shop.cql(cluster, "SELECT k FROM far.t") == [{"k": 1}]
        wait_for_ok(cluster)
