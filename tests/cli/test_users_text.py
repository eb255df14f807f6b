"""What users type and save is read as they mean it, and what they store cannot steer a terminal."""

import contextlib
import json
import os
import pty
import re
import subprocess
import tty

import pytest

from cluster import ASTERISM, Cluster

pytestmark = pytest.mark.long(seconds=30)

HOSTILE = "a\x1b[2Jb\u009bc\u202ed\tü"
SHOWN = r"a\x1b[2Jb\u009bc\u202ed\tü"


class Commands:
    def __init__(self, cluster):
        self.node = cluster.nodes[0]
        self.data = ["--data", str(cluster.data)]

    def run(self, *arguments, given=b"", status=0):
        done = subprocess.run([ASTERISM, *map(str, arguments), *self.data], input=given, capture_output=True, timeout=120)
        assert done.returncode == status, done.stderr
        return done

    def output(self, *arguments, given=b""):
        return self.run(*arguments, given=given).stdout.decode()

    def error(self, *arguments, given=b""):
        return self.run(*arguments, given=given, status=1).stderr.decode()

    def lines(self, *arguments):
        return [json.loads(line) for line in self.run(*arguments, "--json").stdout.splitlines()]

    def on_terminal(self, *arguments):
        master, slave = pty.openpty()
        tty.setraw(slave)
        process = subprocess.Popen([ASTERISM, *arguments, *self.data], stdin=subprocess.DEVNULL, stdout=slave,
                                   env={**os.environ, "NO_COLOR": "1"})
        os.close(slave)
        shown = b""
        with contextlib.suppress(OSError):  # EIO when the command has ended
            while more := os.read(master, 65536):
                shown += more
        os.close(master)
        assert process.wait(60) == 0
        return shown.decode()


