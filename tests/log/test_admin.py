"""What Kafka's administrators use: ACLs, SCRAM credentials, replicas of their choice, and topics that nobody creates by
accident."""

import json
import subprocess
import threading

import confluent_kafka
import confluent_kafka.admin
import kafka
import pytest
from kafka.admin import (ACL, ACLFilter, ACLOperation, ACLPermissionType, ACLResourcePatternType, ResourcePattern,
                         ResourcePatternFilter, ResourceType)

from cluster import ASTERISM, Cluster, command, wait_until
from kafka_admin import WireAdmin, compact
from kafka_clients import bootstrap

pytestmark = pytest.mark.long(seconds=20)

PASSWORD = "a long password"
SHA256, SHA512 = 1, 2
LITERAL, PREFIXED = ACLResourcePatternType.LITERAL, ACLResourcePatternType.PREFIXED
UNKNOWN_PARTITION, CLUSTER_AUTHORIZATION_FAILED, INVALID_ASSIGNMENT, INVALID_REQUEST = 3, 31, 39, 42
PREFERRED_NOT_AVAILABLE, NOT_NEEDED, NO_REASSIGNMENT, NOT_FOUND, UNACCEPTABLE_CREDENTIAL = 80, 84, 85, 91, 93


def guarded_cluster(folder, **options):
    (folder / "password").write_text(PASSWORD + "\n")
    cluster = Cluster(folder / "data", authentication=True, admin_password_file=folder / "password", **options)
    cluster.password_file = folder / "password"
    return cluster


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with guarded_cluster(tmp_path_factory.mktemp("admin"), auto_create_topics="false") as running:
        yield running


