"""`asterism up` with options on the machines of a cluster of several: here folders and loopback addresses of their own."""

import contextlib
import json
import subprocess
import tomllib

from cluster import ASTERISM, OTHER_PORT_OFFSET, answers, command

CQL, HTTP, RPC, KAFKA, WEBHDFS = (port + OTHER_PORT_OFFSET for port in (9042, 7070, 7000, 9093, 9870))
UNUSED = ["hdfs", "hdfs_data", "ethereum", "bitcoin", "bitcoin_p2p", "tracker", "dht", "torrent", "epmd", "erlang",
          "amqp", "amqp_http", "stomp", "sqs", "redis", "redis_cluster", "zookeeper", "sql", "ipfs", "ipfs_api", "ipfs_gateway"]
PLACE = 'datacenter = "east"\nrack = "top"\n'


def write_settings(data, k, members):
    (data / f"n{k}").mkdir(parents=True)
    text = (f'node_id = {k}\nname = "n{k}"\ncluster_name = "asterism"\naddress = "127.0.1.{k}"\nlog_level = "info"\n'
            f"memory_mib = 256\ncql_port = {CQL}\nhttp_port = {HTTP}\nrpc_port = {RPC}\nwebhdfs_port = {WEBHDFS}\n"
            f"{PLACE}kafka_port = 0\n" + "".join(f"{name}_port = 0\n" for name in UNUSED))
    for other in members:
        text += f'[[member]]\nid = {other}\nname = "n{other}"\naddress = "127.0.1.{other}"\nrpc_port = {RPC}\n{PLACE}'
    (data / f"n{k}/node.toml").write_text(text)


@contextlib.contextmanager
def started(data, *options):
    with subprocess.Popen([ASTERISM, "up", "--json", "--data", data, *map(str, options)], stdout=subprocess.PIPE) as up:
        try:
            yield up
        finally:
            up.terminate()


def changes(data, *options):
    """The settings that `up` changes with these options."""
    path, = data.glob("*/node.toml")
    before = tomllib.loads(path.read_text())
    with started(data, *options) as up:
        node, = json.loads(up.stdout.readline())["nodes"]
        after = tomllib.loads(path.read_text())
        assert (node["address"], node["cql"]) == (before["address"], CQL) and answers(node["address"], CQL)
    return {name: after.get(name) for name in before | after if after.get(name) != before.get(name)}


def test_only_the_named_setting_changes_on_the_first_machine(tmp_path):
    write_settings(tmp_path, 1, [1])
    assert changes(tmp_path, "--kafka-port", KAFKA) == {"kafka_port": KAFKA}
    assert changes(tmp_path, "--services", "log,jobs") == {"webhdfs_port": 0}
    assert changes(tmp_path, "--services", "log") == {"serve_jobs": False}
    assert changes(tmp_path, "--kafka-port", KAFKA + 1) == {"kafka_port": KAFKA + 1}


def test_only_the_named_setting_changes_on_a_machine_that_joined(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    write_settings(first, 1, [1])
    with started(first) as up:
        assert up.stdout.readline()
        (tmp_path / "token").write_text(command("node", "token", "--data", first).stdout)
        joined = command("node", "start", "--join", f"127.0.1.1:{HTTP}", "--token", tmp_path / "token", "--name", "far",
                         "--address", "127.0.1.2", "--data", second)
        assert joined.returncode == 0, joined.stderr
        stopped = command("node", "stop", "far", "--force", "--data", second)
        assert stopped.returncode == 0, stopped.stderr
        assert changes(second, "--kafka-port", KAFKA) == {"kafka_port": KAFKA}


def test_machines_that_found_a_cluster_together_start_only_their_own_nodes(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    write_settings(first, 1, [1, 2])
    write_settings(second, 2, [1, 2])
    with started(first):
        assert changes(second, "--kafka-port", KAFKA) == {"kafka_port": KAFKA}
    assert [path.parent.name for path in first.glob("*/node.toml")] == ["n1"]
