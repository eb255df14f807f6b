"""The console as a person sees it, in a headless Chromium."""

import json
import pathlib
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import pytest
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

from cluster import answers, command, wait_until
from conftest import load, run

pytestmark = pytest.mark.long(seconds=40)


def at(cluster, node=0):
    return cluster.nodes[node]["address"], cluster.nodes[node]["http"]


def all_up(page):
    return all(page.state(name) == "up" for name in ("n1", "n2", "n3"))


def test_it_shows_the_cluster_without_complaints(page, shop):
    page.open(*at(shop))
    wait_until(lambda: all_up(page), 20, "three nodes up")
    wait_until(lambda: len(page.find(".shard")) == 48, 20, "the shards")
    assert "3 of 3 nodes up" in page.text(".summary")
    assert len(page.find(".star.leads")) == 1
    assert [row.text for row in page.find(".levels tbody td.good")] == ["answered"] * 6
    assert page.complaints() == []


def test_a_lost_majority_is_a_warning(page, shop):
    page.open(*at(shop))
    wait_until(lambda: all_up(page), 20, "three nodes up")
    try:
        shop.freeze(1)
        wait_until(lambda: page.text(".warnings") == "n2 is down", 20, "the page to name the node at its top")
        shop.freeze(2)
        wait_until(lambda: "tables: no majority for keyspace shop: n2, n3 are down" in page.text(".warnings"), 20, "a warning")
    finally:
        shop.thaw(1)
        shop.thaw(2)
    wait_until(lambda: all_up(page) and not page.text(".warnings"), 20, "the warning to go")


def test_a_killed_node_is_seen_within_two_seconds_and_starts_again(page, shop):
    page.open(*at(shop))
    wait_until(lambda: all_up(page), 20, "three nodes up")
    # By the page's clock, which leaves out the time that the browser's driver takes.
    page.driver.execute_script("""
        addEventListener('click', (click) => { window.pressed = click.timeStamp; }, true);
        new MutationObserver(() => {
            if (document.querySelector('.card[data-node=n3][data-state=down]')) window.shown ??= performance.now();
        }).observe(document.body, {subtree: true, childList: true, attributes: true});""")
    page.press("Kill n3")
    wait_until(lambda: page.state("n3") == "down", 20, "the page to show it")
    assert 0 < page.driver.execute_script("return shown - pressed") < 2000
    wait_until(lambda: len(page.find(".health.some")) == 48, 20, "the shards to show it")
    answered = [[cell.text for cell in row.find_elements(By.TAG_NAME, "td")][:2]
                for row in page.find(".levels tbody tr")]
    assert answered == [["answered"] * 2, ["answered"] * 2, ["refused"] * 2]
    # What was computed is what happens.
    page.find(".try button")[0].click()
    tried = wait_until(lambda: (cells := [cell.text for cell in page.find(".levels .tried")]) and all(cells) and cells,
                       20, "the tries")
    assert [cell.split(" · ")[0] for cell in tried] == \
        ["8/8 reads, 8/8 writes", "8/8 reads, 8/8 writes", "0/8 reads, 0/8 writes"]
    wait_until(lambda: "n3 went down" in page.text(".events"), 20, "the event")
    page.press("Start n3")
    wait_until(lambda: all_up(page), 15, "n3 to be up again")
    shop.nodes[2]["pid"] = int((shop.data / "n3" / "node.pid").read_text().split()[0])
    assert page.complaints() == []


def test_frozen_and_cut_off_nodes_come_back(page, shop):
    page.open(*at(shop))
    wait_until(lambda: all_up(page), 20, "three nodes up")
    page.press("Cut off n2")
    wait_until(lambda: page.state("n2") == "down" and "cut off" in page.text(".card[data-node=n2] .state"), 20, "the cut")
    page.press("Heal n2")
    wait_until(lambda: all_up(page), 20, "n2 to be back")
    page.press("Freeze n2")
    wait_until(lambda: page.state("n2") == "down" and "frozen" in page.text(".card[data-node=n2] .state"), 20, "the frost")
    page.press("Thaw n2")
    wait_until(lambda: all_up(page), 20, "n2 to go on")
    assert page.complaints() == []


