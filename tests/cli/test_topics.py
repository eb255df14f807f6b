"""`asterism topic`, `produce` and `consume`: records go into topics and come out as they were."""

import json
import subprocess
import threading

import pytest

from cluster import ASTERISM, Cluster, wait_until
from kafka_clients import Confluent, Member, bootstrap

pytestmark = pytest.mark.long(seconds=20)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("topics") / "data") as running:
        yield running


def run(cluster, *arguments, text=None, fails=False):
    done = subprocess.run([ASTERISM, *map(str, arguments), "--data", str(cluster.data)], capture_output=True, text=True,
                          timeout=60, input=text)
    assert (done.returncode != 0) == fails, done.stderr
    return done.stderr if fails else done.stdout


def rows(cluster, *arguments):
    return [json.loads(line) for line in run(cluster, *arguments, "--json").splitlines()]


def test_topics_are_made_changed_and_deleted(cluster):
    run(cluster, "topic", "create", "orders", "--partitions", 3, "retention.ms=3600000")
    assert "already exists" in run(cluster, "topic", "create", "orders", fails=True)
    (shown,) = rows(cluster, "topic", "show", "orders")
    assert [each["partition"] for each in shown["partitions"]] == [0, 1, 2]
    assert shown["replicas"] == 3 and shown["settings"]["retention.ms"] == "3600000"
    run(cluster, "topic", "set", "orders", "retention.ms=", "max.message.bytes=1000")
    run(cluster, "topic", "extend", "orders", 4)
    (shown,) = rows(cluster, "topic", "show", "orders")
    assert shown["settings"]["retention.ms"] == "604800000" and shown["settings"]["max.message.bytes"] == "1000"
    assert {"topic": "orders", "partitions": 4, "replicas": 3} in rows(cluster, "topic", "list")
    assert "max.message.bytes" in run(cluster, "topic", "set", "orders", "max.message.bytes=many", fails=True)
    run(cluster, "topic", "delete", "orders")
    assert "there is no topic orders" in run(cluster, "topic", "show", "orders", fails=True)


def test_lines_come_out_as_they_went_in(cluster):
    lines = [f"line {i} ü" for i in range(5000)]
    assert "5,000 records" in run(cluster, "produce", "lines", text="\n".join(lines) + "\n")
    assert run(cluster, "consume", "lines").splitlines() == lines
    assert run(cluster, "consume", "lines", "--from", 4990, "--count", 3).splitlines() == lines[4990:4993]
    assert run(cluster, "consume", "lines", "--from", "end") == ""
    assert run(cluster, "consume", "lines", "--from", "2020-01-01", "-n", 1).splitlines() == lines[:1]
    assert "is none of" in run(cluster, "consume", "lines", "--from", "yesterday", fails=True)


def test_keys_headers_and_bytes_survive_a_copy(cluster):
    run(cluster, "topic", "create", "copied", "--partitions", 4)
    text = "".join(f"key{i % 10}:value {i}\n" for i in range(100))
    run(cluster, "produce", "copied", "--key-separator", ":", text=text)
    assert run(cluster, "consume", "copied", "--key", "key3").splitlines() == [f"value {i}" for i in range(3, 100, 10)]
    special = [{"key": None, "value": "a\nb", "time": "2026-01-31T12:00:00.000Z", "headers": {"h": "1", "n": None}},
               {"key_base64": "/w==", "value": None, "time": "2026-01-31T12:00:01.000Z"}]
    run(cluster, "produce", "copied", "--format", "jsonl", text="".join(json.dumps(row) + "\n" for row in special))
    found = rows(cluster, "consume", "copied")
    assert len(found) == 102
    for row in found:
        del row["partition"], row["offset"]
    assert all(row in found for row in special)
    assert "line 1: no JSON object" in run(cluster, "produce", "copied", "--format", "jsonl", text="nonsense\n", fails=True)


