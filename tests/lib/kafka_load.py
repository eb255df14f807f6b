"""A load whose records tell whether one is missing, there twice, or out of its order."""

import contextlib
import time

import confluent_kafka

from cluster import wait_until

UNDER_WAY = 10_000  # records at most that are not acknowledged


class Producer:
    """Numbers its records within each partition."""

    def __init__(self, servers, topic, partitions, options=None, login=None):
        self.topic = topic
        self.login = login or {}
        self.sent = [0] * partitions
        self.acknowledged = [[] for _ in range(partitions)]
        self.errors = []
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": servers, "acks": "all", "enable.idempotence": True, "linger.ms": 5,
            "socket.timeout.ms": 5000, "log_level": 2, **(options or {}), **self.login})

    def delivered(self, error, message):
        if error:
            self.errors.append(str(error))
        else:
            self.acknowledged[message.partition()].append(int(message.value()))

    def send_for(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if len(self.producer) < UNDER_WAY:
                for partition in range(len(self.sent)):
                    self.producer.produce(self.topic, b"%d" % self.sent[partition], partition=partition,
                                          on_delivery=self.delivered)
                    self.sent[partition] += 1
            self.producer.poll(0.002)

    def finish(self, servers):
        """All that was sent is there, once and in order."""
        assert self.producer.flush(60) == 0 and not self.errors, self.errors[:5]
        expected = [list(range(count)) for count in self.sent]
        assert self.acknowledged == expected
        assert read_all(servers, self.topic, self.sent, self.login) == expected
        return sum(self.sent)


def read_all(servers, topic, counts, login=None):
    """The records of each partition up to its end."""
    consumer = confluent_kafka.Consumer({"bootstrap.servers": servers, "group.id": "reader", "fetch.wait.max.ms": 20,
                                         **(login or {})})
    consumer.assign([confluent_kafka.TopicPartition(topic, p, 0) for p in range(len(counts))])

    def offsets(partition):
        """None while leadership changes."""
        with contextlib.suppress(confluent_kafka.KafkaException):
            return consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, partition), 5)
    ends = [wait_until(lambda: offsets(p), 20, f"the end of partition {p} of {topic}")[1] for p in range(len(counts))]
    found = [[] for _ in counts]

    def complete():
        for message in consumer.consume(10_000, 0.05):
            assert not message.error(), message.error()
            found[message.partition()].append(int(message.value()))
        return all(len(found[p]) >= ends[p] for p in range(len(counts)))
    wait_until(complete, 30, f"records up to {ends} of {counts}")
    consumer.close()
    return found
