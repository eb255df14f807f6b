import contextlib
import os
import pathlib
import subprocess

import pytest

import namespaces
from cluster import ROOT
from debian_machine import DebianMachine
from machines import machines

BUILD = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build/release")).resolve()


@pytest.fixture(scope="session", autouse=True)
def needs_namespaces():
    if reason := namespaces.why_not():
        pytest.skip(reason)


@pytest.fixture(scope="session")
def package(tmp_path_factory):
    """As `ninja deb` builds it, but into a folder of its own; or the one that ASTERISM_PACKAGE names."""
    if "ASTERISM_PACKAGE" in os.environ:
        return pathlib.Path(os.environ["ASTERISM_PACKAGE"]).resolve()
    folder = tmp_path_factory.mktemp("package")
    subprocess.run(["cpack", "-G", "DEB", "--config", BUILD / "CPackConfig.cmake", "-B", folder], cwd=BUILD, check=True)
    made, = folder.glob("asterism_*.deb")
    return made


@pytest.fixture
def debian_machines(tmp_path):
    """Gives a laptop, then so many machines. Pytest shows their journals if the test fails."""
    if "overlay" not in pathlib.Path("/proc/filesystems").read_text():
        pytest.skip("overlays cannot be mounted here")
    made = []
    with contextlib.ExitStack() as stack:
        def make(count):
            made.extend(stack.enter_context(machines(tmp_path, count, DebianMachine)))
            return made
        yield make
        for machine in made:
            print(f"--- {machine.name}\n{machine.journal()}")
