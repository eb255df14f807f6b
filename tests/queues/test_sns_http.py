"""HTTP subscribers of SNS, against an endpoint on loopback."""

import collections
import contextlib
import http.server
import json
import ssl
import subprocess
import threading
import time

import botocore.exceptions
import pytest
import requests

from aws import Queue, client, code_of
from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from queues import confirming, queue_command

pytestmark = pytest.mark.long(seconds=30)

Post = collections.namedtuple("Post", "headers body time")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        answer = self.server.answers.get(self.path, lambda body: 200)
        self.server.posts[self.path].append(Post(self.headers, body, time.monotonic()))
        with contextlib.suppress(OSError):  # the node may be dead
            self.send_response(answer(body))
            self.send_header("Location", self.server.url("/elsewhere"))
            self.send_header("Content-Length", "0")
            self.end_headers()

    do_GET = do_POST

    def log_message(self, *_):
        pass


class Endpoint(http.server.ThreadingHTTPServer):
    request_queue_size = 100

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.protocol, self.host = "https" if tls else "http", f"127.0.0.1:{self.server_port}"
        self.posts, self.answers = collections.defaultdict(list), {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def url(self, path):
        return f"{self.protocol}://{self.host}{path}"

    def next(self, path):
        return wait_until(lambda: self.posts[path], 60, f"a post to {path}").pop(0)

    def subscribe(self, sns, topic, path, **attributes):
        arn = sns.subscribe(TopicArn=topic, Protocol=self.protocol, Endpoint=self.url(path), ReturnSubscriptionArn=True,
                            Attributes={key: json.dumps(value) for key, value in attributes.items()})["SubscriptionArn"]
        assert arn in requests.get(json.loads(self.next(path).body)["SubscribeURL"], timeout=30).text
        return arn


@pytest.fixture(scope="module")
def endpoint():
    with Endpoint() as running:
        yield running


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, endpoint):
    with Cluster(tmp_path_factory.mktemp("cluster") / "data", sns_hosts=endpoint.host) as running:
        yield running


@pytest.fixture
def sns(cluster):
    return client("sns", cluster, 1)


@pytest.fixture
def topic(sns, cluster):
    arn = sns.create_topic(Name="news")["TopicArn"]
    yield arn
    sns.delete_topic(TopicArn=arn)
    assert backlogs(cluster) == []


def backlogs(cluster):
    return [each["messages"] for each in queue_command(cluster, "list")[0]["queues"] if each["name"].startswith("sns.http.")]


def settle(cluster):
    wait_until(lambda: not any(backlogs(cluster)), 60, "all posts to end", every=0.1)


def test_an_endpoint_gets_nothing_before_it_confirms(cluster, endpoint, sns, topic):
    wanted = {"TopicArn": topic, "Protocol": "http", "Endpoint": endpoint.url("/a?b=c")}
    assert sns.subscribe(**wanted)["SubscriptionArn"] == "pending confirmation"
    asked = endpoint.next("/a?b=c")
    token = json.loads(asked.body)["Token"]
    assert asked.headers["x-amz-sns-message-type"] == json.loads(asked.body)["Type"] == "SubscriptionConfirmation"
    assert token not in str(queue_command(cluster, "export"))
    sns.subscribe(**wanted)
    assert json.loads(endpoint.next("/a?b=c").body)["Token"] != token
    assert sns.list_subscriptions()["Subscriptions"] == [{**wanted, "SubscriptionArn": "PendingConfirmation", "Owner": "0" * 12}]
    assert sns.get_topic_attributes(TopicArn=topic)["Attributes"]["SubscriptionsPending"] == "1"
    assert "sns.http" not in str(client("sqs", cluster).list_queues())
    sns.publish(TopicArn=topic, Message="early")
    confirming(cluster).basic_publish("news", "SubscriptionConfirmation", "early too")
    settle(cluster)
    assert code_of(sns.confirm_subscription, TopicArn=topic, Token=token[::-1]) == "InvalidParameter"
    arn = sns.confirm_subscription(TopicArn=topic, Token=token)["SubscriptionArn"]
    assert sns.subscribe(**wanted)["SubscriptionArn"] == arn

    sent = sns.publish(TopicArn=topic, MessageStructure="json", Message='{"default": "d", "sqs": "s", "http": "h"}')["MessageId"]
    post = endpoint.next("/a?b=c")
    assert {name[10:]: value for name, value in post.headers.items() if name.startswith("x-amz-sns-")} == {
        "message-type": "Notification", "message-id": sent, "topic-arn": topic, "subscription-arn": arn}
    body = json.loads(post.body)
    assert (body["Message"], body["MessageId"]) == ("h", sent)
    assert requests.get(body["UnsubscribeURL"], timeout=30).ok
    assert backlogs(cluster) == sns.list_subscriptions()["Subscriptions"] == []


