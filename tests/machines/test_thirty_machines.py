"""Thirty machines with TLS and logins, each in a network namespace: a large cluster, under the clients of a laptop."""

import concurrent.futures
import datetime
import json
import re
import shutil
import time

import pytest

from cluster import ASTERISM, wait_until
from laptop_load import load_from
from machines import machines

# It times how soon thirty processes notice a death.
pytestmark = pytest.mark.long(seconds=60, alone=True)

PASSWORD = "a long password"
COUNT = 30
NOTICE_LIMIT_S = 2


def status_of(machine):
    return json.loads(machine.must("status", "--json"))


def suspicions_of(machine, node_id):
    """When the machine has logged that it takes that node for down, in seconds since 1970."""
    log, = machine.folder.glob("asterism-data/*/node.log")
    times = re.findall(rf"^(\S+)Z .* node {node_id} is suspected to be down$", log.read_text(), re.MULTILINE)
    return [datetime.datetime.fromisoformat(text + "+00:00").timestamp() for text in times]


def seconds_until_all_notice(others, node_id, fault):
    began = time.time()
    fault()

    def first_after(machine):
        return min((at for at in suspicions_of(machine, node_id) if at >= began), default=None)

    wait_until(lambda: all(map(first_after, others)), 30, f"all to notice node {node_id}")
    return max(map(first_after, others)) - began


def test_thirty_machines_serve_through_kills_and_notice_each_within_two_seconds(tmp_path):
    with machines(tmp_path, COUNT) as (laptop, db1, *joiners):
        for machine in laptop, db1:
            (machine.folder / "password").write_text(PASSWORD + "\n")
        db1.must("up", "--detach", "--listen", "db1", "--tls", "--authentication", "--admin-password-file", "password",
                 "--services", "log,files,keys", "--plain", "files")
        shutil.copy(db1.folder / "asterism-data/ca.pem", laptop.folder)
        token = db1.must("node", "token", "--uses", len(joiners))

        def join(machine):
            return machine.must("node", "start", "--join", "db1", "--token", "-", "--name", machine.name, given=token)

        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            assert all("is a member" in said for said in pool.map(join, joiners))
        everyone = {"n1": db1, **{machine.name: machine for machine in joiners}}

        def view_of(machine):
            return json.loads(laptop.run("curl", "-sS", "--cacert", "ca.pem", "-u", f"admin:{PASSWORD}",
                                         f"https://{machine.address}:7070/status").stdout)

        def wait_for_all():
            wait_until(lambda: [node["state"] for node in status_of(db1)["nodes"]] == ["up"] * COUNT, 60, "all to be up")

        wait_for_all()
        view = view_of(db1)
        ids = {node["name"]: node["id"] for node in view["nodes"]}
        assert len(view["metadata"]["voters"]) == 5
        follower, other_follower = [name for name in everyone if name not in view["metadata"]["voters"]][-2:]

        hosts = list(dict.fromkeys(["db1", "db2", "db3", follower, other_follower]))
        with load_from(laptop, f"{ASTERISM} {{}} --server db1 --ca ca.pem", hosts, "Tables,Log,LargeFiles,Keys") as goes_on:
            def lose(name, fault):
                others = [machine for machine in everyone.values() if machine is not everyone[name]]
                took_s = seconds_until_all_notice(others, ids[name], fault)
                print(f"{name}, by {fault.__name__}: all {len(others)} others know it after {took_s:.2f} s")
                assert took_s < NOTICE_LIMIT_S
                goes_on(other_follower if name == follower else follower, f"without {name}")

            for name in follower, view_of(db1)["metadata"]["leader"]:
                lose(name, everyone[name].kill_all)
                everyone[name].must("node", "start", name)
                wait_for_all()
            lose(other_follower, everyone[other_follower].cut_off)
            everyone[other_follower].reconnect()
            wait_for_all()
            goes_on(everyone[other_follower].name, "with all")
