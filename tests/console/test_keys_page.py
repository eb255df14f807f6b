"""The console's page of keys."""

import json

import redis
from kazoo.client import KazooClient
from selenium.webdriver.support.select import Select

from cluster import command, wait_until


def visit(page, cluster, place):
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], place)


def answer(page, text):
    field = wait_until(lambda: page.find("dialog[open] input"), 20, "the question")[0]
    field.send_keys(text + "\n")


def listed(page):
    return page.texts("table.keys td:first-child:not(.hint)")


def heats(page):
    return page.driver.execute_script(
        "return [...document.querySelectorAll('.slots li')].map((tile) => +tile.style.getPropertyValue('--heat'))")


def test_it_finds_keys_and_shows_each_type_in_pages(page, cluster):
    client = redis.Redis(cluster.nodes[0]["address"], cluster.nodes[0]["redis"])
    client.set("<b>string</b>", b"<i>tea</i>\xff\x1b \xc3\xa9", ex=3600)
    client.rpush("list", *range(60))
    client.sadd("set", "ada")
    client.zadd("zset", {"tea": 1.5})
    client.hset("hash", "item", "torch")
    client.json().set("json", "$", {"cups": [1, 2.5]})
    for i in range(1, 52):
        client.xadd("stream", {"n": i}, f"{i}-0")
    visit(page, cluster, "/#keys")
    wait_until(lambda: len(listed(page)) == 7, 20, "the keys")
    assert page.texts("table.keys tr:first-child td")[:3] == ["<b>string</b>", "string", "60 min"]

    def shows(cells):
        wait_until(lambda: page.texts("table.value td")[:2] == cells, 20, cells)

    for name, first, second in (("<b>string</b>", ["0", "<i>tea</i>\\xff\\x1b é"], None), ("list", ["0", "0"], ["50", "50"]),
                                ("set", ["ada"], None), ("zset", ["tea", "1.5"], None), ("hash", ["item", "torch"], None),
                                ("json", ["0", '{"cups":[1,2.5]}'], None), ("stream", ["1-0", "n: 1"], ["51-0", "n: 51"])):
        page.press(f"Show {name}")
        shows(first)
        if second:
            page.press("Next page of the value")
            shows(second)
    page.find("input[aria-label=Pattern]")[0].send_keys("*set\n")
    wait_until(lambda: listed(page) == ["set", "zset"], 20, "the matches")
    Select(page.find("select[aria-label=Type]")[0]).select_by_visible_text("zset")
    wait_until(lambda: listed(page) == ["zset"], 20, "the sorted sets")
    assert page.complaints() == []


def test_it_sets_expires_and_deletes_in_the_chosen_database(page, cluster):
    client = redis.Redis(cluster.nodes[0]["address"], cluster.nodes[0]["redis"], 3)
    visit(page, cluster, "/#keys")
    Select(page.find("select[aria-label=Database]")[0]).select_by_value("3")
    page.press("Set a string")
    answer(page, "greeting")
    wait_until(lambda: page.text("dialog h2") == "Set greeting", 20, "the second question")
    answer(page, "hello")
    wait_until(lambda: listed(page) == ["greeting"], 20, "the key")
    page.press("TTL greeting")
    answer(page, "600")
    wait_until(lambda: "10 min" in page.text("table.keys"), 20, "the TTL")
    assert client.get("greeting") == b"hello"
    page.press("Set greeting")
    answer(page, "goodbye")
    wait_until(lambda: client.get("greeting") == b"goodbye", 20, "the new value")
    assert client.ttl("greeting") > 0
    page.press("Delete greeting")
    page.find("dialog button.primary")[0].click()
    wait_until(lambda: listed(page) == [], 20, "the deletion")
    assert client.dbsize() == 0 and page.complaints() == []


def test_the_map_colours_the_busy_group(page, cluster):
    def heats_under_load():
        # The key "a" lies in slot 15495, of the last group.
        assert command("keys", "--data", cluster.data, "--cluster", "INCR", "a").returncode == 0
        found = heats(page)
        return found and found[-1] > 0 and found

    visit(page, cluster, "/#keys/slots")
    assert wait_until(heats_under_load, 20, "the colour")[:-1] == [0] * 15
    slots, _, count, _, primary, replicas, _ = page.texts("table.groups tr[data-name='16'] td")
    assert (slots, count) == ("15360–16383", "1")
    assert all(node["name"] in primary + replicas for node in cluster.nodes)
    assert page.complaints() == []


def answer_in_place_of_the_node(page, path, status, body):
    page.driver.execute_script("""
        const [path, status, body] = arguments, real = window.fetch;
        window.fetch = async (asked, options) => asked === path ? new Response(body, {status}) : real(asked, options);
        """, path, status, body)


def test_it_shows_load_and_hot_keys_and_says_when_there_are_no_znodes(page, cluster):
    overview = json.loads(command("keys", "status", "--json", "--data", cluster.data).stdout)
    overview["groups"][1].update(exists=True, load=200, is_hot=True, hot_keys=[{"name": "<b>cart</b>", "share": 0.5}])
    overview["groups"][2].update(exists=True, load=50)
    visit(page, cluster, "/#keys")
    answer_in_place_of_the_node(page, "/keys/overview", 200, json.dumps(overview))
    answer_in_place_of_the_node(page, "/keys/znodes/show", 404, "Not Found")
    page.click(".keys-page .kinds a", "Slots and replicas")
    wait_until(lambda: page.text("table.groups .wrong") == "hot, <b>cart</b> 50 %", 20, "the hot key")
    assert heats(page)[:3] == [1, 0.25, 0]
    page.click(".keys-page .kinds a", "Znodes")
    wait_until(lambda: "turned off" in page.text("[aria-label=Znodes] .note"), 20, "the note")
    answer_in_place_of_the_node(page, "/keys/znodes/show", 404, json.dumps({"error": "there is no znode /gone"}))
    page.driver.execute_script("location.hash = '#keys/znodes/gone'")
    wait_until(lambda: "no znode /gone" in page.text("[aria-label=Znodes] .note"), 20, "the missing znode")
    assert page.complaints() == []


def test_it_browses_znodes(page, cluster):
    client = KazooClient(f"{cluster.nodes[0]['address']}:{cluster.nodes[0]['zookeeper']}")
    client.start()
    client.create("/<b>50% app", b"<i>tea</i>")
    for created in [client.create_async(f"/<b>50% app/{i:03}", ephemeral=True) for i in range(101)]:
        created.get(20)
    visit(page, cluster, "/#keys/znodes")
    page.click("table.znodes a", "<b>50% app")
    wait_until(lambda: page.text("[aria-label=Znodes] pre") == "<i>tea</i>", 20, "the data")
    page.press("Next children")
    wait_until(lambda: page.texts("table.znodes td")[:2] == ["100", "ephemeral"], 20, "the second page")
    client.stop()
    assert page.complaints() == []
