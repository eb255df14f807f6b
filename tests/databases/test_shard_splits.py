"""A shard is split while its clients go on."""

import concurrent.futures
import json
import random
import subprocess
import threading
import time

import psycopg
import pytest
from psycopg import errors

from cluster import ASTERISM, Cluster, command, wait_until
from databases import REPLICA, connect, must, sql
from shards import key_on, on_each_shard, on_shard

pytestmark = pytest.mark.long(seconds=180)

SCHEMA = """
CREATE TYPE mood AS ENUM ('up', 'down');
CREATE TABLE lands (code int PRIMARY KEY, name text);
CREATE TABLE accounts (id int PRIMARY KEY, gone int, balance bigint NOT NULL, land int REFERENCES lands, mood mood,
                       twice bigint GENERATED ALWAYS AS (2 * balance) STORED, at timestamptz);
ALTER TABLE accounts DROP gone;
CREATE TABLE notes (account int REFERENCES accounts ON DELETE CASCADE, body json, t float8);
CREATE TABLE scratch (name text, n bigint GENERATED ALWAYS AS IDENTITY);
CREATE TABLE local (n serial);
"""
DISTRIBUTION = """SELECT create_reference_table('lands'), create_distributed_table('accounts', 'id'),
                         create_distributed_table('notes', 'account'), create_distributed_table('scratch', 'name')"""
ROWS = """INSERT INTO lands SELECT n, 'land' FROM generate_series(0, 9) n;
          INSERT INTO accounts (id, balance, land) SELECT n, 0, n % 10 FROM generate_series(1, 20000) n"""
CONTENTS = ["SELECT * FROM lands", "SELECT id, balance, land, mood, twice, extract(epoch FROM at) FROM accounts",
            "SELECT account, body::text, t FROM notes", "SELECT name FROM scratch"]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("splits") / "data") as running:
        # A primary that steps aside would end the sessions.
        must(running, "settings", "step_aside", "off")
        must(running, "db", "create", "shop", "--shards", "1")
        sql(running, SCHEMA + DISTRIBUTION)
        sql(running, ROWS)
        sql(running, SCHEMA + ROWS, dbname="plain")
        yield running


def status(cluster):
    return json.loads(must(cluster, "db", "status", "--json"))


def shards(cluster, database="shop"):
    return next(each for each in status(cluster)["sharded"] if each["name"] == database)


def start_split(cluster, *arguments):
    return subprocess.Popen([ASTERISM, "db", "split", *arguments, "--data", cluster.data], stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True)


def split(cluster, *arguments):
    running = start_split(cluster, *arguments)
    assert running.wait(240) == 0, running.stderr.read()


def random_statement(chance):
    key, n = chance.randrange(1, 60), chance.randrange(10)
    return chance.choice([
        f"UPDATE accounts SET balance = balance + {n}, mood = 'up', at = '2027-01-01 0{n}:00+00' WHERE id = {key}",
        f"UPDATE accounts SET balance = balance - 1 WHERE id < {key}",
        f"INSERT INTO notes SELECT id, '{{\"n\":  {n % 2}}}', 1 / 3.0 FROM accounts WHERE id = {key}",
        f"INSERT INTO notes VALUES ({key}, '[]', NULL), ({key}, '[]', NULL), ({key + 1}, NULL, NULL)",
        f"UPDATE notes SET t = {n} WHERE account = {key}",
        f"DELETE FROM notes WHERE t = {n}",
        f"DELETE FROM accounts WHERE id = {key}; INSERT INTO accounts (id, balance) VALUES ({key}, {n})",
        f"UPDATE lands SET name = 'land {key}' WHERE code = {n}",
        f"INSERT INTO scratch VALUES ('{key}'), (NULL), ('{n}')",
        "TRUNCATE scratch" if n == 0 else "SELECT count(*) FROM scratch",
        "SELECT count(*), sum(balance) FROM accounts",
        "SELECT land, count(*) FROM accounts JOIN notes ON account = id GROUP BY 1 ORDER BY 1",
        f"SELECT balance FROM accounts WHERE id = {key}"])


def compare_while(cluster, work, seed):
    """Sends the same statements to both databases, from a session at each node. Yields the longest time of one."""
    done, longest, chance = threading.Event(), 0, random.Random(seed)
    sessions = [connect(cluster, node, options=f"-c TimeZone=Etc/GMT-{node}") for node in range(3)]
    with connect(cluster, dbname="plain") as plain, concurrent.futures.ThreadPoolExecutor() as pool:
        working = pool.submit(work)
        working.add_done_callback(lambda _: done.set())
        while not done.is_set():
            text, began = random_statement(chance), time.monotonic()
            ours = chance.choice(sessions).execute(text)
            longest = max(longest, time.monotonic() - began)
            theirs = plain.execute(text)
            assert ours.rowcount == theirs.rowcount, text
            assert not ours.description or ours.fetchall() == theirs.fetchall(), text
        working.result()
        for text in CONTENTS:
            assert sorted(map(repr, sessions[0].execute(text))) == sorted(map(repr, plain.execute(text))), text
    for session in sessions:
        session.close()
    return longest


def leftovers(cluster, count):
    return on_each_shard(cluster, """SELECT tgname::text FROM pg_trigger WHERE tgname ~ 'Asterism (splits|hides)' UNION ALL
        SELECT relname FROM pg_class WHERE relname ~ '^kept/' UNION ALL
        SELECT conname FROM pg_constraint WHERE NOT convalidated""", shards=count)


