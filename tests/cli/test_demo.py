"""`asterism demo`, and what `status`, `top` and /metrics show of every service while it runs."""

import json
import re
import shlex
import subprocess

import pytest
import requests

from cluster import OTHER_PORT_OFFSET, Cluster, command, nodes_agree, wait_until
from databases import sql
from demo import SERVICES, running_demo

pytestmark = pytest.mark.long(seconds=20)


@pytest.fixture(scope="module")
def real(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("demo") / "data") as running:
        wait_until(lambda: nodes_agree(running), 60, "the nodes to know one another's ports")
        yield running


def output(*arguments):
    done = command(*arguments, timeout=180)
    assert done.returncode == 0, done
    return done.stdout


def by_service(cluster, asked="status"):
    return {row["name"]: row for row in json.loads(output(asked, "--json", "--data", cluster.data))["services"]}


def of_kind(events, kind):
    return {event["service"]: event for event in events if event["event"] == kind}


def fill(*where):
    return [json.loads(line) for line in output("demo", "--for", 0, "--json", *where).splitlines()]


def counter(cluster, name, service):
    """Of all nodes together."""
    pages = (requests.get(f"http://{node['address']}:{node['http']}/metrics", timeout=60).text for node in cluster.nodes)
    return sum(int(re.search(rf'^asterism_service_{name}_total{{service="{service}"}} (\d+)', page, re.M)[1]) for page in pages)


def test_an_unused_cluster_holds_nothing_and_asking_creates_nothing(real):
    for _ in range(2):
        services = wait_until(lambda: (rows := by_service(real)) and all("holds" in row for row in rows.values()) and rows,
                              60, "all services to answer")
        assert list(services) == SERVICES
        for row in services.values():
            assert not any(row["holds"].values()) and row["requests_s"] == 0 and row["leaderless"] == 0, row
    for node in real.nodes:
        assert "\nasterism_raft_groups 1\n" in requests.get(f"http://{node['address']}:{node['http']}/metrics", timeout=60).text


def test_every_service_has_a_part_and_counts(real):
    def all_are_busy(asked):
        rows = by_service(real, asked).values()
        return all(row[key] > 0 for row in rows for key in ("requests_s", "slow_ms", "received_bytes_s", "sent_bytes_s"))

    with running_demo(real) as events:
        assert sorted(of_kind(events, "made")) == sorted(SERVICES)
        wait_until(lambda: all_are_busy("status"), 60, "requests of all services in status")
        wait_until(lambda: all_are_busy("top"), 60, "requests of all services in top")
        for event in of_kind(events, "made").values():
            look = shlex.split(event["look"])[1:]
            of_the_shop = r"tea|ada|alan|barbara|edsger|grace|leslie|radia|tony|\.csv|block [1-9]|[1-9]\d* published|demo +main"
            wait_until(lambda: re.search(of_the_shop, command(*look).stdout), 60, event["look"], every=0.3)
        for line in ("tables .* 1 keyspace, 1 table", "log .* 1 topic, 3 partitions", r"files .* \d+ files, [\d.]+ \w*B",
                     r"jobs .* \d running jobs?, \d+ ended jobs?", r"ledgers .* 1 chain, \d+ ethereum blocks?",
                     "swarms .* 1 torrent", "applications .* 1 application", r"queues .* 1 queue, \d+ messages?",
                     r"keys .* \d+ keys.*", "streams .* 1 view, 2 other relations", "content .* 1 pin, 1 name, .*",
                     "databases .* 1 instance", r"all on n3 +[\d.]+ .*"):
            wait_until(lambda: re.search(f"^  {line}$", output("status", "--data", real.data), re.M), 60, line)
    assert sql(real, "SELECT count(*) FROM orders", dbname="asterism_demo") > 20
    assert events[-1]["event"] == "stopped"
    assert all(served["orders"] > 0 for served in events[-1]["services"].values())


def test_errors_count_in_each_protocol(real):
    node = real.nodes[0]
    host = node["address"]
    bad_call = {"jsonrpc": "2.0", "id": 1, "method": "nothing", "params": []}
    for service, fail in (
            ("tables", lambda: command("cql", "-e", "SELEC 1", "--data", real.data)),
            ("log", lambda: command("topic", "delete", "missing", "--data", real.data)),
            ("files", lambda: command("fs", "cat", "/missing", "--data", real.data)),
            ("files", lambda: subprocess.run(["hdfs", "mkdir", f"hdfs://{host}:{node['hdfs']}/missing/below"], timeout=60)),
            ("jobs", lambda: command("job", "status", 999, "--data", real.data)),
            ("ledgers", lambda: requests.post(f"http://{host}:{node['ethereum']}", json=bad_call, timeout=60)),
            ("ledgers", lambda: requests.post(f"http://{host}:{node['bitcoin']}", json=bad_call, auth=("a", "b"), timeout=60)),
            ("swarms", lambda: requests.get(f"http://{host}:{node['tracker']}/announce", timeout=60)),
            ("queues", lambda: subprocess.run(["amqp-get", "-u", f"amqp://{host}:{node['amqp']}", "-q", "missing"], timeout=60)),
            ("keys", lambda: subprocess.run(["redis-cli", "-h", host, "-p", str(node["redis"]), "nothing"], timeout=60)),
            ("streams", lambda: subprocess.run(["psql", f"postgres://{host}:{node['sql']}", "-c", "SELEC"], timeout=60)),
            ("databases", lambda: subprocess.run(["psql", f"postgres://{host}:{node['postgresql']}", "-c", "SELEC"], timeout=60)),
            ("content", lambda: command("ipfs", "cat", "nothing", "--data", real.data)),
            ("applications", lambda: command("app", "call", "asterism_demo", "nothing", "--data", real.data))):
        before = counter(real, "errors", service)
        fail()
        wait_until(lambda: counter(real, "errors", service) > before, 20, f"an error of {service}")


