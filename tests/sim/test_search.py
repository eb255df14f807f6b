"""The tests of test_sim.py with 3,000 other seeds, among which each planted bug must be found anew."""

import os
import pathlib
import subprocess
import sys

import pytest

pytestmark = pytest.mark.extra(seconds=7200)


def test_other_seeds():
    subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider",
                    pathlib.Path(__file__).with_name("test_sim.py")],
                   env={**os.environ, "SIM_FIRST_SEED": "100001", "SIM_SEEDS": "3000"}, check=True)
