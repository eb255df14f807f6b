"""Real nodes and clients in a cluster that is stretched over two datacenters. Nodes with even indexes are in dc1."""

import os
import re
import shutil
import subprocess
import time

import confluent_kafka
import pytest

import acknowledged
import databases
import kafka_clients
import keys
import queues
import shop
import zookeeper
from cluster import Cluster, command, own_status, wait_until

pytestmark = pytest.mark.long(seconds=350, prints=True)


class ZooKeeper(acknowledged.ZooKeeper):
    """A client waits for good unless it knows a node of each side."""

    def write(self, node, number):
        with zookeeper.kazoo(self.cluster, node, node + 1) as client:
            client.create(f"/numbers/{number}", makepath=True)


# No quorum of rows outlives one of two datacenters.
KINDS = [ZooKeeper, *(kind for kind in acknowledged.ALL if kind not in (acknowledged.Tables, acknowledged.ZooKeeper))]
FEW = [acknowledged.Log, acknowledged.Amqp, acknowledged.Redis, acknowledged.Files, acknowledged.PostgreSql]


def side(cluster, name):
    return [i for i, node in enumerate(cluster.nodes) if node["datacenter"] == name]


def state(cluster):
    return shop.run_json(cluster, "datacenter", "status")[0]


def warnings(cluster):
    return " ".join(each["what"] for each in shop.run_json(cluster, "status")[0]["warnings"])


def wait_for_stretch(cluster, phase, seconds=120):
    wait_until(lambda: state(cluster)["stretch"] == phase, seconds, f"the stretch to be {phase}", every=0.3)


def kill_side(cluster, name):
    for node in side(cluster, name):
        cluster.kill(node)


def bring_back(cluster, name):
    for node in side(cluster, name):
        cluster.start(node)
    wait_for_stretch(cluster, "whole")


def brokers_named_by(cluster, node):
    where = cluster.nodes[node]
    producer = confluent_kafka.Producer({"bootstrap.servers": f"{where['address']}:{where['kafka']}", "log_level": 0})
    return set(producer.list_topics(timeout=30).brokers)


def write_through(writers, nodes, when):
    writers.nodes = nodes
    writers.wait_for_progress(when)


def test_with_a_witness_either_side_goes_on_by_itself_and_the_other_catches_up(tmp_path):
    with Cluster(tmp_path / "data", nodes=4, datacenters=2, witness=True) as cluster:
        witness = cluster.nodes[4]
        assert witness["witness"] and witness["datacenter"] == "witness" and witness["redis"] is witness["cql"] is None
        with acknowledged.Writers(cluster, kinds=KINDS) as writers:
            writers.wait_for_progress("at first")
            shop.run(cluster, "fault", "cut", "dc1", "--seconds", 600)
            wait_for_stretch(cluster, "out", 30)
            with pytest.raises(Exception):
                keys.connect(cluster, 0, socket_timeout=3).set("both", "sides")
            wait_until(lambda: brokers_named_by(cluster, 1) == {2, 4}, 30, "the brokers of dc2 alone")
            assert brokers_named_by(cluster, 0) == {1, 2, 3, 4}
            kill_side(cluster, "dc1")
            write_through(writers, (1,), "without dc1")
            assert "writes are in dc2 alone" in warnings(cluster)
            bring_back(cluster, "dc1")
            assert "alone" not in warnings(cluster)

            cluster.kill(4)
            write_through(writers, (0, 1, 2), "without the witness")
            assert "the witness n5 is down" in warnings(cluster)
            cluster.start(4)
            kill_side(cluster, "dc2")
            write_through(writers, (0, 2), "without dc2")
        writers.check()
        assert keys.connect(cluster).get("both") is None
        assert not list((cluster.data / "n5" / "data").glob("files/*/*"))
        bring_back(cluster, "dc2")
        wait_until(lambda: command("verify", "--data", cluster.data, timeout=180).returncode == 0, 90, "equal replicas")


def test_without_a_witness_a_takeover_loses_nothing_and_needs_the_other_side_off(tmp_path):
    with Cluster(tmp_path / "data", nodes=4, datacenters=2, stretch=True) as cluster:
        with acknowledged.Writers(cluster, kinds=FEW) as writers:
            writers.wait_for_progress("at first")
            assert "dc2 is not off" in shop.refused(cluster, "datacenter", "takeover", "--yes")
            shop.run(cluster, "fault", "cut", "dc1", "--seconds", 600)
            assert "runs as process" in shop.refused(cluster, "datacenter", "takeover", "dc2", "--yes")
            kill_side(cluster, "dc1")
            assert "run asterism datacenter takeover in dc2" in warnings(cluster)
            assert "say --yes" in shop.refused(cluster, "datacenter", "takeover")
            assert state(cluster)["stretch"] != "out"
            shop.run(cluster, "datacenter", "takeover", "--yes")
            write_through(writers, (1,), "without dc1")
            bring_back(cluster, "dc1")
            kill_side(cluster, "dc2")
            shop.run(cluster, "datacenter", "takeover", "--yes")
            write_through(writers, (0, 2), "without dc2")
        writers.check()


