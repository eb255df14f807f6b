"""With authentication on, clients log in by each mechanism that they have, and may do what their role may."""

import base64
import json
import urllib.error
import urllib.request

import confluent_kafka
import confluent_kafka.admin
import kafka
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from kafka_clients import bootstrap

PASSWORD = "a long password"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("login")
    (folder / "password").write_text(PASSWORD + "\n")
    with Cluster(folder / "data", authentication=True, admin_password_file=folder / "password", num_partitions=2) as running:
        running.password_file = folder / "password"
        user(running, "add", "ada", "--password-file", running.password_file)
        yield running


def user(cluster, *arguments):
    done = command("user", *arguments, "--data", cluster.data, "--login-file", cluster.password_file)
    assert done.returncode == 0, done.stderr


def settings(cluster, mechanism="SCRAM-SHA-256", name="ada", password=PASSWORD):
    return {"bootstrap.servers": bootstrap(cluster), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism,
            "sasl.username": name, "sasl.password": password, "log_level": 0}


def produce(cluster, topic, **login):
    """The error, or none."""
    producer, errors = confluent_kafka.Producer({**settings(cluster, **login), "message.timeout.ms": 10_000}), []
    producer.produce(topic, b"x", on_delivery=lambda error, _: errors.append(error and error.name()))
    assert producer.flush(20) == 0
    return errors[0]


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_mechanisms(cluster, mechanism):
    assert produce(cluster, "by-admin", mechanism=mechanism, name="admin") is None
    refused = []
    producer = confluent_kafka.Producer({
        **settings(cluster, mechanism, "admin", "wrong"), "error_cb": lambda error: refused.append(error.name())})

    def is_refused():
        producer.poll(0.1)
        return "_AUTHENTICATION" in refused
    wait_until(is_refused, 20, "the wrong password to be refused")


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_kafka_python(cluster, mechanism):
    login = {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": mechanism, "sasl_plain_username": "admin",
             "sasl_plain_password": PASSWORD}
    producer = kafka.KafkaProducer(bootstrap_servers=bootstrap(cluster), **login)
    assert producer.send("by-python", b"x").get(20).offset >= 0
    producer.close()


