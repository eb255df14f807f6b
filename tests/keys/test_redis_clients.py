"""Job queues on Redis's protocol finish every job that was accepted while the primary is killed: BullMQ, RQ and Celery."""

import contextlib
import os
import pathlib
import subprocess
import sys

import rq

from cluster import ROOT, wait_until
from keys import connect, primary, url
from npm import install

CLIENTS = pathlib.Path(__file__).resolve().parent / "clients"
FOLDER = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "key_clients"


@contextlib.contextmanager
def running(*arguments, **options):
    with subprocess.Popen(arguments, stdin=subprocess.PIPE, text=True, bufsize=1, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def test_bullmq_on_both_ports_with_ioredis_and_node_redis(cluster):
    install(CLIENTS, FOLDER)
    victim = primary(cluster)
    node = cluster.nodes[(victim + 1) % 3]
    with running("timeout", "90", "node", "jobs.mjs", node["address"], str(node["redis"]), str(node["redis_cluster"]), cwd=FOLDER,
                 stdout=subprocess.PIPE) as program:
        assert program.stdout.readline() == "working\n"
        cluster.kill(victim)
        program.stdin.write("the primary is dead\n")
        assert program.stdout.read() == "done\n"
    cluster.start(victim)


def test_ioredis_follows_sentinel(cluster):
    install(CLIENTS, FOLDER)
    victim = primary(cluster)
    assert all(node["redis_sentinel"] for node in cluster.nodes), cluster.log_tails()
    sentinels = [f"{node['address']}:{node['redis_sentinel']}" for node in cluster.nodes]
    with running("timeout", "90", "node", "sentinel.mjs", *sentinels, cwd=FOLDER, stdout=subprocess.PIPE) as program:
        assert program.stdout.readline() == "working\n"
        cluster.kill(victim)
        program.stdin.write("the primary is dead\n")
        assert program.stdout.read() == "done\n"
    cluster.start(victim)


def test_rq(cluster):
    victim = primary(cluster)
    queue = rq.Queue(connection=connect(cluster, (victim + 1) % 3))
    address = url(cluster, (victim + 2) % 3)
    with running("rq", "worker", "--quiet", "--url", address, "--worker-class", "rq.SimpleWorker", cwd=CLIENTS,
                 env={**os.environ, "REDIS_URL": address}):
        jobs = [queue.enqueue("redis_tasks.double", number) for number in range(40)]
        wait_until(lambda: jobs[0].is_finished, 30, "the first job")
        cluster.kill(victim)
        jobs += [queue.enqueue("redis_tasks.double", number) for number in range(40, 60)]
        wait_until(lambda: queue.finished_job_registry.count == 60, 60, "all jobs")
        assert [job.result for job in jobs] == list(range(0, 120, 2))
    cluster.start(victim)


def test_celery(cluster):
    calls = """from redis_tasks import add, app
results = [add.delay(number, 1) for number in range(50)] + [add.apply_async((1, 1), countdown=1)]
print(results[0].get(60), flush=True)
input()
results += [add.delay(number, 1) for number in range(50)]
print(sum(result.get(60) for result in results), any(app.control.ping(timeout=2, limit=1) for _ in range(20)))"""
    victim = primary(cluster)

    def at(node):
        return {"cwd": CLIENTS, "env": {**os.environ, "REDIS_URL": url(cluster, node % 3)}}

    worker = sys.executable, "-m", "celery", "-A", "redis_tasks", "worker", "--pool", "solo", "--without-mingle"
    with running(*worker, **at(victim + 1)), \
            running("timeout", "90", sys.executable, "-c", calls, stdout=subprocess.PIPE, **at(victim + 2)) as caller:
        assert caller.stdout.readline() == "1\n"
        cluster.kill(victim)
        caller.stdin.write("\n")
        assert caller.stdout.read() == "2552 True\n"
    cluster.start(victim)