def test_the_node_that_serves_the_page_may_die(page, shop):
    page.open(*at(shop))
    wait_until(lambda: all_up(page), 20, "three nodes up")
    page.press("Kill n1")
    wait_until(lambda: "n1 does not answer" in page.text(".banner[role=alert]"), 20, "the page to say so")
    assert page.texts(".banner a") == ["n2", "n3"]
    page.click(".banner a", "n2")
    wait_until(lambda: page.text(".summary").endswith("seen from n2"), 20, "the console of n2")
    page.press("Start n1")
    # The others hear of it a little before it serves pages.
    wait_until(lambda: all_up(page) and answers(*at(shop)), 15, "n1 to be up again")
    shop.nodes[0]["pid"] = int((shop.data / "n1" / "node.pid").read_text().split()[0])
    page.open(*at(shop))
    page.complaints()  # the browser says that n1 did not answer


def test_the_prompt_shows_rows_pages_and_where_an_error_is(page, shop):
    page.open(*at(shop), "/#tables")
    wait_until(lambda: page.find(".tree summary"), 20, "the tables")
    page.click(".tree details details summary", "orders")
    assert "partition key" in page.text(".tree")
    page.press("Show rows of shop.orders")
    wait_until(lambda: "100 rows so far" in page.text(".tables-page .note"), 20, "the first page")
    page.click("button.more")
    wait_until(lambda: page.text(".tables-page .note").startswith("160 rows"), 20, "the second page")
    statement = page.find("#statement")[0]
    statement.clear()
    statement.send_keys("SELECT *\n  FORM shop.orders")
    statement.send_keys(Keys.CONTROL, Keys.ENTER)
    wait_until(lambda: "SyntaxError at line 2, column 3" in page.text(".tables-page .note"), 20, "the error")
    assert page.text("pre.where") == "  FORM shop.orders\n  ^"
    Select(page.find("#prompt-keyspace")[0]).select_by_value("shop")
    Select(page.find("#consistency")[0]).select_by_value("ALL")
    statement.clear()
    statement.send_keys("SELECT name, mail FROM customers WHERE name = 'grace'", Keys.CONTROL, Keys.ENTER)
    wait_until(lambda: page.texts(".result td") == ["grace", "grace@example.org"], 20, "the row")
    assert page.complaints() == []


def test_text_that_could_hide_or_turn_other_text_is_shown_as_escapes(page, shop):
    page.open(*at(shop), "/#tables")
    hidden = "a\u202eb\u009bc\x1bü".encode().hex()
    page.find("#statement")[0].send_keys(f"SELECT blobAsText(0x{hidden}) FROM system.local", Keys.CONTROL, Keys.ENTER)
    assert wait_until(lambda: page.texts(".result td"), 20, "the row") == [r"a\u202eb\u009bc\x1bü"]


def test_the_prompt_runs_statements_in_turn_up_to_an_error(page, shop):
    page.open(*at(shop), "/#tables")
    statement = page.find("#statement")[0]
    statement.send_keys("CREATE KEYSPACE turns WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};\n"
                        "USE turns; CREATE TABLE t (k text PRIMARY KEY); -- it's a comment; still\n"
                        "BEGIN BATCH INSERT INTO t (k) VALUES ('a;''b'); APPLY BATCH;; SELECT * FROM t; /* ; */",
                        Keys.CONTROL, Keys.ENTER)
    wait_until(lambda: page.text(".tables-page .note").startswith("Statement 5 of 5: 1 row"), 20, "the last answer")
    assert page.texts(".result td") == ["a;'b"]
    page.open(*at(shop), "/#tables")
    assert len(page.find(".tree > details")) == 2 and not page.find(".tree details[open]")
    page.find("#statement")[0].send_keys("DROP KEYSPACE turns;\nUSE shop; SELEC 1; DROP KEYSPACE shop", Keys.CONTROL, Keys.ENTER)
    wait_until(lambda: "Statement 3 of 4: SyntaxError at line 2, column 11" in page.text(".tables-page .note"), 20, "the error")
    assert page.text("pre.where") == "USE shop; SELEC 1\n          ^"
    wait_until(lambda: page.attributes(".tree > details", "data-key") == ["shop"], 20, "one keyspace")