def test_a_takeover_without_all_replicas_needs_consent(tmp_path):
    with Cluster(tmp_path / "data", nodes=6, datacenters=2, stretch=True, services="log,keys") as cluster:
        shop.run(cluster, "topic", "create", "orders", "--partitions", 6)
        shop.produce(cluster, "orders", [b"a"] * 6, 6)
        shop.run(cluster, "verify")
        kill_side(cluster, "dc2")
        cluster.kill(2)
        refused = command("datacenter", "takeover", "--yes", "--data", cluster.data)
        assert refused.returncode == 1 and "n3 does not answer" in refused.stdout and "--lose-data" in refused.stderr
        shop.run(cluster, "datacenter", "takeover", "--yes", "--lose-data")
        shop.produce(cluster, "orders", [b"b"] * 6, 6)
        cluster.start(2)
        bring_back(cluster, "dc2")
        assert [len(partition) for partition in shop.records(cluster, "orders", 6)] == [2] * 6


def test_a_running_cluster_is_stretched_gets_a_witness_and_replaces_a_burnt_side(tmp_path):
    def add(*options):
        shop.run(cluster, "node", "add", *options)
        added = max(shop.run_json(cluster, "status")[0]["nodes"], key=lambda node: node["id"])
        cluster.nodes.append({**cluster.nodes[0], **{key: added[key] for key in ("name", "address", "pid", "datacenter")}})

    with Cluster(tmp_path / "data", nodes=3, datacenters=2, services="log,files,keys") as cluster:
        shop.run(cluster, "topic", "create", "single", "--partitions", 4, "--replicas", 1)
        shop.produce(cluster, "single", [b"a"] * 4, 4)
        shop.write(cluster, "/single", shop.LARGE, replication=1)
        assert "add one in dc2" in shop.refused(cluster, "datacenter", "stretch")
        add("--datacenter", "dc2")
        assert "every write is in both" in shop.run(cluster, "datacenter", "stretch")
        assert "only a witness" in shop.refused(cluster, "node", "add", "--datacenter", "dc3")
        add("--witness")
        wait_until(lambda: state(cluster) | {"stretch": "whole", "witness": "n5"} == state(cluster), 60, "the witness's vote")
        assert warnings(cluster) == ""

        kill_side(cluster, "dc2")
        wait_for_stretch(cluster, "out", 30)
        shop.write(cluster, "/usual", shop.LARGE)
        shop.run(cluster, "node", "remove", "n2", "n4")
        add("--datacenter", "dc2")
        add("--datacenter", "dc2")
        wait_for_stretch(cluster, "whole")
        kill_side(cluster, "dc1")
        wait_for_stretch(cluster, "out", 30)
        cluster.nodes.reverse()
        assert shop.read(cluster, "/single") == shop.LARGE
        cluster.nodes, everyone = cluster.nodes[:2], cluster.nodes
        assert [len(partition) for partition in shop.records(cluster, "single", 4)] == [1] * 4
        cluster.nodes = everyone


def test_a_witness_is_stopped_and_leaves_and_then_the_cluster_is_unstretched(tmp_path):
    with Cluster(tmp_path / "data", nodes=None, datacenters=2, witness=True, services="keys") as cluster:
        keys.connect(cluster).set("kept", 1)
        wait_until(lambda: command("node", "check", "n5", "--wipe", "--data", cluster.data).returncode == 0, 60, "a clearance")
        assert "n5 has stopped" in shop.run(cluster, "node", "stop", "n5")
        keys.connect(cluster).set("without", 1)
        wait_until(lambda: "n5 is down" in command("node", "check", "n1", "--data", cluster.data).stdout, 30, "an obstacle")
        cluster.start(4)
        assert "the witness must leave first" in shop.refused(cluster, "datacenter", "unstretch")
        shop.run(cluster, "node", "decommission", "n5")
        assert "not stretched" in shop.run(cluster, "datacenter", "unstretch")
        assert keys.connect(cluster).info("replication")["replicas"] == 3
        assert keys.connect(cluster).get("kept") == b"1"


