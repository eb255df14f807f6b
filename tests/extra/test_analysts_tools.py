"""dbt, and the catalog's tests with the newest SQLAlchemy, asyncpg, pandas and pgjdbc. Opt-in, because it needs pip, mvn and the
network once: all is installed into the build folder."""

import json
import os
import pathlib
import subprocess
import sys

import pytest

import pypi
from cluster import ROOT
from kafka_java import BUILD, install_jars
from streams import connect, rows

pytestmark = pytest.mark.extra(seconds=900)

HOME = BUILD / "analysts_tools"
# The build of later versions of dbt-core downloads a program from outside the package index. These versions cannot be
# imported on Python 3.14 and later.
DBT = "dbt-core<1.12", "dbt-postgres"
CLIENTS = "sqlalchemy", "psycopg[binary]", "psycopg2-binary", "asyncpg", "pandas"

PROJECT = {
    "dbt_project.yml": "{name: shop, profile: shop, version: '1.0', flags: {send_anonymous_usage_stats: false}}",
    "seeds/people.csv": "id,name,since\n1,Ada,2024-01-02\n2,Bob,2024-03-04\n",
    "models/paid.sql": "SELECT * FROM {{ source('shop', 'orders') }} WHERE cents > 0",
    "models/ranked.sql": """{{ config(materialized='table', schema='marts') }}
        SELECT name, cents, rank() OVER (ORDER BY cents DESC) AS place
        FROM {{ ref('paid') }} JOIN {{ ref('people') }} p ON p.id = person""",
    "models/best.sql": "SELECT name FROM {{ ref('ranked') }} WHERE place = 1",
    "models/totals.sql": """{{ config(materialized='materialized_view') }}
        SELECT person, sum(cents) AS cents FROM {{ ref('paid') }} GROUP BY 1""",
    "models/live.sql": """{{ config(materialized='materialized_view') }}
        SELECT count(*) AS n FROM {{ source('shop', 'orders') }}""",
    "models/schema.yml": """
sources: [{name: shop, schema: public, tables: [{name: orders}]}]
models:
  - name: totals
    columns:
      - name: person
        data_tests: [unique, not_null, {relationships: {arguments: {to: "ref('people')", field: id}}}]
  - name: ranked
    columns: [{name: name, data_tests: [{accepted_values: {arguments: {values: [Ada, Bob]}}}]}]
"""}


def with_clients():
    """The tests import them, so they are installed for the tests' own Python."""
    folder = HOME / "clients"
    if not folder.exists():
        subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--target", folder, *CLIENTS], check=True, timeout=900)
    return os.environ | {"PYTHONPATH": str(folder)}


def test_the_newest_clients_read_the_catalog():
    """It comes first, since those tests need the ports of this file's cluster."""
    install_jars(pathlib.Path(__file__).parent / "frameworks/pom.xml", BUILD / "frameworks/jars")
    pgjdbc, = BUILD.glob("frameworks/jars/postgresql-*.jar")
    done = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "tests/streams/test_catalog.py",
                           "tests/streams/test_clients.py", "-k", "jdbc or sqlalchemy or asyncpg or psycopg"],
                          cwd=ROOT, env=with_clients() | {"ASTERISM_PGJDBC": str(pgjdbc)})
    assert done.returncode == 0


def test_dbt_builds_and_tests_a_project_twice(cluster, tmp_path):
    program = pypi.install(*DBT, python=sys.executable) / "dbt"

    def dbt(*arguments):
        return subprocess.run([program, *arguments], cwd=tmp_path, capture_output=True, text=True, timeout=600)

    target = {"type": "postgres", "host": cluster.nodes[1]["address"], "port": cluster.nodes[1]["sql"], "user": "ada",
              "password": "", "dbname": "shop", "schema": "dev", "threads": 4}
    for name, text in (PROJECT | {"profiles.yml": json.dumps({"shop": {"target": "dev", "outputs": {"dev": target}}})}).items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    with connect(cluster) as sql:
        sql.execute("CREATE TABLE orders (id int PRIMARY KEY, person int, cents int); INSERT INTO orders VALUES (0, 2, 0)")
        for number, (person, name) in enumerate([(1, "Ada"), (2, "Bob")], 1):
            sql.execute(f"INSERT INTO orders VALUES ({number}, {person}, {number * 10})")
            built = dbt("build")
            assert built.returncode == 0 and "PASS=10 " in built.stdout, built.stdout + built.stderr
            assert rows(sql, "SELECT name, n FROM dev.best, dev.live") == [(name, number + 1)]
        sql.execute("INSERT INTO orders VALUES (3, 7, 5)")
        assert rows(sql, "TABLE dev.totals ORDER BY 1") == [(1, 10), (2, 20), (7, 5)]
    assert "PASS=3 WARN=0 ERROR=1" in dbt("test").stdout
    documented = dbt("docs", "generate")
    assert documented.returncode == 0, documented.stdout
    assert list(json.loads((tmp_path / "target/catalog.json").read_text())["nodes"]["model.shop.ranked"]["columns"]) == [
        "name", "cents", "place"]
