"""ZooKeeper, and a modest log of each other state machine."""

import contextlib
import time

import cassandra.cluster
import confluent_kafka
import confluent_kafka.admin
import kazoo.exceptions
import kazoo.security
import requests

import applications
import ethereum
import streams
import zookeeper as zk
from cluster import command, wait_until

CREATE, CREATE_CONTAINER, CREATE_TTL = 1, 19, 21
OPEN = [zk.jute(31, "world", "anyone")]


def run(cluster, *words):
    done = command(*words, "--data", cluster.data)
    assert done.returncode == 0, (words, done.stderr)
    return done.stdout.strip()


def zookeeper(cluster):
    with zk.RawSession(cluster, 0, timeout_ms=1) as silent, zk.kazoo(cluster, auth_data=[("digest", "ada:example")]) as ada:
        silent.call(CREATE, "/expires", "", OPEN, 1)
        silent.call(CREATE_CONTAINER, "/box", "", OPEN, 4)
        silent.call(CREATE_TTL, "/brief", "", OPEN, 5, (200,))
        silent.call(CREATE, "/bad//path", "", OPEN, 0)
        ada.create("/a/b/c", b"data", makepath=True, include_data=True)
        ada.create("/own", acl=kazoo.security.CREATOR_ALL_ACL)
        for ephemeral in False, True, False:
            ada.create("/a/n-", b"x", sequence=True, ephemeral=ephemeral)
        ada.set("/a", b"new", version=0)
        ada.set_acls("/a/b", kazoo.security.READ_ACL_UNSAFE, version=0)
        ada.delete(ada.create("/box/thing"))
        ada.sync("/a")
        for version in 1, 7:
            transaction = ada.transaction()
            transaction.create("/m-", sequence=True)
            transaction.check("/a", version)
            transaction.set_data("/own", b"both")
            transaction.delete("/a/n-0000000001")
            transaction.commit()
        with zk.kazoo(cluster) as bob:
            bob.create("/bob", ephemeral=True)
            for call, *arguments in [(bob.create, "/a"), (bob.create, "/no/parent"), (bob.create, "/bob/child"),
                                     (bob.delete, "/a"), (bob.delete, "/none"), (bob.set, "/a", b"", 9), (bob.set, "/own", b""),
                                     (bob.delete, "/a/b/c"), (bob.set_acls, "/a", []), (bob.delete, "/zookeeper")]:
                with contextlib.suppress(kazoo.exceptions.ZookeeperError):
                    call(*arguments)
        wait_until(lambda: not ada.exists("/expires") and not ada.exists("/box"), 30, "the silent session's end")


def files(cluster):
    node = cluster.nodes[0]
    for method, path, query, *data in [
            ("PUT", "a/b", "MKDIRS&permission=750"), ("PUT", "a/words", "CREATE", "one two two\n"), ("PUT", "a/words", "CREATE"),
            ("POST", "a/words", "APPEND", "three\n"), ("PUT", "a/large", "CREATE", "large " * 30_000),
            ("PUT", "a/large", "RENAME&destination=/a/b/large"), ("PUT", "a/words", "SETPERMISSION&permission=644"),
            ("PUT", "a/words", "SETOWNER&group=staff"), ("PUT", "a/words", "SETTIMES&modificationtime=1000"),
            ("PUT", "a/words", "SETXATTR&xattr.name=user.a&xattr.value=b&flag=CREATE"), ("PUT", "a/b/large", "SETREPLICATION"),
            ("PUT", "a", "ALLOWSNAPSHOT"), ("PUT", "a", "CREATESNAPSHOT&snapshotname=s"), ("PUT", "a/words/x", "MKDIRS"),
            ("POST", "a/b/large", "TRUNCATE&newlength=100000"), ("DELETE", "a/b", "DELETE"),
            ("DELETE", "a/b", "DELETE&recursive=true")]:
        requests.request(method, f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1/{path}?op={query}&user.name=ada",
                         data="".join(data), timeout=30)


def jobs(cluster):
    for output in "/counts", "/again":
        run(cluster, "job", "run", "wordcount", "-input", "/a/words", "-output", output)


def swarms(cluster):
    run(cluster, "torrent", "seed", "/a/words")
    run(cluster, "torrent", "tracker", "allow", "ab" * 20)
    run(cluster, "torrent", "seed", "/counts")
    run(cluster, "torrent", "stop", "words")


