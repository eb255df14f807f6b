"""Kafka's clients as Debian has them, with one face: confluent (librdkafka) and python (kafka-python)."""

import socket
import struct
import threading

import confluent_kafka
import confluent_kafka.admin
import kafka
import kafka.admin

SASL_HANDSHAKE, SASL_AUTHENTICATE = 17, 36


def bootstrap(cluster, node=None):
    """Of one node, or of all."""
    nodes = cluster.nodes if node is None else [cluster.nodes[node]]
    return ",".join(f"{each['address']}:{each.get('kafka', 9092)}" for each in nodes)


def ask(cluster, api, version, body, tagged=False, node=0, login=None):
    """What follows the response's header. `tagged`: the version is a flexible one, whose headers end with a 0. `login`:
    a user and a password."""
    host, port = bootstrap(cluster, node).rsplit(":", 1)
    with socket.create_connection((host, int(port)), 20) as connection, connection.makefile("rb") as answers:
        def exchange(key, key_version, content, end=b""):
            request = struct.pack(">hhih", key, key_version, 7, -1) + end + content
            connection.sendall(struct.pack(">i", len(request)) + request)
            (size,) = struct.unpack(">i", answers.read(4))
            answer = answers.read(size)
            assert answer.startswith(struct.pack(">i", 7) + end)
            return answer[4 + len(end):]

        if login:
            plain = "\0".join(["", *login]).encode()
            exchange(SASL_HANDSHAKE, 1, text(b"PLAIN"))
            assert exchange(SASL_AUTHENTICATE, 0, struct.pack(">i", len(plain)) + plain).startswith(b"\0\0")
        return exchange(api, version, body, b"\0" if tagged else b"")


def text(value):
    return struct.pack(">h", len(value)) + value


class Confluent:
    def __init__(self, servers):
        self.servers = servers
        self.options = {}  # more of those that consumers have
        self.admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": servers})

    @staticmethod
    def _wait(futures):
        return [future.result(20) for future in futures.values()]

    def create(self, topic, partitions):
        self._wait(self.admin.create_topics([confluent_kafka.admin.NewTopic(topic, partitions, 3)]))

    def extend(self, topic, partitions):
        self._wait(self.admin.create_partitions([confluent_kafka.admin.NewPartitions(topic, partitions)]))

    def delete(self, topic):
        self._wait(self.admin.delete_topics([topic]))

    def configure(self, topic, name, value):
        resource = confluent_kafka.admin.ConfigResource("topic", topic, {name: value})
        self._wait(self.admin.alter_configs([resource]))

    def setting(self, topic, name):
        resource = confluent_kafka.admin.ConfigResource("topic", topic)
        return self._wait(self.admin.describe_configs([resource]))[0][name].value

    def partitions(self, topic):
        """Their number; 0 where there is no such topic."""
        found = self.admin.list_topics(timeout=20).topics.get(topic)
        return len(found.partitions) if found else 0

    def produce(self, topic, values, partitions):
        producer = confluent_kafka.Producer({"bootstrap.servers": self.servers, "acks": "all"})
        failed = []
        for i, value in enumerate(values):
            producer.produce(topic, value, partition=i % partitions,
                             on_delivery=lambda error, _: failed.append(error) if error else None)
        assert producer.flush(20) == 0 and not failed, failed

    def consumer(self, group, topic):
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": self.servers, "group.id": group, "auto.offset.reset": "earliest",
            "enable.auto.commit": False, "heartbeat.interval.ms": 300, "session.timeout.ms": 6000,
            "socket.timeout.ms": 6000, "log_level": 2,
            **self.options})
        consumer.subscribe([topic])
        return consumer

    @staticmethod
    def poll(consumer):
        messages = consumer.consume(500, 0.1)
        return [(m.partition(), m.offset(), m.value()) for m in messages if not m.error()]

    @staticmethod
    def commit(consumer):
        consumer.commit(asynchronous=False)

    @staticmethod
    def assignment(consumer):
        return {each.partition for each in consumer.assignment()}


class Python:
    def __init__(self, servers):
        self.servers = servers.split(",")
        self.admin = kafka.KafkaAdminClient(bootstrap_servers=self.servers)

    def create(self, topic, partitions):
        self.admin.create_topics([kafka.admin.NewTopic(topic, partitions, 3)])

    def extend(self, topic, partitions):
        self.admin.create_partitions({topic: kafka.admin.NewPartitions(partitions)})

    def delete(self, topic):
        self.admin.delete_topics([topic])

    def configure(self, topic, name, value):
        self.admin.alter_configs([kafka.admin.ConfigResource(kafka.admin.ConfigResourceType.TOPIC, topic,
                                                             {name: value})])

    def setting(self, topic, name):
        resource = kafka.admin.ConfigResource(kafka.admin.ConfigResourceType.TOPIC, topic)
        (answer,) = self.admin.describe_configs([resource])
        return {config[0]: config[1] for config in answer.resources[0][4]}[name]

    def partitions(self, topic):
        if topic not in self.admin.list_topics():
            return 0
        return len(self.admin.describe_topics([topic])[0]["partitions"])

    def produce(self, topic, values, partitions):
        producer = kafka.KafkaProducer(bootstrap_servers=self.servers, acks="all")
        sent = [producer.send(topic, value, partition=i % partitions) for i, value in enumerate(values)]
        for each in sent:
            each.get(20)
        producer.close()

    def consumer(self, group, topic):
        return kafka.KafkaConsumer(topic, bootstrap_servers=self.servers, group_id=group, auto_offset_reset="earliest",
                                   enable_auto_commit=False, heartbeat_interval_ms=300, session_timeout_ms=6000)

    @staticmethod
    def poll(consumer):
        return [(m.partition, m.offset, m.value) for batch in consumer.poll(100).values() for m in batch]

    @staticmethod
    def commit(consumer):
        consumer.commit()

    @staticmethod
    def assignment(consumer):
        return {each.partition for each in consumer.assignment()}


class Member(threading.Thread):
    """One consumer of a group, which commits all that it has received unless it is told not to."""

    def __init__(self, client, group, topic, commits=True):
        super().__init__(daemon=True)
        self.client, self.consumer = client, client.consumer(group, topic)
        self.commits = commits
        self.received = []
        self.assigned = set()
        self.losses = 0  # how often partitions were taken from it
        self.errors = []
        self._stopping = threading.Event()
        self.start()

    def run(self):
        consumer = self.consumer
        while not self._stopping.is_set():
            got = self.client.poll(consumer)
            self.received += got
            try:
                if got and self.commits:
                    self.client.commit(consumer)
            except (confluent_kafka.KafkaException, kafka.errors.KafkaError) as error:
                self.errors.append(error)  # what it received comes again, here or elsewhere
            assigned = self.client.assignment(consumer)
            self.losses += not self.assigned <= assigned
            self.assigned = assigned
        consumer.close()

    def stop(self):
        self._stopping.set()
        self.join(20)
        assert not self.is_alive()
