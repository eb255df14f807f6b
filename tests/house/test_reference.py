"""The generated pages of docs/reference say what the program does."""

import re
import shutil
import subprocess
import urllib.request

import pytest

from cluster import ASTERISM, ROOT

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("all")]

REFERENCE = ROOT / "docs/reference"


def generate(*options):
    return subprocess.run([ROOT / "cmake/reference", "--program", ASTERISM, *options], stdout=subprocess.PIPE, text=True)


def test_no_page_is_stale():
    checked = generate("--check")
    assert checked.returncode == 0, checked.stdout


def test_stale_pages_are_named_and_renewed(tmp_path):
    folder = shutil.copytree(REFERENCE, tmp_path / "reference")
    (folder / "ports.md").write_text((folder / "ports.md").read_text().replace("9092", "9093"))
    (folder / "commands/up.md").rename(folder / "commands/gone.md")
    checked = generate("--check", "--folder", folder)
    assert checked.returncode == 1 and "run cmake/reference" in checked.stdout
    assert {"gone", "up", "ports"} <= set(re.findall(r"(\w+)\.md is stale", checked.stdout))

    assert generate("--folder", folder).returncode == 0
    assert generate("--check", "--folder", folder).returncode == 0
    assert (folder / "limits.md").exists(), "a page that is written by hand stays"


def test_the_page_has_exactly_the_settings_that_a_node_reads():
    parser = (ROOT / "src/front/config/node_config.cc").read_text()
    read = set(re.findall(r'\bin\.(?!table)\w+\("(\w+)"', parser))
    general = (REFERENCE / "settings.md").read_text().split("## Settings of services")[0]
    assert set(re.findall(r"^\| `(\w+)`", general, re.M)) == read


def test_the_page_has_every_metric_that_a_node_serves(cluster):
    listed = re.findall(r"^\| `(\w+)` \| (\w+) \|", (REFERENCE / "metrics.md").read_text(), re.M)
    pattern = "|".join(f"{name.replace('NAME', '[a-z]+')} {kind}" for name, kind in listed)
    node = cluster.nodes[0]
    with urllib.request.urlopen(f"http://{node['address']}:{node['http']}/metrics", timeout=30) as answer:
        served = re.findall(r"^# TYPE (.*)", answer.read().decode(), re.M)
    assert len(served) > 100
    assert [each for each in served if not re.fullmatch(pattern, each)] == []
