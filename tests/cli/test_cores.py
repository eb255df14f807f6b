"""Machines of several cores on one computer: what operators type, and what clients get."""

import json
import os
import re
import shutil
import signal
import socket
import urllib.request

import confluent_kafka.admin
import pytest

import cql
import keys
from cluster import OTHER_PORT_OFFSET, Cluster, command, find_paths, is_alive, wait_until
from cores import assert_apart, assert_shards_and_voters_apart, holders_of_pieces
from kafka_load import Producer

pytestmark = pytest.mark.long(seconds=50)


def must(cluster, *words):
    done = command(*words, "--data", cluster.data)
    assert done.returncode == 0, done
    return done.stdout


def refusal(cluster, *words):
    done = command(*words, "--data", cluster.data)
    assert done.returncode == 1, done
    return done.stderr


def status(cluster):
    return json.loads(must(cluster, "status", "--json"))


def states(cluster):
    return {node["name"]: (node["state"], node["cores"]) for node in status(cluster)["nodes"]}


def processes(cluster, name):
    machine, = [node for node in status(cluster)["nodes"] if node["name"] == name]
    return [node["pid"] for node in (machine, *machine["further_nodes"])]


def fetch(node, path, port="http", **more):
    request = urllib.request.Request(f"http://{node['address']}:{node[port]}{path}", **more)
    with urllib.request.urlopen(request, timeout=20) as answer:
        return answer.read()


def assert_placed_well(cluster, nodes):
    assert len(assert_shards_and_voters_apart(lambda path: json.loads(fetch(cluster.nodes[0], path)))) == nodes


def with_rows(cluster, count=600):
    session = cql.connect(cluster, policy=cql.TokenAwarePolicy(cql.RoundRobinPolicy())).connect(wait_for_all_pools=True)
    cql.keyspace(session, "cores")
    session.execute("CREATE TABLE IF NOT EXISTS cores.t (k int PRIMARY KEY)")
    insert = session.prepare("INSERT INTO cores.t (k) VALUES (?)")
    cql.execute_concurrent_with_args(session, insert, [(k,) for k in range(count)])
    return session


def count_rows(cluster):
    with cql.connect(cluster) as driver:
        return driver.connect().execute("SELECT count(*) FROM cores.t").one()[0]


