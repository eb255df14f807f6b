"""A standalone processor with a RocksDB store. Its successor has no files, and restores the store from the changelog."""

import pytest

import installed
import page
from databases import must
from kafka_records import Writer, records
from programs import BROKERS, each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

JOB = {"app.name": "distinct", "job.name": "distinct", "task.commit.ms": 1000, "job.debounce.time.ms": 2000,
       "job.coordinator.zk.session.timeout.ms": 10000, "systems.kafka.default.stream.samza.offset.default": "oldest",
       "serializers.registry.text.class": "org.apache.samza.serializers.StringSerdeFactory",
       "stores.seen.factory": "org.apache.samza.storage.kv.RocksDbKeyValueStorageEngineFactory",
       "stores.seen.key.serde": "text", "stores.seen.msg.serde": "text", "stores.seen.changelog": "kafka.seen"}


@pytest.fixture(scope="module")
def jars():
    parts = "api", "core_2.12", "kafka_2.12", "kv_2.12", "kv-rocksdb_2.12"
    return installed.jars(*(f"org.apache.samza:samza-{part}:{page.version('Samza')}" for part in parts),
                          "org.slf4j:slf4j-api:1.7.36")


@pytest.fixture(scope="module")
def java_11():
    return installed.conda("openjdk=11") / "java"


def test_a_store_outlives_nodes_and_its_processor(jars, java_11, cluster, programs):
    java = programs.java(jars / "*", installed.compiled("SamzaDistinct", jars), program=java_11)
    for topic in "in", "out":
        must(cluster, "topic", "create", topic, "--partitions", 1)
    writer, written = Writer(BROKERS), []

    def start(name):
        folders = {f"job.{kind}.store.base.dir": programs.folder / name for kind in ("logged", "non-logged")}
        settings = page.settings("Samza") | JOB | folders
        programs.start(name, *java, "SamzaDistinct", *(f"{key}={value}" for key, value in settings.items()))

    def count_more():
        for number in map(str, range(len(written), len(written) + 200)):
            writer.write("in", number, number)
            written.append(number)
        writer.flush()
        programs.until(lambda: str(len(written)) in (each.value for each in records(BROKERS, "out")), f"{len(written)} records")

    start("first")
    count_more()
    for _ in each_node_killed(cluster):
        count_more()
    programs.kill("first")
    before = len(records(BROKERS, "out"))
    start("second")
    count_more()
    assert int(records(BROKERS, "out")[before].value) > 200, "the second processor has begun with an empty store"