def test_a_side_of_a_large_cluster_goes_out_when_it_is_cut_off(tmp_path):
    with Cluster(tmp_path / "data", nodes=14, datacenters=2, witness=True, services="keys") as cluster:
        shop.run(cluster, "datacenter", "home", "dc1")
        keys.connect(cluster).set("before", 1)
        wait_until(lambda: int(own_status(cluster.nodes[0])["metadata"]["leader"][1:]) in range(1, 14, 2), 30, "a leader")
        shop.run(cluster, "fault", "cut", "dc2", "--seconds", 600)
        wait_for_stretch(cluster, "out", 30)
        keys.connect(cluster).set("after", 1)
        assert "no node has a fault" in shop.run(cluster, "fault", "heal")
        wait_for_stretch(cluster, "whole")


def test_a_side_that_is_behind_is_rescued_while_the_witness_runs(tmp_path):
    with Cluster(tmp_path / "data", nodes=4, datacenters=2, witness=True, services="keys") as cluster:
        keys.connect(cluster).set("early", 1)
        # Only a later record of the metadata leaves on disk that the keys' group was created.
        shop.run(cluster, "datacenter", "home", "dc1")
        kill_side(cluster, "dc1")
        wait_for_stretch(cluster, "out", 30)
        keys.connect(cluster, 1).set("late", 1)
        kill_side(cluster, "dc2")
        for node in side(cluster, "dc1"):
            cluster.start(node)
        assert "dc1 is behind" in shop.refused(cluster, "datacenter", "takeover", "--yes")
        assert "the latest writes to Redis's keys" in shop.run(cluster, "rescue", "--yes")
        assert keys.connect(cluster).mget("early", "late") == [b"1", None]