@pytest.fixture(scope="module")
def cli(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("text") / "data", 1) as cluster:
        commands = Commands(cluster)
        commands.run("cql", "-e", "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        yield commands


@pytest.fixture
def table(cli, request):
    name = f"k.t{request.session.items.index(request.node)}"
    cli.run("cql", "-e", f"CREATE TABLE {name} (id int PRIMARY KEY, a text, b text)")
    return name


def stored(cli, table):
    return sorted(tuple(row.values()) for row in cli.lines("cql", "-e", f"SELECT * FROM {table}"))


def test_select_and_describe_show_escapes(cli):
    cli.run("cql", "-e", f"CREATE TABLE k.shown (k text PRIMARY KEY) WITH comment = '{HOSTILE}';"
            f"INSERT INTO k.shown (k) VALUES ('{HOSTILE}')")
    assert f" {SHOWN}\n\n(1 row)" in cli.on_terminal("cql", "-e", "SELECT k FROM k.shown")
    assert cli.lines("cql", "-e", "SELECT k FROM k.shown") == [{"k": HOSTILE}]
    described = cli.output("cql", "-e", "DESCRIBE TABLE k.shown")
    assert HOSTILE in described, "a saved schema can be run again"
    assert cli.on_terminal("cql", "-e", "DESCRIBE TABLE k.shown") == described.replace(HOSTILE, SHOWN)


def test_consume_shows_escapes_on_a_terminal_only(cli):
    records = HOSTILE.encode() + b"\n12\t34\n\x9b\xff\xe2\x80\n"
    cli.run("produce", "shown", given=records)
    assert cli.on_terminal("consume", "shown").splitlines() == [SHOWN, r"12\t34", r"\x9b\xff\xe2\x80"]
    assert cli.run("consume", "shown").stdout == records


def test_listings_and_errors_of_files_show_escapes(cli):
    cli.run("fs", "mkdir", "-p", f"/shown/{HOSTILE}")
    for words in ["ls", "/shown"], ["find", "/shown"], ["du", "/shown"], ["stat", "/shown/*"], ["count", "/shown/*"]:
        assert f"/shown/{SHOWN}\n" in cli.output("fs", *words)
    assert f"/shown/{SHOWN} is a directory" in cli.error("fs", "rm", "/shown/*")
    assert [file["path"] for file in cli.lines("fs", "ls", "/shown")] == [f"/shown/{HOSTILE}"]
    cli.run("fs", "put", "-", "/content", given=HOSTILE.encode())
    assert cli.output("fs", "cat", "/content") == HOSTILE


def test_urls_of_a_node_stand_for_their_paths(cli):
    hdfs, web = f"hdfs://127.0.0.1:{cli.node['hdfs']}", f"webhdfs://localhost:{cli.node['webhdfs']}"
    cli.run("fs", "mkdir", f"{hdfs}/urls")
    cli.run("fs", "put", "-", f"{web}/urls/a%20b", given=b"x")
    cli.run("fs", "cp", "hdfs:///urls/a*", "hdfs:/urls/c")
    assert [file["path"] for file in cli.lines("fs", "ls", "hdfs://127.0.0.1/urls/")] == ["/urls/a%20b", "/urls/c"]
    for other in "hdfs://elsewhere.test", "hdfs://127.0.0.1:1":
        assert f"{other} is no node of this cluster: write {hdfs}," in cli.error("fs", "rm", f"{other}/urls/c")
    assert "is not in the cluster" in cli.error("fs", "rm", "file:///urls/c")
    assert cli.output("fs", "cat", "/urls/c") == "x"


def test_stat_is_for_people(cli):
    cli.run("fs", "put", "-", "/facts", "--user", "ada", given=b"x")
    cli.run("fs", "touch", "-t", "20261224:183000", "/facts", "--user", "ada")
    facts = dict(re.findall(r"^  (\S.*?)  +(.*)", cli.output("fs", "stat", "/facts"), re.M))
    assert facts.items() >= {"type": "file", "size": "1 byte", "owner": "ada", "permissions": "-rw-r--r-- (644)",
                             "modified": "2026-12-24 18:30:00 UTC"}.items()


def test_one_of_a_thing_is_singular(cli, table):
    assert cli.output("import", table, "-", given=b"1,a,b\n").startswith("1 row in ")
    assert cli.run("export", table, "-").stderr.startswith(b"1 row, 6 bytes in ")
    assert cli.output("produce", "one", given=b"x") == "created topic one with 1 partition\n1 record in one\n"


def test_the_later_line_of_a_key_wins(cli):
    """The later lines have smaller values, which would lose at equal timestamps. Both lie in one batch, or far apart."""
    cli.run("cql", "-e", "CREATE TABLE k.twice (id int PRIMARY KEY, a text, b text, c set<int>)")
    between = "".join(f"{key},,,\n" for key in range(3, 6000))
    cli.run("import", "k.twice", "-", given=f"1,z,a,{{1}}\n1,a,z,{{2}}\n2,z,z,{{1}}\n{between}2,a,,{{2}}\n".encode())
    assert cli.lines("cql", "-e", "SELECT * FROM k.twice WHERE id IN (1, 2)") == [
        {"id": 1, "a": "a", "b": "z", "c": [2]}, {"id": 2, "a": "a", "b": "z", "c": [2]}]
    assert cli.lines("cql", "-e", "DELETE FROM k.twice WHERE id = 2; SELECT * FROM k.twice WHERE id = 2") == []


TSV = b'id\ta\tb\n1\t"open\tx\n2\tplain\ty\n3\t5"\tz\n'


def test_a_quote_in_tsv_does_not_swallow_rows(cli, table):
    said = cli.error("import", table, "-", given=TSV)
    assert ":2:3: the quote that opens here encloses lines that look like rows" in said and "--escape none" in said
    assert stored(cli, table) == []
    cli.run("import", table, "-", "--escape", "none", given=TSV)
    assert stored(cli, table) == [(1, '"open', "x"), (2, "plain", "y"), (3, '5"', "z")]
    cli.run("import", table, "-", "--escape", '"', given=TSV)
    assert stored(cli, table)[0] == (1, "open\tx\n2\tplain\ty\n3\t5", "z")


def test_only_the_line_with_the_quote_is_rejected(cli, table, tmp_path):
    cli.run("import", table, "-", "--max-errors", 1, "--rejects", tmp_path / "rejects", given=TSV)
    assert stored(cli, table) == [(2, "plain", "y"), (3, '5"', "z")]


def test_exported_tsv_with_line_ends_needs_no_option(cli, table):
    rows = [(1, "two\nlines", "x"), (2, "y", 'a\t"b"\nc')]
    for row in rows:
        cli.run("cql", "-e", "INSERT INTO {} (id, a, b) VALUES ({}, '{}', '{}')".format(table, *row))
    exported = cli.run("export", table, "-", "--delimiter", r"\t").stdout
    cli.run("cql", "-e", f"DELETE FROM {table} WHERE id IN (1, 2)")
    cli.run("import", table, "-", given=exported)
    assert stored(cli, table) == rows


def test_a_key_separator_may_be_an_escape(cli):
    for typed, separator in (r"\t", "\t"), (r"\x1f:", "\x1f:"), ("\\", "\\"), (r"\xy", r"\xy"):
        cli.run("produce", "keyed", "--key-separator", typed, given=f"key{separator}value\n".encode())
    assert [(record["key"], record["value"]) for record in cli.lines("consume", "keyed")] == [("key", "value")] * 4
    assert "line feed" in cli.error("produce", "keyed", "--key-separator", r"\n")


def test_lines_end_with_cr_where_the_input_has_no_lf(cli):
    for given in b"a\rb\r", b"c\r\rd", b"e\rf\r\ng\r":
        cli.run("produce", "ends", given=given)
    assert [record["value"] for record in cli.lines("consume", "ends")] == ["a", "b", "c", "", "d", "e\rf", "g"]