def test_raw_messages_pass_a_filter(cluster, endpoint, sns, topic):
    endpoint.subscribe(sns, topic, "/raw", RawMessageDelivery=True, FilterPolicy={"kind": ["b"]},
                       DeliveryPolicy={"requestPolicy": {"headerContentType": "text/csv"}})
    for kind in "ab":
        sns.publish(TopicArn=topic, Message=kind, MessageAttributes={"kind": {"DataType": "String", "StringValue": kind}})
    settle(cluster)
    assert [(each.body, each.headers["x-amz-sns-rawdelivery"], each.headers["Content-Type"])
            for each in endpoint.posts["/raw"]] == [("b", "true", "text/csv")]


def test_failures_are_retried_and_then_become_dead_letters(cluster, endpoint, sns, topic):
    dead = Queue(client("sqs", cluster), "dead")
    arn = endpoint.subscribe(sns, topic, "/failing", RawMessageDelivery=True, RedrivePolicy={"deadLetterTargetArn": dead.arn})
    change = {"SubscriptionArn": arn, "AttributeName": "DeliveryPolicy"}
    policy = '{"healthyRetryPolicy": {"minDelayTarget": 1, "maxDelayTarget": 2, "numRetries": %d}}'
    assert code_of(sns.set_subscription_attributes, **change, AttributeValue=policy % 101) == "InvalidParameter"
    sns.set_subscription_attributes(**change, AttributeValue=policy % 2)
    endpoint.answers["/failing"] = int
    attempts = {"204": 1, "307": 1, "404": 1, "429": 3, "503": 3}
    for status in attempts:
        sns.publish(TopicArn=topic, Message=status)
    settle(cluster)
    assert collections.Counter(each.body for each in endpoint.posts["/failing"]) == attempts
    first, second, third = (each.time for each in endpoint.posts["/failing"] if each.body == "503")
    assert second - first > 0.9 and third - second > 1.9
    assert sorted(dead.bodies()) == ["307", "404", "429", "503"] and not endpoint.posts["/elsewhere"]


def test_a_slow_endpoint_holds_up_no_other_and_a_kill_loses_nothing(cluster, endpoint, sns, topic):
    for path in "/slow", "/quick":
        endpoint.subscribe(sns, topic, path, RawMessageDelivery=True)
    released, answered, sent = threading.Event(), set(), {str(number) for number in range(40)}
    endpoint.answers["/slow"] = lambda body: released.wait(120) and 503
    for body in sent:
        sns.publish(TopicArn=topic, Message=body)
    wait_until(lambda: {each.body for each in endpoint.posts["/quick"]} == sent, 10, "the quick endpoint")
    wait_until(lambda: len(endpoint.posts["/slow"]) >= 3, 10, "posts in flight")
    cluster.kill_all()
    endpoint.answers["/slow"] = lambda body: answered.add(body) or 200
    released.set()
    cluster.begin()
    cluster.kill(0)
    wait_until(lambda: answered == sent, 90, "the slow endpoint")
    cluster.start(0)


def test_only_allowed_hosts_get_posts(endpoint, tmp_path):
    def node(**options):
        return Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, **options)

    with node() as cluster:
        sns = client("sns", cluster)
        topic = sns.create_topic(Name="news")["TopicArn"]
        with pytest.raises(botocore.exceptions.ClientError, match="sns_hosts"):
            endpoint.subscribe(sns, topic, "/listed")
    with node(sns_hosts=endpoint.host) as cluster:
        endpoint.subscribe(client("sns", cluster), topic, "/listed", RawMessageDelivery=True)
        settle(cluster)
    with Endpoint() as other, node(sns_hosts=other.host) as cluster:
        client("sns", cluster).publish(TopicArn=topic, Message="waits")
        wait_until(lambda: "sns_hosts does not allow" in cluster.log(0), 30, "the warning")
        assert backlogs(cluster) == [1]
    assert not endpoint.posts["/listed"]
    with node(sns_hosts=endpoint.host):
        assert endpoint.next("/listed").body == "waits"


def test_https_with_logins(tmp_path, monkeypatch):
    certificate, key, password = (tmp_path / name for name in ("certificate", "key", "password"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=endpoint", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    password.write_text("long enough")
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    with Endpoint(tls) as endpoint, Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, sns_hosts=endpoint.host,
                                            authentication=True, admin_password_file=password) as cluster:
        grant = "CREATE ROLE ada WITH LOGIN = true AND PASSWORD = 'long enough'; GRANT SELECT ON EXCHANGE 'news' TO ada"
        assert command("cql", "-e", grant, "--user", "admin", "--password-file", password, "--data", cluster.data).returncode == 0
        admin, ada = (client("sns", cluster, key=(role, queue_command(cluster, "access-key", role)[0]["SecretAccessKey"]))
                      for role in ("admin", "ada"))
        topic = admin.create_topic(Name="news")["TopicArn"]
        with pytest.raises(botocore.exceptions.ClientError, match="AuthorizationError"):
            endpoint.subscribe(ada, topic, "/", RedrivePolicy={"deadLetterTargetArn": topic.replace("sns", "sqs")})
        arn = endpoint.subscribe(ada, topic, "/")
        admin.publish(TopicArn=topic, Message="secret")
        body = json.loads(endpoint.next("/").body)
        assert body["Message"] == "secret" and not requests.get(body["UnsubscribeURL"], timeout=30).ok
        ada.unsubscribe(SubscriptionArn=arn)
        assert backlogs(cluster) == []
