"""Suites that run side by side share no port. A service whose port is taken is off, and its tests then fail by chance."""

import collections
import pathlib
import re

import pytest

from cluster import OTHER_PORT_OFFSET, PORT_OFFSET, PORT_OFFSETS

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("all")]

# Ports that tests choose themselves, and to which they add their offset.
OF_TESTS = {5000, 6378, 6890, 6891, 6899, 7100, 9043, 9093, 9192, 9193, 16613, 18303, 18332, 18333}
OF_TESTS |= set(range(18500, 18520))  # of second and third cores
OF_TESTS |= {8080, 8082, 8083, 8085, 8087, 8090, 8091}  # of applications


def standard_ports():
    """Each with its transport."""
    table = (pathlib.Path(__file__).parents[2] / "docs/reference/ports.md").read_text().split("## Further cores")[0]
    rows = re.findall(r"^\| (\d+) \|.*\|(.*)\|$", table, re.M)
    return {(int(port), transport) for port, notes in rows for transport in re.findall("TCP|UDP", notes) or ["TCP"]}


def shared_ports(offsets):
    """Among a developer's own cluster, and two clusters for each offset."""
    ports = standard_ports()
    both = [offset + other for offset in offsets for other in (0, OTHER_PORT_OFFSET - PORT_OFFSET)]
    of_suites = ports | {(port, transport) for port in OF_TESTS for transport in ("TCP", "UDP")}
    uses = collections.Counter([*ports, *((port + offset, transport) for port, transport in of_suites for offset in both)])
    return sorted({port for (port, _), count in uses.items() if count > 1})


def test_no_port_is_used_twice():
    assert shared_ports(PORT_OFFSETS) == []


def test_a_port_that_is_used_twice_is_found():
    redis, epmd = 6379, 4369
    assert redis + 11000 in shared_ports([11000, 11000 + redis - epmd])
