"""cmake/site builds the manual with Debian's mkdocs."""

import html.parser
import json
import re
import subprocess
import urllib.parse

import pytest

from cluster import ROOT

pytestmark = pytest.mark.extra(seconds=10)


class Page(html.parser.HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.ids, self.links, self.loaded = set(), set(), set()
        self.feed(path.read_text())

    def handle_starttag(self, tag, attributes):
        values = dict(attributes)
        self.ids.add(values.get("id"))
        if address := values.get("href") or values.get("src"):
            (self.links if tag == "a" else self.loaded).add(address)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    subprocess.run([ROOT / "cmake/site", folder], check=True)
    return folder


@pytest.fixture(scope="module")
def pages(site):
    # The page for wrong addresses has absolute links.
    return {path: Page(path) for path in site.rglob("*.html") if path.name != "404.html"}


def test_the_search_knows_every_page_of_the_manual(site):
    indexed = {entry["location"] for entry in json.loads((site / "search/search_index.json").read_text())["docs"]}
    written = {str(path.relative_to(ROOT).with_suffix(".html")).replace("README", "index") for path in ROOT.glob("docs/**/*.md")}
    assert len(written) > 100 and written - indexed == set()


def test_no_link_is_dead(pages):
    dead = []
    for path, page in pages.items():
        for link in page.links | page.loaded:
            address = urllib.parse.urlsplit(link)
            if address.scheme:
                continue
            target = (path.parent / address.path).resolve() if address.path else path
            if target.is_dir():
                target /= "index.html"
            if not target.exists() or (address.fragment and address.fragment not in pages[target].ids):
                dead.append(f"{path}: {link}")
    assert dead == []


def test_nothing_is_loaded_from_another_host(site, pages):
    assert {address for page in pages.values() for address in page.loaded if urllib.parse.urlsplit(address).netloc} == set()
    assert [path for path in site.rglob("*.css") if re.search(r"""(url\(|@import )["']?(https?:)?//""", path.read_text())] == []
