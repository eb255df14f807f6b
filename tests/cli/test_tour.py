"""docs/start/tour.md, as typed, in a folder that has only the program and examples/. The tests run in order."""

import os
import re
import select
import signal

import pytest

from cluster import ROOT
from typed_pages import check, checkout, start, steps_of_blocks

pytestmark = pytest.mark.long(seconds=10, lock="standard_ports")

TOUR = (ROOT / "docs/start/tour.md").read_text()


def steps_of_table(foreground):
    rows = re.findall(r"^\| (.*) \| `(.*)` \|$", TOUR, re.M)
    return [typed for purpose, typed in rows if ("foreground" in purpose) == foreground]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    with checkout(tmp_path_factory.mktemp("tour")) as made:
        yield made


def test_the_commands_print_what_the_tour_shows(folder):
    steps = steps_of_blocks(TOUR)
    assert len(steps) >= 15
    for typed, shown in steps:
        check(folder, typed, shown)


def test_the_readme_shows_steps_of_the_tour():
    """Its SQL is run by tests/streams/test_one_computer.py."""
    page = (ROOT / "README.md").read_text().split("The first build takes")[1]
    steps = steps_of_blocks(re.sub(r"^```sql\n.*?^```", "", page, flags=re.M | re.S))
    assert steps and all(step in steps_of_blocks(TOUR) for step in steps)


def test_top_shows_the_nodes(folder):
    """Without a terminal it prints one picture and ends."""
    (typed,) = [each for each in steps_of_table(foreground=True) if "mount" not in each]
    with start(folder, typed) as top:
        assert "of 3 nodes up" in top.communicate(timeout=60)[0]


def test_the_mounted_folder_has_the_file_until_ctrl_c(folder):
    if os.geteuid() != 0 or not os.path.exists("/dev/fuse"):
        pytest.skip("it needs root and /dev/fuse")
    (typed,) = [each for each in steps_of_table(foreground=True) if "mount" in each]
    with start(folder, typed) as mount:
        try:
            assert select.select([mount.stdout], [], [], 60)[0] and "Ctrl-C" in mount.stdout.readline()
            assert (folder / "files/orders.csv").read_bytes() == (folder / "examples/orders.csv").read_bytes()
        finally:
            os.killpg(mount.pid, signal.SIGINT)
    assert not os.path.ismount(folder / "files")


def test_the_commands_of_the_table_succeed(folder):
    for typed in steps_of_table(foreground=False):
        # The simulator has a suite of its own, and needs nothing of the tour.
        check(folder, typed + " --help" if typed.startswith("./asterism sim ") else typed)
    orders = (folder / "examples/orders.csv").read_text().splitlines()[1:]
    assert len((folder / "orders.jsonl").read_text().splitlines()) == len(orders) + 1
