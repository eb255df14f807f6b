"""The suites that lib/suites.py reads from a file's marks are those that pytest runs, and each test is in one of them."""

import pathlib
import re
import subprocess
import sys

import pytest

import suites

pytestmark = pytest.mark.quick(seconds=10)

PLANTED = """import pytest
pytestmark = [pytest.mark.quick(seconds=5), pytest.mark.needs("log")]
def test_a(): pass
@pytest.mark.long(seconds=20)
def test_b(): pass
@pytest.mark.parametrize("n", [1, pytest.param(2, marks=pytest.mark.long), pytest.param(3, marks=pytest.mark.extra)])
def test_c(n): pass
@pytest.mark.quick(seconds=7, alone=True)
def test_d(): pass
"""


def plant(tmp_path, source):
    (tmp_path / "conftest.py").symlink_to(pathlib.Path(__file__).parents[1] / "conftest.py")
    (tmp_path / "log").mkdir()
    (tmp_path / "log/test_x.py").write_text(source)
    return tmp_path / "log/test_x.py"


def collect(path, name):
    return subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--collect-only", path,
                           f"--suite={name}"], cwd=path.parents[1], env={}, capture_output=True, text=True)


def test_a_file_has_a_suite_for_each_tier_and_for_what_runs_alone(tmp_path):
    path = plant(tmp_path, PLANTED)
    assert {suite.name: (suite.seconds, suite.runs_alone, re.findall("::test_(.*)", collect(path, suite.name).stdout))
            for suite in suites.suites_of(path)} == {
        "log.x": (5, False, ["a", "c[1]"]), "log.x.long": (30, False, ["b", "c[2]"]),
        "log.x.extra": (10, True, ["c[3]"]), "log.x.alone": (7, True, ["d"])}


def test_a_file_without_marks_is_long(tmp_path):
    assert [(suite.name, suite.tier) for suite in suites.suites_of(plant(tmp_path, "def test(): pass"))] == [("log.x", "long")]


def test_a_mark_that_ctest_cannot_see_fails_the_suite(tmp_path):
    collected = collect(plant(tmp_path, "from pytest import mark\n@mark.extra\ndef test(): pass"), "log.x")
    assert collected.returncode != 0 and "log.x.extra" in collected.stderr
