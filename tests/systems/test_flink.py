"""An application cluster whose leader is elected in ZooKeeper and whose checkpoints are in HDFS counts words from one topic
into another."""

import collections
import itertools
import json

import pytest

import installed
import page
from databases import must
from kafka_records import Writer, has_open_transaction, records
from programs import BROKERS, each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

WORDS = 7
SMALL = {"jobmanager.rpc.address": "localhost", "rest.address": "localhost", "rest.bind-port": "18081-18089",
         "taskmanager.host": "localhost", "execution.checkpointing.interval": "1s", "state.storage.fs.memory-threshold": "0",
         "execution.checkpointing.data-inline-threshold": "0", "high-availability.zookeeper.client.session-timeout": "10s",
         "heartbeat.interval": "2s", "heartbeat.timeout": "20s", "taskmanager.numberOfTaskSlots": 2, "parallelism.default": 2,
         # Flink's start scripts compute these.
         "taskmanager.cpu.cores": 1, **{f"taskmanager.memory.{part}": "64m" for part in (
             "framework.heap.size", "framework.off-heap.size", "task.heap.size", "task.off-heap.size", "network.min",
             "network.max", "managed.size", "jvm-metaspace.size", "jvm-overhead.min", "jvm-overhead.max")}}


@pytest.fixture(scope="module")
def class_path():
    parts = "container", "streaming-java", "connector-base", "hadoop-fs", "clients", "runtime"
    jars = installed.jars(*(f"org.apache.flink:flink-{part}:{page.version('Flink')}" for part in parts),
                          "org.apache.flink:flink-connector-kafka:5.0.0-2.2", "org.slf4j:slf4j-reload4j:1.7.36",
                          *(f"org.apache.hadoop:hadoop-client-{part}:3.4.2" for part in ("api", "runtime")))
    return jars / "*", installed.compiled("FlinkCount", jars)


def test_each_word_counts_exactly_once(class_path, cluster, programs):
    programs.write_hadoop_settings()
    settings = page.settings("Flink") | SMALL
    (programs.folder / "config.yaml").write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items()))
    for topic in "in", "out":
        must(cluster, "topic", "create", topic, "--partitions", 3)
    writer, counts, expected = Writer(BROKERS), collections.Counter(), []
    java = programs.java(*class_path)
    words = itertools.cycle(f"word{number}" for number in range(WORDS))

    def start_job_manager(name):
        programs.start(name, *java, "org.apache.flink.container.entrypoint.StandaloneApplicationClusterEntryPoint",
                       "--configDir", ".", "--job-classname", "FlinkCount", BROKERS)

    def start_task_manager(name):
        programs.start(name, *java, "org.apache.flink.runtime.taskexecutor.TaskManagerRunner", "--configDir", ".")

    def write():
        for word in itertools.islice(words, 20):
            counts[word] += 1
            expected.append(f"{word} {counts[word]}")
            writer.write("in", word, word)

    def write_until_more_is_counted():
        wanted = len(expected) + 100
        programs.until(lambda: write() or len(records(BROKERS, "out")) >= wanted, f"{wanted} counts")
        programs.until(lambda: write() or has_open_transaction(BROKERS, "out"), "an open transaction")

    start_job_manager("leader")
    start_task_manager("worker")
    write_until_more_is_counted()
    start_job_manager("standby")
    for node in each_node_killed(cluster):
        if node == 1:
            programs.kill("leader")
            programs.kill("worker")
            start_task_manager("second-worker")
        write_until_more_is_counted()
    writer.flush()
    programs.until(lambda: len(records(BROKERS, "out")) >= len(expected), "the last count")
    assert sorted(each.value for each in records(BROKERS, "out")) == sorted(expected)
    assert "from Checkpoint" in programs.log("standby")
