"""The console's page of content."""

import requests

from cluster import command, wait_until


def run(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data)
    assert done.returncode == 0, done
    return done.stdout.strip()


def shows(page, selector, texts):
    wait_until(lambda: page.texts(selector) == texts, 20, f"{texts} in {selector}")


def fill(page, action, **fields):
    for name, text in fields.items():
        page.find("#" + name.replace("_", "-"))[0].send_keys(text)
    page.click(".content form button", action)


def test_a_path_is_published_with_its_versions_and_text_stays_text(page, cluster, tmp_path):
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/#content")
    shows(page, ".names td", ["There are no names."])
    run(cluster, "fs", "mkdir", "/<i>site")
    messages = []
    for text in ("first", "<b>second</b>"):
        (tmp_path / "index.html").write_text(text)
        run(cluster, "fs", "put", "-f", tmp_path / "index.html", "/<i>site/")
        fill(page, "Publish", commit_path="/<i>site", commit_message=text)
        messages.insert(0, text)
        shows(page, ".versions td[data-label=message]", messages)
    shows(page, ".pins td[data-label=name]", ["/<i>site"])
    links = page.attributes(".versions a", "href") + page.attributes(".names td[data-label=name] a", "href")
    assert [requests.get(link, timeout=20).text for link in links] == [*messages, messages[0]]
    assert all(f":{cluster.nodes[1]['ipfs_gateway']}/" in link for link in links)

    cid = run(cluster, "ipfs", "add", "-Q", tmp_path / "index.html")
    wait_until(lambda: page.find(f"button[aria-label='Unpin {cid}']"), 20, "the pin without a name")
    fill(page, "Pin", pin_cid=cid, pin_name="page")
    page.press("Unpin page")
    page.click("dialog button", "Unpin")
    shows(page, ".pins td[data-label=name]", ["/<i>site"])
    assert page.complaints() == []
