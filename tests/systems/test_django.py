"""A site under gunicorn, with its models in PostgreSQL, sessions and results in Redis, tasks in a queue and files in S3."""

import concurrent.futures
import contextlib
import threading

import pytest
import requests

import installed
import page
import pypi
from cluster import answers
from databases import must
from programs import each_node_killed

pytestmark = pytest.mark.extra(seconds=60)

PORT = 8000


@pytest.fixture(scope="module")
def python():
    return pypi.install(f"django=={page.version('Django')}", "gunicorn", *page.packages("Django"))


def test_each_acknowledged_order_gets_its_invoice(python, cluster, programs):
    (programs.folder / "settings.py").write_text("from shop.base_settings import *\n" + page.block("Django"))
    programs.environment |= {"PYTHONPATH": f"{programs.folder}:{installed.PYTHON_SOURCES}", "DJANGO_SETTINGS_MODULE": "settings"}
    must(cluster, "fs", "mkdir", "-p", "/buckets/media")
    programs.run("migrate", python / "django-admin", "migrate", "--run-syncdb")
    programs.start("site", python / "gunicorn", "--workers", 2, "--timeout", 120, "--bind", f"127.0.0.1:{PORT}",
                   "django.core.wsgi:get_wsgi_application()")
    programs.start("worker", python / "celery", "--app", "shop", "worker", "--concurrency", 2, "--loglevel", "INFO")
    programs.until(lambda: answers("127.0.0.1", PORT), "the site")
    browser, acknowledged, done = requests.Session(), [], threading.Event()

    def get(path):
        """None after an error of the site."""
        answer = browser.get(f"http://127.0.0.1:{PORT}/{path}", timeout=120)
        return answer.json() if answer.ok else None

    def order_until_done():
        while not done.wait(0.05):
            item = f"item{len(acknowledged)}"
            if get(f"order/{item}") is not None:
                acknowledged.append(item)

    def bill_more():
        wanted = f"item{len(acknowledged) + 20}"
        programs.until(lambda: ordering.done() and ordering.result() or wanted in (get("invoices") or {}), wanted)

    assert get("register/ada") == {}
    with concurrent.futures.ThreadPoolExecutor(1) as pool, contextlib.ExitStack() as at_the_end:
        at_the_end.callback(done.set)
        ordering = pool.submit(order_until_done)
        bill_more()
        for _ in each_node_killed(cluster):
            bill_more()
    programs.until(lambda: "None" not in (get("results") or {"": "None"}).values(), "all results", 60)
    assert get("results") == {item: f"{item}.txt" for item in acknowledged}
    assert get("invoices").items() >= {item: f"ada owes for {item}" for item in acknowledged}.items()