def test_a_side_with_full_disks_is_named_and_the_other_goes_on_when_it_is_stopped(small_disk):
    cluster = Cluster(small_disk.parent / "cluster", nodes=4, datacenters=2, witness=True, services="keys")
    with cluster:
        keys.connect(cluster).set("before", 1)
    for name in "n2", "n4":
        data = cluster.data / name / "data"
        shutil.move(data, small_disk / name)
        data.symlink_to(small_disk / name)
    with cluster:
        wait_for_stretch(cluster, "whole")
        with open(small_disk / "ballast", "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(small_disk).free - (1 << 20))
        wait_until(lambda: "the disks of dc2 are full" in warnings(cluster), 30, "a warning")
        for name in "n2", "n4":
            shop.run(cluster, "node", "stop", name, "--force")
        wait_for_stretch(cluster, "out", 30)
        assert keys.connect(cluster).incr("before") == 2
        (small_disk / "ballast").unlink()
        bring_back(cluster, "dc2")


def bytes_sent_to(cluster, name):
    """By the other side's nodes, over the connections that they have dialled and that are open."""
    pids = {cluster.nodes[i]["pid"] for i, node in enumerate(cluster.nodes) if node["datacenter"] != name}
    total = 0
    for i in side(cluster, name):
        lines = subprocess.check_output(["ss", "-tinpOH", "dst", cluster.nodes[i]["address"]], text=True)
        total += sum(int(sent) for pid, sent in re.findall(r"pid=(\d+).*bytes_acked:(\d+)", lines) if int(pid) in pids)
    return total


def test_bulk_crosses_the_link_once_and_outlives_the_node_that_forwards(tmp_path):
    def check_crossing(name, write):
        before = bytes_sent_to(cluster, "dc2")
        write()
        times = (bytes_sent_to(cluster, "dc2") - before) / len(bulk)
        print(f"{name} crossed the link {times:.2f} times")
        assert 0.9 < times < 1.4

    bulk = os.urandom(24 << 20)
    values = [bulk[at:at + (1 << 16)] for at in range(0, len(bulk), 1 << 16)]
    with Cluster(tmp_path / "data", nodes=4, datacenters=2, witness=True, services="log,files") as cluster:
        shop.run(cluster, "datacenter", "home", "dc1")
        shop.run(cluster, "topic", "create", "bulk", "--partitions", 1)
        shop.produce(cluster, "bulk", [b"first"], 1)
        check_crossing("a topic", lambda: shop.produce(cluster, "bulk", values, 1))
        check_crossing("a file", lambda: shop.write(cluster, "/bulk", bulk))
        for node in side(cluster, "dc2"):
            cluster.kill(node)
            shop.write(cluster, f"/without-{node}", bulk)
            shop.produce(cluster, "bulk", values[:10], 1)
            assert shop.read(cluster, f"/without-{node}") == bulk
            cluster.start(node)
            wait_until(lambda: command("verify", "--data", cluster.data, timeout=180).returncode == 0, 90, "equal replicas")


def quickest_ms(act, times=12):
    def timed():
        began = time.monotonic()
        act()
        return (time.monotonic() - began) * 1000

    return min(timed() for _ in range(times))


@pytest.fixture(scope="module")
def distant(tmp_path_factory):
    """Each side has a node without a replica of most groups."""
    with Cluster(tmp_path_factory.mktemp("distant") / "data", nodes=6, datacenters=2, witness=True) as cluster:
        shop.run(cluster, "datacenter", "home", "dc1")
        shop.run(cluster, "fault", "delay", "dc2", 160, "--seconds", 1800)
        wait_until(lambda: all("times the usual" in cluster.log(node) for node in range(6)), 60, "the longer timeouts")
        yield cluster


def check_times(name, read, write):
    read_ms, write_ms = quickest_ms(read), quickest_ms(write)
    print(f"{name}: a read takes {read_ms:.1f} ms, and a write {write_ms:.0f} ms")
    assert read_ms < 20 and 160 <= write_ms < 240


def test_keys_are_read_nearby_and_written_in_one_round_trip(distant):
    for node in side(distant, "dc1"):
        client = keys.connect(distant, node)
        client.set("near", 0)
        check_times("keys", lambda: client.get("near"), lambda: client.incr("near"))
    for node in side(distant, "dc2"):
        client = keys.connect(distant, node, single_connection_client=True)
        client.readonly()
        wait_until(lambda: client.get("near") == b"12", 10, "the last write")
        assert quickest_ms(lambda: client.get("near")) < 20


def test_postgresql_is_read_nearby_written_in_one_round_trip_and_fills_the_link(distant):
    with databases.connect(distant) as home:
        home.execute("CREATE TABLE near (text text)")
        check_times("PostgreSQL", lambda: home.execute("SELECT 1 FROM near LIMIT 1"),
                    lambda: home.execute("INSERT INTO near VALUES ('a')"))
        primary = databases.settled(distant, standbys=3)[0]
        assert primary in side(distant, "dc1")
        rows = b"".join(os.urandom(500).hex().encode() + b"\n" for _ in range(50_000))
        began = time.monotonic()
        with home.cursor().copy("COPY near FROM STDIN") as copy:
            copy.write(rows)
        print(f"50 MB entered PostgreSQL in {time.monotonic() - began:.1f} s")
    for node in side(distant, "dc2"):
        with databases.connect(distant, node, databases.REPLICA) as far:
            assert quickest_ms(lambda: far.execute("SELECT 1 FROM near LIMIT 1")) < 20


def test_a_queue_is_read_nearby_and_written_in_one_round_trip(distant):
    channel = queues.confirming(distant)
    with channel.connection:
        channel.queue_declare("near", durable=True)
        check_times("a queue", lambda: channel.queue_declare("near", passive=True),
                    lambda: channel.basic_publish("", "near", "a"))
        assert quickest_ms(lambda: queues.api(distant, "GET", "queues", "/", "near").json()["messages"]) < 20
        unconfirmed = channel.connection.channel()
        before = unconfirmed.queue_declare("near", passive=True).method.message_count
        unconfirmed.basic_publish("", "near", "a")
        assert unconfirmed.queue_declare("near", passive=True).method.message_count == before + 1


def produce_one(producer, topic):
    producer.produce(topic, b"a")
    assert producer.flush(30) == 0


def test_a_topic_has_a_home_of_its_own_or_is_kept_wholly_there(distant):
    def leaders():
        return {each.leader for each in producer.list_topics("near", timeout=30).topics["near"].partitions.values()}

    shop.run(distant, "topic", "create", "near", "--partitions", 1)
    settings = {"bootstrap.servers": kafka_clients.bootstrap(distant), "linger.ms": 0, "log_level": 0}
    producer = confluent_kafka.Producer(settings)
    consumer = confluent_kafka.Consumer({**settings, "group.id": "near"})
    produce_one(producer, "near")
    check_times("a topic", lambda: consumer.get_watermark_offsets(confluent_kafka.TopicPartition("near", 0), timeout=30),
                lambda: produce_one(producer, "near"))
    consumer.close()
    assert leaders() <= {1, 3, 5}
    shop.run(distant, "datacenter", "home", "dc2", "--topic", "near")
    wait_until(lambda: leaders() <= {2, 4, 6}, 30, "a leader in dc2")
    assert "topic near is kept wholly in dc2" in shop.run(distant, "datacenter", "home", "dc2", "--topic", "near", "--only")
    assert quickest_ms(lambda: produce_one(producer, "near")) < 100
    assert "the loss of dc2 loses what is kept wholly there, of topic near" in warnings(distant)


def test_an_instance_of_postgresql_follows_its_own_home(distant):
    databases.sql(distant, "SELECT 1")
    shop.run(distant, "datacenter", "home", "dc2", "--instance", "main")
    wait_until(lambda: databases.settled(distant, standbys=3)[0] in side(distant, "dc2"), 90, "a primary in dc2", every=0.5)
    shop.run(distant, "datacenter", "home", "--none", "--instance", "main")
    wait_until(lambda: databases.settled(distant, standbys=3)[0] in side(distant, "dc1"), 90, "a primary in dc1", every=0.5)
