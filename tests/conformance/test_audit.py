"""`asterism audit`: one trail of the destructive and administrative acts of every service, from all nodes."""

import json

import pytest
import redis
import requests

import aws
import ethereum
import keys
import queues
import shop
import zookeeper
from applications import app, deploy
from cluster import OTHER_PORT_OFFSET, Cluster, command
from emergency import must, run
from kafka_clients import Confluent, bootstrap
from streams import psql

PASSWORD = "lovelace-1815"


def trail(cluster, *options):
    return [json.loads(line) for line in must(cluster, "audit", "--json", *options).splitlines()]


@pytest.fixture
def acts(cluster):
    """A function that gives the words of the acts that have succeeded since the test began."""
    before = len(trail(cluster, "-n", 1000))
    return lambda: [line["what"] for line in trail(cluster, "-n", 1000)[before:] if line["outcome"] == "done"]


def test_the_log(cluster, acts):
    must(cluster, "topic", "create", "orders")
    admin = Confluent(bootstrap(cluster))
    admin.configure("orders", "retention.ms", "1000")
    admin.extend("orders", 20)
    must(cluster, "topic", "delete", "orders")
    assert acts() == ["CREATE TOPIC orders", "ALTER CONFIGS OF orders retention.ms=1000", "ADD PARTITIONS TO TOPIC orders",
                      "DELETE TOPIC orders"]


def test_queues(cluster, acts):
    channel = queues.confirming(cluster, 1)
    channel.queue_declare("work")
    channel.exchange_declare("news")
    channel.queue_delete(channel.queue_declare("", exclusive=True).method.queue)
    must(cluster, "queue", "purge", "work")
    channel.exchange_delete("news")
    channel.queue_delete("work")
    queues.api(cluster, "PUT", "vhosts", "shop", node=2).raise_for_status()
    queues.api(cluster, "DELETE", "vhosts", "shop", node=2).raise_for_status()
    sqs = aws.client("sqs", cluster)
    url = sqs.create_queue(QueueName="mail")["QueueUrl"]
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"MessageRetentionPeriod": "60"})
    sqs.delete_queue(QueueUrl=url)
    assert acts() == ["PURGE QUEUE work", "DELETE EXCHANGE news", "DELETE QUEUE work", "ADD VHOST shop", "DELETE VHOST shop",
                      f"SetQueueAttributes {url}", "DELETE QUEUE mail"]


def test_keys_also_in_pipelines_transactions_and_scripts(cluster, acts):
    client = keys.connect(cluster, 2, db=3)
    client.pipeline(transaction=False).set("a", 1).flushdb().get("a").execute()
    client.pipeline().set("a", 1).swapdb(3, 4).execute()
    client.eval("return redis.call('flushall')", 0)
    client.script_load("return 1")
    client.script_flush()
    assert command("keys", "--data", cluster.data, "--db", 5, "FLUSHDB").returncode == 0
    with zookeeper.kazoo(cluster) as keeper:
        keeper.create("/locks")
        keeper.set_acls("/locks", keeper.get_acls("/locks")[0])
    assert acts() == ["FLUSHDB 3", "SWAPDB 3 4", "FLUSHALL", "SCRIPT FLUSH", "FLUSHDB 5", "SET ACL OF ZNODE /locks"]


def test_sql_and_cql(cluster, acts):
    psql(cluster, "CREATE TABLE t (n int)", "CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM t", "INSERT INTO t VALUES (1)",
         "TRUNCATE t", "DROP MATERIALIZED VIEW v", node=1)
    must(cluster, "cql", "-e", "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};"
                               "DROP KEYSPACE k")
    assert acts() == ["CREATE TABLE t", "CREATE MATERIALIZED VIEW v", "TRUNCATE TABLE t", "DROP MATERIALIZED VIEW v",
                      "CREATE KEYSPACE <keyspace k>", "DROP KEYSPACE <keyspace k>"]


def test_files_keep_a_line_to_each_act_whatever_their_names(cluster, acts):
    odd = '/a "b" outcome=refused\\'
    shop.write(cluster, odd + "/file", b"x")
    shop.webhdfs(cluster, "PUT", odd, "SETOWNER", owner="ada")
    must(cluster, "fs", "rm", "-r", "--user", "root", odd.replace("\\", "\\\\"))
    assert acts() == [f"CHANGE OWNER OF {odd} TO ada:", f"REMOVE RECURSIVELY {odd}"]


def test_applications_chains_and_content(cluster, acts, tmp_path):
    deploy(cluster, "idle", "return {hello = function() return 1 end}")
    app(cluster, "stop", "idle")
    ethereum.ask(cluster, 0, "evm_increaseTime", 5, timeout=60)
    (tmp_path / "file").write_text("x")
    cid = must(cluster, "ipfs", "add", "-Q", tmp_path / "file").strip()
    must(cluster, "ipfs", "pin", "rm", cid)
    assert acts() == ["DEPLOY APPLICATION idle", "STOP APPLICATION idle", "CALL evm_increaseTime ON CHAIN ethereum",
                      f"IPFS pin/rm {cid}"]


def test_the_cluster_and_a_node_that_is_down(tmp_path):
    with Cluster(tmp_path / "data", 4, OTHER_PORT_OFFSET) as cluster:
        must(cluster, "settings", "balancer", "off")
        must(cluster, "verify")
        must(cluster, "node", "decommission", "n4")
        assert [line["what"] for line in trail(cluster)] == ["SET SETTING balancer off", "DECOMMISSION NODE n4"]
        assert [line["what"] for line in trail(cluster, "--grep", "balancer")] == ["SET SETTING balancer off"]
        assert [line["what"] for line in trail(cluster, "-n", 1)] == ["DECOMMISSION NODE n4"]
        assert trail(cluster, "--since", "2100-01-01T00:00") == []
        cluster.kill(2)
        partial = run(cluster, "audit")
        assert partial.returncode == 1 and "no answer from n3" in partial.stderr and "DECOMMISSION NODE n4" in partial.stdout


def test_with_logins_it_names_users_and_refusals_but_no_login(tmp_path):
    password = tmp_path / "password"
    password.write_text(PASSWORD + "\n")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, admin_password_file=password) as cluster:
        added = command("user", "add", "grace", "--data", cluster.data, "--login-file", password, "--password-file", password)
        assert added.returncode == 0, added.stderr
        console = f"http://127.0.0.1:{cluster.nodes[0]['http']}"
        for name, status in ("grace", 403), ("admin", 200), ("nobody", 401):
            setting = {"name": "balancer", "value": "off"}
            assert requests.post(f"{console}/settings", json=setting, auth=(name, PASSWORD), timeout=30).status_code == status
            assert requests.get(f"{console}/audit", auth=(name, PASSWORD), timeout=30).status_code == status
        with pytest.raises(redis.exceptions.NoPermissionError):
            keys.connect(cluster, username="grace", password=PASSWORD).flushall()
        assert [(line["user"], line["what"], line["outcome"]) for line in trail(cluster)] == [
            ("admin", "CREATE ROLE <role grace>", "done"), ("grace", "SET SETTING balancer off", "refused"),
            ("admin", "SET SETTING balancer off", "done"), ("grace", "FLUSHALL", "refused")]
        assert all(line["address"].startswith("127.0.0.1:") for line in trail(cluster))
        assert "event=login" in (cluster.data / "n1/audit.log").read_text()
        assert "event=login" not in (cluster.data / "n1/changes.log").read_text()
