"""Whether a node may be stopped or wiped now: `node check`, `node stop` and `status --check` on real processes."""

import json
import signal

import pytest
import requests

import databases
import ethereum
import queues
from acknowledged import ALL, Writers
from cluster import Cluster, command, own_status, wait_until
from emergency import CONTENT, begun, file_url, must, new_disk, run, upload
from namespaces import NamespaceCluster, ip, why_not

pytestmark = pytest.mark.long(seconds=200, lock="bridge")


def check(cluster, name, *options):
    return run(cluster, "node", "check", name, *options)


def wait_for_clearance(cluster, name, *options):
    wait_until(lambda: check(cluster, name, *options).returncode == 0, 90, f"the clearance of {name}", every=0.1)


def wipe(cluster, node):
    cluster.kill(node)
    new_disk(cluster.data / f"n{node + 1}/data")
    cluster.start(node)


def bitcoin(cluster, node, method, *parameters):
    url = f"http://{cluster.nodes[node]['address']}:{cluster.nodes[node]['bitcoin']}/"
    answer = requests.post(url, json={"id": 1, "method": method, "params": parameters}, auth=("any", "any"), timeout=30)
    answer.raise_for_status()
    return answer.json()["result"]


def test_every_service_keeps_its_writes_while_all_disks_are_replaced_as_the_manual_says(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        with Writers(cluster, kinds=ALL) as writers:
            writers.wait_for_progress("before the first new disk")
            for node in range(3):
                name = f"n{node + 1}"
                wait_for_clearance(cluster, name, "--wipe")
                must(cluster, "node", "stop", name)
                new_disk(cluster.data / name / "data")
                cluster.start(node)
            writers.wait_for_progress("after the last new disk")
        wait_for_clearance(cluster, "n1", "--wipe")
        writers.check()


def test_mined_chains_outlive_all_disks(tmp_path):
    with Cluster(tmp_path / "data", mining="work") as cluster:
        bitcoin(cluster, 0, "generatetodescriptor", 300, "raw(51)")
        for _ in range(5):
            ethereum.ask(cluster, 0, "evm_mine", timeout=60)
        blocks = bitcoin(cluster, 0, "getbestblockhash"), ethereum.ask(cluster, 0, "eth_getBlockByNumber", "0x5", False)
        for node in 2, 1, 0:
            wait_for_clearance(cluster, f"n{node + 1}", "--wipe")
            wipe(cluster, node)
        wait_for_clearance(cluster, "n2", "--wipe")
        assert (bitcoin(cluster, 0, "getbestblockhash"), ethereum.ask(cluster, 0, "eth_getBlockByNumber", "0x5", False)) == blocks


def test_data_without_a_replica_forbids_a_wipe_and_allows_a_stop(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        upload(cluster, "/replicated")
        wait_for_clearance(cluster, "n2", "--wipe")
        bitcoin(cluster, 1, "createwallet", "savings")
        with queues.connect(cluster, 1) as connection:
            connection.channel().queue_declare("near", durable=True, arguments={"x-queue-type": "local"})
        # The wallet is found although nobody has used it since the start.
        must(cluster, "node", "stop", "n2")
        cluster.start(1)
        wait_until(lambda: run(cluster, "status", "--check").returncode == 0, 30, "status --check to say OK")
        assert must(cluster, "status", "--check") == (
            "OK: all nodes are up; only n2 has its Bitcoin wallet; only n2 has its local queues\n")
        assert must(cluster, "node", "check", "n1", "--wipe") == "n1 may be wiped now\n"

        must(cluster, "topic", "create", "single", "--partitions", 9, "--replicas", 1)
        requests.put(file_url(cluster, "127.0.0.2", "/single", "CREATE&data=true&replication=1"), data=CONTENT,
                     timeout=60).raise_for_status()
        wait_for_clearance(cluster, "n2")
        refused = check(cluster, "n2", "--wipe")
        assert refused.returncode == 1 and refused.stdout.splitlines() == [
            "n2 may not be wiped now", "  ledgers: only n2 has its Bitcoin wallet",
            "  queues: only n2 has its local queues", "  files: only n2 has 1 piece of files",
            "  log: only n2 has parts of topic single", "No majority without n2: topic single"]
        told = json.loads(must(cluster, "node", "check", "n2", "--json"))
        assert (told["may_stop"], told["may_wipe"]) == (True, False)
        stopped = must(cluster, "node", "stop", "n2")
        assert "Keep its disk:\n  ledgers: only n2" in stopped and "  files: only n2 has 1 piece" in stopped
        assert "n2 cannot tell now" in check(cluster, "n2", "--wipe").stdout
        # Until the others suspect it, n2 "does not answer".
        assert check(cluster, "n1").stdout.startswith("n1 may not be stopped now\n  cluster: n2 ")
        wait_until(lambda: check(cluster, "n1").stdout.startswith("n1 may not be stopped now\n  cluster: n2 is down\n"), 30,
                   "n2 to be down")
        assert "n9" in check(cluster, "n9").stderr


def test_a_node_that_leaves_two_others_names_its_wallet_and_they_name_their_outage(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        bitcoin(cluster, 2, "createwallet", "savings")
        refused = run(cluster, "node", "decommission", "n3")
        assert refused.returncode == 1 and "only n3 has its Bitcoin wallet, which would not move" in refused.stderr
        assert bitcoin(cluster, 2, "listwallets") == ["savings"]
        assert "not moved: only n3 has its Bitcoin wallet" in must(cluster, "node", "decommission", "n3", "--lose-data")
        wait_for_clearance(cluster, "n2")
        assert check(cluster, "n2").stdout == "n2 may be stopped now\nNo majority without n2: the cluster\n"
        assert "No majority without n2: the cluster" in must(cluster, "node", "stop", "n2")


def test_a_repeated_decommission_does_not_call_a_folder_with_a_wallet_dispensable(tmp_path):
    with Cluster(tmp_path / "data", nodes=4) as cluster:
        bitcoin(cluster, 3, "createwallet", "savings")
        must(cluster, "node", "decommission", "n4", "--lose-data")
        # As if the first command had been interrupted before its last step.
        (cluster.data / "n4/node.toml.left").rename(cluster.data / "n4/node.toml")
        assert "may hold data that never moves" in must(cluster, "node", "decommission", "n4")


def test_a_node_that_calls_the_others_but_cannot_be_reached_is_not_healthy(tmp_path):
    if reason := why_not():
        pytest.skip(reason)
    with NamespaceCluster(tmp_path / "data") as cluster:
        cluster.kill(2)
        for k in 1, 2:
            ip("-n", f"{cluster.tag}n{k}", "rule", "add", "to", cluster.addresses()[2], "dport", "7000", "prohibit")
        cluster.start(2)
        hidden = f"{cluster.addresses()[2]}:7070"
        wait_until(lambda: requests.get(f"http://{hidden}/healthz", timeout=5).text.startswith("unreachable"), 20, "its verdict")
        assert requests.get(f"http://{hidden}/healthz", timeout=5).status_code == 503
        assert "no other node reaches n3 at" in requests.get(f"http://{hidden}/problems", timeout=30).text
        assert command("status", "--check", "--server", hidden).returncode == 1


def test_the_pid_file_names_the_process_and_nothing_else(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        assert (cluster.data / "n1/node.pid").read_text() == f"{cluster.nodes[0]['pid']}\n"
        assert (cluster.data / "up.pid").read_text() == f"{cluster.up.pid}\n"


def test_force_ends_the_wait_of_an_earlier_drain(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        must(cluster, "node", "stop", "n3")
        requests.post(f"http://127.0.0.1:{cluster.nodes[0]['http']}/drain", timeout=5).raise_for_status()
        assert own_status(cluster.nodes[0])["drain"] == "waiting"
        assert "n1 has stopped" in must(cluster, "node", "stop", "n1", "--force")


def test_a_node_stays_while_another_has_no_server_of_postgresql(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        databases.sql(cluster, "CREATE TABLE t AS SELECT 1 AS n")
        primary, standby, _ = (f"n{node + 1}" for node in databases.settled(cluster))
        wait_for_clearance(cluster, primary)
        # The node cannot create the server's folder while a file has its name.
        must(cluster, "node", "stop", standby)
        folder = cluster.data / standby / "data/databases"
        folder.rename(tmp_path / "aside")
        folder.write_text("")
        cluster.start(int(standby[1:]) - 1)
        assert run(cluster, "status", "--check").returncode == 1
        refused = run(cluster, "node", "stop", primary)
        assert refused.returncode == 1 and f"{standby} cannot start a server of PostgreSQL" in refused.stderr
        wait_for_clearance(cluster, standby)
        folder.unlink()
        wait_for_clearance(cluster, primary)
        assert sorted(each["role"] for each in databases.instance(cluster)["servers"]) == ["primary", "standby", "standby"]


def test_of_two_nodes_that_are_drained_at_once_one_stays(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        with begun(cluster, "drain", "n1") as first, begun(cluster, "drain", "n2") as second:
            assert sorted([first.wait(60), second.wait(60)]) == [0, 1]
            assert "is drained: without" in first.stderr.read() + second.stderr.read()
        assert sorted(own_status(node)["state"] for node in cluster.nodes) == ["drained", "serving", "serving"]


def test_a_node_that_does_not_answer_is_an_obstacle_at_once(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        wait_for_clearance(cluster, "n1")
        cluster.signal(2, signal.SIGSTOP)
        problems = requests.get(f"http://127.0.0.1:{cluster.nodes[0]['http']}/problems", timeout=10).json()
        assert {each["node"] for each in problems["obstacles"]} == {"n3"}
