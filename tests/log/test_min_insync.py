"""A topic's min.insync.replicas above the majority: acks=all waits for so many replicas, and fails without them."""

import confluent_kafka
import pytest
from confluent_kafka import KafkaError

from cluster import Cluster, wait_until
from emergency import must
from kafka_clients import Confluent, bootstrap

pytestmark = [pytest.mark.long(seconds=30), pytest.mark.needs("log")]


def producer_for(servers, topic, acks="all"):
    """A function that sends one record without a retry, and returns the code of its error or None."""
    producer = confluent_kafka.Producer({"bootstrap.servers": servers, "acks": acks, "retries": 0, "request.timeout.ms": 1000,
                                         "log_level": 0})

    def send():
        errors = []
        producer.produce(topic, b"record", on_delivery=lambda error, _: errors.append(error and error.code()))
        assert producer.flush(30) == 0
        return errors[0]

    return send


def test_a_write_needs_all_three_replicas(tmp_path):
    with Cluster(tmp_path / "data", services="log") as cluster:
        must(cluster, "topic", "create", "pay", "--partitions", "1", "min.insync.replicas=3")
        client = Confluent(bootstrap(cluster))

        def leader():
            return client.admin.list_topics("pay", timeout=20).topics["pay"].partitions[0].leader

        wait_until(lambda: leader() > 0, 30, "a leader")
        follower = leader() % 3
        servers = bootstrap(cluster, leader() - 1)
        client = Confluent(servers)
        to_all, to_majority = producer_for(servers, "pay"), producer_for(servers, "pay", acks=1)
        assert to_all() is None

        cluster.freeze(follower)
        assert to_all() in (KafkaError.REQUEST_TIMED_OUT, KafkaError._TIMED_OUT, KafkaError._MSG_TIMED_OUT,
                            KafkaError.NOT_ENOUGH_REPLICAS), "the frozen replica lacks it"
        wait_until(lambda: to_all() == KafkaError.NOT_ENOUGH_REPLICAS, 30, "the refusal")
        assert to_majority() is None

        cluster.thaw(follower)
        wait_until(lambda: to_all() is None, 30, "a write with all replicas")
        cluster.kill(follower)
        must(cluster, "topic", "set", "pay", "min.insync.replicas=2")
        wait_until(lambda: to_all() is None, 30, "a write with two replicas")
