"""Mass expiry costs in proportion to its keys, and what was deleted does not slow later scans and listings down."""

import pathlib
import statistics
import time

import pytest

import keys
from cluster import Cluster, wait_until
from neighbour import loop_ns
from zookeeper import RawSession, jute

pytestmark = pytest.mark.long(seconds=130, alone=True, prints=True)

MILLION, AT_ONCE = 1_000_000, 10_000
CREATE, DELETE, GET_CHILDREN, MULTI = 1, 2, 8, 14


@pytest.fixture
def single(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        yield cluster


def for_each(client, count, statement):
    for first in range(0, count, AT_ONCE):
        client.eval(f"for i={first},{first + AT_ONCE - 1} do {statement} end", 0)


def process_s(cluster):
    threads = pathlib.Path(f"/proc/{cluster.nodes[0]['pid']}/task").glob("*/schedstat")
    return sum(int(each.read_text().split()[0]) for each in threads) / 1e9


def expiry_s(folder, count):
    with Cluster(folder, nodes=1) as cluster:
        client = keys.connect(cluster)
        due = int(time.time()) + 3 + count // 25_000
        for_each(client, count, f"redis.call('set', i, 1, 'exat', {due})")
        assert time.time() < due - 1, "the machine is too busy to set the keys in time"
        wait_until(lambda: time.time() >= due - 0.2, 600, "the time of expiry")
        before = process_s(cluster)
        wait_until(lambda: client.dbsize() == 0, 600, "the keys to expire", every=0.1)
        return process_s(cluster) - before


def test_ten_times_the_expiries_cost_at_most_fifteen_times(tmp_path):
    # The machine's speed drifts, so each round measures both counts. Single ratios have ranged from 12 to 15.5.
    def ratio(folder):
        few, many = expiry_s(folder / "few", MILLION // 10), expiry_s(folder / "many", MILLION)
        print(f"\n100,000 expiries: {few:.2f} s; a million: {many:.2f} s")
        return many / few

    ratios = [ratio(tmp_path / "0")]
    if ratios[0] > 15:
        ratios += [ratio(tmp_path / "1"), ratio(tmp_path / "2")]
    assert statistics.median(ratios) <= 15


def cost_us(cluster, read):
    """The median processor time of the event loop for a call."""
    def round_us(calls=20):
        before = loop_ns(cluster.nodes[0]["pid"])
        for _ in range(calls):
            read()
        return (loop_ns(cluster.nodes[0]["pid"]) - before) / calls / 1000
    return statistics.median(round_us() for _ in range(9))


def check_cost_returns(cluster, name, read, create_and_delete):
    expected, before_us = read(), cost_us(cluster, read)
    create_and_delete()
    deleted = time.monotonic()
    wait_until(lambda: cost_us(cluster, read) <= 2 * before_us, 60, f"{name} to cost {2 * before_us:.0f} µs at most", every=2)
    print(f"\n{name}: {before_us:.0f} µs before, {cost_us(cluster, read):.0f} µs after {time.monotonic() - deleted:.0f} s")
    assert read() == expected


def test_a_scan_of_keys_after_a_million_deletions(single):
    client = keys.connect(single)
    client.set("kept", 1)

    def create_and_delete():
        for_each(client, MILLION, "redis.call('set', i, 1)")
        for_each(client, MILLION, "redis.call('del', i)")
    check_cost_returns(single, "SCAN", lambda: list(client.scan_iter()), create_and_delete)


def test_a_listing_of_znodes_after_a_million_deletions(single):
    with RawSession(single, 0) as session:
        def change(operation, paths):
            fields = (0, [jute(31, "world", "anyone")], 0) if operation == CREATE else (-1,)
            multi = b"".join(jute(operation, False, -1, path, *fields) for path in paths) + jute(-1, True, -1)
            code, results = session.call(MULTI, multi)
            assert code == 0 and results.startswith(jute(operation, False, 0))

        def create_and_delete():
            for first in range(0, MILLION, AT_ONCE):
                for operation in CREATE, DELETE:
                    change(operation, [f"/p/{number}" for number in range(first, first + AT_ONCE)])
        change(CREATE, ["/p", "/p/5-kept"])
        check_cost_returns(single, "getChildren", lambda: session.call(GET_CHILDREN, "/p", False), create_and_delete)
