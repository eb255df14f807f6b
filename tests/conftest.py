import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "lib"))

import suites

# The only reasons for which a test may be skipped. Any other skip is a failure.
ALLOWED_SKIPS = [
    # Whoever runs the tests need not be root, and a container may forbid namespaces, mounts and cgroups.
    r"needs? root|ip netns add fails here|no mount namespace|cannot be (made|entered|mounted) here",
    # A release's archive has no commits.
    r"this is no git checkout",
    # Foundry publishes no program for every processor.
    r"there is no anvil for this machine",
    # Opt-in tests need programs that the packages of the tests do not bring, and a variable names most of them.
    r"ASTERISM_[A-Z_]+ (names no|is not set)|spark-submit is not on the PATH|there is no (systemd-analyze|lintian)",
    r"Elixir runs on Debian's Erlang",
]
HAS_FAILED = pytest.StashKey[bool]()


def forbid_skip(report):
    if not report.skipped or hasattr(report, "wasxfail"):
        return
    reason = report.longrepr[2]
    if not any(re.search(allowed, reason) for allowed in ALLOWED_SKIPS):
        report.outcome = "failed"
        report.longrepr = f"{reason}\nThis is not among the ALLOWED_SKIPS of tests/conftest.py."


def remove_folder_of_passed(item, report):
    """At once, so that its data is neither written back nor deleted in one burst while other tests wait for the disk."""
    item.stash[HAS_FAILED] = item.stash.get(HAS_FAILED, False) or report.failed
    if report.when == "teardown" and not item.stash[HAS_FAILED] and "tmp_path" in item.funcargs:
        shutil.rmtree(item.funcargs["tmp_path"], ignore_errors=True)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    forbid_skip(report)
    remove_folder_of_passed(item, report)


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report():
    forbid_skip((yield).get_result())


def pytest_addoption(parser):
    parser.addoption("--suite", help="run only the tests of this suite, as ctest does")


def pytest_configure(config):
    for description in suites.MARKS.values():
        config.addinivalue_line("markers", description)


def closest_tier_mark(node):
    return next((suites.Mark(mark.name, **mark.kwargs) for mark in node.iter_markers() if mark.name in suites.TIERS),
                suites.Mark())


def suite_of(item):
    return suites.suite_name(item.path, closest_tier_mark(item.getparent(pytest.Module)), closest_tier_mark(item))


def of_other_suites(items, name):
    """Fails if a test belongs to a suite that ctest does not have, since that test would never run."""
    declared = {suite.name for path in {item.path for item in items} for suite in suites.suites_of(path)}
    if unknown := {suite_of(item) for item in items} - declared:
        raise pytest.UsageError(f"the marks of {', '.join(unknown)} are not written as pytest.mark.TIER in the tests' file")
    return [item for item in items if suite_of(item) != name]


def pytest_collection_modifyitems(config, items):
    lacking, suite = os.environ.get("ASTERISM_LACKING", ""), config.getoption("suite")
    left_out = of_other_suites(items, suite) if suite else []
    left_out += [item for item in items if item not in left_out and
                 any(suites.lacks(mark.args, lacking) for mark in item.iter_markers("needs"))]
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, request):
    """Three nodes that the tests of one file share. Where one of these fails, the ends of the logs are shown."""
    from cluster import Cluster

    before = request.session.testsfailed
    running = Cluster(tmp_path_factory.mktemp("cluster") / "data")
    with running:
        yield running
    if request.session.testsfailed > before:
        print(running.log_tails())


@pytest.fixture
def small_disk(tmp_path):
    from cluster import SMALL_DISK_MB
    folder = tmp_path / "data"
    folder.mkdir()
    if os.geteuid() != 0:
        pytest.skip("mounting a small file system needs root")
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SMALL_DISK_MB}m", "tmpfs", folder], capture_output=True,
                             text=True)
    if mounted.returncode:
        pytest.skip("a small file system cannot be mounted here: " + mounted.stderr.strip())
    yield folder
    subprocess.run(["umount", "-l", folder], check=True)