def test_a_fault_needs_a_confirmation_where_nodes_are_not_on_loopback(page, shop):
    elsewhere = page.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": """
        const parse = JSON.parse;
        JSON.parse = (text) => parse(text.replaceAll('"address":"127.', '"address":"10.'));"""})
    try:
        page.open(*at(shop))
    finally:
        page.driver.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", elsewhere)
    page.press("Kill n3")
    wait_until(lambda: page.text("dialog h2") == "Kill n3?", 20, "the question")
    page.find("dialog button")[0].click()
    wait_until(lambda: not page.find("dialog, button.busy"), 20, "the question to go")
    assert answers(*at(shop, 2))


def focus(page):
    return page.driver.execute_script("""
        const it = document.activeElement;
        return it.getAttribute('aria-label') || (it.labels && it.labels[0] && it.labels[0].textContent) || it.textContent;
    """)


def test_everything_is_reached_by_keyboard_and_has_a_name(page, shop):
    page.open(*at(shop))
    wait_until(lambda: all_up(page) and page.find(".shard") and page.find(".actions button:enabled"), 20, "the cluster")
    reached = []
    for _ in range(37):
        ActionChains(page.driver).send_keys(Keys.TAB).perform()
        reached.append(focus(page))
    assert all(reached), reached
    for name in ("Start", "Cluster", "Tables", "Shards of", "Kill n1", "Freeze n2", "Cut off n3", "Decommission n2",
                 "Add a node", "Try it", "Events"):
        assert name in reached, (name, reached)
    assert any(name.startswith("n2, up") for name in reached)
    star = page.find(".star")[0]
    page.driver.execute_script("arguments[0].focus()", star)
    ActionChains(page.driver).send_keys(Keys.ENTER).perform()
    assert star.get_attribute("aria-pressed") == "true" and page.find(".card.picked")
    unnamed = page.driver.execute_script("""
        return [...document.querySelectorAll('button, select, textarea, a')].filter((it) =>
            !it.textContent.trim() && !it.getAttribute('aria-label') && !(it.labels && it.labels.length)).length;
    """)
    assert unnamed == 0


def test_a_phone_needs_no_sideways_scrolling(page, shop):
    page.size(360, 740, phone=True)
    for path in ("/#cluster", "/#tables"):
        page.open(*at(shop), path)
        wait_until(lambda: page.find(".shard") or path != "/#cluster", 20, "the shards")
        width = page.driver.execute_script("return document.documentElement.scrollWidth")
        assert width <= 360, f"{path} is {width} pixels wide"
    assert page.find("#statement")[0].location["y"] < page.find(".tree")[0].location["y"]


def test_a_picture_of_tables(page, shop, tmp_path, request):
    """docs/images/console-tables.png: with --pictures=docs it is made anew."""
    picture = pathlib.Path(request.config.getoption("--pictures") or tmp_path) / "console-tables.png"
    page.size(1280, 860)
    page.open(*at(shop), "/#tables")
    page.click(".tree details details summary", "orders")
    page.press("Show rows of shop.orders")
    wait_until(lambda: page.find(".result td"), 20, "the rows")
    page.picture(picture)
    assert 10_000 < picture.stat().st_size < 300_000


def test_a_picture_of_a_move(page, shop, tmp_path_factory, request):
    """docs/images/console-move.png: a node joins while clients write, with more rows and keyspaces than other tests have."""
    wanted = request.config.getoption("--pictures")
    folder = pathlib.Path(wanted or tmp_path_factory.mktemp("pictures"))
    for i in range(18 if wanted else 1):
        run(shop, f"CREATE KEYSPACE more_{i} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 3}}")
        run(shop, f"CREATE TABLE more_{i}.rows (id int PRIMARY KEY, text text)")
    with load(shop):
        page.size(1280, 1040)
        page.open(*at(shop))
        wait_until(lambda: all_up(page) and page.find(".shard"), 20, "the cluster")
        Select(page.find("#keyspace")[0]).select_by_value("shop")
        time.sleep(20 if wanted else 0)
        done = []
        adding = threading.Thread(target=lambda: done.append(command("node", "add", "--data", shop.data, "--json")))
        adding.start()
        wait_until(lambda: page.find(".moving.copying") or done, 15, "shards to move")
        wait_until(lambda: not wanted or done or float(page.find("[role=progressbar]")[0].get_attribute("aria-valuenow")) > 330,
                   60, "some to have moved")
        time.sleep(0.3 if wanted else 0)
        page.picture(folder / "console-move.png")
        adding.join()
    assert done[0].returncode == 0, done[0].stderr
    shop.nodes.append({**shop.nodes[0], **json.loads(done[0].stdout)})
    assert 10_000 < (folder / "console-move.png").stat().st_size < 400_000
