"""Java's and franz-go's share consumers while nodes are killed, and Kafka's tools for share groups. Opt-in, because it needs
Kafka's jars (lib/kafka_java.py), go, and the network once."""

import collections
import contextlib
import json
import pathlib
import shutil
import subprocess

import confluent_kafka
import pytest

from cluster import Cluster, command, wait_until
from kafka_clients import Confluent, bootstrap
from kafka_java import BUILD, install_jars, java_command

pytestmark = pytest.mark.extra(seconds=380)

HOME = BUILD / "share_consumers"
PROGRAMS = pathlib.Path(__file__).parent / "share_consumers"
PARTITIONS, LIMIT = 3, 8


def run(*words, **more):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=600, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def setup_module():
    install_jars()
    HOME.mkdir(exist_ok=True)
    shutil.copy(PROGRAMS / "main.go", HOME)
    (HOME / "go.mod").write_text("module worker\ngo 1.27\nrequire github.com/twmb/franz-go v1.22.6\n")
    run("go", "mod", "tidy", cwd=HOME)
    run("go", "build", "-o", "worker", "main.go", cwd=HOME)


def tool(cluster, name, *arguments):
    """What Kafka's script for this class prints."""
    return run(*java_command(name, "--bootstrap-server", bootstrap(cluster), *arguments))


def configure(cluster, group, settings):
    tool(cluster, "kafka.admin.ConfigCommand", "--alter", "--group", group, "--add-config",
         "share.auto.offset.reset=earliest," + settings)


def lags(cluster, group):
    shown = command("group", "show", group, "--json", "--data", cluster.data)
    return [json.loads(line)["lag"] for line in shown.stdout.splitlines()]


@contextlib.contextmanager
def worker(words, output):
    with output.open("w") as lines, subprocess.Popen(words, stdin=subprocess.PIPE, stdout=lines) as process:
        try:
            yield
            process.communicate(b"\n", 60)
            assert process.returncode == 0
        finally:
            process.kill()


@pytest.mark.parametrize("language", ["java", "go"])
def test_each_record_is_acknowledged_once_or_reaches_its_limit(language, tmp_path):
    outputs = {mode: tmp_path / mode for mode in ("batch_optimized", "record_limit")}

    def printed(word):
        lines = [line.split() for output in outputs.values() for line in output.read_text().split("\n")[:-1]]
        return [tuple(map(int, line[1:])) for line in lines if line[:1] == [word]]

    with Cluster(tmp_path / "data") as cluster, contextlib.ExitStack() as workers:
        Confluent(bootstrap(cluster)).create("tasks", PARTITIONS)
        configure(cluster, "workers", f"share.delivery.count.limit={LIMIT},share.record.lock.duration.ms=15000")
        for mode, output in outputs.items():
            arguments = [bootstrap(cluster), "workers", "tasks", mode]
            words = java_command(PROGRAMS / "Worker.java", *arguments) if language == "java" else [HOME / "worker", *arguments]
            workers.enter_context(worker(words, output))
        producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap(cluster), "enable.idempotence": True,
                                             "batch.num.messages": 10})
        values = {}

        def produce(count):
            for i in range(count):
                producer.produce("tasks", {100: "poison", 200: "slow"}.get(i, "task"), partition=i % PARTITIONS,
                                 on_delivery=lambda _, sent: values.update({(sent.partition(), sent.offset()): sent.value()}))
            assert producer.flush(60) == 0

        def wait_for_work(count):
            wait_until(lambda: len(printed("done")) >= count, 120, f"{count} acknowledgements", every=0.05)

        # Each node is killed, so one kill hits the coordinator.
        for node in range(3):
            produce(3000)
            wait_for_work(4000 * node + 100)
            cluster.kill(node)
            produce(1000)
            wait_for_work(4000 * node + 3500)
            cluster.start(node)
        wait_until(lambda: lags(cluster, "workers") == [0] * PARTITIONS, 180, "the end", every=1)
        workers.close()

        got, done = printed("got"), collections.Counter(printed("done"))
        assert len(values) == 12_000 and len(got) == len(set(got)) and set(done.values()) == {1}
        last = {(partition, offset): delivery for partition, offset, delivery in sorted(got)}
        accepting = set(printed("accepting"))
        for place, value in values.items():
            # A delivery counts also where a kill has lost its answer.
            assert LIMIT - 1 <= last[place] <= LIMIT if value == b"poison" else (*place, last[place]) in accepting, place
        assert len(done) > 11_000  # the others have lost the answer to their acknowledgement
        print(f"{language}: {len(got)} deliveries, {len(done)} confirmed")
        assert command("verify", "--data", cluster.data).returncode == 0


def test_kafkas_tools(cluster):
    def groups(*arguments):
        printed = tool(cluster, "org.apache.kafka.tools.consumer.group.ShareGroupCommand", *arguments)
        return [line.split() for line in printed.splitlines() if line.strip()]

    def consume(count):
        return tool(cluster, "org.apache.kafka.tools.consumer.ConsoleShareConsumer", "--group", "clerks", "--topic", "mail",
                    "--max-messages", count, "--timeout-ms", 60_000).split()

    client = Confluent(bootstrap(cluster))
    client.create("mail", 1)
    client.produce("mail", [b"a", b"b", b"c"], 1)
    configure(cluster, "clerks", "share.isolation.level=read_committed")
    assert consume(3) == ["a", "b", "c"]
    client.produce("mail", [b"d"], 1)
    assert groups("--list", "--state") == [["GROUP", "STATE"], ["clerks", "Empty"]]
    assert groups("--describe", "--group", "clerks")[-1] == ["clerks", "mail", "0", "3", "1"]
    assert groups("--describe", "--group", "clerks", "--state")[-1][-2:] == ["Empty", "0"]
    groups("--reset-offsets", "--group", "clerks", "--topic", "mail", "--to-earliest", "--execute")
    assert consume(4) == ["a", "b", "c", "d"]
    assert ["mail", "Successful"] in groups("--delete-offsets", "--group", "clerks", "--topic", "mail")
    assert consume(4) == ["a", "b", "c", "d"]
    assert "successful." in groups("--delete", "--group", "clerks")[-1]
    assert groups("--list") == []
