"""A role's requests_per_second holds on each port that has logins. test_authentication.py has CQL."""

import time

import confluent_kafka
import psycopg
import pytest
import requests
from cassandra.auth import PlainTextAuthProvider

from cluster import Cluster, wait_until
from cql import connect
from ethereum import WebSocket
from hdfs_connection import HdfsConnection
from kafka_clients import bootstrap
from zookeeper import kazoo

PASSWORD = "lovelace-1815"
RATE = 10
COUNT = 3 * RATE
CALLS = {"ethereum": "eth_chainId", "bitcoin": "getblockcount"}


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    """`eager` and `talker` have the limit, `admin` has none, and `slow` may make one request a second."""
    folder = tmp_path_factory.mktemp("request_rates")
    (folder / "password").write_text(PASSWORD + "\n")
    with Cluster(folder / "data", 1, authentication=True, admin_password_file=folder / "password") as running:
        driver = connect(running, auth_provider=PlainTextAuthProvider("admin", PASSWORD))
        session = driver.connect()
        for name, rate in (("eager", RATE), ("talker", RATE), ("slow", 1)):
            session.execute(f"CREATE ROLE {name} WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = '{PASSWORD}' "
                            f"AND OPTIONS = {{'requests_per_second': {rate}}}")
        driver.shutdown()
        yield running


def send(cluster, name, port, path, body=None, method=None, **options):
    node = cluster.nodes[0]
    url = f"http://{node['address']}:{node[port]}{path}"
    method = method or ("GET" if body is None else "POST")
    return requests.request(method, url, json=body, auth=(name, PASSWORD), timeout=30, **options)


def call_of(chain):
    return {"jsonrpc": "2.0", "id": 1, "method": CALLS[chain], "params": []}


def assert_within_rate(served, begun):
    """The requests of one second may come at once."""
    assert served <= RATE * (1 + time.monotonic() - begun)


@pytest.mark.parametrize("port, path, body", [
    ("http", "/status", None), ("http", "/jobs/list", {}), ("http", "/applications", None),
    ("amqp_http", "/api/vhosts", None), ("webhdfs", "/webhdfs/v1/?op=GETFILESTATUS", None),
    ("ethereum", "/", call_of("ethereum")), ("bitcoin", "/", call_of("bitcoin"))])
def test_http_answers_429(guarded, port, path, body):
    def status(name):
        return send(guarded, name, port, path, body).status_code

    assert {status("admin") for _ in range(COUNT)} == {200}
    wait_until(lambda: status("slow") == 200, 30, "an admitted request")
    assert {status("slow") for _ in range(COUNT)} - {200} == {429}


def test_each_statement_of_an_sql_message_counts(guarded):
    node = guarded.nodes[0]
    with psycopg.connect(host=node["address"], port=node["sql"], user="talker", password=PASSWORD, autocommit=True) as sql:
        begun = time.monotonic()
        sql.execute("SELECT 1;" * COUNT)
        assert_within_rate(COUNT, begun)


@pytest.mark.parametrize("chain, code", [("ethereum", -32005), ("bitcoin", -1)])
def test_each_call_of_a_batch_counts(guarded, chain, code):
    assert not any(each.get("error") for each in send(guarded, "admin", chain, "/", [call_of(chain)] * 100).json())
    begun = time.monotonic()
    errors = [each.get("error") for each in send(guarded, "eager", chain, "/", [call_of(chain)] * 100).json()]
    assert_within_rate(errors.count(None), begun)
    assert errors[:RATE] == [None] * RATE and {each["code"] for each in errors if each} == {code}


def test_messages_of_a_websocket_are_delayed(guarded):
    with WebSocket(guarded, login=f"talker:{PASSWORD}") as socket:
        begun = time.monotonic()
        assert all("result" in socket.call("eth_chainId") for _ in range(COUNT))
        assert_within_rate(COUNT, begun)


def test_the_request_after_a_redirect_of_webhdfs_is_not_refused(guarded):
    def created():
        answer = send(guarded, "slow", "webhdfs", "/webhdfs/v1/slow?op=CREATE", method="PUT", data=b"text")
        return answer.status_code == 201

    wait_until(created, 30, "a file of a role with one request a second")


def test_calls_of_hdfs_are_delayed(guarded):
    token = send(guarded, "eager", "webhdfs", "/webhdfs/v1/?op=GETDELEGATIONTOKEN").json()["Token"]["urlString"]
    connection = HdfsConnection(guarded.nodes[0]["address"], guarded.nodes[0]["hdfs"], token)
    begun = time.monotonic()
    for _ in range(COUNT):
        assert connection.call("getFileInfo", (1, "/"))
    assert_within_rate(COUNT, begun)


def test_kafka_delays_and_tells_so(guarded):
    errors, throttles = [], []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": bootstrap(guarded), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
        "sasl.username": "eager", "sasl.password": PASSWORD, "batch.num.messages": 1, "throttle_cb": throttles.append})
    producer.produce("rates", b"creates the topic")
    assert producer.flush(30) == 0
    begun = time.monotonic()
    for _ in range(COUNT):
        producer.produce("rates", b"x", on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(30) == 0
    assert_within_rate(COUNT, begun)
    assert errors == [None] * COUNT and any(each.throttle_time > 0 for each in throttles)


def test_a_session_of_zookeeper_outlasts_its_delayed_requests(guarded):
    with kazoo(guarded, timeout=4, auth_data=[("digest", f"eager:{PASSWORD}")]) as client:
        client.create("/held", ephemeral=True)
        changes = []
        client.add_listener(changes.append)
        begun = time.monotonic()
        # They take longer than the session's timeout, and the client's pings wait behind them.
        pending = [client.exists_async("/held") if i % 5 else client.set_async("/held", b"x") for i in range(7 * RATE)]
        assert all(each.get(timeout=30) for each in pending)
        assert_within_rate(len(pending), begun)
        assert client.exists("/held").ephemeralOwner == client.client_id[0] and changes == []