def test_further_runs_make_nothing_twice_also_from_elsewhere(real):
    assert sorted(of_kind(fill("--data", real.data), "made")) == sorted(SERVICES)
    events = fill("--server", f"{real.nodes[1]['address']}:{real.nodes[1]['http']}")
    # Without logins, only the nodes' machine may have programs run.
    assert set(of_kind(events, "made")) >= set(SERVICES) - {"jobs", "applications"}
    assert "needs the secret of the node's folder" in of_kind(events, "left_out")["applications"]["reason"]
    assert json.loads(output("app", "list", "--json", "--data", real.data))["version"] == 1
    assert len(json.loads(output("torrent", "list", "--json", "--data", real.data))["torrents"]) == 1


def test_the_shop_survives_a_killed_node_and_lost_majorities_show(real):
    def all_are_served():
        return all(row["requests_s"] > 0 and row["errors_s"] == 0 == row["leaderless"] for row in by_service(real).values())

    def sold():
        return sum(json.loads(command("app", "call", "asterism_demo", "sold", "--data", real.data).stdout or "{}").values())

    with running_demo(real):
        real.kill(0)
        before = wait_until(sold, 90, "the application", every=0.3)
        wait_until(lambda: sold() > before + 10, 90, "more orders", every=0.3)
        wait_until(all_are_served, 90, "all services without n1", every=0.3)
    real.kill(1)
    wait_until(lambda: all(row["leaderless"] > 0 for row in by_service(real).values()), 60, "groups without a leader")


def test_what_a_user_made_under_the_same_name_is_left_alone(tmp_path):
    (tmp_path / "asterism_demo.lua").write_text("return {sold = function() return 'mine' end}")
    (tmp_path / "catalogue.csv").write_text("mine")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET) as own:
        data = "--data", own.data
        output("cql", *data, "-e", "CREATE KEYSPACE asterism_demo WITH replication = {'class': 'SimpleStrategy', "
               "'replication_factor': 1}; CREATE TABLE asterism_demo.orders (slot int PRIMARY KEY, number bigint, "
               "customer text, item text, total decimal)")
        output("topic", "create", "asterism_demo", *data)
        output("fs", "mkdir", "/asterism_demo", *data)
        output("fs", "put", tmp_path / "catalogue.csv", "/asterism_demo", *data)
        output("app", "deploy", tmp_path / "asterism_demo.lua", *data)
        output("queue", "declare", "asterism_demo", *data)
        output("keys", *data, "SET", "asterism_demo:best_sellers", "mine")
        output("sql", *data, "-c", "CREATE TABLE asterism_demo_orders (slot int PRIMARY KEY, item text, total numeric)")
        sql(own, "CREATE TABLE orders (slot int PRIMARY KEY, customer text, item text, total numeric)", dbname="asterism_demo")
        events = fill(*data)
        assert list(of_kind(events, "made")) == ["ledgers"]
        assert of_kind(events, "left_out")["queues"]["reason"] == "the queue asterism_demo is not the demo's"
        assert of_kind(events, "left_out")["log"]["reason"] == "the topic asterism_demo is not the demo's"
        assert "(0 rows)" in output("cql", *data, "-e", "SELECT * FROM asterism_demo.orders")
        assert "(0 rows)" in output("sql", *data, "-c", "TABLE asterism_demo_orders")
        assert sql(own, "SELECT count(*) FROM orders", dbname="asterism_demo") == 0
        assert output("keys", "scan", *data) == "asterism_demo:best_sellers\n"
        assert output("consume", "asterism_demo", *data) == ""
        assert output("fs", "cat", "/asterism_demo/catalogue.csv", *data) == "mine"
        assert output("app", "call", "asterism_demo", "sold", *data) == '"mine"\n'


def test_only_the_services_that_are_on_take_part_also_with_logins_and_tls(tmp_path):
    (tmp_path / "password").write_text("a long enough password\n")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, services="tables,log,files,jobs,databases", tls=True,
                 authentication=True, admin_password_file=tmp_path / "password") as own:
        refused = command("demo", "--for", 0, "--data", own.data)
        assert refused.returncode == 1 and "give --user" in refused.stderr
        said = output("demo", "--for", 0.5, "--data", own.data, "--user", "admin", "--password-file", tmp_path / "password")
        assert re.findall(r"^  (\w+) ", said, re.M) == ["tables", "files", "jobs", "log", "databases"] and "left out" not in said
        assert "The shop has closed" in said
        assert list(by_service(own)) == ["tables", "log", "files", "jobs", "databases"]
    stopped = command("demo", "--data", own.data)
    assert stopped.returncode == 1 and "no node of the cluster runs" in stopped.stderr


def test_the_shop_opens_without_postgresql(tmp_path):
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, postgresql_programs=tmp_path) as own:
        assert set(of_kind(fill("--data", own.data), "made")) == set(SERVICES) - {"databases"}
