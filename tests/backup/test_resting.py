"""What is being restored rests until all of it is back; a restore that was interrupted is resumed or abandoned."""

import pika
import pytest

import applications
import aws
import keys
import shop
from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from queues import bodies, confirming, next_message, ready
from zookeeper import RawSession, jute, kazoo

pytestmark = pytest.mark.long(seconds=30)

STARTER = """
local keys = require "keys"
local starter = {}
function starter.init() keys.call("INCR", "starts") end
return starter
"""
CREATE_TTL, PERSISTENT_WITH_TTL = 21, 5
FIFTEEN = [b"%d" % number for number in range(15)]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """Of each queue with messages, five are unacknowledged."""
    made = tmp_path_factory.mktemp("resting")
    with Cluster(made / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
        channel = confirming(cluster)
        channel.exchange_declare("dead", "fanout")
        channel.queue_declare("letters")
        channel.queue_bind("letters", "dead")
        limits = {"short": {"x-max-length": 10}, "strict": {"x-max-length": 10, "x-overflow": "reject-publish"},
                  "fleeting": {"x-message-ttl": 0, "x-dead-letter-exchange": "dead"}}
        channel.basic_qos(prefetch_count=5)
        for queue, arguments in limits.items():
            channel.queue_declare(queue, arguments=arguments)
            channel.basic_consume(queue, lambda *_: None)
            for body in FIFTEEN[:5] if queue == "fleeting" else FIFTEEN:
                channel.basic_publish("", queue, body)
        shop.run(cluster, "topic", "create", "prices")
        for price in b"1", b"2":
            shop.produce(cluster, "prices", [price], 1)
        applications.deploy(cluster, "starter", STARTER)
        wait_until(lambda: keys.connect(cluster).get("starts") == b"1", 30, "the application to start")
        with kazoo(cluster) as client, RawSession(cluster, 0) as raw:
            client.create("/kept", b"data")
            assert raw.call(CREATE_TTL, "/brief", "", [jute(31, "world", "anyone")], PERSISTENT_WITH_TTL, (3000,))[0] == 0
            client.create("/brief/keeps-it-until-the-backup", ephemeral=True)
            shop.run(cluster, "backup", made / "backups")
    return made / "backups"


@pytest.fixture
def empty(tmp_path):
    with Cluster(tmp_path / "empty", nodes=1, port_offset=OTHER_PORT_OFFSET) as running:
        yield running


def warnings(cluster):
    return [each["what"] for each in shop.run_json(cluster, "status")[0]["warnings"] if each["service"] == "backups"]


def interrupt(cluster, folder):
    """An exchange of another type ends the restore behind the queues, and before their bindings and the keys."""
    confirming(cluster).exchange_declare("dead", "topic")
    assert "--resume" in shop.refused(cluster, "restore", folder)


def prices(cluster, topic):
    return [record[3] for record in shop.records(cluster, topic, 1)[0]]


def test_limits_of_queues_take_no_restored_message(folder, empty):
    notes = shop.run_json(empty, "restore", folder, "--service", "queues")[0]["notes"]
    channel = confirming(empty)
    assert (bodies(channel, "short"), bodies(channel, "strict")) == (FIFTEEN, FIFTEEN)
    assert [next_message(channel, "letters")[2] for _ in range(5)] == FIFTEEN[:5]
    assert len(notes) == 1 and "queue fleeting has a time to live of 0" in notes[0]
    for body in FIFTEEN:
        channel.basic_publish("", "short", body)
    assert bodies(channel, "short") == FIFTEEN[5:]


def test_an_application_starts_when_its_keys_are_back(folder, empty):
    assert shop.run(empty, "restore", folder).endswith("log, applications, queues, keys\n")
    wait_until(lambda: keys.connect(empty).get("starts") == b"2", 30, "the application to start")
    assert warnings(empty) == []


def test_an_interrupted_restore_rests_until_it_is_resumed(folder, empty):
    assert "no restore from" in shop.refused(empty, "restore", folder, "--resume")
    interrupt(empty, folder)
    empty.kill(0)
    empty.start(0)
    assert [f"(it is at queues), and what it has restored rests. If it was interrupted: asterism restore {folder} --resume"
            in each for each in warnings(empty)] == [True]
    channel = confirming(empty)
    assert (ready(channel, "fleeting"), bodies(channel, "short")) == (5, [])
    shop.run(empty, "topic", "create", "other")
    for price in b"1", b"2":
        shop.produce(empty, "other", [price], 1)
    for topic in "prices", "other":
        shop.run(empty, "topic", "set", topic, "cleanup.policy=compact", "max.compaction.lag.ms=1")
    wait_until(lambda: prices(empty, "other") == [b"2"], 30, "the other topic to be compacted")
    assert prices(empty, "prices") == [b"1", b"2"]
    assert keys.connect(empty).get("starts") is None

    shop.produce(empty, "prices", [b"3"], 1)
    assert command("restore", folder, "--resume", "--replace", "--data", empty.data).returncode == 2
    channel.basic_publish("", "letters", b"meanwhile")
    assert "already has exchange dead" in shop.refused(empty, "restore", folder, "--resume")
    channel.exchange_delete("dead")
    shop.run(empty, "restore", folder, "--resume")
    assert warnings(empty) == []
    assert bodies(channel, "short") == FIFTEEN
    assert next_message(channel, "letters")[2] == b"meanwhile"
    assert [next_message(channel, "letters")[2] for _ in range(5)] == FIFTEEN[:5]
    wait_until(lambda: prices(empty, "prices") == [b"3"], 30, "the topic, which was whole, to be compacted")
    wait_until(lambda: keys.connect(empty).get("starts") == b"2", 30, "the application to start")
    with kazoo(empty) as client:
        assert client.get("/kept")[0] == b"data"
        wait_until(lambda: not client.exists("/brief"), 30, "the TTL znode to be deleted")


def test_an_abandoned_restore_leaves_its_data_awake_and_its_applications_stopped(folder, empty, tmp_path):
    interrupt(empty, folder)
    saved = command("backup", tmp_path / "meanwhile", "--data", empty.data)
    assert saved.returncode == 1 and "a restore has not ended" in saved.stdout + saved.stderr
    assert shop.run_json(empty, "restore", "--abandon") == [
        {"event": "abandoned", "backup": 1, "services": ["log", "applications"], "partial": "queues"}]
    assert warnings(empty) == []
    assert bodies(confirming(empty), "short") == FIFTEEN
    assert applications.listed(empty, "starter")["state"] == "stopped"
    assert "none to abandon" in shop.refused(empty, "restore", "--abandon")
    assert command("restore", "--data", empty.data).returncode == 2


def test_a_backup_has_the_messages_that_pass_a_delay_queue_meanwhile(empty, tmp_path):
    channel = confirming(empty)
    sent = {b"%d" % number + b" " * 2000 for number in range(300)}
    # By name the work queue comes first, and the ballast keeps the delay queue waiting.
    for queue in "a-work", "ballast":
        channel.queue_declare(queue)
    for _ in range(40):
        channel.basic_publish("", "ballast", b"x" * 500_000)
    channel.queue_declare("delay", arguments={"x-message-ttl": 60_000, "x-dead-letter-exchange": "",
                                              "x-dead-letter-routing-key": "a-work"})
    for number, body in enumerate(sent):
        channel.basic_publish("", "delay", body, pika.BasicProperties(expiration=str(1000 + 10 * number)))
    wait_until(lambda: ready(channel, "a-work") > 0, 30, "the first message to expire")
    shop.run(empty, "backup", tmp_path / "saved")
    wait_until(lambda: ready(channel, "a-work") == len(sent), 30, "all messages to expire")
    shop.run(empty, "restore", tmp_path / "saved", "--replace")
    wait_until(lambda: ready(channel, "delay") == 0 and ready(channel, "a-work") >= len(sent), 30, "all messages")
    assert set(bodies(channel, "a-work")) == sent


def test_a_replaced_subscription_and_a_collected_history_come_back_as_they_were(empty, tmp_path):
    sns, queue = aws.client("sns", empty, 0), aws.Queue(aws.client("sqs", empty, 0), "subscriber")
    topic = sns.create_topic(Name="news")["TopicArn"]
    subscription = sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=queue.arn)["SubscriptionArn"]

    def commit(text):
        (tmp_path / "page").write_text(text)
        shop.run(empty, "fs", "put", "-f", tmp_path / "page", "/site/page")
        shop.run(empty, "ipfs", "commit", "/site", "-m", text)

    commit("saved")
    shop.run(empty, "backup", tmp_path / "saved")
    sns.set_subscription_attributes(SubscriptionArn=subscription, AttributeName="RawMessageDelivery", AttributeValue="true")
    commit("later")
    shop.run(empty, "ipfs", "pin", "rm", "/site")
    shop.run(empty, "ipfs", "gc")
    shop.run(empty, "restore", tmp_path / "saved", "--replace")
    assert len(sns.list_subscriptions()["Subscriptions"]) == 1
    assert sns.get_subscription_attributes(SubscriptionArn=subscription)["Attributes"]["RawMessageDelivery"] == "false"
    assert "saved" in shop.run(empty, "ipfs", "log", "/site")
