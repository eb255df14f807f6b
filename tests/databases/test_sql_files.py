"""The SQL files of src/services/databases on one plain PostgreSQL server, without a node."""

import contextlib
import itertools
import json
import pathlib
import re

import psycopg
import pytest
from psycopg import errors

from postgresql import postgresql

FILES = {path.stem: path for path in (pathlib.Path(__file__).parents[2] / "src/services/databases").rglob("*.sql")}
SCHEMA_PARTS = ["shard_layout", "shard_commits", "shard_references", "shard_distribution", "shard_definitions",
                "split_stages", "split_source", "split_target"]
DATABASE_NUMBERS = itertools.count()


def sql(name, /, *arguments, **named):
    """The file as the build embeds it. With arguments its placeholders are filled, which Python writes as fmt does."""
    text = re.sub(r"\A(--.*\n)*", "", FILES[name].read_text()).removesuffix("\n")
    return text.format(*arguments, **named) if arguments or named else text


def literal(text):
    return "'" + text.replace("'", "''") + "'"


def rows(db, text):
    """The rows of the last statement."""
    cursor = db.execute(text)
    while cursor.nextset():
        pass
    return cursor.fetchall()


def value(db, text):
    return rows(db, text)[0][0]


@pytest.fixture(scope="module")
def server():
    with postgresql(wal_level="logical", shared_preload_libraries="pg_stat_statements") as connection:
        yield connection


@pytest.fixture
def new_database(server):
    with contextlib.ExitStack() as connections:
        def create(name=None):
            name = name or f"test{next(DATABASE_NUMBERS)}"
            server.execute(f"CREATE DATABASE {name}")
            db = psycopg.connect(server.info.dsn, dbname=name, autocommit=True, prepare_threshold=None)
            connections.callback(drop, db)
            return db

        def drop(db):
            name = value(db, "SELECT current_database()")
            db.close()
            server.execute(f"DROP DATABASE {name} (FORCE)")

        yield create


@pytest.fixture
def db(new_database):
    """A database with a table, and with the table of the node's own database."""
    db = new_database()
    db.execute("CREATE TABLE known_databases (name name PRIMARY KEY); CREATE TABLE items (id serial PRIMARY KEY, name text);"
               "INSERT INTO items (name) VALUES ('a'), ('b')")
    return db


def test_every_file_is_used_here():
    source = pathlib.Path(__file__).read_text()
    assert FILES and not [name for name in FILES if f'"{name}"' not in source]


# Copies by logical replication.

def obstacles(db, name):
    return value(db, sql("obstacle_lines", sql("with_relations"), sql(name)))


def test_obstacles_of_a_copy_are_named(db):
    assert obstacles(db, "server_obstacles") is None and obstacles(db, "content_obstacles") is None
    db.execute("CREATE UNLOGGED TABLE fast (id int); CREATE ROLE stranger; SET ROLE stranger")
    assert "- The role may not replicate. Run ALTER ROLE stranger REPLICATION." in obstacles(db, "server_obstacles")
    db.execute("RESET ROLE; DROP ROLE stranger")
    assert obstacles(db, "content_obstacles").startswith("- Unlogged tables are not replicated: fast. ")


def test_relations_are_listed_with_their_identity(db):
    db.execute("CREATE TABLE notes (body json)")
    listed = {row[2]: (row[0], row[4], row[6:]) for row in value(db, sql("with_relations") + sql("list_relations"))}
    assert listed["items"] == ("r", "true", ["id", "name"]) and listed["notes"] == ("r", "false", ["body"])
    assert listed["items_id_seq"][0] == "S"


def test_fingerprint_changes_with_definitions_but_not_with_rows(db):
    query = sql("fingerprint", sql("fingerprinted_roles"))
    before = value(db, query)
    db.execute("TRUNCATE items")
    assert value(db, query) == before
    db.execute("ALTER TABLE items RENAME TO things")
    assert value(db, query) != before


