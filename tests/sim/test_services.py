"""Every service keeps its promises in a few simulated runs with faults. test_sim.py has many more."""

import re
import subprocess

import pytest

from test_sim import ASTERISM, sim

pytestmark = pytest.mark.quick(seconds=30)

SEEDS = 2
HELP = subprocess.run([ASTERISM, "sim", "--help"], capture_output=True, text=True, check=True).stdout
SERVICES = re.search(r"--service \{(.*?)\}", HELP)[1].split(",")


@pytest.mark.parametrize("service", SERVICES)
def test_a_service_keeps_its_promises_beside_tables(service):
    chosen = ["--service", service] if service else []  # a build may have tables alone
    code, results = sim(*chosen, "--seed", 1 + SEEDS * SERVICES.index(service), "--seeds", SEEDS, "--jobs", 2)
    assert [result for result in results if not result["ok"]] == []
    assert code == 0 and len(results) == SEEDS
    assert all(result["ops"] > 0 and result["faults"] > 0 for result in results), results