def test_rights(cluster):
    assert produce(cluster, "orders", name="admin") is None
    assert produce(cluster, "orders") == "TOPIC_AUTHORIZATION_FAILED"
    admin = confluent_kafka.admin.AdminClient(settings(cluster))
    assert "orders" not in admin.list_topics(timeout=20).topics
    user(cluster, "grant", "ada", "modify", "--on", "topic orders")
    assert produce(cluster, "orders") is None
    assert "orders" in admin.list_topics(timeout=20).topics
    user(cluster, "grant", "ada", "select", "--on", "group g")
    consumer = confluent_kafka.Consumer({**settings(cluster), "group.id": "g", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    message = consumer.poll(20)
    assert message.error().name() == "TOPIC_AUTHORIZATION_FAILED"
    user(cluster, "grant", "ada", "select", "--on", "topic orders")
    got = []
    while not got:
        message = consumer.poll(20)
        assert message is not None
        got += [] if message.error() else [message.value()]
    assert got == [b"x"]
    consumer.close()
    # Whoever makes a topic may do everything with it.
    with pytest.raises(confluent_kafka.KafkaException, match="TOPIC_AUTHORIZATION_FAILED"):
        admin.create_topics([confluent_kafka.admin.NewTopic("hers", 1)])["hers"].result(20)
    user(cluster, "grant", "ada", "create", "--on", "all topics")
    admin.create_topics([confluent_kafka.admin.NewTopic("hers", 1)])["hers"].result(20)
    assert produce(cluster, "hers") is None


def test_transactions_and_groups_need_their_own_permissions(cluster):
    assert produce(cluster, "ledger", name="admin") is None
    user(cluster, "grant", "ada", "select", "modify", "--on", "topic ledger")

    def copy(group):
        """The error, or none."""
        consumer = confluent_kafka.Consumer({**settings(cluster), "group.id": group})
        producer = confluent_kafka.Producer({**settings(cluster), "transactional.id": "billing-1"})
        try:
            producer.init_transactions(20)
            producer.begin_transaction()
            producer.produce("ledger", b"x")
            producer.send_offsets_to_transaction([confluent_kafka.TopicPartition("ledger", 0, 1)],
                                                 consumer.consumer_group_metadata(), 20)
            producer.commit_transaction(20)
        except confluent_kafka.KafkaException as refused:
            return refused.args[0].name()
        finally:
            consumer.close()

    user(cluster, "grant", "ada", "select", "--on", "group billing")
    assert copy("billing") == "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
    user(cluster, "grant", "ada", "modify", "--on", "transactional id billing-*")
    wait_until(lambda: copy("billing") is None, 20, "the permission")
    assert copy("other") == "GROUP_AUTHORIZATION_FAILED"


def test_rights_end_with_their_topic(cluster):
    assert produce(cluster, "renewed", name="admin") is None
    user(cluster, "grant", "ada", "modify", "--on", "topic renewed")
    assert produce(cluster, "renewed") is None
    node = cluster.nodes[0]
    login = base64.b64encode(f"admin:{PASSWORD}".encode()).decode()
    urllib.request.urlopen(urllib.request.Request(
        f"http://{node['address']}:{node['http']}/log/delete", json.dumps({"name": "renewed"}).encode(),
        {"Content-Type": "application/json", "Authorization": f"Basic {login}"}), timeout=30)
    assert produce(cluster, "renewed", name="admin") is None
    assert produce(cluster, "renewed") == "TOPIC_AUTHORIZATION_FAILED"


def console(cluster, name, path, body=None):
    """The status and the JSON of the answer."""
    node, login = cluster.nodes[0], base64.b64encode(f"{name}:{PASSWORD}".encode()).decode()
    request = urllib.request.Request(f"http://{node['address']}:{node['http']}{path}", body and json.dumps(body).encode(),
                                     {"Content-Type": "application/json", "Authorization": f"Basic {login}"})
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as refused:
        return refused.code, None


def test_the_console_shows_what_a_user_may_see(cluster):
    topic = {"name": "secret"}
    assert produce(cluster, "secret", name="admin") is None
    wait_until(lambda: console(cluster, "admin", "/log/topic", topic)[0] == 200, 20, "the topic")

    def allowed():
        return ["secret" in [each["name"] for each in console(cluster, "ada", "/log")[1]["topics"]],
                console(cluster, "ada", "/log/topic", topic)[0], console(cluster, "ada", "/log/records", topic)[0]]
    assert console(cluster, "nobody", "/log/records", topic)[0] == 401
    assert allowed() == [False, 403, 403]
    user(cluster, "grant", "ada", "describe", "--on", "topic secret")
    wait_until(lambda: allowed() == [True, 200, 403], 20, "the topic without its records")
    user(cluster, "grant", "ada", "select", "--on", "topic secret")
    wait_until(lambda: allowed() == [True, 200, 200], 20, "its records")
    pages = [console(cluster, "ada", "/log/records", {**topic, "partition": i})[1] for i in range(2)]
    assert [record["value"]["text"] for page in pages for record in page["records"]] == ["x"]
    for wrong in ({"partition": 2}, {"offset": -1}, {"time": "noon"}, {"offset": 0, "time": 0}):
        assert console(cluster, "ada", "/log/records", {**topic, **wrong})[0] == 409


def test_a_topic_made_at_first_use_has_num_partitions(cluster):
    producer = confluent_kafka.Producer(settings(cluster, name="admin"))
    assert len(producer.list_topics("first-use", 20).topics["first-use"].partitions) == 2
    assert "num_partitions = 2" in (cluster.data / "n1" / "node.toml").read_text()


def test_commands_log_in(cluster):
    refused = command("topic", "list", "--data", cluster.data)
    assert refused.returncode == 1 and "wants a login: give --user NAME" in refused.stderr
    found = command("topic", "list", "--data", cluster.data, "--user", "admin", "--password-file",
                    cluster.password_file)
    assert found.returncode == 0 and "by-admin" in found.stdout, found.stderr


def test_commands_with_tls_reach_the_partitions_of_all_nodes(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET, tls=True) as secured:
        assert command("topic", "create", "spread", "--partitions", 3, "--data", secured.data).returncode == 0
        consumed = command("consume", "spread", "--from", "start", "--data", secured.data)
        assert consumed.returncode == 0, consumed.stderr
