"""SQS, SNS, AMQP 1.0 and STOMP with logins, TLS and backups."""

import json
import ssl

import pika
import proton
import pytest
import stomp
from proton import Message, symbol
from proton.reactor import DurableSubscription
from proton.utils import LinkDetached

from aws import Queue, client, code_of
from cluster import Cluster, command
from queues import STOMP_PORT, Stomp, confirming, connect_amqp1, queue_command

PASSWORD = "long enough"


def test_roles_log_in_and_sign_over_tls(tmp_path):
    (tmp_path / "password").write_text(PASSWORD)
    with Cluster(tmp_path / "data", nodes=1, authentication=True, tls=True, admin_password_file=tmp_path / "password",
                 stomp_port=STOMP_PORT) as cluster:
        authority, address = str(cluster.data / "ca.pem"), cluster.nodes[0]["address"]

        def statement(text):
            done = command("cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password", "--data", cluster.data)
            assert done.returncode == 0, done.stderr

        def signed(service, role):
            key = queue_command(cluster, "access-key", role)[0]
            return client(service, cluster, key=(key["AccessKeyId"], key["SecretAccessKey"]), authority=authority)

        statement(f"CREATE ROLE 'a,da' WITH LOGIN = true AND PASSWORD = '{PASSWORD}'; GRANT MODIFY ON QUEUE 'orders' TO 'a,da'")
        orders, secret = (Queue(signed("sqs", "admin"), name) for name in ("orders", "secret"))
        ada = signed("sqs", "a,da")
        ada.send_message(QueueUrl=orders.url, MessageBody="x")
        assert orders.next()["Attributes"]["SenderId"] == "a,da" and ada.list_queues()["QueueUrls"] == [orders.url]
        assert {code_of(ada.receive_message, QueueUrl=orders.url), code_of(ada.create_queue, QueueName="new"),
                code_of(ada.send_message, QueueUrl=secret.url, MessageBody="x"),
                code_of(ada.set_queue_attributes, QueueUrl=orders.url, Attributes={"DelaySeconds": "1"})} == {"AccessDenied"}
        assert code_of(signed("sns", "a,da").create_topic, Name="news") == "AuthorizationError"
        deny = {"Effect": "Deny", "Principal": {"AWS": "a,da"}, "Action": "*"}
        policy = json.dumps({"Statement": [deny]})
        assert code_of(orders.set_queue_attributes, Attributes={"Policy": policy}) == "InvalidAttributeValue"
        assert code_of(signed("sns", "admin").create_topic, Name="news", Attributes={"Policy": policy}) == "InvalidParameter"
        only_tls = json.dumps({"Statement": {**deny, "Condition": {"Bool": {"aws:SecureTransport": "false"}}}})
        orders.set_queue_attributes(Attributes={"Policy": only_tls})
        assert "Policy of SQS and SNS has no effect" in cluster.log(0)
        guessing = client("sqs", cluster, key=("admin", "guessed"), authority=authority)
        assert code_of(guessing.list_queues) == "SignatureDoesNotMatch"

        domain = proton.SSLDomain(proton.SSLDomain.MODE_CLIENT)
        domain.set_trusted_ca_db(authority)
        domain.set_peer_authentication(proton.SSLDomain.VERIFY_PEER)
        for login in {"user": "a,da", "password": "wrong"}, {"allowed_mechs": "ANONYMOUS"}, {"sasl_enabled": False}:
            with pytest.raises(proton.ConnectionException):
                connect_amqp1(cluster, ssl_domain=domain, **login)
        connection = connect_amqp1(cluster, ssl_domain=domain, user="a,da", password=PASSWORD)
        connection.create_sender("orders").send(Message("x"))
        for attach, name in (connection.create_sender, "secret"), (connection.create_receiver, "orders"):
            with pytest.raises(LinkDetached, match="amqp:unauthorized-access"):
                attach(name, name=name + " again")
        connection.close()

        def secure(hosts, **options):
            made = stomp.Connection12(hosts, **options)
            made.set_ssl(hosts, ca_certs=authority, ssl_version=ssl.PROTOCOL_TLS_CLIENT)
            return made

        with pytest.raises(stomp.exception.ConnectFailedException):
            Stomp(cluster, kind=secure, username="a,da", passcode="wrong")
        hers = Stomp(cluster, kind=secure, username="a,da", passcode=PASSWORD)
        assert hers.call("SEND", "x", destination="orders") is None and "refused" in hers.call("SEND", "x", destination="secret")
        old_protocol = confirming(cluster, credentials=pika.PlainCredentials("a,da", PASSWORD),
                                  ssl_options=pika.SSLOptions(ssl.create_default_context(cafile=authority), address))
        old_protocol.basic_publish("", "orders", "x")
        assert orders.counts() == [3, 1, 0]

        statement("ALTER ROLE 'a,da' WITH PASSWORD = 'another password'")
        assert code_of(ada.list_queues) == "SignatureDoesNotMatch"


def test_a_backup_has_delays_groups_subscriptions_and_local_queues(tmp_path):
    def durable(connection):
        return connection.create_receiver("topic://news", name="all", options=DurableSubscription())

    with Cluster(tmp_path / "data", nodes=1) as cluster:
        sqs, sns = client("sqs", cluster), client("sns", cluster)
        queue = Queue(sqs, "orders.fifo", FifoQueue=True, VisibilityTimeout=500)
        topic = sns.create_topic(Name="shop.fifo",
                                 Attributes={"FifoTopic": "true", "ContentBasedDeduplication": "true"})["TopicArn"]
        sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=queue.arn, Attributes={"RawMessageDelivery": "true"})
        for body in "abc":
            sns.publish(TopicArn=topic, Message=body, MessageGroupId="g")
        old_handle = queue.next()["ReceiptHandle"]
        connection = connect_amqp1(cluster, container="ada")
        durable(connection)
        delay = {symbol("x-opt-delivery-delay"): 86_400_000}
        connection.create_sender("topic://news").send(Message("tomorrow", annotations=delay))
        connection.close()
        queue_command(cluster, "declare", "edge", "--argument", "x-queue-type=local")
        queue_command(cluster, "publish", "edge", "x")
        assert command("backup", tmp_path / "saved", "--data", cluster.data).returncode == 0

    with Cluster(tmp_path / "other", nodes=1) as cluster:
        assert command("restore", tmp_path / "saved", "--data", cluster.data).returncode == 0
        listed = queue_command(cluster, "list")[0]["queues"]
        assert [(each["name"], each["type"], each["messages_ready"], each["messages_delayed"]) for each in listed] == [
            ("ada.all", "classic", 0, 1), ("edge", "local", 1, 0), ("orders.fifo", "classic", 3, 0)]
        sns.publish(TopicArn=topic, Message="d", MessageGroupId="g")
        assert queue.bodies() == [*"abcd"] and queue.attributes()["VisibilityTimeout"] == "500"
        assert code_of(queue.delete_message, ReceiptHandle=old_handle) in ("InvalidParameterValue", "ReceiptHandleIsInvalid")
