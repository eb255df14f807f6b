"""Three machines with TLS and logins, set up as docs/operate/several-machines.md says, and a laptop that holds no node."""

import json
import re
import shutil
import types

import pytest

import namespaces
from cluster import ASTERISM, wait_until
from machines import machines
from namespaces import NETWORK

pytestmark = pytest.mark.long(seconds=50)

SECOND, THIRD = "n203-0-113-2", "n203-0-113-3"
ADMIN = ["--ca", "ca.pem", "--user", "admin", "--password-file", "password"]
REPLICATED = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}"


def write_settings(machine, more=""):
    folder = machine.folder / "asterism-data/n1"
    folder.mkdir(parents=True)
    (folder / "node.toml").write_text(
        f'node_id = 1\nname = "n1"\ncluster_name = "asterism"\naddress = "{machine.address}"\ncql_port = 9042\n'
        f'http_port = 7070\nrpc_port = 7000\nlog_level = "info"\n{more}\n'
        f'[[member]]\nid = 1\nname = "n1"\naddress = "{machine.address}"\nrpc_port = 7000\n')


def join(site, machine, *more):
    token = site.laptop.must("node", "token")
    return machine.run(ASTERISM, "node", "start", "--join", "db1", "--token", "-", *more, given=token)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    if reason := namespaces.why_not():
        pytest.skip(reason)
    with machines(tmp_path_factory.mktemp("machines"), 4) as made:
        laptop, first = made[:2]
        for machine in laptop, first:
            (machine.folder / "password").write_text("open sesame\n")
        write_settings(first, f'tracker_address = "{first.address}"\ntorrent_address = "db1.example.test"\n')
        with first.running(ASTERISM, "up", "--tls", "--authentication", "--admin-password-file", "password",
                           until="port 9100") as banner:
            site = types.SimpleNamespace(laptop=laptop, db=made, banner=banner)
            shutil.copy(first.folder / "asterism-data/ca.pem", laptop.folder)
            laptop.must("context", "add", "prod", "--server", "db2,db1", *ADMIN)
            for machine in made[2:4]:
                joined = join(site, machine, "--tls-name", f"{machine.name}.example.test")
                assert joined.returncode == 0, joined
            laptop.must("cql", "-e", f"CREATE KEYSPACE shop {REPLICATED}; CREATE TABLE shop.t (k int PRIMARY KEY)")
            laptop.must("user", "add", "ada", given="secret\n")
            (laptop.folder / "ada").write_text("secret\n")
            yield site


def states(machine):
    return {node["name"]: node["state"] for node in json.loads(machine.must("status", "--json"))["nodes"]}


def curl(machine, url, *more):
    """The HTTP status and the body."""
    trusted = machine.folder.parent / "laptop/ca.pem"
    done = machine.run("curl", "-sS", "--noproxy", "*", "--cacert", trusted, "-w", "%{http_code}", url, *more)
    return int(done.stdout[-3:]), done.stdout[:-3]


def test_the_laptop_uses_every_service(site):
    must, folder = site.laptop.must, site.laptop.folder
    must("topic", "create", "orders")
    must("produce", "orders", given="one\n")
    assert must("consume", "orders", "--from", "start", "--count", 1) == "one\n"
    assert "orders" in must("topic", "list")
    must("group", "list")
    must("fs", "put", "-", "/words", given="a b a\n")
    assert must("fs", "cat", "/words") == "a b a\n" and "admin" in must("fs", "ls", "/words")
    must("job", "run", "wordcount", "-input", "/words", "-output", "/counted", "--server", "https://db3", *ADMIN)
    assert "a\t2" in must("fs", "cat", "/counted/part-*")
    (folder / "echo.lua").write_text("return {echo = function(word) return word end}\n")
    must("app", "deploy", "echo.lua")
    assert "hello" in must("app", "call", "echo", "echo", "hello")
    assert "chain 31337" in must("chain", "status")
    (folder / "rows.csv").write_text("k\n1\n2\n")
    must("import", "shop.t", "rows.csv")
    must("export", "shop.t", "back.csv", "--header")
    assert sorted((folder / "back.csv").read_text().split()) == ["1", "2", "k"]
    assert THIRD in must("shards", "--summary") and "ada" in must("user", "list")
    assert "off" in must("settings", "balancer", "off")
    assert json.loads(must("rebalance", "--dry-run", "--json"))
    wait_until(lambda: site.laptop.run(ASTERISM, "verify").returncode == 0, 120, "the replicas to agree")


