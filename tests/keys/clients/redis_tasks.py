"""Tasks for Celery and RQ. REDIS_URL names the server."""

import os

from celery import Celery

app = Celery("redis_tasks", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])


@app.task
def add(a: int, b: int) -> int:
    return a + b


def double(number: int) -> int:
    return 2 * number
