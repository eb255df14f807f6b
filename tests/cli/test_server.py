"""--server, ASTERISM_SERVER and contexts, against clusters on loopback. test_machines.py has TLS and logins."""

import json
import os
import re
import socket
import ssl
import stat
import subprocess

import pytest

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, nodes_agree, wait_until
from pretended import Node, serving, status_of, unused_port

pytestmark = pytest.mark.long(seconds=30)


@pytest.fixture(scope="module")
def real(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("server") / "data") as running:
        wait_until(lambda: nodes_agree(running), 60, "the nodes to know one another's ports")
        yield running


@pytest.fixture
def run(tmp_path):
    """Runs a command in an empty folder, with contexts of its own."""
    def command(*words, given="", **variables):
        return subprocess.run([ASTERISM, *map(str, words)], cwd=tmp_path, input=given, capture_output=True, text=True,
                              timeout=120, env={**os.environ, "XDG_CONFIG_HOME": str(tmp_path / "config"), **variables})
    return command


def server(cluster, i=0):
    return f"{cluster.nodes[i]['address']}:{cluster.nodes[i]['http']}"


def output(done):
    assert done.returncode == 0, done
    return done.stdout


@pytest.fixture
def named():
    """named(NAME): the address of a pretended cluster of that name."""
    nodes = []

    def make(name):
        answers = {}
        node = Node("127.0.0.1", answers)
        nodes.append(node)
        member = {"name": "n1", "id": 1, "address": "127.0.0.1", "up": True, "ports": {"http": node.port}}
        answers["GET", "/status"] = 200, {**status_of("n1"), "cluster": name, "nodes": [member]}
        return f"127.0.0.1:{node.port}"

    yield make
    for node in nodes:
        node.close()


def test_the_order_in_which_clusters_are_chosen(run, named, cluster, tmp_path):
    def chosen(*words, **variables):
        return json.loads(output(run("status", "--json", *words, **variables)))["cluster"]

    assert "holds no cluster" in run("status").stderr and "--server HOST" in run("fs", "ls", "/").stderr
    output(run("context", "add", "saved", "--server", named("context")))
    assert chosen() == chosen(ASTERISM_SERVER="") == "context"
    cluster(serving("n1"))
    (tmp_path / "asterism-data").mkdir()
    (tmp_path / "n1").rename(tmp_path / "asterism-data/n1")
    assert chosen() == "asterism"
    variable = {"ASTERISM_SERVER": named("variable")}
    assert chosen(**variable) == "variable"
    assert chosen("--data", "./asterism-data", **variable) == "asterism"
    assert chosen("--server", f"http://{named('option')}/", **variable) == "option"
    assert chosen("--server", "saved") == chosen(ASTERISM_SERVER="saved") == "context"


def test_contexts_are_saved_listed_and_removed(run, tmp_path):
    def listed():
        return json.loads(output(run("context", "list", "--json")))

    (tmp_path / "password").write_text("open sesame\n")
    output(run("context", "add", "a", "--server", "db1,[::1]:7", "--user", "ada", "--password-file", "password"))
    output(run("context", "add", "b", "--server", "https://db2"))
    assert listed() == {"current": "a", "contexts": [
        {"name": "a", "server": "db1,[::1]:7", "user": "ada", "password_file": str(tmp_path / "password")},
        {"name": "b", "server": "https://db2"}]}
    file = tmp_path / "config/asterism/contexts.json"
    assert stat.S_IMODE(file.stat().st_mode) == 0o600 and "sesame" not in file.read_text()
    output(run("context", "use", "b"))
    assert output(run("context", "list")).splitlines()[2].split() == ["b", "*", "https://db2"]
    output(run("context", "remove", "b"))
    assert listed()["current"] == "" and len(listed()["contexts"]) == 1
    for words, said in (("use b", "no context b"), ("add a.b --server x", "name has 1 to 64"),
                        ("add c --server x --ca missing", "there is no file"), ("add c --server x:0", "HOST:PORT")):
        assert said in run("context", *words.split()).stderr
    file.write_text("{")
    assert "contexts.json is damaged" in run("status").stderr
    assert "holds no cluster" in run("status", "--data", "other").stderr