def run(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data, "--json", timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def user(cluster, *arguments):
    return json.loads(run(cluster, "user", *arguments, "--login-file", cluster.password_file))


def add_user(cluster, name):
    user(cluster, "add", name, "--password-file", cluster.password_file)


def permissions(cluster, name):
    return {(each["resource"], each["permission"]) for each in user(cluster, "list", name)["permissions"]}


def settings(cluster, name="admin", password=PASSWORD, mechanism="PLAIN"):
    return {"bootstrap.servers": bootstrap(cluster), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism,
            "sasl.username": name, "sasl.password": password, "log_level": 0}


def python_login(cluster, name):
    return {"bootstrap_servers": bootstrap(cluster, 1), "security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "PLAIN",
            "sasl_plain_username": name, "sasl_plain_password": PASSWORD, "api_version": (2, 4, 0)}


def python_admin(cluster, name="admin"):
    return kafka.KafkaAdminClient(**python_login(cluster, name))


def error_of(futures):
    error = next(iter(futures.values())).exception(20)
    return error and error.args[0].name()


def create(cluster, topic, name="admin", assignment=None):
    """The error, or none."""
    admin = confluent_kafka.admin.AdminClient(settings(cluster, name))
    more = {"replica_assignment": assignment} if assignment else {}
    return error_of(admin.create_topics([confluent_kafka.admin.NewTopic(topic, len(assignment or [0]), **more)]))


def acl(principal, operation, kind, name, pattern=LITERAL, host="*", permission=ACLPermissionType.ALLOW):
    return ACL(f"User:{principal}", host, operation, permission, ResourcePattern(kind, name, pattern))


def acls_of(principal):
    everything = ResourcePatternFilter(ResourceType.ANY, None, ACLResourcePatternType.ANY)
    return ACLFilter(f"User:{principal}", None, ACLOperation.ANY, ACLPermissionType.ANY, everything)


def listed(admin, principal):
    return {(each.operation.name, each.resource_pattern.resource_type.name, each.resource_pattern.resource_name,
             each.resource_pattern.pattern_type.name) for each in admin.describe_acls(acls_of(principal))[0]}


def test_acls_and_grants_are_one_thing(cluster):
    add_user(cluster, "ada")
    admin = python_admin(cluster)
    user(cluster, "grant", "ada", "select", "--on", "group a/b")
    user(cluster, "grant", "ada", "modify", "--on", "transactional id app-*")
    user(cluster, "grant", "ada", "describe", "--on", "all groups")
    assert create(cluster, "app-one", "ada") == "TOPIC_AUTHORIZATION_FAILED"
    assert admin.create_acls([acl("ada", ACLOperation.CREATE, ResourceType.TOPIC, "app-", PREFIXED)])["failed"] == []
    assert listed(admin, "ada") == {
        ("READ", "GROUP", "a/b", "LITERAL"), ("WRITE", "TRANSACTIONAL_ID", "app-", "PREFIXED"),
        ("DESCRIBE", "GROUP", "*", "LITERAL"), ("CREATE", "TOPIC", "app-", "PREFIXED")}
    assert permissions(cluster, "ada") == {("<group a/b>", "SELECT"), ("<transactional_id app-*>", "MODIFY"),
                                           ("<all groups>", "DESCRIBE"), ("<topic app-*>", "CREATE")}
    assert create(cluster, "app-one", "ada") is None
    assert create(cluster, "apple", "ada") == "TOPIC_AUTHORIZATION_FAILED"
    admin.delete_acls([acls_of("ada")])
    assert create(cluster, "app-two", "ada") == "TOPIC_AUTHORIZATION_FAILED"
    assert permissions(cluster, "ada") == set()  # creating a topic has given her nothing


def test_acls_that_are_refused(cluster):
    add_user(cluster, "eve")
    reading = ("eve", ACLOperation.READ, ResourceType.TOPIC, "t")
    admin, eve = python_admin(cluster), python_admin(cluster, "eve")
    failed = admin.create_acls([acl(*reading, permission=ACLPermissionType.DENY), acl(*reading, host="127.0.0.1")])["failed"]
    assert [error.errno for _, error in failed] == [INVALID_REQUEST] * 2
    assert [error.errno for _, error in eve.create_acls([acl(*reading)])["failed"]] == [CLUSTER_AUTHORIZATION_FAILED]
    assert eve.delete_acls([acls_of("*")])[0][2].errno == CLUSTER_AUTHORIZATION_FAILED
    with pytest.raises(kafka.errors.ClusterAuthorizationFailedError):
        listed(eve, "eve")
    assert permissions(cluster, "eve") == set()
    admin.create_acls([acl("eve", ACLOperation.ALTER, ResourceType.CLUSTER, "kafka-cluster")])
    assert eve.create_acls([acl(*reading)])["failed"] == []
    assert WireAdmin(cluster, "eve", PASSWORD).set_credential("admin", SHA256, "hers") == CLUSTER_AUTHORIZATION_FAILED


def test_who_deletes_groups(cluster):
    add_user(cluster, "dan")

    def is_allowed(group):
        answer = WireAdmin(cluster, "dan", PASSWORD).ask(42, 2, b"\2" + compact(group))
        return answer.structs(lambda: (answer.text(), answer.number("h")))[0][1] != 30
    assert not is_allowed("a/b")
    user(cluster, "grant", "dan", "drop", "--on", "group a")
    assert [is_allowed("a"), is_allowed("a/b")] == [True, False]
    user(cluster, "grant", "dan", "drop", "--on", "all topics")
    assert is_allowed("a/b")


def logs_in(cluster, name, password, mechanism):
    errors = []
    producer = confluent_kafka.Producer({
        **settings(cluster, name, password, mechanism), "error_cb": lambda error: errors.append(error.name())})

    def outcome():
        try:
            return producer.list_topics(timeout=0.2) and "yes"
        except confluent_kafka.KafkaException:
            producer.poll(0)
            return "no" if "_AUTHENTICATION" in errors else None
    return wait_until(outcome, 20, "the end of a login") == "yes"


def test_scram_credentials(cluster):
    admin = WireAdmin(cluster, "admin", PASSWORD)
    assert admin.credentials("admin") == {SHA256: 65_536, SHA512: 16_384}
    # An ACL may come before its user.
    python_admin(cluster).create_acls([acl("sam", ACLOperation.READ, ResourceType.TOPIC, "t")])
    assert admin.credentials("sam") == NOT_FOUND
    assert admin.set_credential("sam", SHA512, "his", iterations=100) == UNACCEPTABLE_CREDENTIAL
    assert admin.set_credential("sam", SHA512, "his") == 0
    assert admin.credentials("sam") == {SHA512: 4096}
    assert [logs_in(cluster, "sam", "his", each) for each in ("SCRAM-SHA-512", "PLAIN", "SCRAM-SHA-256")] == [True, True, False]
    sam = WireAdmin(cluster, "sam", "his")
    assert [sam.credentials("sam"), sam.set_credential("new", SHA256, "x")] == [CLUSTER_AUTHORIZATION_FAILED] * 2
    assert sam.delete_credential("sam", SHA512) == INVALID_REQUEST
    user(cluster, "passwd", "sam", "--password-file", cluster.password_file)
    assert [logs_in(cluster, "sam", each, "SCRAM-SHA-512") for each in (PASSWORD, "his")] == [True, False]
    assert [admin.delete_credential("sam", each) for each in (SHA256, SHA256, SHA512)] == [0, NOT_FOUND, 0]
    assert not logs_in(cluster, "sam", PASSWORD, "PLAIN")


def test_topics_are_not_created_by_their_use(cluster):
    producer = confluent_kafka.Producer(settings(cluster))
    assert producer.list_topics("unknown", 20).topics["unknown"].error.name() == "UNKNOWN_TOPIC_OR_PART"
    done = subprocess.run([ASTERISM, "produce", "unknown", "--data", cluster.data, "--user", "admin", "--password-file",
                           cluster.password_file], input="x\n", capture_output=True, text=True, timeout=60)
    assert done.returncode != 0 and "there is no topic unknown" in done.stderr
    admin = confluent_kafka.admin.AdminClient(settings(cluster))
    [configs] = admin.describe_configs([confluent_kafka.admin.ConfigResource("broker", "2")]).values()
    assert configs.result(20)["auto.create.topics.enable"].value == "false"


def test_delegation_tokens_are_refused(cluster):
    admin = WireAdmin(cluster, "admin", PASSWORD)
    # The error stands first in this response, where others have their throttle time.
    assert admin.ask(41, 2, b"\0", skip=0).number("h") == 61


def test_everyone_has_no_grant_at_first_and_backups_have_later_ones(cluster, tmp_path):
    assert permissions(cluster, "*") == set() and listed(python_admin(cluster), "*") == set()
    user(cluster, "grant", "*", "select", "--on", "group open-*")
    assert WireAdmin(cluster, "admin", PASSWORD).set_credential("kim", SHA512, "hers") == 0
    run(cluster, "backup", tmp_path / "backup")
    user(cluster, "remove", "kim")
    user(cluster, "grant", "*", "select", "--on", "all groups")
    run(cluster, "restore", tmp_path / "backup", "--service", "users", "--replace")
    assert permissions(cluster, "*") == {("<group open-*>", "SELECT")}
    assert logs_in(cluster, "kim", "hers", "SCRAM-SHA-512")


def placement(cluster, topic):
    found = confluent_kafka.Producer(settings(cluster)).list_topics(topic, 20).topics[topic].partitions
    return [found[index].replicas for index in sorted(found)]


def test_assignments_that_are_refused(cluster):
    for wrong in ([[1, 9]], [[1, 1]], [[1, 2], [3]]):
        assert create(cluster, "wrong", assignment=wrong) == "INVALID_REPLICA_ASSIGNMENT"
    assert create(cluster, "placed", assignment=[[3, 1]]) is None
    client = confluent_kafka.admin.AdminClient(settings(cluster))
    assert [error_of(client.create_partitions([confluent_kafka.admin.NewPartitions("placed", 2, replica_assignment=each)]))
            for each in ([[2]], [[2, 3]])] == ["INVALID_REPLICA_ASSIGNMENT", None]
    assert placement(cluster, "placed") == [[3, 1], [2, 3]]
    admin = WireAdmin(cluster, "admin", PASSWORD)
    assert admin.reassign("placed", {0: [], 1: None, 2: [1]}) == [INVALID_ASSIGNMENT, NO_REASSIGNMENT, UNKNOWN_PARTITION]
    assert admin.elect("placed", 0, unclean=True) == INVALID_REQUEST
    add_user(cluster, "pat")
    pat = WireAdmin(cluster, "pat", PASSWORD)
    assert [pat.reassign("placed", {0: [1]}), pat.elect("placed", 0)] == [CLUSTER_AUTHORIZATION_FAILED] * 2


class Writer(threading.Thread):
    """Writes numbers into two partitions until it is stopped."""

    def __init__(self, cluster, topic):
        super().__init__(daemon=True)
        self.producer = confluent_kafka.Producer({**settings(cluster), "enable.idempotence": True})
        self.topic, self.sent, self.errors, self.stopped = topic, 0, [], threading.Event()
        self.start()

    def run(self):
        while not self.stopped.wait(0.005):
            self.producer.produce(self.topic, str(self.sent), partition=self.sent % 2,
                                  on_delivery=lambda error, _: error and self.errors.append(error))
            self.sent += 1
            self.producer.poll(0)

    def finish(self):
        self.stopped.set()
        self.join()
        assert self.producer.flush(30) == 0 and self.errors == []
        return self.sent


def test_partitions_move_while_they_are_written(cluster):
    """The last test: it replaces n3."""
    admin = WireAdmin(cluster, "admin", PASSWORD)
    assert create(cluster, "moving", assignment=[[1], [1]]) is None
    writer = Writer(cluster, "moving")

    def move(*replicas):
        assert admin.reassign("moving", dict(enumerate(replicas))) == [0, 0]
        wait_until(lambda: admin.reassignments() == {} and placement(cluster, "moving") == list(replicas), 20, "the move")
    move([2], [3, 2, 1])
    assert admin.elect("moving", 1) in (0, NOT_NEEDED)

    cluster.kill(2)
    wait_until(lambda: admin.elect("moving", 1) == PREFERRED_NOT_AVAILABLE, 20, "n3 to be known as down")
    assert admin.reassign("moving", {0: [3]}) == [0]
    assert admin.reassignments() == {"moving": [(0, [3, 2], [3], [2])]}
    assert admin.reassign("moving", {0: None}) == [0]
    assert admin.reassignments() == {}
    cluster.start(2)
    wait_until(lambda: admin.elect("moving", 1) in (0, NOT_NEEDED), 20, "n3 to lead again")
    assert placement(cluster, "moving") == [[2], [3, 2, 1]]

    move([3], [1, 3])
    cluster.nodes.append(json.loads(run(cluster, "node", "add")))
    assert placement(cluster, "moving") == [[3], [1, 3]]
    run(cluster, "node", "decommission", "n3")
    del cluster.nodes[2]
    assert [(len(each), 3 in each) for each in placement(cluster, "moving")] == [(1, False), (2, False)]

    sent, values = writer.finish(), []
    consumer = confluent_kafka.Consumer({**settings(cluster), "group.id": "unused"})
    consumer.assign([confluent_kafka.TopicPartition("moving", index, 0) for index in range(2)])
    wait_until(lambda: values.extend(int(each.value()) for each in consumer.consume(1000, 0.1)) or len(values) >= sent, 20,
               "all records")
    assert sorted(values) == list(range(sent))
