"""Queues that lie on one node."""

import pika
import pytest

from aws import client
from cluster import Cluster, command, nodes_agree, wait_until
from queues import api, bodies, confirming, next_message, queue_command, ready, refusal

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("queues")]

LOCAL = {"x-queue-type": "local"}


def test_a_local_queue_is_reached_from_any_node_and_goes_on_alone(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        owner, other = confirming(cluster, 1), confirming(cluster, 0)
        owner.queue_declare("rejected")
        dead_letters = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "rejected"}
        owner.queue_declare("edge", durable=True, arguments={**LOCAL, **dead_letters})
        other.basic_publish("", "edge", "from afar", mandatory=True)
        assert queue_command(cluster, "show", "edge")[0]["members"] == ["n2"]
        quorum = {"x-queue-type": "quorum", **dead_letters}
        assert refusal(confirming(cluster),
                       lambda channel: channel.queue_declare("edge", durable=True, arguments=quorum))[0] == 406
        assert refusal(confirming(cluster), lambda channel: channel.queue_declare("rejected", arguments=LOCAL))[0] == 406

        for node in 0, 2:
            cluster.freeze(node)
        owner.basic_publish("", "edge", "alone")
        late = confirming(cluster, 1)
        late.queue_declare("edge", durable=True, arguments={**LOCAL, **dead_letters})
        method, _, body = next(late.consume("edge"))
        assert body == b"from afar"
        late.basic_reject(method.delivery_tag, requeue=False)
        late.close()
        assert client("sqs", cluster, 1).receive_message(QueueUrl="edge", VisibilityTimeout=0)["Messages"][0]["Body"] == "alone"
        for node in 0, 2:
            cluster.thaw(node)
        assert next_message(other, "rejected")[2] == b"from afar"

        other.queue_bind("edge", "amq.fanout")
        cluster.kill(1)
        wait_until(lambda: nodes_agree(cluster), 30, "the news of the death")
        assert [(queue["name"], queue["state"]) for queue in api(cluster, "GET", "queues").json()] == [
            ("edge", "down"), ("rejected", "running")]
        with pytest.raises(pika.exceptions.NackError):
            other.basic_publish("amq.fanout", "", "refused")
        saving = command("backup", tmp_path / "saved", "--data", cluster.data, timeout=120)
        assert "queue edge is local to a node that is down" in saving.stdout + saving.stderr
        cluster.start(1)
        assert command("node", "add", "--data", cluster.data, timeout=180).returncode == 0
        assert queue_command(cluster, "show", "edge")[0]["members"] == ["n2"]
        assert command("node", "decommission", "n2", "--data", cluster.data, timeout=180).returncode == 0
        assert bodies(confirming(cluster, 2), "edge") == [b"alone"]
        assert command("verify", "--data", cluster.data, timeout=120).returncode == 0


def test_dead_letters_for_a_node_that_is_down_hold_up_no_others(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        confirming(cluster, 1).queue_declare("edge", arguments=LOCAL)
        channel = confirming(cluster, 0)
        channel.queue_declare("nearby")
        channel.queue_declare("source", arguments={"x-max-length": 0, "x-dead-letter-exchange": "amq.direct"})
        for queue in "edge", "nearby":
            channel.queue_bind(queue, "amq.direct", queue)
        channel.queue_bind("source", "amq.fanout")
        cluster.kill(1)
        wait_until(lambda: nodes_agree(cluster), 30, "the news of the death")
        for _ in range(71):
            channel.basic_publish("amq.fanout", "edge", bytes(1 << 20))
        channel.basic_publish("amq.fanout", "nearby", "unrelated")
        assert next_message(channel, "nearby")[2] == b"unrelated"
        cluster.start(1)
        owner = confirming(cluster, 1)
        wait_until(lambda: ready(owner, "edge") == 71, 60, "all dead letters", every=0.2)


def test_a_name_is_free_again_for_either_kind(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        channels = [confirming(cluster, node) for node in range(3)]
        for turn, arguments in enumerate([LOCAL, {}, LOCAL, LOCAL, {}, LOCAL]):
            declaring, using = channels[turn % 3], channels[(turn + 1) % 3]
            declaring.queue_declare("turn", auto_delete=True, arguments=arguments)
            with pytest.raises(pika.exceptions.UnroutableError):
                using.basic_publish("amq.direct", "key", "unbound", mandatory=True)
            using.queue_bind("turn", "amq.direct", "key")
            using.basic_publish("amq.direct", "key", str(turn), mandatory=True)
            assert next(using.consume("turn", auto_ack=True))[2] == str(turn).encode()
            using.cancel()
        wait_until(lambda: api(cluster, "GET", "bindings").json() == [], 30, "the unbinding")