def test_slots_of_a_copy_are_found_and_dropped(db):
    name = "asterism_import_1"
    for slot in name, "other":
        db.execute(f"SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput')")
    assert value(db, sql("other_imports")) == name
    assert sorted(slot for slot, _ in rows(db, sql("list_copies"))) == [name, "other"]
    assert value(db, sql("drop_slots", name, sql("own_slots", name))) == 0
    cursor = db.execute(sql("read_slots"))
    assert cursor.nextset() and [(row[0], bool(row[5])) for row in cursor] == [("other", True)]


def test_views_are_filled_in_any_order_and_tables_analyzed(db):
    db.execute("CREATE MATERIALIZED VIEW a AS TABLE items WITH NO DATA; CREATE MATERIALIZED VIEW b AS TABLE a WITH NO DATA")
    db.execute("DO " + literal(sql("refresh_views", "'b', 'a'")))
    assert value(db, "SELECT count(*) FROM b") == 2
    db.execute(sql("analyze_tables"))
    assert value(db, "SELECT reltuples FROM pg_class WHERE relname = 'items'") == 2


def test_a_subscription_is_created_once_guarded_and_dropped(db, new_database):
    name, source = "asterism_move_1", new_database()
    source.execute(f"CREATE TABLE items (id int PRIMARY KEY); CREATE PUBLICATION {name} FOR TABLE items;"
                   f"CREATE PUBLICATION {name}_inserts")
    find = sql("find_subscription", "current_database()")
    for _ in range(2):
        db.execute("DO " + literal(sql("create_subscription", name, literal(source.info.dsn), "off")))
    assert rows(db, find) == [(name,)]
    assert value(db, sql("table_slots", name)).startswith("pg\\_")
    assert value(db, sql("show_subscription", name))[:4] == ["false", "false", "1", "0"]
    assert rows(db, sql("make_subscriptions_synchronous")) == [(None, 0)]
    with pytest.raises(errors.InsufficientPrivilege):
        db.execute(f"ALTER SUBSCRIPTION {name} ENABLE")
    assert [value(db, sql("detach_copied_subscriptions", 7)) for _ in range(2)] == [f"{name} with the slot '{name}'", None]
    db.execute('CREATE ROLE "asterism/node" SUPERUSER; SET SESSION AUTHORIZATION "asterism/node"')
    for _ in range(2):
        db.execute("SET session_replication_role = replica; " + sql("drop_subscriptions", find))
    assert rows(db, find) == [] and value(db, f"SELECT to_regrole('\"asterism/{name}\"')") is None


def test_restored_databases_are_renamed_once(db):
    with db.transaction(force_rollback=True):
        for _ in range(2):
            db.execute(sql("rename_restored", 7, "copy"))
        assert rows(db, "SELECT datname FROM pg_database WHERE datname ~ '^postgres'") == [("postgres_copy",)]


# The node's care for its server.

def test_the_common_role_loses_its_rights_with_logins(new_database):
    db = new_database("asterism_node")
    rights = "SELECT rolsuper, rolcreaterole FROM pg_roles WHERE rolname = 'postgres'"
    with db.transaction(force_rollback=True):
        db.execute("CREATE TABLE known_databases (name name PRIMARY KEY); CREATE ROLE postgres LOGIN")
        for has_logins, expected in ("false", True), ("false", True), ("true", False), ("true", False):
            db.execute(sql("adjust_common_role", has_logins, "true"))
            assert rows(db, rights) == [(expected, expected)]


def test_a_login_takes_a_harmless_role_unless_that_is_older_than_the_upgrade(new_database):
    def roles_of(*names):
        return [value(db, sql("find_login_role", literal(name))) for name in names]

    db = new_database("asterism_node")
    with db.transaction(force_rollback=True):
        db.execute("CREATE TABLE known_databases (name name PRIMARY KEY); CREATE ROLE postgres LOGIN; CREATE USER older")
        assert roles_of("older") == ["common"]
        db.execute(sql("adjust_common_role", "false", "false"))
        assert value(db, sql("list_roles_acting_as_postgres")) == "older"
        db.execute("CREATE USER later; CREATE USER reader IN ROLE pg_read_server_files")
        # With roles from a time of logins, CREATEROLE can grant itself the roles for the server's files.
        db.execute("CREATE USER manager CREATEROLE")
        assert roles_of("older", "missing", "later", "reader", "manager") == ["common", "common", "own", "powerful", "powerful"]
        db.execute("REVOKE acts_as_postgres FROM older")
        assert roles_of("older") == ["own"] and value(db, sql("list_roles_acting_as_postgres")) is None


