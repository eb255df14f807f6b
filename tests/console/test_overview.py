"""The console while `asterism demo` runs, on a desktop and on a phone."""

import colorsys
import pathlib
import re
import time

import pytest
import requests

from cluster import command, wait_until
from conftest import run
from demo import SERVICES, running_demo

pytestmark = pytest.mark.long(seconds=20)

PHONE = 360, 740
# Each page, and what shows that it has the demo's data.
PAGES = {
    "start": ".clients code",
    "cluster": ".services td",
    "tables": ".tree summary",
    "log": ".topics button",
    "log/asterism_demo": ".records time",
    "queues": ".queues button",
    "keys": "table.keys button",
    "databases": ".databases-page .user-tables button",
    "streams": ".streams .chart progress",
    "files": ".entries time",
    "files/asterism_demo/receipts": ".entries time",
    "jobs": ".job-list a",
    "jobs/1": ".chart td",
    "chains": ".blocks time",
    "chains/bitcoin": ".blocks time",
    "applications/asterism_demo": ".applications button",
    "swarms": ".torrents button",
    "content/%2Fasterism_demo%2Fcatalogue.csv": ".versions time",
}


@pytest.fixture(scope="module")
def busy(cluster):
    assert command("fs", "mkdir", "/" + "a-long-name-" * 8, "--data", cluster.data).returncode == 0
    with running_demo(cluster):
        yield cluster


def url(cluster, path):
    return f"http://{cluster.nodes[0]['address']}:{cluster.nodes[0]['http']}{path}"


def visit(page, cluster, place="cluster"):
    page.open(cluster.nodes[0]["address"], cluster.nodes[0]["http"], f"/#{place}")
    wait_until(lambda: page.find(PAGES[place]), 60, f"the demo's data on {place}")


def column(page, label):
    return page.texts(f".services td[data-label='{label}']")


def all_are_busy(page):
    rates = column(page, "requests/s")
    return column(page, "service") == SERVICES and "0" not in rates and "–" not in column(page, "holds")


def test_writes_in_flight_are_no_replicas_that_differ(page, cluster):
    """First, while only the bench runs. It is repeated until a comparison has met writes in flight."""
    def loads():
        return requests.get(url(cluster, "/load"), timeout=60).json().values()

    def bench_differs():
        assert command("bench", "--seconds", 3, "--rows", 5000, "--data", cluster.data, timeout=180).returncode == 0
        return any(load["differing"] for load in loads())

    wait_until(bench_differs, 180, "a comparison during writes")
    assert [load["repaired"] for load in loads()] == [0, 0, 0]
    visit(page, cluster)
    wait_until(lambda: "keyspace asterism_bench was dropped" in page.text(".events"), 20, "the events")
    assert "differ" not in page.text(".events") and "repair" not in page.text(".nodes")