@pytest.mark.parametrize("words, said", [
    *[(f"status --server={text}", "a server is written as") for text in ("a:", "a:70000", "a,,b", "ftp://a", "a/b", "u:p@a")],
    ("status --server " + ",".join("a" * 33), "1 to 32 servers"),
    ("status --server a --data b", "give only one"),
    ("job run wordcount --server a --data b", "give only one"),
    ("status --user ada", "--user needs --server"),
    *[(f"{words} --server a", "only on a node's machine") for words in ("up", "logs", "node start n1", "node stop n1",
                                                                        "node add")]])
def test_wrong_usage(run, words, said):
    done = run(*words.split())
    assert done.returncode == 2 and said in done.stderr, done


def test_commands_of_a_nodes_machine_ignore_the_variable(run, named):
    done = run("node", "stop", "n1", ASTERISM_SERVER=named("elsewhere"))
    assert done.returncode == 1 and "only on a node's machine" in done.stderr, done


def test_each_server_that_fails_is_named(run):
    closed, other = f"127.0.0.1:{unused_port('127.0.0.1')}", Node("127.0.0.1", {("GET", "/status"): (200, "[]")})
    done = run("topic", "list", "--server", f"{closed},127.0.0.1:{other.port}")
    other.close()
    assert done.returncode == 1 and f"\n  {closed}: " in done.stderr and "without a node's status" in done.stderr, done


def test_a_forwarded_port_does_not_lead_to_a_cluster_of_this_machine(run):
    member = {"name": "n1", "id": 1, "address": "127.0.0.1", "up": True, "ports": {"http": unused_port("127.0.0.1")}}
    tunnel = Node("127.0.0.1", {("GET", "/status"): (200, {**status_of("n1"), "nodes": [member]})})
    done = run("status", "--server", f"127.0.0.1:{tunnel.port}")
    tunnel.close()
    assert done.returncode == 1 and "run the command on that cluster's machine" in done.stderr, done


def test_without_logins_the_folders_secret_is_still_needed(run, real, tmp_path):
    (tmp_path / "a.lua").write_text("return {}\n")
    for words in "snapshot create s", "node token", "app deploy a.lua", "job run wordcount -input /a -output /b":
        done = run(*words.split(), "--server", server(real))
        assert done.returncode == 1 and "run the command on its machine, or turn logins on" in done.stderr, done


def test_files_are_mounted_and_proven_by_host_name(run, real, tmp_path):
    by_name = f"localhost:{real.nodes[0]['http']}"
    output(run("fs", "put", "-", "/mounted", "--server", by_name, "--user", "ada", given="content"))
    assert " ada " in output(run("fs", "ls", "/mounted", "--server", by_name))
    (tmp_path / "paper").write_text("paper")
    output(run("proof", "create", "paper", "--server", by_name))
    output(run("proof", "verify", "paper", "--data", real.data))
    if os.geteuid() != 0:
        pytest.skip("mounting needs root")
    (tmp_path / "files").mkdir()
    with subprocess.Popen([ASTERISM, "mount", tmp_path / "files", "--server", by_name], stdout=subprocess.PIPE) as mount:
        try:
            assert mount.stdout.readline() and (tmp_path / "files/mounted").read_text() == "content"
        finally:
            mount.terminate()