def test_a_changed_user_loses_its_sql_password(db):
    def note(fingerprint):
        return value(db, sql("note_users", literal(json.dumps({"ada": fingerprint}))))

    with db.transaction(force_rollback=True):
        assert note("first") == 0
        db.execute("CREATE ROLE ada PASSWORD 'own'")
        assert [note("first"), note("second")] == [0, 1]
        assert value(db, "SELECT rolpassword FROM pg_authid WHERE rolname = 'ada'") is None


def test_the_users_table_of_the_last_release_gives_nobody_a_superuser(db):
    users = {"plain": "user login 1", "chief": "superuser login 2"}
    with db.transaction(force_rollback=True):
        db.execute("CREATE ROLE plain SUPERUSER; CREATE ROLE chief SUPERUSER; CREATE ROLE dba SUPERUSER")
        db.execute("CREATE TABLE cluster_users AS SELECT key::name AS name, value AS fingerprint"
                   f" FROM json_each_text({literal(json.dumps(users))})")
        assert value(db, sql("note_users", literal(json.dumps(users)))) == 0
        assert rows(db, "SELECT rolname FROM pg_roles WHERE rolsuper AND rolname IN ('plain', 'chief', 'dba') ORDER BY 1") == [
            ("chief",), ("dba",)]
        is_promoted = [rows(db, sql("find_role", name=literal(name), fingerprint=users[name]))[0][3] for name in users]
        assert is_promoted == [None, True]


def test_writers_are_found_and_idle_sessions_not_cancelled(db):
    db.execute(sql("prepare_writers"))
    with db.transaction():
        db.execute("INSERT INTO items DEFAULT VALUES")
        assert str(db.info.backend_pid) in rows(db, "EXECUTE writers")[0][1].split()
    db.execute("SET application_name = judge")
    assert value(db, sql("cancel_growing", is_critical="false", wal_grows="false", earlier="''", tolerated_end=0)) is None


def test_lists_for_operators(db):
    db.execute("CREATE EXTENSION pg_stat_statements SCHEMA public")
    assert [row[:2] for row in rows(db, sql("all_databases"))] == [("postgres", "judge")]
    assert sorted(value(db, sql("databases_and_bytes"))["names"]) == ["postgres", db.info.dbname]
    assert rows(db, sql("running_queries")) == rows(db, sql("slowest_queries")) == []  # they leave out the own user


def test_digests_change_with_rows(db):
    def digests():
        return json.loads(value(db, sql("digest_tables", 100, 1)))

    before = digests()
    assert before == digests() and before["items"].startswith("2 rows, ")
    db.execute("UPDATE items SET name = 'c' WHERE id = 1")
    assert digests()["items"] != before["items"]


# What streams read and offer.

def test_a_table_is_described(db):
    described = value(db, sql("describe_table", "'items'", sql("describe_columns")))
    assert (described["table"], described["key"], described["obstacle"]) == ("public.items", ["id"], "")
    assert [(column["name"], column["type"]) for column in described["columns"]] == [("id", "int4"), ("name", "text")]
    db.execute("ALTER TABLE items DROP CONSTRAINT items_pkey")
    changed = value(db, sql("describe_table", "'items'", ""))
    assert changed["version"] != described["version"] and changed["key_obstacle"].startswith("needs a primary key")


def test_the_version_of_a_logged_table_changes_with_its_columns(db):
    db.execute("SET search_path = pg_catalog")
    (_, allowed, oids, version), *others = rows(
        db, sql("logged_table", table="'public.items'", columns="'name', 'absent'", version=sql("table_version", "oids")))
    assert allowed == "true"
    assert [row[:2] for row in others] == [("column", "name"), ("column", ""), ("part", "public.items"), ("steady", "id"),
                                           ("steady", "name")]
    db.execute(sql("prepare_log_check", sql("table_version", "oids::oid[]")))
    check = f"EXECUTE check_log ('absent', ARRAY['{oids}'])"
    (_, has_slot), (checked, _) = rows(db, check)
    assert not has_slot and checked == version
    db.execute("ALTER TABLE public.items ADD price int")
    assert rows(db, check)[1][0] != version


