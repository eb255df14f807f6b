"""Machines of two cores in the console: one card and one star for each, and buttons that act on all its cores."""

import json
import os
import signal

import pytest

from cluster import Cluster, command, is_alive, wait_until
from conftest import run
from test_members import agree, check_progress, open_console, up

MACHINES = ["n1", "n2", "n3"]
# Gives each node figures that follow from its id. The first cores have the ids 1 to 3, and the second ones 4 to 6.
KNOWN_FIGURES = """
    const parse = JSON.parse;
    JSON.parse = (text) => {
        const message = parse(text);
        for (const {id, load} of message.type === 'view' ? message.nodes : []) {
            if (!load?.traffic) continue;
            Object.assign(load.traffic, {requests_s: 100 * id, slow_ms: id, errors_s: 10 * id});
            Object.assign(load, {resident_bytes: id << 20, hints_for: {2: 1, 5: 2}});
        }
        return message;
    };
    // Only the second core of n1 remembers any requests.
    const steps = (value) => ({step_s: 10, age_s: 0, requests: Array(12).fill(value), slow_us: Array(12).fill(value)});
    const fetchReally = fetch;
    window.fetch = async (path, ...rest) => path !== '/history' ? fetchReally(path, ...rest)
        : new Response(JSON.stringify({'n1-core2': {traffic: steps(1000), services: {}}}));
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("machines") / "data", cores=2) as running:
        made = run(running, "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        assert made["kind"] == "schema"
        yield running


def ask(cluster, *words):
    return json.loads(command(*words, "--data", cluster.data, "--json").stdout)


def cores_of(cluster, name):
    machine, = [node for node in ask(cluster, "status")["nodes"] if node["name"] == name]
    return [machine, *machine["further_nodes"]]


def card(page, name, part):
    return page.text(f".card[data-node={name}] {part}")


def hues(page, selector):
    return set(page.driver.execute_script(
        "return [...document.querySelectorAll(arguments[0])].map((it) => it.style.getPropertyValue('--hue'))", selector))


def test_cards_stars_and_shards_are_those_of_machines(page, cluster):
    second = cores_of(cluster, "n2")[1]
    page.open(second["address"], second["http"])
    wait_until(lambda: up(page, *MACHINES) and len(page.find(".shard")) == 96, 20, "the machines and their shards")
    assert page.texts(".card h3") == page.texts(".star .name") == MACHINES
    assert page.text(".summary") == "3 of 3 machines up · 96 shards · seen from n2"
    assert all(place.endswith(" · 2 cores") for place in page.texts(".card .place"))
    assert len(page.find(".star.leads")) == 1
    assert hues(page, ".shard") == hues(page, ".star")
    assert "-core" not in page.text(".cluster-page")
    page.find(".star")[1].click()
    # With three replicas each machine has every shard, on one core or the other.
    assert page.texts(".card.picked h3") == ["n2"] and not page.find(".shard.dim")
    assert page.complaints() == []


def test_a_card_has_the_sums_and_the_curves_of_its_cores(page, cluster):
    script = page.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": KNOWN_FIGURES})
    try:
        page.open(cluster.nodes[0]["address"], cluster.nodes[0]["http"])
    finally:
        page.driver.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", script)
    wait_until(lambda: page.texts(".star .rate") == ["500/s", "700/s", "900/s"], 20, "the sums")
    assert page.texts(".card .lines b") == ["500/s", "4.0 ms", "700/s", "5.0 ms", "900/s", "6.0 ms"]
    assert card(page, "n3", ".flow").startswith("90 errors/s") and "9 MiB" in card(page, "n3", ".facts")
    assert "18 writes behind" in card(page, "n2", ".copies") and "no lag" in card(page, "n1", ".copies")

    def curves_with_a_past():
        return page.driver.execute_script("""
            return [...document.querySelectorAll('.card .line')].filter((it) => parseInt(it.getAttribute('d').slice(1)) < 20)
                .map((it) => it.closest('.card').dataset.node)""")
    wait_until(lambda: curves_with_a_past() == ["n1", "n1"], 20, "the history of n1-core2 in the curves of n1")


def test_one_core_that_is_down_costs_only_its_own_replicas(page, cluster):
    open_console(page, cluster, *MACHINES)
    spared = sum("n2-core2" not in shard["replicas"] for shard in ask(cluster, "shards")["shards"])
    assert 0 < spared < 96
    pid = cores_of(cluster, "n2")[1]["pid"]
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_until(lambda: card(page, "n2", ".state") == "degraded", 20, "n2 to be degraded")
        assert card(page, "n2", ".place").endswith("1 of 2 cores down")
        assert page.texts(".star.degraded .rate") == ["degraded"]
        assert page.text(".summary").startswith("2 of 3 machines up")
        assert page.texts(".levels td:not(.tried)") == ["answered"] * 4 + [f"{spared} of 96 shards"] * 2
        assert len(page.find(".health.full")) == spared
        wait_until(lambda: "a core of n2 went down" in page.text(".events"), 20, "the event")
    finally:
        os.kill(pid, signal.SIGCONT)
    wait_until(lambda: up(page, *MACHINES), 20, "n2 to be up")


def test_a_machine_is_frozen_and_cut_off_with_all_its_cores(page, cluster):
    open_console(page, cluster, *MACHINES)
    for fault, state, remedy in ("Freeze", "down, frozen", "Thaw"), ("Cut off", "down, cut off", "Heal"):
        page.press(f"{fault} n3")
        wait_until(lambda: card(page, "n3", ".state") == state, 20, f"n3 to be {state}")
        assert page.texts(".levels td:not(.tried)") == ["answered"] * 4 + ["refused"] * 2
        page.press(f"{remedy} n3")
        wait_until(lambda: up(page, *MACHINES), 20, "n3 to be up")
    events = page.texts(".events li")
    assert sum(event.endswith("Zn3 went down") for event in events) == 2 and "-core" not in "".join(events), events
    assert page.complaints() == []


def wait_for_command(cluster, event):
    """The command behind a button ends later than its change, and the next one is refused until then."""
    wait_until(lambda: event in (cluster.data / "members.log").read_text(), 30, event)


def test_machines_are_added_killed_started_and_taken_out_with_all_their_cores(page, cluster):
    open_console(page, cluster, *MACHINES)
    agree(page, "Add a machine")
    seen = check_progress(page, "n7 is a member")
    assert {state.split()[0] for state in seen["states"]} == {*MACHINES, "n7"} and "n7 joining" in seen["states"]
    # Each of the three machines gives shards to the new one, whichever cores have them.
    assert seen["streams"] <= 3
    wait_until(lambda: page.text(".summary").startswith("4 of 4 machines up"), 20, "four machines")
    assert card(page, "n7", ".place").endswith(" · 2 cores")
    wait_for_command(cluster, "node_added")

    pids = [core["pid"] for core in cores_of(cluster, "n3")]
    # The change waits while n3, which gets shards back, is down.
    page.press("Kill n3")
    wait_until(lambda: page.state("n3") == "down" and not any(map(is_alive, pids)), 20, "n3 to be down")
    agree(page, "Decommission n7")
    wait_until(lambda: page.state("n7") == "leaving" and page.text(".change h2") == "n7 leaves", 20, "the change")
    agree(page, "Turn the change of n7 back")
    wait_until(lambda: "n7 goes back to what it was" in page.text(".events"), 20, "the way back")
    page.press("Start n3")
    wait_until(lambda: page.text(".change h2") == "Everything is back: n7 is a member as before", 30, "the end")
    wait_until(lambda: up(page, *MACHINES, "n7"), 20, "four machines up")
    wait_for_command(cluster, "change_cancelled")

    page.press("Kill n7")
    wait_until(lambda: page.state("n7") == "down", 20, "n7 to be down")
    agree(page, "Remove n7")
    wait_until(lambda: page.texts(".card h3") == MACHINES, 30, "the card of n7 to go")
    assert page.text(".change h2") == "n7 has left the cluster" and "-core" not in page.text(".events")
    assert page.complaints() == []