def test_a_superuser_takes_and_restores_a_snapshot(site):
    must = site.laptop.must
    must("cql", "-e", f"CREATE KEYSPACE kept {REPLICATED}; CREATE TABLE kept.t (k int PRIMARY KEY); "
                      "INSERT INTO kept.t (k) VALUES (7)")
    must("snapshot", "create", "monday")
    must("cql", "-e", "DROP KEYSPACE kept")
    must("restore", *site.laptop.folder.parent.glob("db*/asterism-data/*/data/snapshots/monday"), "--keyspace", "kept")
    assert json.loads(must("cql", "--json", "-e", "SELECT k FROM kept.t")) == {"k": 7}
    audit, = site.db[2].folder.glob("asterism-data/*/audit.log")
    assert re.search(r'user="admin" .*CREATE SNAPSHOT monday', audit.read_text())


def test_one_command_backs_up_all_machines(site):
    must = site.laptop.must
    must("cql", "-e", f"CREATE KEYSPACE saved {REPLICATED}; CREATE TABLE saved.t (k int PRIMARY KEY); "
                      "INSERT INTO saved.t (k) VALUES (8)")
    must("fs", "put", "-", "/saved", given="a file")
    must("backup", "backups")
    must("cql", "-e", "DROP KEYSPACE saved")
    must("fs", "rm", "/saved")
    must("restore", "backups", "--keyspace", "saved")
    must("restore", "backups", "--directory", "/saved")
    assert json.loads(must("cql", "--consistency", "QUORUM", "--json", "-e", "SELECT k FROM saved.t")) == {"k": 8}
    assert must("fs", "cat", "/saved") == "a file"


@pytest.mark.parametrize("words", ["backup stolen", "snapshot list", "node token", "settings balancer on",
                                   f"node decommission {THIRD}"])
def test_another_user_may_not_administer(site, words):
    done = site.laptop.run(ASTERISM, *words.split(), "--user", "ada", "--password-file", "ada")
    assert done.returncode == 1 and "superuser" in done.stderr, done


def test_only_a_superuser_resets_a_password_from_another_machine(site):
    url = "https://db1:7070/password"
    assert [curl(site.laptop, url, "-d", "{}", *login)[0] for login in ([], ["-u", "ada:secret"])] == [401, 403]


@pytest.mark.parametrize("words, said", [
    ("--server db1", "Give the cluster's ca.pem with --ca"),
    ("--server db1.unnamed.test --ca ca.pem", "hostname mismatch"),
    ("--server db1 --ca ca.pem", "wants a login: give --user"),
    ("--user ada", "--user needs --password-file"),
    ("--password-file ada", "it refused admin")])
def test_what_is_wrong_with_a_login_is_named(site, words, said):
    done = site.laptop.run(ASTERISM, "status", *words.split())
    assert done.returncode == 1 and said in done.stderr, done


def test_status_and_top_show_all_members(site):
    version = site.laptop.must("version").split()[1]
    expected = [[name, "up", "dc1", f"{NETWORK}.{k}:9042", f"https://{NETWORK}.{k}:7070", "MiB", version]
                for k, name in enumerate(["n1", SECOND, THIRD], 1)]
    for machine in site.laptop, site.db[1]:
        def is_complete():
            header, *rows = machine.must("status").splitlines()[:4]
            return ([row.split()[:5] + row.split()[-2:] for row in rows] == expected and
                    {row.index("https") for row in rows} == {header.index("HTTP")})

        wait_until(is_complete, 60, f"the status on {machine.name}")
        wait_until(lambda: [bool(node["resident_bytes"]) for node in json.loads(machine.must("top", "--json"))["nodes"]] ==
                   [True] * 3, 60, f"the load of all members on {machine.name}")


