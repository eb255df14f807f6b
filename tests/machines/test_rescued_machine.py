"""A rescue on machines with TLS and logins, whose old majority was only out of reach (docs/operate/disaster.md#rescue)."""

import json
import shutil

from cluster import ASTERISM, wait_until
from machines import machines


def states(machine):
    return {node["name"]: node["state"] for node in json.loads(machine.run(ASTERISM, "status", "--json").stdout)["nodes"]}


def join(machine, member, *options):
    machine.must("node", "start", "--join", member.name, "--name", machine.name, "--token", "-", *options,
                 given=member.must("node", "token"))


def test_a_machine_of_two_cores_goes_on_alone_and_the_old_machines_join_it_anew(tmp_path):
    password = tmp_path / "password"
    password.write_text("a long enough password\n")

    def cql(machine, text):
        said = machine.must("cql", "--user", "admin", "--password-file", password, "--consistency", "QUORUM", "--json",
                            "-e", text)
        return sorted(json.loads(line)["k"] for line in said.splitlines())

    with machines(tmp_path, 3) as (_, db1, db2, db3):
        db1.must("up", "--detach", "--listen", "db1", "--tls", "--authentication", "--admin-password-file", password)
        join(db2, db1)
        join(db3, db1, "--cores", 2)
        shutil.copy(db1.folder / "asterism-data/ca.key", db3.folder / "asterism-data")
        cql(db3, "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
                 "CREATE TABLE shop.t (k int PRIMARY KEY); INSERT INTO shop.t (k) VALUES (1)")
        db3.must("verify")

        db3.cut_off()
        report = json.loads(db3.must("rescue", "--yes", "--json"))
        assert (report["stay"], len(report["gone"])) == (["db3"], 2)
        cql(db2, "INSERT INTO shop.t (k) VALUES (2)")
        cql(db3, "INSERT INTO shop.t (k) VALUES (3)")

        db3.reconnect()
        for old, name in zip((db1, db2), report["gone"]):
            wait_until(lambda: states(old).get(name) == "left", 60, f"{old.name} to learn that it is out", every=0.2)
        assert states(db3) == {"db3": "up"} and cql(db3, "SELECT k FROM shop.t") == [1, 3]

        for old in db1, db2:
            old.kill_all()
            shutil.rmtree(old.folder / "asterism-data")
            join(old, db3)
        db3.must("verify")
        db3.kill_all()
        wait_until(lambda: states(db1) == {"db1": "up", "db2": "up", "db3": "down"}, 60, "db3 to be found down", every=0.2)
        assert cql(db1, "SELECT k FROM shop.t") == [1, 3]