def content(cluster):
    api = "http://{address}:{ipfs_api}/api/v0/".format(**cluster.nodes[0])
    for text in "small", "large " * 60_000:
        name = requests.post(api + "add", files={"file": text}, timeout=30).json()["Hash"]
    for call in f"pin/rm?arg={name}", f"pin/rm?arg={name}", "repo/gc":
        requests.post(api + call, timeout=30)


def programs(cluster):
    applications.deploy(cluster, "counter")
    for number in "5", "7":
        applications.call(cluster, "counter", "add", number)
    applications.deploy(cluster, "limiter", applications.OBJECT_TOURS["limiter"], "--objects")
    for key in "alice", "alice", "bob":
        applications.call(cluster, "limiter", "take", key)
    for action in "stop", "remove":
        applications.app(cluster, action, "counter")


def chain(cluster):
    def ask(*words):
        return ethereum.ask(cluster, 0, *words)

    sender = ask("eth_accounts")[0]
    ask("eth_sendTransaction", {"from": sender, "to": "0x" + "e5" * 20, "value": "0x10"})
    # The contract stores its call's first word, and logs it.
    made = ask("eth_sendTransaction", {"from": sender, "data": "0x6d60003580600055600080a1000000600052600e6012f3"})
    contract = ask("eth_getTransactionReceipt", made)["contractAddress"]
    for word in "01", "02":
        snapshot = ask("evm_snapshot")
        ask("eth_sendTransaction", {"from": sender, "to": contract, "data": "0x" + word * 32})
    ask("evm_revert", snapshot)
    ask("evm_increaseTime", 60)
    ask("evm_mine")


def log(cluster):
    settings = {"bootstrap.servers": "{address}:{kafka}".format(**cluster.nodes[0])}
    admin = confluent_kafka.admin.AdminClient(settings)
    admin.create_topics([confluent_kafka.admin.NewTopic("events", 2)])["events"].result(30)
    consumer = confluent_kafka.Consumer({**settings, "group.id": "readers", "auto.offset.reset": "earliest"})
    consumer.subscribe(["events"])
    producer = confluent_kafka.Producer({**settings, "transactional.id": "writer"})
    producer.init_transactions(30)
    for n, end in enumerate([producer.commit_transaction, producer.abort_transaction, producer.commit_transaction]):
        producer.begin_transaction()
        producer.produce("events", f'{{"n": {n}}}', partition=n % 2)
        producer.flush(30)
        producer.send_offsets_to_transaction([confluent_kafka.TopicPartition("events", 1, n)],
                                             consumer.consumer_group_metadata(), 30)
        end(30)
    consumer.commit(consumer.poll(30), asynchronous=False)
    consumer.close()


def views(cluster):
    with streams.connect(cluster) as connection:
        for statement in ["CREATE TABLE events (n int) WITH (topic = 'events')", "CREATE TABLE sales (city text, price int)",
                          "CREATE MATERIALIZED VIEW sums AS SELECT city, sum(price), max(price) FROM sales GROUP BY city",
                          "CREATE MATERIALIZED VIEW seen AS SELECT n, count(*) FROM events GROUP BY n",
                          "INSERT INTO sales VALUES ('a', 1), ('b', 2), ('a', 3)", "REFRESH MATERIALIZED VIEW sums",
                          "INSERT INTO sales VALUES ('b', 5)", "REFRESH MATERIALIZED VIEW sums",
                          "REFRESH MATERIALIZED VIEW seen", "DROP MATERIALIZED VIEW seen"]:
            connection.execute(statement)


def definitions(cluster):
    with cassandra.cluster.Cluster(cluster.addresses(), cluster.port) as driver:
        session = driver.connect()
        for statement in ["CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
                          "CREATE TYPE shop.place (city text)", "CREATE TABLE shop.a (k int, c text, v int, PRIMARY KEY (k, c))",
                          "CREATE TABLE shop.b (k int PRIMARY KEY)", "ALTER TABLE shop.a ADD p frozen<place>",
                          "CREATE INDEX ON shop.a (v)", "DROP TABLE shop.b"]:
            session.execute(statement)


def other_services(cluster):
    for part in files, jobs, swarms, content, programs, chain, log, views, definitions:
        part(cluster)
    time.sleep(1)


ALL = [zookeeper, other_services]
