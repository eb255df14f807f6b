"""A channel's prefetch, and Celery, which depends on it."""

import os
import pathlib
import subprocess
import sys

import pytest

from cluster import Cluster, wait_until
from queues import amqp_url, api, confirming, connect, ready, receive


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster") / "data", rabbitmq_version="3.13") as running:
        yield running


class Worker:
    """A channel with a prefetch that its consumers share."""

    def __init__(self, cluster, node, prefetch, queues):
        self.channel = connect(cluster, node).channel()
        self.channel.basic_qos(prefetch_count=prefetch, global_qos=True)
        self.got = []
        for queue in queues:
            self.channel.basic_consume(queue, lambda _, method, __, body: self.got.append((method, body.decode())))

    def wait_for(self, count):
        receive(self.channel.connection, lambda: len(self.got) >= count, f"{count} messages")


def filled(cluster, queues, count):
    channel = connect(cluster).channel()
    channel.tx_select()
    for queue in queues:
        channel.queue_declare(queue)
        for number in range(count):
            channel.basic_publish("", queue, str(number))
    channel.tx_commit()
    return channel


def test_an_idle_worker_gets_what_a_full_channel_cannot_take(cluster):
    queues = ["shared-a", "shared-b", "shared-c"]
    filled(cluster, queues, 4)
    busy = Worker(cluster, 1, 4, queues)
    busy.wait_for(4)
    idle = Worker(cluster, 2, 100, queues)
    idle.wait_for(8)
    busy.channel.basic_qos(prefetch_count=4, global_qos=True)
    busy.channel.connection.process_data_events()
    assert len(busy.got) == 4 and not any(method.redelivered for method, _ in idle.got)


def test_a_slow_channel_gets_each_queue_in_order(cluster):
    queues = ["slow-a", "slow-b", "slow-c"]
    watcher = filled(cluster, queues, 5)
    worker = Worker(cluster, 1, 2, queues)
    for done in range(15):
        worker.wait_for(min(done + 2, 15))
        wait_until(lambda: sum(ready(watcher, queue) for queue in queues) == max(13 - done, 0), 30, "the recall")
        assert len(worker.got) == min(done + 2, 15)
        worker.channel.basic_ack(worker.got[done][0].delivery_tag)
    for queue in queues:
        assert [body for method, body in worker.got if method.routing_key == queue] == list("01234")
    assert not any(method.redelivered for method, _ in worker.got)


def test_a_prefetch_of_10000_is_10000(cluster):
    watcher = filled(cluster, ["wide"], 10_001)
    Worker(cluster, 1, 10_000, ["wide"]).wait_for(10_000)
    assert ready(watcher, "wide") == 1


def test_celery_runs_a_task_behind_10000_that_wait_for_their_time(cluster):
    assert confirming(cluster).connection._impl.server_properties["version"] == "3.13.0"
    assert api(cluster, "GET", "overview").json()["rabbitmq_version"] == "3.13.0"
    calls = """from shop_tasks import add, app
app.conf.broker_transport_options = {}
for number in range(10_000):
    add.apply_async((number, 1), countdown=3600, ignore_result=True)
print(add.delay(20, 22).get(120))"""
    options = {"cwd": pathlib.Path(__file__).parent / "clients", "env": {**os.environ, "CELERY_BROKER_URL": amqp_url(cluster, 0)}}
    # Celery raises its prefetch only once a second, by as many tasks as it has just got.
    worker = subprocess.Popen([sys.executable, "-m", "celery", "-A", "shop_tasks", "worker", "--pool", "threads", "-c", "2",
                               "--prefetch-multiplier", "500"], **options)
    try:
        assert subprocess.check_output([sys.executable, "-c", calls], timeout=180, **options) == b"42\n"
    finally:
        worker.kill()
        worker.wait()
