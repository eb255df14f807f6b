"""Other clients than pika, unmodified: amqplib, Celery, the tools of rabbitmq-c, the aws command, AWS's newest SDK for
JavaScript, and rhea."""

import json
import os
import pathlib
import subprocess
import sys

import aws
from cluster import OTHER_PORT_OFFSET, ROOT, Cluster
from npm import install
from queues import amqp_url

CLIENTS = pathlib.Path(__file__).resolve().parent / "clients"
FOLDER = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "queue_clients"


def output(*arguments, **options):
    done = subprocess.run(arguments, capture_output=True, text=True, timeout=120, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_amqplib(cluster):
    install(CLIENTS, FOLDER)
    assert output("node", "amqplib.mjs", amqp_url(cluster, 0), amqp_url(cluster, 2), cwd=FOLDER) == "done\n"


def test_the_json_form_of_sqs_and_rhea(cluster):
    install(CLIENTS, FOLDER)
    amqp = cluster.nodes[2]["address"], str(cluster.nodes[2]["amqp"])
    assert output("node", "sdk_and_rhea.mjs", aws.endpoint(cluster, 0), *amqp,
                  cwd=FOLDER, env={**os.environ, **aws.ENVIRONMENT}) == "done\n"


def test_the_aws_command(cluster):
    def sqs(node, *words):
        return output("aws", "--endpoint-url", aws.endpoint(cluster, node), "sqs", *words, env={**os.environ, **aws.ENVIRONMENT})

    sqs(0, "create-queue", "--queue-name", "by-command")
    sqs(0, "send-message", "--queue-url", "by-command", "--message-body", "hello")
    assert json.loads(sqs(2, "receive-message", "--queue-url", "by-command"))["Messages"][0]["Body"] == "hello"


def test_the_tools_of_rabbitmq_c(cluster):
    assert output("amqp-declare-queue", "-u", amqp_url(cluster, 0), "-d", "-q", "tasks") == "tasks\n"
    output("amqp-publish", "-u", amqp_url(cluster, 1), "-r", "tasks", "-l", input="one\ntwo\n")
    assert output("amqp-get", "-u", amqp_url(cluster, 2), "-q", "tasks") == "one\n"
    assert output("amqp-consume", "-u", amqp_url(cluster, 0), "-q", "tasks", "-c", "1", "cat") == "two\n"


def test_celery_goes_on_when_the_node_of_its_worker_is_killed(tmp_path):
    calls = """from celery.result import ResultSet
from shop_tasks import add, app
late = add.apply_async((1, 1), countdown=1)
print(sum(ResultSet([add.delay(number, 1) for number in range(30)]).join_native(60)), late.get(60))
print(any(app.control.ping(timeout=2, limit=1) for _ in range(20)))"""
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        def options(*nodes):
            urls = ";".join(amqp_url(cluster, node) for node in nodes)
            return {"cwd": CLIENTS, "env": {**os.environ, "CELERY_BROKER_URL": urls}}

        worker = subprocess.Popen([sys.executable, "-m", "celery", "-A", "shop_tasks", "worker", "--pool", "solo"],
                                  **options(0, 1))
        try:
            assert output(sys.executable, "-c", calls, **options(2)) == "465 2\nTrue\n"
            cluster.kill(0)
            assert output(sys.executable, "-c", calls, **options(2)) == "465 2\nTrue\n"
        finally:
            worker.kill()
            worker.wait()