def test_certificates_name_hosts(site):
    for host in "db1", "db1.example.test", "db2", "db2.example.test":
        assert curl(site.laptop, f"https://{host}:7070/healthz") == (200, "serving\n")
    for machine in site.db[1:3]:
        assert curl(machine, "https://localhost:7070/healthz") == (200, "serving\n")
    assert curl(site.laptop, "https://db2.unnamed.test:7070/healthz")[0] == 0


def test_a_kafka_client_verifies_the_host_name(site):
    def lists_brokers(host):
        settings = ["security.protocol=SASL_SSL", "ssl.ca.location=ca.pem", "ssl.endpoint.identification.algorithm=https",
                    "sasl.mechanism=PLAIN", "sasl.username=ada", "sasl.password=secret"]
        return site.laptop.run("kcat", "-L", "-b", host, *(f"-X{setting}" for setting in settings))

    assert "3 brokers" in lists_brokers("db2.example.test").stdout
    assert "certificate verify failed" in lists_brokers("db2.unnamed.test").stderr


def test_the_console_takes_the_names_in_the_certificate(site):
    statement = ["--json", '{"statement": "SELECT key FROM system.local"}', "-u", "ada:secret"]
    console = "https://db2.example.test:7070"
    assert curl(site.laptop, console + "/cql", *statement, "-H", f"Origin: {console}")[0] == 200
    assert curl(site.laptop, console + "/cql", *statement, "-H", "Origin: https://elsewhere.test")[0] == 403
    assert curl(site.laptop, console + "/cql", *statement, "-H", "Host: db2.unnamed.test:7070")[0] == 403