@pytest.fixture(scope="module")
def two_cores(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cores") / "data", cores=2) as cluster:
        yield cluster


def shares_of_first_nodes(cluster, service):
    """Of each machine's requests."""
    def requests(node):
        metrics = fetch(node, "/metrics").decode()
        return float(re.search(rf'asterism_service_requests_total{{service="{service}"}} (\S+)', metrics)[1])
    return [requests(first) / (requests(first) + requests(first["further_nodes"][0])) for first in status(cluster)["nodes"]]


def test_each_node_serves_about_half_of_its_machines_requests(two_cores):
    session = with_rows(two_cores, 3000)
    assert len(session.cluster.metadata.all_hosts()) == 6
    peers = [row.peer for row in session.execute("SELECT peer FROM system.peers")]
    assert len(peers) == len(set(peers)) == 2
    session.cluster.shutdown()

    must(two_cores, "topic", "create", "even", "--partitions", 12)
    servers = f"127.0.0.1:{two_cores.nodes[0]['kafka']}"
    producer = Producer(servers, "even", 12, {"linger.ms": 0, "batch.num.messages": 1})
    producer.send_for(0.5)
    producer.finish(servers)

    shares = {service: shares_of_first_nodes(two_cores, service) for service in ("tables", "log")}
    client = keys.connect_to_slots(two_cores)
    for number in range(1500):
        client.set(f"key {number}", number)
    shares["keys"] = shares_of_first_nodes(two_cores, "keys")
    print(shares)
    assert all(0.4 <= share <= 0.6 for service in ("tables", "log") for share in shares[service]), shares
    # The 16 groups of keys do not divide by six nodes: a machine's nodes lead 3 and 3, or 3 and 2.
    assert all(0.35 <= share <= 0.65 for share in shares["keys"]), shares


def test_no_two_copies_share_a_machine(two_cores):
    with_rows(two_cores).cluster.shutdown()
    assert_placed_well(two_cores, 6)
    must(two_cores, "topic", "create", "apart", "--partitions", 12)
    names = {node["id"]: node["name"] for node in json.loads(fetch(two_cores.nodes[0], "/status"))["nodes"]}
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": f"127.0.0.1:{two_cores.nodes[0]['kafka']}"})
    for partition in admin.list_topics("apart", 10).topics["apart"].partitions.values():
        assert_apart([names[each] for each in partition.replicas])
    for topic, words in ((confluent_kafka.admin.NewTopic("four", 1, 4), "only 3 machine"),
                         (confluent_kafka.admin.NewTopic("chosen", 1, replica_assignment=[[1, 4, 2]]), "shares its machine")):
        with pytest.raises(confluent_kafka.KafkaException, match=words):
            admin.create_topics([topic])[topic.topic].result(10)
    for number in range(8):
        fetch(two_cores.nodes[number % 3], f"/webhdfs/v1/{number}?op=CREATE&user.name=hdfs&data=true", "webhdfs",
              data=bytes(300_000), method="PUT")
    folders = [two_cores.data / name for name in ("n1", "n2", "n3")]
    wait_until(lambda: sum(map(len, holders_of_pieces(folders).values())) == 24, 10, "all copies")
    for nodes in holders_of_pieces(folders).values():
        assert_apart(nodes)


def test_commands_show_machines(two_cores):
    assert states(two_cores) == dict.fromkeys(("n1", "n2", "n3"), ("up", 2))
    table = must(two_cores, "status")
    assert re.search(r"memory +cores +version", table) and "n1-core2  " not in table
    top = json.loads(must(two_cores, "top", "--json"))["nodes"]
    assert [node["name"] for node in top] == ["n1", "n2", "n3"]
    assert {json.loads(line)["node"] for line in must(two_cores, "logs", "n2", "--json").splitlines()} == {"n2", "n2-core2"}
    assert "name the machine" in refusal(two_cores, "node", "decommission", "n2-core2")
    fewer = refusal(two_cores, "node", "start", "n2", "--cores", 1)
    assert "cannot go back to 1" in fewer and "start it once with 2" in fewer


def nodes_by_machine(nodes):
    return {name: [node for node in nodes if node["name"] in (name, f"{name}-core2")] for name in ("n1", "n2", "n3")}


def test_shards_sums_up_by_machine(two_cores):
    with_rows(two_cores).cluster.shutdown()
    said = json.loads(must(two_cores, "shards", "cores", "--json"))
    assert len(said["nodes"]) == 6 and any("n1-core2" in shard["replicas"] for shard in said["shards"])
    heading, *rows = [line.split() for line in must(two_cores, "shards", "cores", "--summary").splitlines()]
    assert heading[0] == "machine"
    for row, machine, (name, nodes) in zip(rows, said["machines"], nodes_by_machine(said["nodes"]).items(), strict=True):
        primary = sum(node["primary_ranges"] for node in nodes)
        # With three replicas each of the three machines has every shard.
        assert row[:5] == [name, "up", str(said["total"]), "-", str(primary)] and row[7] == "100.0"
        assert (machine["name"], machine["shards"], machine["primary_ranges"]) == (name, said["total"], primary)
        assert machine["store_bytes"] == sum(node["store_bytes"] for node in nodes)


def test_rebalance_shows_the_mean_of_each_machines_cores(two_cores):
    with cql.connect(two_cores) as driver:
        session = driver.connect()
        # With a single replica the machines' shares differ.
        cql.keyspace(session, "uneven", 1)
        nodes = json.loads(must(two_cores, "rebalance", "--dry-run", "--json"))["nodes"]
        heading, *rows = [line.split() for line in must(two_cores, "rebalance", "--dry-run").splitlines()]
        session.execute("DROP KEYSPACE uneven")
    assert heading[0] == "machine" and rows[3][:2] == ["100", "%"]
    assert rows[4][:4] == ["steps", "even", "single", "cores,"]
    assert float(rows[4][8]) == pytest.approx(100 * max(abs(node["share"] - 1) for node in nodes), abs=0.06)
    for row, (name, cores) in zip(rows, nodes_by_machine(nodes).items()):
        assert [core["machine_name"] for core in cores] == [name, name] and row[0] == name
        assert float(row[1]) == pytest.approx(50 * sum(core["share"] for core in cores), abs=0.06)
        assert int(row[-1]) == sum(core["tokens_moved"] for core in cores)


def test_snapshot_sums_up_by_machine_and_names_all_folders(two_cores):
    with_rows(two_cores).cluster.shutdown()
    title, _, *rows = [line.split() for line in must(two_cores, "snapshot", "create", "text").splitlines()]
    assert title[:5] == ["Snapshot", "text", "of", "3", "machines,"]
    assert [row[0] for row in rows[::2]] == ["n1", "n2", "n3"]
    assert sorted(row[-1] for row in rows) == sorted(map(str, find_paths(two_cores.data, "n*/**/snapshots/text")))
    for name, files, *_ in rows[::2]:
        assert int(files) == sum(path.is_file() for path in find_paths(two_cores.data, f"{name}/**/snapshots/text/**/*"))
    parts = json.loads(must(two_cores, "snapshot", "create", "json", "--json"))["nodes"]
    assert len(parts) == 6 and all(part["node"].split("-")[0] == part["machine_name"] for part in parts)

    assert re.search(r"^  text .* n1 n2 n3$", must(two_cores, "snapshot", "list"), re.M)
    assert {len(each["nodes"]) for each in json.loads(must(two_cores, "snapshot", "list", "--json"))["snapshots"]} == {6}
    shutil.rmtree(two_cores.data / "n2/core2/data/snapshots/text")
    for folder in find_paths(two_cores.data, "n3/**/snapshots/text"):
        shutil.rmtree(folder)
    assert "n1 n2  (not found: n3 and n2-core2)" in must(two_cores, "snapshot", "list")


def test_an_application_on_a_further_node_is_reached_on_the_machines_port(two_cores, tmp_path):
    port = 8080 + two_cores.port_offset
    (tmp_path / "hello.lua").write_text("return {http = function() return {body = 'hello'} end}\n")
    must(two_cores, "app", "deploy", tmp_path / "hello.lua", "--port", port, "--node", "n2-core2")
    for node in two_cores.nodes:
        assert fetch({**node, "app": port}, "/", "app") == b"hello"


def test_a_jobs_programs_see_nothing_of_the_cluster_on_any_core(two_cores, tmp_path):
    (tmp_path / "lines").write_text("".join(f"{number}\n" for number in range(200)))
    must(two_cores, "fs", "put", tmp_path / "lines", "/lines")
    must(two_cores, "job", "run", "-input", "/lines", "-output", "/seen", "-numReduceTasks", 12, "-mapper", "cat",
         "-reducer", f"sh -c 'cat >/dev/null; cat {two_cores.data}/*/node.toml 2>/dev/null | wc -c'")
    assert must(two_cores, "fs", "cat", "/seen/part-*").split() == ["0"] * 12
    further = [fetch(node["further_nodes"][0], "/metrics").decode() for node in status(two_cores)["nodes"]]
    assert any(re.search(r"^asterism_jobs_tasks_total [1-9]", metrics, re.M) for metrics in further)


def test_snapshots_and_backups_hold_the_rows_of_all_cores(two_cores, tmp_path):
    session = with_rows(two_cores, 3000)
    must(two_cores, "snapshot", "create", "all")
    must(two_cores, "backup", tmp_path / "backup")
    session.execute("DROP KEYSPACE cores")
    must(two_cores, "restore", *two_cores.data.glob("n*/data/snapshots/all"))
    assert count_rows(two_cores) == 3000
    session.execute("DROP KEYSPACE cores")
    must(two_cores, "restore", tmp_path / "backup", "--keyspace", "cores")
    assert count_rows(two_cores) == 3000
    session.cluster.shutdown()


def test_a_machine_ends_and_starts_as_a_whole(two_cores):
    for killed in 0, 1:
        pids = processes(two_cores, "n2")
        os.kill(pids[killed], signal.SIGKILL)
        wait_until(lambda: not any(map(is_alive, pids)), 10, "all processes of n2 to end")
        assert states(two_cores)["n2"] == ("down", 2)
        two_cores.start(1)
        assert states(two_cores)["n2"] == ("up", 2)
    assert "stops with all its cores: n2-core2 ended by signal 9" in two_cores.log(1)
    assert [event["name"] for event in two_cores.events if event["event"] == "node_down"] == ["n2", "n2"]

    pids = processes(two_cores, "n3")
    must(two_cores, "node", "drain", "n3", "--force")
    machine = status(two_cores)["nodes"][2]
    assert [node["state"] for node in (machine, *machine["further_nodes"])] == ["drained", "drained"]
    must(two_cores, "node", "stop", "n3")
    assert not any(map(is_alive, pids))
    two_cores.start(2)


def test_a_core_that_hangs_is_named_and_stopped_by_force(two_cores):
    pids = processes(two_cores, "n1")
    os.kill(pids[1], signal.SIGSTOP)
    assert "n1-core2 does not answer" in command("status", "--data", two_cores.data).stdout
    assert "--force stops n1" in refusal(two_cores, "node", "stop", "n1")
    must(two_cores, "node", "stop", "n1", "--force")
    wait_until(lambda: not any(map(is_alive, pids)), 10, "all processes of n1 to end")
    two_cores.start(0)


def test_a_machine_does_not_start_with_a_foreign_folder_or_a_taken_port(two_cores):
    further = status(two_cores)["nodes"][2]["further_nodes"][0]
    must(two_cores, "node", "stop", "n3", "--force")
    served = two_cores.data / "n3/core2/node.served"
    own = served.read_text()
    served.write_text((two_cores.data / "n2/core2/node.served").read_text())
    assert "is the folder of another core or machine" in refusal(two_cores, "node", "start", "n3")
    served.write_text(own)
    kafka_port = further["cql"] + 1
    with socket.create_server((further["address"], kafka_port)):
        assert str(kafka_port) in refusal(two_cores, "node", "start", "n3")
    two_cores.start(2)


def test_a_core_that_has_lost_its_data_copies_it_as_its_error_advises(two_cores):
    with_rows(two_cores).cluster.shutdown()
    must(two_cores, "node", "stop", "n3", "--force")
    shutil.rmtree(two_cores.data / "n3/core2/data")
    said = refusal(two_cores, "node", "start", "n3")
    assert "node replace" not in said
    os.remove(re.search(r"or delete (\S+core2/node.served), and it copies everything", said)[1])
    two_cores.start(2)
    wait_until(lambda: command("verify", "--data", two_cores.data).returncode == 0, 60, "the core's replicas", every=0.5)


def test_status_names_a_port_that_a_first_node_could_not_open(two_cores):
    first = two_cores.nodes[2]
    must(two_cores, "node", "stop", "n3", "--force")
    with socket.create_server((first["address"], first["kafka"])):
        two_cores.start(2)
    warnings = [warning["what"] for warning in status(two_cores)["warnings"]]
    assert any(what.startswith("on n3, Kafka clients are not served") and str(first["kafka"]) in what for what in warnings)
    must(two_cores, "node", "stop", "n3", "--force")
    assert "more core" not in must(two_cores, "node", "start", "n3")
    assert "not served" not in must(two_cores, "status")


def test_without_a_majority_commands_advise_no_replacement(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET, cores=2) as cluster:
        with cql.connect(cluster) as driver:
            cql.keyspace(driver.connect(), "single", 1)
        for machine in 1, 2:
            cluster.kill(machine)
        wait_until(lambda: "run asterism rescue" in must(cluster, "status"), 10, "the advice")
        assert "node replace" not in must(cluster, "status")
        assert "the metadata has no majority" in refusal(cluster, "recover", "--lose-data")
        said = refusal(cluster, "node", "remove", "n3")
        assert "run asterism rescue" in said and "--lose-data" not in said


def test_fifteen_nodes_know_a_table_as_soon_as_it_is_made(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET, cores=5) as cluster:
        must(cluster, "cql", "-e", "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        for machine in status(cluster)["nodes"]:
            for node in machine, *machine["further_nodes"]:
                assert "shop" in json.loads(fetch(node, "/status"))["shards"]["keyspaces"], node
        assert_placed_well(cluster, 15)


def test_machines_of_other_sizes_are_added_replaced_and_taken_out(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET, cores=2) as cluster:
        with_rows(cluster).cluster.shutdown()
        assert "n7 is a member" in must(cluster, "node", "add", "--cores", 3)
        assert_placed_well(cluster, 9)
        os.kill(processes(cluster, "n7")[0], signal.SIGKILL)
        wait_until(lambda: states(cluster)["n7"] == ("down", 3), 10, "n7 to be down")
        assert "n10 has taken the place of n7" in must(cluster, "node", "replace", "n7", "--cores", 2)
        assert_placed_well(cluster, 8)
        pids = processes(cluster, "n2")
        must(cluster, "node", "decommission", "n2")
        assert not any(map(is_alive, pids))
        assert states(cluster) == dict.fromkeys(("n1", "n3", "n10"), ("up", 2))
        assert_placed_well(cluster, 6)
        assert "too few" in refusal(cluster, "node", "decommission", "n3")
        assert count_rows(cluster) == 600


def has_two_cores(cluster):
    return set(states(cluster).values()) == {("up", 2)} and "change" not in status(cluster)


def test_a_folder_of_one_core_keeps_it_until_it_is_given_more(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        with_rows(cluster).cluster.shutdown()
        wait_until(lambda: set(states(cluster).values()) == {("up", 1)}, 30, "the first cores", every=0.2)
    assert "cores" not in (tmp_path / "data/n1/node.toml").read_text()
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET, cores=2) as cluster:
        wait_until(lambda: has_two_cores(cluster), 60, "the second cores", every=0.2)
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        wait_until(lambda: has_two_cores(cluster), 30, "both cores again", every=0.2)
        assert_placed_well(cluster, 6)
        assert count_rows(cluster) == 600


def test_the_join_of_more_cores_can_be_cancelled(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        session = with_rows(cluster)
        cql.keyspace(session, "single", 1)
        session.cluster.shutdown()
        cluster.kill(0)
        # The change waits for the only replica of some shards.
        cluster.freeze(2)
        assert "1 more core" in must(cluster, "node", "start", "n1", "--cores", 2)
        wait_until(lambda: "n1 gets more cores" in must(cluster, "status"), 20, "the change")
        assert "n1 is a member as before" in must(cluster, "node", "cancel", "n1")
        cluster.thaw(2)
        wait_until(lambda: list(cluster.data.glob("n1/core2.left-*")), 10, "the folder to be set aside")
        wait_until(lambda: states(cluster) == dict.fromkeys(("n1", "n2", "n3"), ("up", 1)), 20, "machines of one core")
        assert count_rows(cluster) == 600


def test_a_machine_that_dies_while_it_gets_cores_is_replaced_as_status_advises(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        with_rows(cluster).cluster.shutdown()
        # It loads 20 MB first, so that the change lasts until the machine is killed.
        must(cluster, "bench", "read", "--rows", 2000, "--value-bytes", 10_000, "--seconds", 1, "--keep")
        must(cluster, "settings", "move_mib_per_second", 1)
        cluster.kill(0)
        must(cluster, "node", "start", "n1", "--cores", 2)
        wait_until(lambda: "n1 gets more cores" in must(cluster, "status"), 20, "the change")
        os.kill(status(cluster)["nodes"][0]["pid"], signal.SIGKILL)
        advice = "Start n1; if it is gone for good, run asterism node replace n1"
        wait_until(lambda: advice in must(cluster, "status"), 20, "the advice")
        assert must(cluster, "status").count("gone for good") == 1
        must(cluster, "settings", "move_mib_per_second", 64)
        assert "has taken the place of n1" in must(cluster, "node", "replace", "n1")
        assert sorted(states(cluster).values()) == [("up", 1), ("up", 1), ("up", 2)]
        assert count_rows(cluster) == 600


def test_memory_auto_shares_half_the_machine_among_all_cores(tmp_path):
    def budget(cores, **options):
        with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, cores=cores, **options) as cluster:
            assert keys.connect(cluster).set("a", 1)
        return int(re.search(r"^memory_mib = (\d+)$", (cluster.data / "n1/node.toml").read_text(), re.M)[1])

    alone = budget(1, memory="auto")
    # A control group may allow less.
    assert 64 < alone <= os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 21
    assert budget(2, memory="auto") == budget(2) == max(alone // 2, 64)
    for wrong in "0", "63", "half":
        assert "--memory" in command("up", "--memory", wrong, "--data", tmp_path / "other").stderr
