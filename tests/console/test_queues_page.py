"""The console's page of queues."""

from selenium.webdriver.common.action_chains import ActionChains

from cluster import wait_until
from queues import confirming, ready


def test_it_shows_backlogs_bindings_and_messages_and_purges(page, cluster):
    channel = confirming(cluster)
    channel.queue_declare("<b>orders</b>")
    channel.queue_bind("<b>orders</b>", "amq.topic", "shop.#")
    channel.basic_publish("amq.topic", "shop.eu", "<i>tea</i>")
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/#queues")
    wait_until(lambda: "<b>orders</b>" in page.text("table.queues"), 20, "the queue")
    assert page.text("table.queues td:nth-child(2)") == "1" and page.text("table.queues .wrong") == "none"
    assert "shop.#" in page.text("table.bindings")
    page.press("Look <b>orders</b>")
    page.find("dialog button.primary")[0].click()
    wait_until(lambda: page.find("table.messages td") and "<i>tea</i>" in page.text("table.messages"), 20, "the message")
    page.press("Purge <b>orders</b>")
    page.find("dialog button.primary")[0].click()
    wait_until(lambda: ready(channel, "<b>orders</b>") == 0, 20, "the purge")
    assert page.complaints() == []


def test_a_button_keeps_the_focus_and_its_click_while_its_table_is_drawn_again(page, cluster):
    channel = confirming(cluster)
    channel.queue_declare("held")
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/#queues")
    button, = wait_until(lambda: page.find("button[aria-label='Look held']"), 20, "the queue")
    ActionChains(page.driver).click_and_hold(button).perform()
    channel.basic_publish("", "held", "tea")
    wait_until(lambda: page.text("table.queues [data-name=held] td:nth-child(2)") == "1", 20, "the new backlog")
    assert page.driver.switch_to.active_element == button
    ActionChains(page.driver).release().perform()
    wait_until(lambda: page.find("dialog button.primary"), 20, "the question")


def test_a_page_that_loads_does_not_look_empty(page, cluster):
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"])
    wait_until(lambda: "nodes up" in page.text(".summary"), 20, "the first page")
    cluster.freeze(1)
    try:
        page.click("nav a", "Queues")
        wait_until(lambda: page.find(".loads")[0].is_displayed(), 20, "the notice")
    finally:
        cluster.thaw(1)
    wait_until(lambda: not page.find(".loads")[0].is_displayed(), 20, "the answer")
    assert page.find("table.queues tbody tr")