def test_a_machine_that_joins_gets_no_other_address_into_its_certificate(site):
    _, token_id, secret, _ = site.laptop.must("node", "token").strip().split("-")
    request = site.laptop.run("openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                              "-keyout", "unused.key", "-subj", "/CN=n9").stdout
    body = {"id": token_id, "secret": secret, "claim": "00" * 32, "name": "n9", "address": f"{NETWORK}.9", "request": request}
    for name, status in (site.db[1].address, 409), (f"a,IP:{site.db[1].address}", 409), ("db9", 200):
        answer = curl(site.laptop, f"https://{site.db[1].address}:7070/join/settings", "-d",
                      json.dumps({**body, "names": [name]}))
        assert answer[0] == status, answer


def test_other_machines_log_in_for_everything_but_health(site):
    outside = f"https://{site.db[1].address}:7070"
    for path in "/", "/metrics", "/status", "/load", "/shards", "/problems", "/balance", "/applications":
        assert curl(site.laptop, outside + path)[0] == 401, path
    for path in "/backup", "/snapshots/list", "/restore/schema", "/restore/rows", "/tokens/list":
        assert curl(site.laptop, outside + path, "-d", "{}")[0] == 403, path
        assert curl(site.laptop, outside + path, "-d", "{}", "-u", "admin:wrong")[0] == 403, path
        assert curl(site.laptop, outside + path, "-d", "{}", "-u", "admin:open sesame", "-H",
                    "Origin: https://elsewhere.test")[0] == 403, path
    for path in "/local/isolated", "/local/nodes/n1/kill":
        assert curl(site.laptop, outside + path, "--json", "{}")[0] == 404, path
    secret = (site.db[1].folder / "asterism-data/n1/node.secret").read_text()
    for proof in ["-u", "ada:secret"], ["--oauth2-bearer", secret]:
        assert "asterism_nodes_up" in curl(site.laptop, outside + "/metrics", *proof)[1]
    assert "asterism_nodes_up" in curl(site.db[1], "https://localhost:7070/metrics")[1]


def test_the_banner_names_closed_ports_and_usable_commands(site):
    address = site.db[1].address
    assert f'port 8020 for HDFS clients is off, because it has no TLS: it needs hdfs_address = "{address}"' in site.banner
    assert re.search(r"port 9100 .* has no login: it needs --erlang-cookie and erlang_address", site.banner)
    assert "port 6881" in site.banner and "port 6969" not in site.banner and "127.0.0.1" not in site.banner
    assert re.search(rf"SSL_CERTFILE=\S+/ca.pem cqlsh --ssl -u admin {address} ", site.banner)
    printed = re.search(r"^  (.*user add NAME.*?)   ", site.banner, re.M)[1]
    assert site.db[1].run("sh", "-c", printed, given="open sesame\nnew\n").stdout == "NAME was added\n"


def test_links_of_the_cluster_work_on_another_machine(site):
    site.laptop.must("fs", "put", "-", "/shared", given="for all")
    link = site.laptop.must("torrent", "seed", "/shared", "--server", "db1", *ADMIN).strip()
    site.db[4].must("torrent", "get", link)
    assert (site.db[4].folder / "shared").read_text() == "for all"


def test_the_link_of_a_local_seed_works_on_another_machine(site):
    (site.db[4].folder / "image").write_text("local")
    with site.db[4].running(ASTERISM, "torrent", "seed", "./image", "--listen", "0.0.0.0:6890", until="magnet:") as link:
        site.db[3].must("torrent", "get", link.strip())
    assert (site.db[3].folder / "image").read_text() == "local"


def test_a_password_is_not_sent_in_clear_unless_asked(site):
    machine = site.db[4]
    with machine.running(ASTERISM, "up", "--listen", "db4", "--insecure", "--authentication", "--admin-password-file",
                         site.laptop.folder / "password", until="Ctrl-C"):
        refused = site.laptop.run(ASTERISM, "status", "--server", "db4", *ADMIN[2:])
        assert refused.returncode == 1 and "write http://db4:7070" in refused.stderr, refused
        assert "admin" not in (machine.folder / "asterism-data/n1/audit.log").read_text()
        assert f"http://{machine.address}:7070" in site.laptop.must("status", "--server", "http://db4", *ADMIN[2:])
    shutil.rmtree(machine.folder / "asterism-data")


def test_commands_pass_over_a_server_that_is_cut_off_from_its_peers(site):
    def routes(verb):
        for other in 1, 3:
            assert site.db[2].run("ip", "route", verb, "blackhole", site.db[other].address).returncode == 0

    def warnings():
        return str(json.loads(site.laptop.must("status", "--json"))["warnings"])

    routes("add")
    try:
        wait_until(lambda: all(link in warnings() for link in [f"{SECOND} cannot reach n1, {THIRD}", f"{THIRD} cannot reach"]),
                   90, "status to name the links")
        only = ["--server", "db2", *ADMIN]
        site.laptop.must("fs", "put", "-", "/cut", *only, given="written")
        assert site.laptop.must("fs", "cat", "/cut", *only) == "written"
        site.laptop.must("cql", "--consistency", "QUORUM", "-e", "INSERT INTO shop.t (k) VALUES (98)", *only)
    finally:
        routes("del")
    wait_until(lambda: warnings() == "[]", 90, "the links to work again")


def test_one_command_replaces_a_dead_machine(site):
    """Changes the members, so it comes last."""
    laptop, new = site.laptop, site.db[4]
    laptop.must("cql", "-e", "INSERT INTO shop.t (k) VALUES (99)")
    assert "the cluster has no node n9" in join(site, new, "--replace", "n9").stderr
    assert "needs another --name" in join(site, new, "--replace", SECOND, "--name", SECOND).stderr
    assert f"{SECOND} is up" in join(site, new, "--replace", SECOND).stderr
    site.db[2].kill_all()
    wait_until(lambda: states(laptop)[SECOND] == "down", 60, "the machine to be missed")
    assert f"asterism setup --join MEMBER --replace {SECOND}" in laptop.must("status")
    assert f"asterism node start --join MEMBER --replace {SECOND}" in site.db[1].must("status")
    replaced = join(site, new, "--replace", SECOND)
    assert f"n203-0-113-4 has taken the place of {SECOND}" in replaced.stdout, replaced

    # A machine that is set up anew has the address of the dead one, and so its default name.
    site.db[3].kill_all()
    shutil.rmtree(site.db[3].folder / "asterism-data")
    again = join(site, site.db[3], "--replace", THIRD)
    assert again.returncode == 0, again
    wait_until(lambda: states(laptop) == dict.fromkeys(["n1", "n203-0-113-4", THIRD + "-new"], "up"), 60, "three members")
    found = laptop.must("cql", "--consistency", "ALL", "--json", "-e", "SELECT k FROM shop.t WHERE k = 99")
    assert json.loads(found) == {"k": 99}
