"""docs/learn/course.md, as typed."""

import re

import pytest

from cluster import ROOT, command
from typed_pages import check, checkout, steps_of_blocks

pytestmark = pytest.mark.long(seconds=40, lock="standard_ports")

COURSE = (ROOT / "docs/learn/course.md").read_text()


def test_the_commands_print_what_the_course_shows(tmp_path):
    with checkout(tmp_path):
        for typed, shown in steps_of_blocks(COURSE):
            check(tmp_path, typed, shown)


def test_the_course_has_every_story():
    stories = {line.split()[0] for line in command("sim", "--story", "list").stdout.splitlines()}
    assert set(re.findall(r"--story (\S+)", COURSE)) == stories
