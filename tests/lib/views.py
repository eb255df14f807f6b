"""Topics and views for the tests of streams."""

import json

import confluent_kafka
import psycopg

from kafka_clients import bootstrap


class Sql:
    """A connection without transactions. Calling it runs a statement and returns its rows."""

    def __init__(self, cluster, node=0, **options):
        self.notices = []
        self.connection = psycopg.connect(host=cluster.nodes[node]["address"], port=cluster.nodes[node]["sql"], autocommit=True,
                                          connect_timeout=10, **{"user": "anyone", "dbname": "any", **options})
        self.connection.add_notice_handler(lambda notice: self.notices.append(notice.message_primary))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()

    def __call__(self, text, *values):
        self.notices.clear()
        cursor = self.connection.execute(text, values or None)
        return cursor.fetchall() if cursor.description else None

    def current(self, view, order="1"):
        """The view's rows, once it has read all that its sources hold."""
        self(f"REFRESH MATERIALIZED VIEW {view}")
        return self(f"SELECT * FROM {view} ORDER BY {order}")

    def status(self, view, columns):
        return self(f"SELECT {columns} FROM asterism_views WHERE name = %s", view)[0]


def producer(cluster, **settings):
    return confluent_kafka.Producer({"bootstrap.servers": bootstrap(cluster), "enable.idempotence": True, "log_level": 2,
                                     "linger.ms": 2, **settings})


def encoded(value):
    return value if value is None or isinstance(value, bytes) else json.dumps(value)


def produce(cluster, topic, values, key=lambda value: None, **options):
    """Values become JSON, but for bytes and None."""
    failed, client = [], producer(cluster)
    for value in values:
        while True:
            try:
                client.produce(topic, encoded(value), key(value), **options,
                               on_delivery=lambda error, _: error and failed.append(error))
                break
            except BufferError:
                client.poll(0.05)
    assert client.flush(60) == 0 and not failed, failed[:3]


def consume(cluster, topic):
    """The keys and values of all committed records, parsed, in the order of each partition."""
    client = confluent_kafka.Consumer({"bootstrap.servers": bootstrap(cluster), "group.id": "test", "log_level": 2,
                                       "enable.partition.eof": True, "enable.auto.commit": False, "fetch.wait.max.ms": 20})
    partitions = set(client.list_topics(topic, 20).topics[topic].partitions)
    client.assign([confluent_kafka.TopicPartition(topic, each, confluent_kafka.OFFSET_BEGINNING) for each in partitions])
    records = []
    while partitions:
        message = client.poll(30)
        assert message is not None, f"partitions {partitions} of {topic} do not end"
        if message.error() and message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
            partitions.discard(message.partition())
        elif not message.error():
            records.append(tuple(part and json.loads(part) for part in (message.key(), message.value())))
    client.close()
    return records