def test_relations_are_attached_twice_and_detached(db):
    def attach(relations):
        arrays = ["ARRAY[{}]::text[]".format(", ".join(literal(row[place]) for row in relations)) for place in range(3)]
        server = sql("attach_server", "'127.0.0.1'", "'1'", "GRANT USAGE ON FOREIGN SERVER asterism TO PUBLIC")
        foreign_tables = sql("attach_relations", *arrays)
        db.execute("DO " + literal(f"DECLARE r record; BEGIN {server}{foreign_tables} END"))
        return rows(db, "SELECT viewname FROM pg_views WHERE schemaname = 'asterism'")

    # A view has no system columns, like the relations of streams.
    db.execute("CREATE SCHEMA sales; CREATE VIEW sales.totals AS SELECT 'a'::varchar AS name, 1 AS xmin")
    totals = [row for row in rows(db, sql("attached_relations")) if row[0] == "sales"]
    assert totals[0][2].endswith("xmin_ integer OPTIONS (column_name 'xmin')")
    assert attach(totals) == attach(totals) == [("sales.totals",)]
    assert attach([]) == []


# Shards.

def install_shard(db, number, count, is_joining=False):
    """As schema_script() does."""
    script = sql("shard_tables") + f"INSERT INTO pg_shards.place VALUES (1, {number}, {count}, {number});"
    script += f"INSERT INTO pg_shards.version VALUES (0, {count});"
    if number == 0:
        script += f"INSERT INTO pg_shards.map SELECT n, 'shard' || n, {count}, n FROM generate_series(0, {count - 1}) n;"
    script += "".join(map(sql, SCHEMA_PARTS if is_joining else [*SCHEMA_PARTS, "shard_start"]))
    db.execute("DO " + literal(f"BEGIN IF to_regnamespace('pg_shards') IS NULL THEN EXECUTE {literal(script)}; END IF; END"))
    return db


def define(shards, statements):
    """As a router sends a definition."""
    for shard in shards:
        shard.execute(f"SET LOCAL asterism.everywhere = on; {statements}; SELECT pg_shards.end_moves(), pg_shards.seal()")


ACCOUNTS = "CREATE TABLE accounts (id bigint PRIMARY KEY, serial serial); SELECT create_distributed_table('accounts', 'id')"


@pytest.fixture
def shards(new_database):
    shards = [install_shard(new_database(), number, 2) for number in range(2)]
    define(shards, ACCOUNTS)
    return shards


def test_the_schema_is_installed_once_and_has_the_layout(shards):
    install_shard(shards[0], 0, 2)
    layout = value(shards[0], "SELECT layout FROM pg_shards.version")
    assert layout["version"] == 2 and [shard["instance"] for shard in layout["shards"]] == ["shard0", "shard1"]
    assert [(table["name"], table["kind"], table["key"]) for table in layout["tables"]] == [("accounts", "distributed", "id")]
    assert rows(shards[0], sql("table_shards", "'accounts'")) == [(f"shard{n}", "distributed", None) for n in range(2)]


def test_each_key_fits_one_shard_and_serials_differ(shards):
    for key, shard in itertools.product(range(20), shards):
        with contextlib.suppress(errors.CheckViolation):
            shard.execute(f"INSERT INTO accounts VALUES ({key})")
    first, second = (rows(shard, "TABLE accounts") for shard in shards)
    assert first and second and sorted(key for key, _ in first + second) == list(range(20))
    assert max(serial for _, serial in first) < min(serial for _, serial in second)


@pytest.mark.parametrize("definition", ["CREATE UNIQUE INDEX ON accounts (serial)", "ALTER TABLE accounts DROP id",
                                        "CREATE TABLE heirs () INHERITS (accounts)"])
def test_definitions_that_shards_cannot_keep_are_refused(shards, definition):
    with pytest.raises(errors.FeatureNotSupported):
        define(shards[1:], definition)


