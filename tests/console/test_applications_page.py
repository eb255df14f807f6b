"""The console's page of applications."""

from applications import call, deploy
from cluster import wait_until


def test_it_shows_the_tree_mailboxes_and_errors_and_stops(page, cluster):
    deploy(cluster, "shop", """return {
        init = function() process.supervise{children = {{name = "<b>till</b>", run = process.sleep}}} end,
        fill = function() process.send("<b>till</b>", 1) process.spawn(error, "<i>broken</i>") end}""")
    call(cluster, "shop", "fill")
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/#applications/shop")
    wait_until(lambda: "<i>broken</i>" in page.text(".applications .errors"), 20, "the error")
    assert "supervisor" in page.text(".applications .tree li li")
    assert page.text(".applications .tree li li li").startswith("shop.<b>till</b>")
    assert page.text(".applications .tree li li li").endswith("mailbox 1")
    page.press("Stop shop")
    page.find("dialog button.primary")[0].click()
    wait_until(lambda: "stopped" in page.text("table.applications"), 20, "the stop")
    assert page.complaints() == []
