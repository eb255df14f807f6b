"""django-multitenant's tests, and a site that uses it, on shards. Opt-in: ASTERISM_MULTITENANT names its checkout (at commit
72cb589), and ASTERISM_MULTITENANT_PYTHON a Python that has Django 4.2, djangorestframework and its test-requirements.txt."""

import json
import os
import pathlib
import subprocess
import xml.etree.ElementTree

import pytest

from cluster import Cluster
from databases import must, sql

pytestmark = pytest.mark.extra(seconds=450, prints=True)

SETTINGS = """from django_multitenant.tests.settings import *
DATABASES["default"] |= {{"NAME": "shop", "TEST": {{"NAME": "shop"}}, "HOST": "{address}", "PORT": {postgresql}}}
"""
EXPECTED_FAILURES = {
    "test_bulk_create_tenant_not_set": "it wants Citus's error for a key that is NULL, and gets PostgreSQL's for NOT NULL",
    "test_save_tenant_unset": "it wants the ids of two tenants in the order of their creation, and each shard has its own range",
    "test_distribute_table": "its checks pass; it then cleans up by CREATE TABLE AS over a distributed table, which is refused"}


def test_the_suite_of_django_multitenant(tmp_path):
    if "ASTERISM_MULTITENANT" not in os.environ:
        pytest.skip("ASTERISM_MULTITENANT is not set")
    with Cluster(tmp_path / "data") as cluster:
        must(cluster, "db", "create", "shop", "--shards", "3")
        # A migration adds the machines of the suite's own cluster.
        sql(cluster, "CREATE FUNCTION master_add_node(text, int) RETURNS int RETURN 0")
        (tmp_path / "sharded.py").write_text(SETTINGS.format(**cluster.nodes[0]))
        subprocess.run([os.environ["ASTERISM_MULTITENANT_PYTHON"], "-m", "pytest", "-q", "-p", "no:cacheprovider", "--reuse-db",
                        "--tb=short", "--ds=sharded", f"--junitxml={tmp_path / 'results.xml'}", "django_multitenant/tests",
                        "--ignore=django_multitenant/tests/test_missing_modules.py"], cwd=os.environ["ASTERISM_MULTITENANT"],
                       env={"PYTHONPATH": str(tmp_path), "PYTHONDONTWRITEBYTECODE": "1"}, timeout=1500)
    cases = list(xml.etree.ElementTree.parse(tmp_path / "results.xml").iter("testcase"))
    failed = {case.get("name") for case in cases if case.find("failure") is not None or case.find("error") is not None}
    assert len(cases) > 50 and failed == set(EXPECTED_FAILURES)


def test_a_site_is_migrated_and_split(tmp_path):
    def python(*arguments):
        done = subprocess.run([os.environ["ASTERISM_MULTITENANT_PYTHON"], *arguments], capture_output=True, text=True,
                              timeout=300, cwd=pathlib.Path(__file__).with_name("tenant_site"), env={
                                  "PYTHONPATH": os.environ["ASTERISM_MULTITENANT"], "PYTHONDONTWRITEBYTECODE": "1",
                                  "DJANGO_SETTINGS_MODULE": "settings", "PGUSER": "ada", "PGHOST": cluster.nodes[1]["address"],
                                  "PGPORT": str(cluster.nodes[1]["postgresql"])})
        assert done.returncode == 0, done.stderr
        return done.stdout

    if "ASTERISM_MULTITENANT" not in os.environ:
        pytest.skip("ASTERISM_MULTITENANT is not set")
    with Cluster(tmp_path / "data") as cluster:
        must(cluster, "db", "create", "site", "--shards", "2")
        python("-m", "django", "migrate")
        assert json.loads(python("visit.py")) == {"land0": 10, "land1": 8}
        python("-m", "django", "migrate", "stores", "0002")
        must(cluster, "db", "split", "site")
        # The purchases so far count 1 each.
        python("-m", "django", "migrate")
        assert json.loads(python("visit.py")) == {"land0": 25, "land1": 20}
        assert sql(cluster, "SELECT count(*) FROM stores_product", dbname="site") == 36
