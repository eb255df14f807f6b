"""The console's page of topics and consumer groups."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import confluent_kafka

from cluster import wait_until
from kafka_clients import Confluent, Member, bootstrap


def cells(page, table, name):
    return page.texts(f".{table} tr[data-name='{name}'] td")


def test_topics_and_groups(page, shop):
    page.open(shop.nodes[1]["address"], shop.nodes[1]["http"], "/#log")
    wait_until(lambda: "Consumer groups" in page.text(".log"), 20, "the page")
    page.find("#topic-name")[0].send_keys("clicks")
    page.click(".create button", "Create")
    wait_until(lambda: cells(page, "topics", "clicks")[1:4] == ["3", "3", "0"], 20, "the new topic")

    client = Confluent(bootstrap(shop))
    client.produce("clicks", [b"x"] * 90, 3)
    wait_until(lambda: cells(page, "topics", "clicks")[3] == "90", 20, "its records")
    member = Member(client, "readers", "clicks")
    wait_until(lambda: len(member.received) == 90, 20, "the group to read")
    wait_until(lambda: cells(page, "groups", "readers") == ["readers", "Stable", "1", "clicks", "0"], 20, "the group")
    member.stop()
    client.produce("clicks", [b"x"] * 30, 3)
    wait_until(lambda: cells(page, "groups", "readers") == ["readers", "Empty", "0", "clicks", "30"], 20, "its lag")

    page.press("Delete clicks")
    page.click("dialog button", "Delete")
    wait_until(lambda: not cells(page, "topics", "clicks"), 20, "the topic to be gone")
    assert page.complaints() == []


def test_a_topic_is_opened(page, shop):
    client, name = Confluent(bootstrap(shop)), "a-topic-with-a-rather-long-name.that-has-no-place-to-break"
    client.create(name, 2)
    client.configure(name, "retention.ms", "-1")
    markup, noon = "<img src=x onerror=alert(1)><b>bold</b>", 1_769_860_800_000  # 2026-01-31 12:00 UTC
    producer = confluent_kafka.Producer({"bootstrap.servers": client.servers, "compression.type": "zstd"})
    for i in range(120):
        producer.produce(name, f"record {i}", partition=0, timestamp=noon + i * 60_000)
    producer.produce(name, markup, markup, partition=1, headers={markup: markup})
    producer.produce(name, b"\xff\x00", partition=1)
    producer.produce(name, "\u20ac" * 5000, partition=1)
    assert producer.flush(20) == 0
    group = confluent_kafka.Consumer({"bootstrap.servers": client.servers, "group.id": markup})
    group.commit(offsets=[confluent_kafka.TopicPartition(name, 0, 116)], asynchronous=False)
    group.close()

    def fits():
        return page.driver.execute_script(
            "return document.documentElement.scrollWidth <= 360 && "
            "[...document.querySelectorAll('.log .scroll')].every((each) => each.scrollWidth <= each.clientWidth)")

    def column(number):
        return page.texts(f".records td:nth-child({number})")

    def show(place, first):
        page.find("#records-from")[0].clear()
        page.find("#records-from")[0].send_keys(place)
        page.press("Show records")
        wait_until(lambda: column(1)[:1] == [first], 20, f"records from {place}")

    page.size(360, 740, phone=True)
    page.open(shop.nodes[2]["address"], shop.nodes[2]["http"], "/#log")
    wait_until(lambda: cells(page, "topics", name)[3:4] == ["123"], 20, "the topic")
    assert "4" in page.texts(".groups td:nth-child(5)") and fits()
    page.click(f".topics a[href='#log/{name}']")
    wait_until(lambda: column(4) == [f"record {i}" for i in range(70, 120)], 20, "the latest records")
    wait_until(lambda: cells(page, "partitions", "0")[3:5] == ["0", "120"], 20, "the partitions")
    assert cells(page, "topic-settings", "retention.ms")[1] == "-1"
    assert page.texts(".readers td") == [markup, "Empty", "0", "4"]
    page.press("Earlier records")
    wait_until(lambda: column(1)[:1] == ["20"], 20, "earlier records")
    show("3", "3")
    page.press("Later records")
    wait_until(lambda: column(1)[:1] == ["53"], 20, "later records")
    show("2026-01-31 13:39:30", "100")
    assert column(2)[0] == "2026-01-31T13:40:00.000Z"

    page.find("#records-from")[0].clear()
    page.find("#records-partition option[value='1']")[0].click()
    wait_until(lambda: column(1) == ["0", "1", "2"], 20, "the other partition")
    assert column(3) == [markup, "null", "null"] and column(5)[0] == f"{markup}: {markup}"
    assert column(4) == [markup, "base64 /wA=", "\u20ac" * 1365 + " \u2026 15000 bytes in all"]
    assert not page.find(".log img, .log b") and fits()
    assert page.complaints() == []
