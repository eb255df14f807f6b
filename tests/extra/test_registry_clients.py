"""The schema registry with the newest clients of Python and Go, while a node is dead. Opt-in, because it needs pip, go and the
network once: both are installed into the build folder.

ASTERISM_SCHEMA_REGISTRY_SOURCE names a checkout of Confluent's schema-registry, for its examples of JSON Schema."""

import datetime
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

import pypi
from cluster import ROOT
from schemas import call, register, registry_url
from views import Sql, produce

pytestmark = pytest.mark.extra(seconds=220)

HOME = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "registry_clients"
PROGRAMS = pathlib.Path(__file__).parent / "registry"


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=900, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.splitlines()


def setup_module():
    if (HOME / "installed").exists():
        return
    HOME.mkdir(exist_ok=True)
    shutil.copy(PROGRAMS / "main.go", HOME)
    (HOME / "go.mod").write_text("module client\n")
    run("go", "mod", "tidy", cwd=HOME)
    run("go", "build", "-o", "client", "main.go", cwd=HOME)
    (HOME / "installed").touch()


@pytest.fixture
def urls(cluster):
    """The first one is dead."""
    register(cluster, "first", "int")
    cluster.kill(0)
    yield [registry_url(cluster, node) for node in range(3)]
    cluster.start(0)


def test_confluents_python_serializers(cluster, urls):
    visit, note = run(pypi.install("confluent-kafka[avro,json]") / "python", PROGRAMS / "serializers.py", *urls)
    produce(cluster, "visits", [bytes.fromhex(visit)])
    produce(cluster, "notes", [bytes.fromhex(note)])
    with Sql(cluster, 1) as sql:
        sql("CREATE TABLE visits (city jsonb, at timestamp) WITH (topic = 'visits', format = 'avro')")
        sql("CREATE TABLE notes (note text) WITH (topic = 'notes', format = 'json_schema')")
        assert sql("SELECT * FROM visits, notes") == [({"name": "Oslo"}, datetime.datetime(2026, 6, 1), "hi")]


def test_franz_go(urls):
    assert run(HOME / "client", *urls) == [
        "versions 1 2 [1 2] 2", "found true true", "refused true false", "level <nil> FULL_TRANSITIVE <nil>",
        "referrer go-whole go", "mode <nil> IMPORT", "imported 900 7 JSON [AVRO PROTOBUF JSON]", "deleted <nil> [1] [1]"]


def test_confluents_examples_of_json_schema(cluster):
    source = os.environ.get("ASTERISM_SCHEMA_REGISTRY_SOURCE")
    if not source:
        pytest.skip("ASTERISM_SCHEMA_REGISTRY_SOURCE is not set")
    files = sorted(pathlib.Path(source).glob("json-schema-provider/src/test/resources/diff-*.json"))
    # Java reads commas before closing brackets.
    cases = [case for path in files for case in json.loads(re.sub(r",(\s*[]}])", r"\1", path.read_text()))]
    wrong = []
    for number, case in enumerate(cases):
        register(cluster, f"case{number}", case["original_schema"], schemaType="JSON")
        answer = call(cluster, "POST", f"/compatibility/subjects/case{number}/versions/1?verbose=true",
                      {"schemaType": "JSON", "schema": json.dumps(case["update_schema"])})
        if answer.get("is_compatible") != case["compatible"]:
            wrong.append((case["description"], answer))
    assert len(cases) > 100 and not wrong, "\n".join(map(str, wrong))
