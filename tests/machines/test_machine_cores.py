"""Machines of two cores with TLS and logins, each in a network namespace, under the clients of a laptop."""

import concurrent.futures
import json
import shutil

import pytest

from cluster import ASTERISM, wait_until
from cores import assert_apart, assert_shards_and_voters_apart, holders_of_pieces
from laptop_load import load_from
from machines import machines

pytestmark = pytest.mark.long(seconds=30)

PASSWORD = "a long password"
LOGIN = "--ca ca.pem --user admin --password-file password"


def states(machine):
    return {node["name"]: (node["state"], node["cores"]) for node in json.loads(machine.must("status", "--json"))["nodes"]}


def test_machines_join_together_and_one_that_is_killed_is_replaced_without_a_loss(tmp_path):
    with machines(tmp_path, 4) as (laptop, db1, db2, db3, db4):
        for machine in laptop, db1:
            (machine.folder / "password").write_text(PASSWORD + "\n")
        banner = db1.must("up", "--detach", "--listen", "db1", "--cores", 2, "--tls", "--authentication",
                          "--admin-password-file", "password", "--plain", "files")
        assert "18500 to 18509" in banner
        shutil.copy(db1.folder / "asterism-data/ca.pem", laptop.folder)
        token = db1.must("node", "token", "--uses", 3)

        def join(machine, *more):
            return machine.must("node", "start", "--join", "db1", "--token", "-", "--name", machine.name, "--cores", 2, *more,
                                given=token)

        def get(path):
            return json.loads(laptop.run("curl", "-sS", "--cacert", "ca.pem", "-u", f"admin:{PASSWORD}",
                                         f"https://db1:18501{path}").stdout)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            assert all("is a member" in said for said in pool.map(join, (db2, db3)))
        wait_until(lambda: states(db2) == dict.fromkeys(("n1", "db2", "db3"), ("up", 2)), 30, "db2 to see all", every=0.2)

        hosts = [machine.name for machine in (db1, db2, db3, db4)]
        with load_from(laptop, f"{ASTERISM} {{}} --server db1 --ca ca.pem", hosts, "Tables,Log,LargeFiles,Keys") as goes_on:
            goes_on("db3", "on three machines")
            assert len(assert_shards_and_voters_apart(get)) == 6
            db3.kill_all()
            wait_until(lambda: states(db1)["db3"] == ("down", 2), 10, "db3 to be down")
            summary = {machine["name"]: machine for machine in json.loads(db1.must("shards", "--summary", "--json"))["machines"]}
            assert (summary["db2"]["state"], summary["db3"]["state"]) == ("up", "down") and summary["db2"]["work_s"] is not None
            goes_on("db2", "while a machine is dead")
            assert "db4 has taken the place of db3" in join(db4, "--replace", "db3")
            goes_on("db4", "after its replacement")

        remote = json.loads(laptop.must("status", "--json", "--server", "db2", *LOGIN.split()))["nodes"]
        assert {node["name"]: (node["state"], node["cores"]) for node in remote} == dict.fromkeys(("n1", "db2", "db4"), ("up", 2))
        assert assert_shards_and_voters_apart(get) == {name + core for name in ("n1", "db2", "db4") for core in ("", "-core2")}
        folders = [next(machine.folder.glob("asterism-data/*/node.toml")).parent for machine in (db1, db2, db4)]
        pieces = holders_of_pieces(folders)
        assert sum(len(nodes) == 3 for nodes in pieces.values()) >= 3
        for nodes in pieces.values():
            assert_apart(nodes, len(nodes))


def test_a_join_behind_a_firewall_says_what_it_waits_for_and_can_be_given_up(tmp_path):
    with machines(tmp_path, 3) as (_, db1, db2, db3):
        (db1.folder / "password").write_text(PASSWORD + "\n")
        db1.must("up", "--detach", "--listen", "db1", "--tls", "--authentication", "--admin-password-file", "password")
        token = db1.must("node", "token", "--uses", 2)
        join = ["node", "start", "--join", "db1", "--token", "token", "--cores", 2]
        for machine in db2, db3:
            (machine.folder / "token").write_text(token)
        db2.must(*join, "--name", "db2")
        for machine in db1, db2:
            rule = f"ip rule add to {db3.address} ipproto tcp dport 18500-18809 blackhole"
            assert machine.run(*rule.split()).returncode == 0

        with db3.running("sh", "-c", 'exec "$0" "$@" 2>&1', ASTERISM, *join, "--name", "db3", until="18500") as said:
            assert "waiting: db3 does not serve yet" in said
            wait_until(lambda: f"Let the other machines reach {db3.address}:18500" in db1.must("status"), 20, "the advice", 0.2)
            db3.kill_all()
        wait_until(lambda: "run asterism node remove db3" in db1.must("status"), 20, "the advice for a dead joiner", 0.2)
        assert "db3 has left the cluster" in db1.must("node", "remove", "db3")
        assert states(db1) == {"n1": ("up", 1), "db2": ("up", 2)}
