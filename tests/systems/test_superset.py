"""Superset's own data in PostgreSQL and its cache in Redis. A dataset, a chart and SQL Lab read a view over a topic."""

import json
import sys

import pytest
import requests

import page
import pypi
from cluster import answers
from databases import must
from kafka_records import Writer
from programs import BROKERS, each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

PORT = 8088
API = f"http://127.0.0.1:{PORT}/api/v1"
ADMIN = {"username": "ada", "password": "lovelace"}
VIEW = """CREATE TABLE sales (city text, amount int, at timestamp) WITH (topic = 'sales');
          CREATE MATERIALIZED VIEW revenue AS SELECT city, at, sum(amount) AS amount FROM sales GROUP BY 1, 2"""
CHART = {"columns": [{"columnType": "BASE_AXIS", "sqlExpression": "at", "label": "at", "timeGrain": "P1M"}, "city"],
         "metrics": [{"expressionType": "SIMPLE", "aggregate": "SUM", "column": {"column_name": "amount"}, "label": "total"}],
         "filters": [{"col": "at", "op": "TEMPORAL_RANGE", "val": "2020-01-01 : 2030-01-01"}], "orderby": [["city", True]]}
GRAINS = "PT1S PT5S PT30S PT1M PT5M PT10M PT15M PT30M PT1H P1D P1W P1M P3M P1Y".split()


@pytest.fixture(scope="module")
def python():
    # It needs pandas 2.1, which has no build for Python 3.13 and later.
    return pypi.install(f"apache-superset=={page.version('Superset')}", *page.packages("Superset"), python=sys.executable)


def test_a_chart_follows_a_view(python, cluster, programs):
    settings = programs.folder / "superset_config.py"
    settings.write_text(page.block("Superset") + "SECRET_KEY = 'only for this test' * 3\nWTF_CSRF_ENABLED = False\n")
    programs.environment["SUPERSET_CONFIG_PATH"] = str(settings)
    must(cluster, "topic", "create", "sales")
    must(cluster, "sql", "-c", VIEW)
    programs.run("upgrade", python / "superset", "db", "upgrade")
    programs.run("admin", python / "superset", "fab", "create-admin", *(f"--{key}={value}" for key, value in ADMIN.items()),
                 "--firstname=Ada", "--lastname=Lovelace", "--email=ada@example.org")
    programs.start("site", python / "gunicorn", "--timeout", 180, "--bind", f"127.0.0.1:{PORT}", "superset.app:create_app()")
    programs.run("init", python / "superset", "init")
    programs.until(lambda: answers("127.0.0.1", PORT), "Superset")
    browser, writer = requests.Session(), Writer(BROKERS)

    def call(path, **body):
        answer = browser.request("POST" if body else "GET", f"{API}/{path}", json=body or None, timeout=180)
        assert answer.ok, answer.text
        return answer.json()

    def chart(force, **query):
        return call("chart/data", datasource={"id": dataset, "type": "table"}, queries=[CHART | query], force=force)["result"][0]

    browser.headers["Authorization"] = "Bearer " + call("security/login", provider="db", **ADMIN)["access_token"]
    database = call("database/", database_name="views", sqlalchemy_uri="postgresql://asterism.test:6875/asterism")["id"]
    assert "public" in call(f"database/{database}/schemas/")["result"]
    assert "revenue" in [each["value"] for each in call(f"database/{database}/tables/?q=(schema_name:public)")["result"]]
    dataset = call("dataset/", database=database, schema="public", table_name="revenue")["id"]
    for grain in GRAINS:
        axis = CHART["columns"][0] | {"timeGrain": grain}
        assert chart(force=True, columns=[axis, "city"])["data"] == []
    saved = []
    for node in each_node_killed(cluster):
        for city in "Bergen", "Oslo":
            writer.write("sales", city, json.dumps({"city": city, "amount": 10, "at": f"2026-03-0{node + 1} 12:00:00"}))
        writer.flush()
        must(cluster, "sql", "-c", "REFRESH MATERIALIZED VIEW revenue")
        totals = [("Bergen", 10 * (node + 1)), ("Oslo", 10 * (node + 1))]
        assert [(row["city"], row["total"]) for row in chart(force=True)["data"]] == totals
        assert chart(force=False)["is_cached"]
        counted = call("sqllab/execute/", database_id=database, sql="SELECT count(*) AS n FROM sales")
        assert counted["data"] == [{"n": 2 * (node + 1)}]
        saved.append(call("chart/", slice_name=f"chart {node}", datasource_id=dataset, datasource_type="table")["id"])
    assert sorted(call("chart/")["ids"]) == saved