def test_changes_of_a_reference_table_are_repeated(shards):
    define(shards, "CREATE TABLE colours (id int PRIMARY KEY, name text); SELECT create_reference_table('colours')")
    with pytest.raises(errors.FeatureNotSupported):
        shards[0].execute("INSERT INTO colours VALUES (1, 'red')")
    changes = value(shards[0], "SELECT pg_shards.capture_changes(); INSERT INTO colours VALUES (1, 'red'), (2, 'green');"
                    "UPDATE colours SET name = 'blue' WHERE id = 1; DELETE FROM colours WHERE id = 2;"
                    "SELECT pg_shards.take_changes()")
    shards[1].execute(f"SELECT pg_shards.repeat_changes({literal(json.dumps(changes))})")
    assert rows(shards[1], "TABLE colours") == [(1, "blue")]


def test_a_transaction_has_the_outcome_of_its_decision(shards):
    for ending in "COMMIT", "ROLLBACK":
        transaction = value(shards[0], "BEGIN; SELECT pg_current_xact_id()::text, pg_shards.decide(7)")
        shards[0].execute(ending)
        assert value(shards[0], f"SELECT pg_shards.outcome('{transaction}', 7)") == ending


def test_a_dump_of_shards_undoes_their_division(shards):
    shard = shards[1]
    drawn = value(shard, "SELECT nextval('accounts_serial_seq')")
    assert value(shard, sql("list_row_options"))[0] == "--table=accounts"
    assert f"greatest(last_value, {drawn})" in value(shard, sql("raise_sequences"))
    assert value(shard, sql("undo_division")).splitlines() == ["ALTER TABLE accounts DROP CONSTRAINT asterism_shard;",
                                                               "ALTER SEQUENCE accounts_serial_seq MAXVALUE 2147483647;"]


def pass_copy(source, copy_out, target, copy_in):
    with source.cursor().copy(copy_out) as reading, target.cursor().copy(copy_in) as writing:
        for data in reading:
            writing.write(data)


def test_a_split_moves_each_row_once(new_database):
    source, target = install_shard(new_database(), 0, 1), install_shard(new_database(), 1, 2, is_joining=True)
    define([source], ACCOUNTS)
    source.execute("INSERT INTO accounts SELECT generate_series(1, 100)")
    assert rows(source, "SELECT pg_shards.claim_split(1, 2), pg_shards.split_obstacle()") == [("idle", None)]
    with pytest.raises(errors.RaiseException):
        source.execute("SELECT pg_shards.hold_split(1, 1, 'capturing')")
    source.execute("SELECT pg_shards.hold_split(1, 2, 'capturing'), pg_shards.begin_capture()")

    target.execute("CREATE TABLE accounts (id bigint PRIMARY KEY, serial serial, CONSTRAINT asterism_shard CHECK (true))")
    target.execute(f"SELECT pg_shards.adopt_tables({literal(value(source, 'SELECT pg_shards.describe_source()::text'))})")
    for copy_out, copy_in in rows(source, "SELECT * FROM pg_shards.split_copies()"):
        pass_copy(source, copy_out, target, copy_in)
    target.execute("SELECT pg_shards.end_adoption()")
    source.execute("DELETE FROM accounts WHERE id <= 20; UPDATE accounts SET id = id + 100 WHERE id > 80")
    expected = sorted(rows(source, "TABLE accounts"))
    pass_copy(source, "COPY pg_shards.split_log TO STDOUT", target, "COPY pg_shards.split_log FROM STDIN")
    assert value(target, "SELECT pg_shards.apply_log()") > 0

    source.execute("SELECT pg_shards.hold_split(1, 2, 'cut'), pg_shards.cut_source(2), pg_shards.add_to_map(0, 'shard1')")
    assert [value(source, "SELECT pg_shards.delete_moved()") for _ in range(3)] == [True, True, False]
    source.execute("SELECT pg_shards.end_hiding(), pg_shards.end_capture()")
    kept, moved = rows(source, "TABLE accounts"), rows(target, "TABLE accounts")
    assert kept and moved and sorted(kept + moved) == expected
