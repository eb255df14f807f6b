"""The console's page of swarms."""

from cluster import wait_until
from torrents import put


def test_a_path_is_seeded_shown_and_stopped(page, cluster):
    put(cluster, "/<b>image", bytes(600_000))
    page.open(cluster.nodes[0]["address"], cluster.nodes[0]["http"], "/#swarms")
    wait_until(lambda: "no torrents" in page.text(".torrents"), 20, "the empty list")
    page.find("#seed-path")[0].send_keys("/<b>image\n")
    wait_until(lambda: page.texts(".torrents td")[:3] == ["<b>image", "seeding", "586 KiB"], 30, "the torrent")
    wait_until(lambda: len(page.find(".piece-map rect")) == 3, 20, "the map of its pieces")
    assert page.find("#magnet")[0].get_attribute("value").startswith("magnet:?xt=urn:btih:")
    wait_until(lambda: "No peer" in page.text(".swarm-peers"), 30, "the nodes, which all seed, to leave one another")
    page.press("Stop <b>image")
    page.click("dialog button", "Stop")
    wait_until(lambda: "no torrents" in page.text(".torrents"), 20, "it to be gone")
    assert page.complaints() == []
