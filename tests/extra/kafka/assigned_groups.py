"""The newest librdkafka's consumers with group.protocol=consumer. The arguments: bootstrap servers, and the process ids
of the nodes. It kills the group's coordinator, and prints that node's index."""

import os
import signal
import sys
import time

from confluent_kafka import Consumer, ConsumerGroupType, Producer, admin

NAME, PARTITIONS = "assigned-rd", 6
base = {"bootstrap.servers": sys.argv[1], "log_level": 2}
client, producer = admin.AdminClient(base), Producer({**base, "enable.idempotence": True})
client.create_topics([admin.NewTopic(NAME, PARTITIONS, 3)])[NAME].result(20)
owners, received, revoked, sent = {}, set(), [], []


def start(subscription):
    def assign(consumer, partitions):
        for each in partitions:
            assert owners.setdefault(each.partition, consumer) is consumer, "a partition has two owners"

    def revoke(_, partitions):
        revoked.extend(owners.pop(each.partition) for each in partitions)

    made = Consumer({**base, "group.id": NAME, "group.protocol": "consumer", "auto.offset.reset": "earliest"})
    made.subscribe([subscription], on_assign=assign, on_revoke=revoke)
    return made


def poll_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        for consumer in consumers:
            received.update(message.value() for message in consumer.consume(100, 0.02) if not message.error())


def share():
    poll_until(lambda: all(list(owners.values()).count(each) == PARTITIONS // len(consumers) for each in consumers))
    for partition in range(PARTITIONS):
        sent.append(b"%d" % len(sent))
        producer.produce(NAME, sent[-1], partition=partition)
    assert producer.flush(30) == 0
    poll_until(lambda: received == set(sent))


consumers = []
for subscription in (NAME, "^assigned-r.*", NAME):
    consumers.append(start(subscription))
    share()
group = client.describe_consumer_groups([NAME])[NAME].result(20)
assert group.type == ConsumerGroupType.CONSUMER and len(group.members) == 3
victim = [server.split(":")[0] for server in sys.argv[1].split(",")].index(group.coordinator.host)
revoked.clear()
os.kill(int(sys.argv[2 + victim]), signal.SIGKILL)
share()
assert not revoked
consumers.pop().close()
share()
for each in consumers:
    each.close()
print(victim)
