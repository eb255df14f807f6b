"""Clusters that are set up from the Debian package by the commands of docs/operate/several-machines.md."""

import json
import os
import re

import pytest

from cluster import wait_until
from debian_machine import DATA, documented, give_login, repack, token_in
from laptop_load import load_from

pytestmark = pytest.mark.extra(seconds=300)

LOGIN = ["--ca", "ca.pem", "--user", "admin", "--password-file", "password"]
JOIN = "on db2, then on db3; it asks for the token"


def all_up(*machines):
    return {machine.name: "up" for machine in machines}


def test_clients_go_on_while_machines_are_added_replaced_cut_off_and_upgraded(debian_machines, package, tmp_path):
    laptop, db1, db2, db3, db4, db5 = machines = debian_machines(5)
    for machine in machines:
        machine.install(package)
    banner = db1.do("on db1, with all protocols")
    assert "is off" not in banner
    for machine in db2, db3:
        assert f"{machine.name} is a member" in machine.do(JOIN, token_in(banner))
    assert len(re.findall(r"db\d +up ", db3.do("on any machine"))) == 3
    (db2.folder / "ca.key").write_text(db1.shell("cat /var/lib/asterism/ca.key"))
    db2.do("on db2, with a copy of db1's")
    give_login(laptop, db1, banner)
    laptop.must("context", "add", "prod", "--server", "db2,db3,db1", *LOGIN)
    newer = repack(package, tmp_path, "99")

    with load_from(laptop, "asterism {}", [machine.name for machine in machines[1:]]) as goes_on:
        db4.do("on db4, to add it", db3.do("on any machine, for a token"))
        goes_on("db4", "with a fourth machine")

        db1.cut_off()
        db1.kill_all()
        db2.wait_for_states({**all_up(db2, db3, db4), "db1": "down"})
        goes_on("db3", "while the first machine is dead")
        db5.do("on db5, in the place of db1", db3.do("on any machine, for a token"))
        members = db2, db3, db4, db5
        db5.wait_for_states(all_up(*members))
        goes_on("db5", "after its replacement")

        db3.cut_off()
        db2.wait_for_states({**all_up(*members), "db3": "down"})
        goes_on("db4", "while a link is cut")
        db3.reconnect()

        for machine in members:
            machine.wait_for_states(all_up(*members))
            process = machine.members()[machine.name]["pid"]
            machine.upgrade(newer)
            machine.wait_for_states(all_up(*members))
            machine.wait_for_check()
            assert machine.members()[machine.name]["pid"] != process
            goes_on(machine.name, f"after the upgrade of {machine.name}")
    wait_until(lambda: laptop.run("asterism", "verify").returncode == 0, 180, "the replicas to agree", every=1)
    # On a node's machine, a command also reaches the partitions that other machines lead.
    login = ["--user", "admin", "--password-file", laptop.folder / "password"]
    assert len(db4.must("consume", "orders", "--from", "start", "--count", 30, *login, *DATA).splitlines()) == 30


def test_the_plain_command_names_closed_ports_and_how_to_open_them(debian_machines, package):
    laptop, db1, db2 = debian_machines(2)
    for machine in laptop, db1, db2:
        machine.install(package)
    banner = db1.do("on db1")
    print(banner)
    give_login(laptop, db1, banner)
    assert re.findall(r"port (\d+) .* is off", banner) == "8020 9866 18444 6969 6881 6889 4369 9100 4001".split()
    assert db1.shell("systemctl is-enabled asterism; stat -c '%U:%G %a' /etc/asterism/node.toml") == \
        "enabled\nroot:asterism 640\n"

    def reaches_hdfs(machine):
        return laptop.run("bash", "-c", f": </dev/tcp/{machine.name}/8020").returncode == 0

    events = map(json.loads, laptop.must("demo", "--for", 0, "--json", "--server", "db1", *LOGIN).splitlines())
    assert {("applications", "made"), ("swarms", "left_out")} <= {(each.get("service"), each["event"]) for each in events}
    assert not reaches_hdfs(db1)
    line = re.search(r"it needs (hdfs_address = \S+) in node.toml", banner)[1]
    db1.shell(f"sed -i '1i {line}' /etc/asterism/node.toml")
    db1.must("node", "stop", "db1", *DATA)
    db1.must("node", "start", "db1", *DATA)
    assert reaches_hdfs(db1)
    assert db1.shell(f"stat -c %U /proc/{db1.members()['db1']['pid']}") == "asterism\n"

    db1.must("fs", "put", "-", "/a", *DATA, given="a")
    assert "torrent_address" in db1.run("asterism", "torrent", "seed", "/a", *DATA).stderr
    printed = re.search(r"^  (asterism setup --join .*)", banner, re.M)[1]
    assert "port 6969" in db2.shell(printed, token_in(banner))
    assert reaches_hdfs(db2)