def test_a_replica_that_missed_writes_is_reported(page, cluster):
    """The writes' hints are on n2, which is down when n3 returns."""
    run(cluster, "CREATE KEYSPACE missed WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    run(cluster, "CREATE TABLE missed.rows (id int PRIMARY KEY)")
    cluster.kill(2)
    a_minute_ago_us = int((time.time() - 60) * 1e6)
    for i in range(100):
        insert = f"INSERT INTO missed.rows (id) VALUES ({i}) USING TIMESTAMP {a_minute_ago_us}"
        assert run(cluster, insert, node=1)["kind"] == "done"
    cluster.kill(1)
    cluster.start(2)
    try:
        visit(page, cluster)
        wait_until(lambda: "n1 found replicas that differ" in page.text(".events"), 90, "the repair")
    finally:
        cluster.start(1)
    run(cluster, "DROP KEYSPACE missed")


def test_the_clusters_page_shows_every_service_and_node(page, busy):
    visit(page, busy)
    wait_until(lambda: all_are_busy(page), 60, "requests of all services")
    assert column(page, "leaderless") == ["0"] * len(SERVICES)
    assert column(page, "holds")[SERVICES.index("log")] == "1 topic, 3 partitions"
    assert len([flow for flow in page.texts(".card .flow") if re.fullmatch(r".+ errors/s · .+/s in · .+/s out", flow)]) == 3
    assert page.complaints() == []


def test_the_legend_has_no_colour_of_a_node(page, busy):
    def hue(colour):
        return 360 * colorsys.rgb_to_hls(*map(float, re.findall(r"[\d.]+", colour)[:3]))[0]

    for scheme in ("dark", "light"):
        page.scheme(scheme)
        visit(page, busy)
        colours = """return [...document.querySelectorAll(arguments[0])]
            .map((it) => getComputedStyle(it, arguments[1]).backgroundColor)"""
        legend = page.driver.execute_script(colours, ".legend :is(.full, .some, .few, .none)", "::before")
        nodes = page.driver.execute_script(colours, ".card .dot", None)
        assert len(legend) == 4 and len(nodes) == 3
        assert min(abs((hue(one) - hue(other) + 180) % 360 - 180) for one in legend for other in nodes) > 30


@pytest.mark.parametrize("place", PAGES)
def test_a_phone_cuts_no_button_off_and_times_have_one_format(page, busy, place):
    page.size(*PHONE, phone=True)
    visit(page, busy, place)
    cut_off = page.driver.execute_script("""
        return [...document.querySelectorAll('button, nav a, select, input')].filter((it) => {
            const box = it.getBoundingClientRect();
            const frame = (it.closest('.scroll, .panel') ?? document.body).getBoundingClientRect();
            return box.width > 0 && (box.left < frame.left - 1 || box.right > Math.min(frame.right, 360) + 1);
        }).map((it) => it.outerHTML)""")
    assert cut_off == []
    assert page.driver.execute_script("return document.documentElement.scrollWidth") <= 360
    shown = page.driver.execute_script("return document.body.innerText")
    assert not re.search(r"\d:\d\d:\d\d", re.sub(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", "", shown))


def test_curves_have_their_past_when_the_page_opens(page, busy):
    def steps():
        return len(requests.get(url(busy, "/history"), timeout=60).json()["n1"]["traffic"]["requests"])

    def curves_begin():
        """Where each begins, from 0 to 120. The present is at 120, and a minute or more is shown."""
        return page.driver.execute_script("""
            return [...document.querySelectorAll(':is(.services, .card[data-node=n1]) .sparkline .line')]
                .map((it) => parseInt((it.getAttribute('d') ?? 'M120').slice(1)))""")

    wait_until(lambda: steps() >= 3, 60, "half a minute of history", every=0.5)
    visit(page, busy)
    # By itself the page would need 25 s to draw so much.
    wait_until(lambda: max(curves_begin()) < 70, 15, "the curves' past")
    assert len(curves_begin()) == len(SERVICES) + 2


def test_the_picture_with_a_killed_node(page, busy, tmp_path, request):
    """docs/images/console-dark.png and console-start.png: with --pictures=docs they are made anew.
    ASTERISM_TEST_PORT_OFFSET=0 gives them the standard ports."""
    wanted = request.config.getoption("--pictures")
    picture = pathlib.Path(wanted or tmp_path) / "console-dark.png"
    page.size(1280, 1130)
    visit(page, busy)
    time.sleep(60 if wanted else 0)  # for longer curves
    page.press("Kill n3")
    wait_until(lambda: page.state("n3") == "down", 20, "the page to show it")
    time.sleep(15 if wanted else 0)
    wait_until(lambda: all_are_busy(page) and set(column(page, "leaderless")) == {"0"}, 90, "all services without n3")
    page.picture(picture)
    assert 10_000 < picture.stat().st_size < 400_000
    page.size(1280, 830)
    page.click(".top nav a", "Start")
    wait_until(lambda: page.find(PAGES["start"]), 20, "the first page")
    page.picture(picture.with_name("console-start.png"))
    assert "2 of 3 nodes up" in page.text(".summary")
