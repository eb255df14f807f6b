"""golang-migrate and Spring Data Cassandra, unmodified. Opt-in, because it needs go, java, mvn and the network once: both
are installed into the build folder."""

import os
import pathlib
import subprocess

import pytest

from cql import connect, keyspace
from kafka_java import BUILD, install_jars

pytestmark = pytest.mark.extra(seconds=900)

HOME = BUILD / "mappers"
SPRING = pathlib.Path(__file__).parent / "spring"
MIGRATE = "github.com/golang-migrate/migrate/v4/cmd/migrate@v4.20.1"
MIGRATIONS = {
    "1_people.up": "CREATE TYPE address (street text); CREATE TABLE people (id int PRIMARY KEY, home address);",
    "1_people.down": "DROP TABLE people; DROP TYPE address;",
    "2_names.up": "ALTER TABLE people ADD name text; INSERT INTO people (id, name) VALUES (1, 'Ada');",
    "2_names.down": "ALTER TABLE people DROP name;"}


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=900, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def setup_module():
    install_jars(SPRING / "pom.xml", HOME / "jars")
    stamp = HOME / "installed"
    if not stamp.exists() or stamp.read_text() != MIGRATE:
        run("go", "install", "-tags", "cassandra", MIGRATE, env={**os.environ, "GOBIN": str(HOME)})
        stamp.write_text(MIGRATE)


def test_golang_migrate(cluster, tmp_path):
    for name, text in MIGRATIONS.items():
        (tmp_path / f"{name}.cql").write_text(text)
    url = f"cassandra://{cluster.addresses()[0]}:{cluster.port}/migrated?x-multi-statement=true"
    migrate = HOME / "migrate", "-path", tmp_path, "-database", url
    with connect(cluster) as driver:
        session = driver.connect()
        keyspace(session, "migrated")
        run(*migrate, "up")
        assert run(*migrate, "version").strip() == "2"
        assert list(session.execute("SELECT * FROM migrated.people")) == [(1, None, "Ada")]
        run(*migrate, "down", "-all")
        tables = session.execute("SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'migrated'")
        assert list(tables) == [("schema_migrations",)]


def test_spring_data(cluster, tmp_path):
    classes = f"{HOME}/jars/*:{tmp_path}"
    run("javac", "-parameters", "-cp", classes, "-d", tmp_path, SPRING / "Shop.java")
    run("java", "-XX:TieredStopAtLevel=1", "-cp", classes, "shop.Shop", cluster.addresses()[0], cluster.port)