def test_a_join_that_failed_goes_on_and_a_reinstalled_machine_replaces_itself(debian_machines, package):
    _, db1, db2, db3 = debian_machines(3)
    for machine in db1, db2, db3:
        machine.install(package)
    token = token_in(db1.do("on db1"))
    assert "say --data /var/lib/asterism" in db1.run("asterism", "status").stderr
    assert "journalctl" in db1.run("asterism", "logs", *DATA).stderr
    db2.shell("ip rule add ipproto tcp dport 7000 blackhole")
    assert "Open port 7000" in db2.run("sh", "-c", documented(JOIN), given=token).stderr
    assert "change" not in json.loads(db1.must("status", "--json", *DATA))
    db2.shell("ip rule del ipproto tcp dport 7000 blackhole")
    db2.shell("chmod -x /usr/bin/systemctl")
    assert "the service did not start" in db2.run("sh", "-c", documented(JOIN), given=token).stderr
    db2.shell("chmod +x /usr/bin/systemctl")
    for machine in db2, db3:
        machine.do(JOIN, token)

    db3.shell("systemctl stop asterism && apt purge -y asterism && rm -r /var/lib/asterism")
    db3.do("on each machine")
    db1.wait_for_states({**all_up(db1, db2), "db3": "down"})
    db3.shell("asterism setup --join db1 --replace db3", db2.do("on any machine, for a token"))
    db1.wait_for_states({**all_up(db1, db2), "db3-new": "up"})


def test_setup_refuses_what_cannot_work(debian_machines, package):
    _, db1 = debian_machines(1)
    db1.install(package)

    def refusal(line):
        done = db1.run("sh", "-c", line)
        assert done.returncode != 0, done
        return done.stderr

    assert "use sudo" in refusal("setpriv --reuid nobody asterism setup")
    assert f"name one of these: {db1.address}" in refusal("asterism setup --address localhost")
    assert "is no address of this machine" in refusal("asterism setup --address laptop")
    assert "takes --kafka-port from the cluster" in refusal("asterism setup --join laptop --kafka-port 1")
    db1.shell("ip address add 198.51.100.1/24 dev eth0")
    assert "say with --address" in refusal(documented("on db1"))
    assert "db1 is the first node" in db1.shell("asterism setup --address db1")
    assert "has a node already" in refusal("asterism setup --address db1")
    assert "systemctl start asterism" in refusal("asterism up --data /var/lib/asterism/")
    assert "asterism setup --join" in refusal("asterism node add --data /var/lib/asterism")

    db1.shell("systemctl stop asterism && apt purge -y asterism && rm -r /var/lib/asterism")
    db1.do("on each machine")
    assert "anew is the first node" in db1.shell("asterism setup --address db1 --name anew")


def test_root_gives_the_node_another_name_and_admin_another_password(debian_machines, package):
    laptop, db1 = debian_machines(1)
    for machine in laptop, db1:
        machine.install(package)
    give_login(laptop, db1, db1.do("on db1"))
    status = ["status", "--server", "db1.example.test", *LOGIN]
    assert "hostname mismatch" in laptop.run("asterism", *status).stderr
    db1.must("node", "stop", "db1", *DATA)
    db1.must("node", "start", "db1", "--tls-name", "db1.example.test", *DATA)
    laptop.must(*status)

    db1.must("user", "passwd", "admin", "--reset", *DATA, given="anew\n")
    assert "it refused admin" in laptop.run("asterism", *status).stderr
    (laptop.folder / "password").write_text("anew\n")
    laptop.must(*status)


def test_setup_takes_the_cores_that_it_may_use_and_root_gives_it_more(debian_machines, package):
    _, db1 = debian_machines(1)
    db1.install(package)
    db1.shell(f"taskset -c {min(os.sched_getaffinity(0))} asterism setup")
    assert db1.members()["db1"]["cores"] == 1
    db1.must("node", "stop", "db1", *DATA)
    db1.must("node", "start", "db1", "--cores", 3, *DATA)
    wait_until(lambda: db1.members()["db1"]["cores"] == 3, 60, "the new cores", every=0.3)
    wait_until(lambda: "db1-core3 serves CQL" in db1.shell("cat /run/journal"), 30, "the third core's line", every=0.3)
