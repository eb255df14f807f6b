"""Many objects under a load from Erlang, while real nodes are killed, frozen and added. With -s it prints its figures."""

import concurrent.futures
import json
import pathlib

import pytest
import requests

from applications import call, deploy, erlang, objects
from cluster import Cluster, command, wait_until
from views import Sql

pytestmark = pytest.mark.long(seconds=200)

# The count is kept in memory, so that a second instance would repeat a value.
COUNTERS = """local counter = {}
function counter:init() self.count = state.get("count") or 0 end
function counter:add()
  if self.count == 0 and self.key:sub(-1) == "0" then timer.set("ring", 3000) end
  state.put("count", self.count + 1)
  self.count = self.count + 1
  return self.count
end
function counter:timer() state.put("rang", true) end
function counter:read() return {self.count, state.get("rang") or false} end
function counter:node() return app.node end
return counter"""


def metric(node, name):
    page = requests.get(f"http://{node['address']}:{node['http']}/metrics", timeout=10).text
    return next(float(line.split()[-1]) for line in page.splitlines() if line.startswith(name))


def load(cluster, expression, timeout):
    source = pathlib.Path(__file__).with_name("object_load.erl")
    return erlang(cluster, f"""{{ok, M, B}} = compile:file("{source}", [binary]), code:load_binary(M, "", B),
        Nodes = [N1, N2, N3], object_load:{expression}""", "-dist_listen", "false", timeout=timeout)


def under_faults(cluster, keys, rounds, timeout):
    """Kills, freezes and adds nodes, each time after the objects have served some more calls."""
    stop = cluster.data.parent / "stop"

    def progress(node, messages=max(3000, keys / 8 / rounds)):
        before = metric(cluster.nodes[node], "asterism_applications_messages_total")
        wait_until(lambda: loading.done() or metric(cluster.nodes[node], "asterism_applications_messages_total") >
                   before + messages, 300, "calls", every=0.2)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        loading = pool.submit(load, cluster, f'run(Nodes, {keys}, "{stop}")', timeout)
        try:
            for turn in range(rounds):
                killed, frozen, witness = turn % 3, (turn + 1) % 3, (turn + 2) % 3
                progress(witness)
                cluster.kill(killed)
                progress(witness)
                cluster.start(killed)
                progress(killed)
                cluster.freeze(frozen)
                # Few, since each call through the frozen node holds up its process for 15 s.
                progress(witness, 3000)
                cluster.thaw(frozen)
            assert command("node", "add", "--data", cluster.data, timeout=600).returncode == 0
            progress(0)
        finally:
            stop.touch()
        return json.loads(loading.result())


def groups(cluster):
    with Sql(cluster) as sql:
        return len(sql("SELECT leader FROM asterism_groups WHERE scope = 'objects/'"))


def test_groups_split_under_load_and_faults_and_a_backup_fits_fewer(tmp_path):
    with Cluster(tmp_path / "data", object_groups=96) as cluster:
        deploy(cluster, "counters", COUNTERS, "--objects")
        under_faults(cluster, 3000, rounds=1, timeout=300)
        wait_until(lambda: groups(cluster) == 96 and objects(cluster, "counters")["objects"] == 3000, 300, "all splits", every=1)
        counts = [call(cluster, "counters", "read", key) for key in range(1, 50)]
        assert command("backup", tmp_path / "backup", "--data", cluster.data, timeout=300).returncode == 0
    with Cluster(tmp_path / "other") as other:
        assert command("restore", tmp_path / "backup", "--data", other.data, timeout=300).returncode == 0
        assert objects(other, "counters")["objects"] == 3000
        assert [call(other, "counters", "read", key) for key in range(1, 50)] == counts


def test_no_state_or_timer_is_lost_under_faults(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        deploy(cluster, "counters", COUNTERS, "--objects")
        assert under_faults(cluster, 3000, rounds=1, timeout=200)["failed"] > 0
        wait_until(lambda: len({call(cluster, "counters", "node", key) for key in range(1, 40)}) == 4, 60, "four nodes")
        before = call(cluster, "counters", "add", "last0")
        cluster.kill_all()
        with Cluster(cluster.data) as again:
            wait_until(lambda: objects(again, "counters", "last0")["state"] == {"count": before, "rang": True}, 60, "a timer")
            assert objects(again, "counters")["objects"] == 3001


@pytest.mark.parametrize("keys", [pytest.param(1, marks=pytest.mark.extra(seconds=30)), 1000,
                                  pytest.param(1_000_000, marks=pytest.mark.extra(seconds=30))])
def test_calls_a_second(tmp_path, keys):
    with Cluster(tmp_path / "data") as cluster:
        deploy(cluster, "counters", COUNTERS.replace('== "0"', '== "none"'), "--objects")
        rates = [int(load(cluster, f"rate(Nodes, {keys}, 5)", 60)) for _ in range(4)]
        print(json.dumps({"objects": keys, "calls_a_second": rates}))
        assert objects(cluster, "counters")["objects"] >= min(keys, rates[0]) / 2