@pytest.mark.parametrize("source, moduli", [("shop_1", [2, 2]), ("shop_2", [2, 4, 4])])
def test_sessions_go_on_and_get_the_answers_of_a_plain_database(cluster, source, moduli):
    longest = compare_while(cluster, lambda: split(cluster, "shop", "--shard", source), seed=len(moduli))
    print(f"the longest statement took {longest:.2f} s")
    assert [each["modulus"] for each in shards(cluster)["shards"]] == moduli
    counts = [rows[0][0] for rows in on_each_shard(cluster, "SELECT count(*) FROM accounts", shards=len(moduli))]
    assert sum(counts) == 20000 and all(abs(count * modulus - 20000) < 2000 for count, modulus in zip(counts, moduli))
    assert leftovers(cluster, len(moduli)) == [[]] * len(moduli)
    assert sql(cluster, "SELECT count(*) FROM accounts", 1, REPLICA, options="-c asterism.max_lag_ms=0") == 20000


def test_the_new_shards_take_definitions_and_have_their_own_sequences(cluster):
    sql(cluster, "INSERT INTO scratch SELECT n::text FROM generate_series(1, 200) n")
    sql(cluster, "INSERT INTO scratch SELECT n::text FROM generate_series(1, 200) n", dbname="plain")
    assert sql(cluster, "SELECT count(*) = count(DISTINCT n) FROM scratch")
    sql(cluster, "ALTER TABLE accounts ADD note text; CREATE TABLE later AS SELECT generate_series(1, 1000) AS n")
    sql(cluster, "SELECT create_distributed_table('later', 'n')")
    assert sql(cluster, "SELECT count(*) FROM later JOIN accounts ON n = id WHERE note IS NULL") == 1000
    assert all(rows[0][0] > 150 for rows in on_each_shard(cluster, "SELECT count(*) FROM later"))


def test_a_split_waits_for_a_long_transaction_and_can_be_cancelled(cluster):
    def is_capturing():
        with on_shard(cluster, 3) as direct:
            return direct.execute("SELECT count(*) FROM pg_trigger WHERE tgname ~ 'Asterism splits'").fetchone()[0] > 0

    with connect(cluster) as holder, on_shard(cluster, 3) as direct:
        key = direct.execute("SELECT max(id) FROM accounts").fetchone()[0]
        with holder.transaction():
            holder.execute("SELECT FROM accounts WHERE id = %s", [key])
            running = start_split(cluster, "shop", "--shard", "shop_3")
            assert any("must end first" in line for line in running.stderr)
            assert sql(cluster, f"SELECT count(*) FROM accounts WHERE id = {key}") == 1
        with connect(cluster) as second, second.transaction():
            wait_until(is_capturing, 120, "the capture", every=0.02)
            second.execute("SELECT FROM accounts WHERE id = %s", [key])
            with pytest.raises(errors.ObjectInUse, match="being split"):
                sql(cluster, "CREATE TABLE never (n int)")
            assert "being split" in command("db", "extension", "shop", "citext", "--data", cluster.data).stderr
            must(cluster, "db", "cancel")
    assert running.wait(120) == 1 and "cancelled" in running.stderr.read()
    assert len(shards(cluster)["shards"]) == 3 and "shop_4" not in must(cluster, "db", "status")
    assert leftovers(cluster, 3) == [[]] * 3
    sql(cluster, "CREATE TABLE now_possible (n int)")


def test_status_names_a_hot_key_or_advises_a_split(cluster):
    def advice_after(keys):
        for _ in range(300):
            connection.execute("SELECT FROM accounts WHERE id = %b", [random.choice(keys)])
        return shards(cluster)["advice"]

    with connect(cluster) as connection:
        keys = [key_on(connection, 1, shards=2, skip=skip) for skip in range(40)]
        wait_until(lambda: "no split divides a key" in advice_after(keys[:1]), 60, "the hot key")
        assert shards(cluster)["shards"][0]["hot_key"] == str(keys[0])
        wait_until(lambda: "db split shop --shard shop_1" in advice_after(keys), 60, "the advice")


def test_a_local_foreign_key_stops_a_split_of_the_first_shard(cluster):
    sql(cluster, "CREATE TABLE favourites (account int REFERENCES accounts)")
    assert "local table public.favourites" in command("db", "split", "shop", "--shard", "shop_1", "--data", cluster.data,
                                                      timeout=180).stderr
    sql(cluster, "DROP TABLE favourites")


def test_a_restore_drops_the_shards_that_were_added_since(cluster, tmp_path):
    must(cluster, "backup", tmp_path / "backups")
    split(cluster, "shop", "--shard", "shop_1")
    must(cluster, "restore", tmp_path / "backups", "--service", "databases", "--replace")
    assert len(shards(cluster)["shards"]) == 3 and sql(cluster, "SELECT count(*) FROM accounts") == 20000


def test_an_existing_database_becomes_the_first_shard(cluster):
    refusal = command("db", "shard", "plain", "--data", cluster.data).stderr
    assert "asterism db move plain plain_1 --follow" in refusal
    must(cluster, "db", "drop", "shop")
    must(cluster, "db", "instance", "create", "plain_1")
    must(cluster, "db", "move", "plain", "plain_1")
    with connect(cluster, dbname="plain") as old:
        before = [sorted(map(repr, old.execute(text))) for text in CONTENTS]
        must(cluster, "db", "shard", "plain")
        with pytest.raises(psycopg.OperationalError):
            old.execute("SELECT")
    sql(cluster, DISTRIBUTION, dbname="plain")
    split(cluster, "plain")
    with connect(cluster, dbname="plain") as new:
        assert [sorted(map(repr, new.execute(text))) for text in CONTENTS] == before
    assert all(9000 < rows[0][0] < 11000 for rows in on_each_shard(cluster, "SELECT count(*) FROM accounts", "plain", 2))