def test_a_users_own_json_lines_go_in_as_they_are(cluster, tmp_path):
    file = tmp_path / "events.jsonl"
    consumed = '{"partition":0,"offset":0,"time":"2026-01-31T12:00:00.000Z","key":null,"value":"v","headers":{"h_base64":"/w=="}}'
    for i, lines in enumerate([['{"sensor":"a","value":12.5}'], ['{"key":"k","value":"v"}'],
                               [consumed, consumed[:-1] + ',"more":1}']]):
        file.write_text("\n".join(lines))
        assert f"created topic events{i} with 1 partition\n" in run(cluster, "produce", f"events{i}", file)
        assert run(cluster, "consume", f"events{i}").splitlines() == lines
    file.write_text(consumed + "\n")
    assert rows(cluster, "produce", "copy", file) == [{"topic": "copy", "records": 1, "created": True}]
    assert run(cluster, "consume", "copy", "--json") == consumed + "\n"
    asked = ("produce", "copy", "--format", "jsonl")
    assert run(cluster, *asked, text='{"value":12.5}\n{"value":{"a":[0.10,1e400,"x"]}}\n') == "2 records in copy\n"
    assert run(cluster, "consume", "copy", "--from", 1).splitlines() == ["12.5", '{"a":[0.10,1e400,"x"]}']
    assert 'line 1: "sensor" is none of' in run(cluster, *asked, text='{"sensor":"a","value":1}\n', fails=True)
    assert "Kafka's own" in run(cluster, "produce", "__transaction_state", text="x\n", fails=True)


def test_many_short_lines_fit_into_batches(cluster, tmp_path):
    (tmp_path / "short").write_text("x\n" * 300_000)
    assert "300,000 records" in run(cluster, "produce", "many", tmp_path / "short")


def test_a_follower_sees_what_comes_while_nodes_die(cluster):
    run(cluster, "topic", "create", "followed", "--partitions", 2)
    follower = subprocess.Popen([ASTERISM, "consume", "followed", "-f", "--data", str(cluster.data)],
                                stdout=subprocess.PIPE, text=True)
    seen = []
    threading.Thread(target=lambda: seen.extend(iter(follower.stdout.readline, "")), daemon=True).start()
    for i in range(6):
        if i in (1, 3):
            cluster.kill(i // 2)
        run(cluster, "produce", "followed", text=f"{i}\n")
        if i in (2, 4):
            cluster.start((i - 1) // 2)
    wait_until(lambda: len(seen) >= 6, 30, "the follower to see all records")
    follower.terminate()
    assert follower.wait(10) == 0
    assert sorted(seen) == [f"{i}\n" for i in range(6)]


def test_what_a_topic_does_not_keep_goes(cluster):
    run(cluster, "topic", "create", "short", "retention.ms=1000")
    run(cluster, "topic", "create", "small", "retention.bytes=100000", "segment.bytes=50000")
    for _ in range(4):
        run(cluster, "produce", "short", text="old\n")
        run(cluster, "produce", "small", text="x" * 40_000 + "\n")

    def kept(topic):
        (shown,) = rows(cluster, "topic", "show", topic)
        return shown["partitions"][0]["start"], shown["partitions"][0]["end"]
    wait_until(lambda: kept("short") == (4, 4), 50, "old records to go")
    start, end = wait_until(lambda: kept("small") if kept("small")[0] > 0 else None, 20, "the oldest files to go")
    assert end == 4 and start <= 2
    run(cluster, "topic", "set", "short", "retention.ms=3600000")
    run(cluster, "produce", "short", text="new\n")
    assert run(cluster, "consume", "short") == "new\n"


def test_groups_are_shown_reset_and_deleted(cluster):
    client = Confluent(bootstrap(cluster))
    client.create("read", 2)
    run(cluster, "produce", "read", "--key-separator", ":", text="".join(f"{i}:{i}\n" for i in range(100)))
    member = Member(client, "readers", "read")
    wait_until(lambda: len(member.received) == 100, 30, "the consumer to have all records")

    def behind():
        return [row["lag"] for row in rows(cluster, "group", "show", "readers")]
    wait_until(lambda: behind() == [0, 0], 10, "its offsets to be committed")
    assert all(row["reader"] for row in rows(cluster, "group", "show", "readers"))
    assert {"group": "readers", "state": "Stable", "type": "classic"} in rows(cluster, "group", "list")
    assert "has members" in run(cluster, "group", "reset", "readers", "read", "--to", "start", fails=True)
    member.stop()
    run(cluster, "group", "reset", "readers", "read", "--to", "start")
    assert sum(behind()) == 100
    run(cluster, "group", "delete", "readers")
    assert "there is no group readers" in run(cluster, "group", "show", "readers", fails=True)