def test_commands_go_on_when_a_node_is_down(run, real):
    both = {"ASTERISM_SERVER": f"{server(real, 0)},{server(real, 2)}"}
    real.kill(0)
    wait_until(lambda: nodes_agree(real), 60, "the others to miss n1")
    nodes = json.loads(output(run("status", "--json", **both)))["nodes"]
    version = output(run("version")).split()[1]
    assert [(node["name"], node["state"], node.get("version")) for node in nodes] == [
        ("n1", "down", None), ("n2", "up", version), ("n3", "up", version)]
    for words in "topic list", "fs ls /", "job list", "app list", "torrent list", "chain status", "shards", "settings":
        wait_until(lambda: run(*words.split(), **both).returncode == 0, 60, f"{words} without n1")
    assert "asterism" in output(run("cql", "-e", "SELECT cluster_name FROM system.local", **both))
    real.start(0)


def test_a_node_leaves_by_a_server_and_a_local_folder_stays(run, real, cluster, tmp_path):
    """Changes the members, so it is the last test of this cluster."""
    cluster(None, None, None, None)
    (tmp_path / "asterism-data").mkdir()
    (tmp_path / "n4").rename(tmp_path / "asterism-data/n4")
    output(run("node", "add", "--data", real.data))
    assert "n4 has left the cluster" in output(run("node", "decommission", "n4", "--server", server(real)))
    assert (tmp_path / "asterism-data/n4/node.toml").exists()


def test_names_are_added_to_certificates(run, tmp_path):
    def names(cluster, address="127.0.0.1"):
        context = ssl.create_default_context(cafile=cluster.data / "ca.pem")
        with context.wrap_socket(socket.create_connection((address, cluster.port), 60), server_hostname="localhost") as tls:
            return {name for _, name in tls.getpeercert()["subjectAltName"]}

    standard = {"127.0.0.1", "n1", "localhost", socket.gethostname()}
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, tls=True, tls_name="a.example.test") as first:
        assert names(first) == standard | {"a.example.test"}
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, tls_name="b.example.test,192.0.2.7") as again:
        assert names(again) == standard | {"a.example.test", "b.example.test", "192.0.2.7"}
        assert run("node", "add", "--data", "data").returncode == 0
        assert names(again, "127.0.0.2") == names(again) - {"n1", "127.0.0.1"} | {"n2", "127.0.0.2"}
    assert "only IP addresses and host names" in run("up", "--data", "data", "--tls-name", "a b").stderr
    assert "--tls-name needs --tls" in run("up", "--data", "plain", "--tls-name", "a").stderr


@pytest.mark.parametrize("options, programs", [([], ["hdfs", "kcat"]), (["--tls"], ["hdfs"])], ids=["plain", "tls"])
def test_the_banners_commands_work_as_printed(tmp_path, options, programs):
    words = ["up", "--nodes", "1", "--port-offset", str(OTHER_PORT_OFFSET), *options]
    with subprocess.Popen([ASTERISM, *words], cwd=tmp_path, stdout=subprocess.PIPE, text=True) as up:
        try:
            banner = ""
            while "Ctrl-C" not in banner:
                banner += (line := up.stdout.readline())
                assert line, banner
            printed = re.findall(r"^  ((?:\S+=\S+ )?(hdfs|kcat) .*?)   ", banner, re.M)
            assert sorted(program for _, program in printed) == programs
            for line, _ in printed:
                output(subprocess.run(line, shell=True, capture_output=True, text=True, timeout=120))
        finally:
            up.terminate()


@pytest.mark.parametrize("setting, said", [('torrent_address = "files.example.test"', "set torrent_address to an IP address"),
                                           ("tracker_port = 0", "no node serves the tracker")], ids=["name", "tracker"])
def test_a_seed_that_no_client_would_find_is_an_error(run, tmp_path, setting, said):
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET) as stopped:
        output(run("fs", "put", "-", "/a", "--data", stopped.data, given="a"))
    path = stopped.data / "n1/node.toml"
    path.write_text(setting + "\n" + re.sub(rf"(?m)^{setting.split()[0]} .*\n", "", path.read_text()))
    stopped.start(0)
    try:
        wait_until(lambda: said in run("torrent", "seed", "/a", "--data", stopped.data).stderr, 60, "the refusal")
    finally:
        stopped.end()
