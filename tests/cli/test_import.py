"""`asterism import` and `export` against a real cluster of three nodes."""

import contextlib
import csv
import fcntl
import hashlib
import json
import os
import signal
import subprocess

import pytest

from cluster import ASTERISM, Cluster, wait_until

pytestmark = pytest.mark.long(seconds=30)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("import") / "data") as running:
        done = cql(running, "-e", "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', "
                   "'replication_factor': 3}")
        assert done.returncode == 0, done.stderr
        yield running


def run(cluster, *arguments, input=None, timeout=60):
    return subprocess.run([ASTERISM, *map(str, arguments), "--data", str(cluster.data)], capture_output=True, text=True,
                          timeout=timeout, input=input)


def cql(cluster, *arguments):
    return run(cluster, "cql", *arguments)


def rows(cluster, statement):
    done = cql(cluster, "--json", "--consistency", "ALL", "-e", statement)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


TYPES = {"a": "ascii", "b": "bigint", "bl": "blob", "bo": "boolean", "d": "date", "de": "decimal", "dou": "double",
         "du": "duration", "f": "float", "i": "inet", "l": "list<text>", "m": "map<text, frozen<list<double>>>",
         "mm": "map<int, frozen<map<text, boolean>>>", "s": "smallint", "se": "set<text>", "te": "text", "ti": "time",
         "tin": "tinyint", "ts": "timestamp", "tu": "frozen<tuple<int, text, frozen<set<int>>>>", "u": "uuid",
         "v": "varint"}
FULL = {"a": "'ascii'", "b": "-9223372036854775808", "bl": "0x00ff", "bo": "false", "d": "'2024-02-29'",
        "de": "-123.4500", "dou": "NaN", "du": "-1y2mo3d4h5m6s7ms", "f": "-Infinity", "i": "'::1'",
        "l": "['', 'a,b', 'c\"d', 'e\nf', 'it''s']", "m": "{'ü': [1.5, NaN], '': []}", "mm": "{-1: {'x': true}}",
        "s": "-5", "se": "{'b', 'a'}", "te": "'müller ''x'', \"y\"\r\n日本'", "ti": "'12:34:56.789'", "tin": "-128",
        "ts": "'2024-02-29T12:34:56.789+0000'", "tu": "(1, null, {3, 2})",
        "u": "123e4567-e89b-12d3-a456-426614174000", "v": "123456789012345678901234567890"}
OTHER = {"te": "''", "dou": "1e100", "f": "0.1", "bl": "0x", "a": "'null'", "tu": "(null, '', {})", "l": "['x']"}


@pytest.mark.parametrize("name, options", [("t.csv", ["--header"]), ("t.csv", ["--delimiter", ";", "--null", "null"]),
                                           ("t.jsonl", [])])
def test_every_type_goes_out_and_comes_back(cluster, tmp_path, name, options):
    columns = ", ".join(f"{column} {kind}" for column, kind in TYPES.items())
    text = "DROP TABLE IF EXISTS shop.one; DROP TABLE IF EXISTS shop.two;"
    for table in "one", "two":
        text += f"CREATE TABLE shop.{table} (k int, c text, \"Quoted Name\" int, {columns}, PRIMARY KEY (k, c));"
    for k, values in enumerate([FULL, OTHER, {}]):
        names = "".join(f", {column}" for column in values)
        literals = "".join(f", {value}" for value in values.values())
        text += f"INSERT INTO shop.one (k, c, \"Quoted Name\"{names}) VALUES ({k}, '', {k}{literals});"
    done = cql(cluster, "--consistency", "QUORUM", "-e", text)
    assert done.returncode == 0, done.stderr
    path = tmp_path / name
    out = run(cluster, "export", "shop.one", path, "--json", *options)
    assert out.returncode == 0, out.stderr
    assert json.loads(out.stdout)["rows"] == 3 and not (tmp_path / (name + ".part")).exists()
    if name == "t.csv":
        with open(path, newline="") as file:
            assert len(list(csv.reader(file, delimiter=";" if ";" in options else ","))) == 3 + ("--header" in options)
    else:
        assert all(json.loads(line) for line in path.read_text().splitlines())
    back = run(cluster, "import", "shop.two", path, "--json", *options)
    assert back.returncode == 0, back.stderr
    assert json.loads(back.stdout)["rows"] == 3
    one, two = (sorted(map(json.dumps, rows(cluster, f"SELECT * FROM shop.{table}"))) for table in ("one", "two"))
    assert one == two and len(one) == 3
    again = run(cluster, "export", "shop.two", "-", "--format", path.suffix[1:], *options)
    assert again.returncode == 0, again.stderr
    assert sorted(again.stdout.encode().splitlines()) == sorted(path.read_bytes().splitlines())


ORDERS = [{"id": 1, "customer": "Åsa Lindström", "placed": "2026-03-01", "total": "12.50", "note": None},
          {"id": 2, "customer": "Bob \"B\" Smith", "placed": "2026-11-12", "total": "1099.00", "note": "ring, please"}]
CSV = """id,customer,placed,total,note
1,Åsa Lindström,2026-03-01,12.50,
2,"Bob ""B"" Smith",2026-11-12,1099.00,"ring, please"
"""
SEMICOLONS = CSV.replace('"ring, please"', "ring\t please").replace(",", ";").replace("\t", ",")
JSON_LINES = "".join(json.dumps({name: value for name, value in order.items() if value}) + "\n" for order in ORDERS)


@pytest.fixture(scope="module")
def orders(cluster):
    """load(bytes, options) gives what the import said, and the rows that it left."""
    done = cql(cluster, "-e", "CREATE TABLE shop.files (id int PRIMARY KEY, customer text, placed date, total decimal, "
               "note text)")
    assert done.returncode == 0, done.stderr

    def load(path, content, *options):
        path.write_bytes(content)
        done = run(cluster, "import", "shop.files", path, *options)
        left = rows(cluster, "SELECT id, customer, placed, total, note FROM shop.files; DELETE FROM shop.files WHERE id IN "
                    "(1, 2)")
        return done, sorted(left, key=lambda row: row["id"])
    return load


@pytest.mark.parametrize("name, content, options", [
    ("utf16.csv", CSV.encode("utf-16"), []),
    ("marked.csv", CSV.replace("\n", "\r\n").encode("utf-8-sig"), ["--header"]),
    ("mac.csv", CSV.replace("\n", "\r").encode(), ["--header"]),
    ("windows.csv", ("sep=;\r\n" + SEMICOLONS.replace("\n", "\r\n")).encode("cp1252"), ["--encoding", "windows-1252"]),
    ("decimals.csv", SEMICOLONS.replace("12.50", "12,50").replace("1099.00", "1.099,00").encode(), ["--decimal", ","]),
    ("title.csv", ("Orders,,,,\n,,,,\n" + CSV.replace("id,customer", "ID, Customer ") + "   \n,,,,\n").encode(), []),
    ("more.csv", CSV.replace(",note", ",note,Remarks").replace(",\n", ",,x\n").replace('"\n', '",x\n').encode(),
     ["--skip-unknown"]),
    ("days.csv", CSV.replace("2026-03-01", "46082").replace("2026-11-12", "46338").encode(), ["--dates", "serial"]),
    ("ours.csv", CSV.replace('""', '\\"').encode(), ["--escape", "\\"]),
    ("lines.JSONL", JSON_LINES.encode(), []),
    ("array.json", json.dumps(json.loads("[" + JSON_LINES.strip().replace("\n", ",") + "]"), indent=2).encode(), []),
])
def test_a_file_goes_in_as_its_author_meant_it(orders, tmp_path, name, content, options):
    done, stored = orders(tmp_path / name, content, *options)
    assert done.returncode == 0 and os.listdir(tmp_path) == [name], done.stderr
    assert stored == ORDERS, done.stderr


@pytest.mark.parametrize("content, said", [
    (CSV.encode("cp1252"), ":2: column customer: byte 0xC5 is no UTF-8: the file is most likely windows-1252, which "
     "--encoding windows-1252 reads"),
    (SEMICOLONS.replace("12.50", "12,50").encode(), ":2: column total: '12,50' is 12.50 with --decimal ,"),
    (CSV.replace("2026-03-01", "46082").encode(), ":2: column placed: '46082' is 2026-03-01 as spreadsheets count days"),
    (CSV.replace("2026-03-01", "01/03/2026").encode(), "--dates dmy or --dates mdy decides"),
    (CSV.replace(",note", ",Remarks").encode(), ":1: shop.files has no column Remarks"),
    (CSV.replace('"Bob ""B""', '"Bob \\"B\\"').encode(), "--escape"),
    (b"PK\3\4", "save or unpack it as CSV"),
])
def test_what_has_two_readings_is_refused_with_the_option_that_decides(orders, tmp_path, content, said):
    done, stored = orders(tmp_path / "orders.csv", content, "--header")
    assert done.returncode == 1 and said in done.stderr, done.stderr
    assert len(stored) <= 1


DSBULK = r"""k,b,m,l,s,t,v
1,AP8=,"{\"a\":1}","[\"x\",\"y\"]","[2,1]","[1,\"z\"]",C:\temp
2,AAAA,{},[],[],,"say \"C:\\temp\""
"""
DSBULK_JSON = r"""{"k":1,"b":"AP8=","m":{"a":1},"l":["x","y"],"s":[2,1],"t":[1,"z"],"v":"C:\\temp"}
{"k":2,"b":"AAAA","m":{},"l":[],"s":[],"t":null,"v":"say \"C:\\temp\""}
"""


@pytest.mark.parametrize("name, content", [("unloaded.csv", DSBULK), ("unloaded.json", DSBULK_JSON)])
def test_files_of_dsbulk_need_no_option(cluster, tmp_path, name, content):
    table = "shop." + name.replace(".", "_")
    cql(cluster, "-e", f"CREATE TABLE {table} (k int PRIMARY KEY, b blob, m map<text, int>, l list<text>, s set<int>, "
        "t tuple<int, text>, v text)")
    (tmp_path / name).write_text(content)
    done = run(cluster, "import", table, tmp_path / name)
    assert done.returncode == 0 and "base64" in done.stderr, done.stderr
    assert rows(cluster, f"SELECT b, m, l, s, t, v FROM {table} WHERE k = 1") == [
        {"b": "0x00ff", "m": {"a": 1}, "l": ["x", "y"], "s": [1, 2], "t": [1, "z"], "v": "C:\\temp"}]
    assert rows(cluster, f"SELECT b, v FROM {table} WHERE k = 2") == [{"b": "0x000000", "v": 'say "C:\\temp"'}]


@pytest.mark.parametrize("kind", ["int", "date", "timestamp", "uuid", "boolean", "blob", "inet", "list<int>"])
def test_a_word_for_null_names_its_option(cluster, kind):
    table = "shop.null_" + kind.split("<")[0]
    cql(cluster, "-e", f"CREATE TABLE {table} (k int PRIMARY KEY, v {kind})")
    refused = run(cluster, "import", table, "-", input="1,NULL\n")
    assert refused.returncode == 1 and "--null 'NULL'" in refused.stderr, refused.stderr
    assert run(cluster, "import", table, "-", "--null", "NULL", input="1,NULL\n").returncode == 0


def test_formulas_stay_text_in_spreadsheets_and_come_back(cluster, tmp_path):
    texts = ["=1+1", "+49 30", "-x", "@SUM(A1,A2)", "'=quoted", "'tis", '5" pipe']
    cql(cluster, "-e", 'CREATE TABLE shop.cells (k int PRIMARY KEY, "=v" text)')
    lines = "".join(json.dumps({"k": -k, "=v": text}) + "\n" for k, text in enumerate(texts))
    assert run(cluster, "import", "shop.cells", "-", "--format", "jsonl", input=lines).returncode == 0
    stored = rows(cluster, "SELECT * FROM shop.cells")
    for options in [], ["--spreadsheet"]:
        path = tmp_path / f"cells{len(options)}.csv"
        done = run(cluster, "export", "shop.cells", path, "--header", *options)
        assert done.returncode == 0 and ("as formulas: 5. --spreadsheet" in done.stderr) == (not options), done.stderr
        cells = dict(csv.reader(path.read_text("utf-8-sig").splitlines()))
        assert [cells[str(-k)] for k in range(7)] == (["'" + text for text in texts[:5]] + texts[5:] if options else texts)
        assert cells["k"] == ("'=v" if options else "=v")
        cql(cluster, "-e", "TRUNCATE shop.cells")
        assert run(cluster, "import", "shop.cells", path).returncode == 0
        assert rows(cluster, "SELECT * FROM shop.cells") == stored
    cql(cluster, "-e", "TRUNCATE shop.cells")
    assert run(cluster, "import", "shop.cells", path, "--no-spreadsheet").returncode == 0
    assert rows(cluster, 'SELECT "=v" FROM shop.cells WHERE k = 0') == [{"=v": "'=1+1"}]


@pytest.mark.parametrize("name, encoding, begin, row, separator, end", [
    ("wide.csv", "utf-16", "k;v\r\n", "{k};ü{k}\r\n", "", ""), ("old.csv", "utf-8", "", "{k}|ü{k}\r", "", ""),
    ("array.json", "utf-8", "[", '{{"k":{k},\n"v":"ü{k}"}}', ",", "]")])
def test_resume_goes_on_in_every_form(cluster, tmp_path, name, encoding, begin, row, separator, end):
    table = f"shop.{name.split('.')[0]}"
    assert cql(cluster, "-e", f"CREATE TABLE {table} (k int PRIMARY KEY, v text)").returncode == 0
    path, count = tmp_path / name, 40_000
    records = [row.format(k="no" if k == count - 10 and begin != "[" else k) for k in range(count)]
    if begin == "[":
        records[count - 10] = '{"k":true}'
    path.write_bytes((begin + separator.join(records) + end).encode(encoding))
    first = run(cluster, "import", table, path)
    assert first.returncode == 1 and "--resume" in first.stderr, first.stderr
    done = run(cluster, "import", table, path, "--resume", "--max-errors", "1", "--json")
    assert done.returncode == 0, done.stderr
    said = json.loads(done.stdout)
    assert said["resumed"] and said["rejected"] == 1 and 0 < said["rows_before"]
    assert said["rows_before"] + said["rows"] == count - 1
    assert rows(cluster, f"SELECT v FROM {table} WHERE k = {count - 1}") == [{"v": f"ü{count - 1}"}]


def test_rows_that_do_not_parse(cluster, tmp_path):
    assert cql(cluster, "-e", "CREATE TABLE shop.bad (k int PRIMARY KEY, v bigint)").returncode == 0
    path = tmp_path / "bad.csv"
    path.write_text("k,v\n1,10\nx,20\n3,\"3\"0\n4,40\n5\n6,60\n")
    done = run(cluster, "import", "shop.bad", path, "--header")
    assert done.returncode == 1
    assert done.stderr.startswith(f"asterism: {path}:3: column k: Unable to make int from 'x'"), done.stderr
    assert "--resume" in done.stderr and "--max-errors" in done.stderr
    again = run(cluster, "import", "shop.bad", path, "--header")
    assert again.returncode == 1 and "--resume" in again.stderr
    done = run(cluster, "import", "shop.bad", path, "--header", "--resume", "--max-errors", "5", "--json")
    assert done.returncode == 0, done.stderr
    said = json.loads(done.stdout)
    assert said["rejected"] == 3 and said["resumed"]
    rejects = [json.loads(line) for line in (tmp_path / "bad.csv.rejects").read_text().splitlines()]
    assert [(reject["line"], reject["row"]) for reject in rejects] == [(3, "x,20"), (4, "3,\"3\"0"), (6, "5")]
    assert rejects[1]["column"] == 6 and rejects[0]["name"] == "k"
    assert sorted(row["k"] for row in rows(cluster, "SELECT k FROM shop.bad")) == [1, 4, 6]
    assert not (tmp_path / "bad.csv.asterism-import").exists()
    piped = run(cluster, "import", "shop.bad", "-", "--columns", "v,k", input="70,7\r\n\r\n80,8")
    assert piped.returncode == 0, piped.stderr
    assert rows(cluster, "SELECT v FROM shop.bad WHERE k = 8") == [{"v": 80}]


def test_an_import_that_was_killed_goes_on_without_loss(cluster, tmp_path):
    """kill -9 in the middle, twice; a node dies meanwhile. Every row is there once, and every reject is told once."""
    count, bad = 120_000, {150, 37_777, 92_222, 119_999}
    assert cql(cluster, "-e", "CREATE TABLE shop.many (k text PRIMARY KEY, n bigint, v text)").returncode == 0
    path, progress = tmp_path / "many.csv", tmp_path / "many.csv.asterism-import"
    with open(path, "w") as file:
        for i in range(count):
            file.write(f"key-{i},{'no' if i in bad else i},\"value {i}\"\n")
    arguments = [ASTERISM, "import", "shop.many", str(path), "--max-errors", "10", "--data", str(cluster.data), "--json",
                 "--rate", "30000"]  # so that it takes long enough to be killed

    def offset():
        with contextlib.suppress(OSError):
            return json.loads(progress.read_text())["offset"]
        return 0

    for part in 0.1, 0.4:
        resume = ["--resume"] if progress.exists() else []
        process = subprocess.Popen([*arguments, *resume], stdout=subprocess.DEVNULL)
        wait_until(lambda: process.poll() is not None or offset() > part * path.stat().st_size, 30, "half of it")
        assert process.poll() is None, "it was too fast to be killed"
        process.send_signal(signal.SIGKILL)
        process.wait()
    stamp = json.loads(progress.read_text())["timestamp_us"]
    before = offset()
    process = subprocess.Popen([*arguments, "--resume"], stdout=subprocess.PIPE, text=True)
    wait_until(lambda: process.poll() is not None or offset() > before, 30, "it to go on")
    cluster.kill(2)
    try:
        said, _ = process.communicate(timeout=60)
        assert process.returncode == 0
        out = run(cluster, "export", "shop.many", "-")
        assert out.returncode == 0, out.stderr
    finally:
        cluster.start(2)
    said = json.loads(said)
    assert said["rejected"] == len(bad) and said["resumed"] and said["rows_before"] > 0
    assert said["rows"] + said["rows_before"] == count - len(bad)
    assert said["seconds"] > 0.9 * said["rows"] / 30_000
    rejects = [json.loads(line)["line"] for line in (tmp_path / "many.csv.rejects").read_text().splitlines()]
    assert rejects == sorted(i + 1 for i in bad)
    stored = sorted(out.stdout.splitlines())
    expected = sorted(f"key-{i},{i},value {i}" for i in range(count) if i not in bad)
    assert len(stored) == len(expected)
    digest = [hashlib.sha256("\n".join(lines).encode()).hexdigest() for lines in (stored, expected)]
    assert digest[0] == digest[1]
    assert rows(cluster, "SELECT writetime(n) FROM shop.many WHERE k = 'key-7'") == [{"writetime(n)": stamp + 7}]


@pytest.mark.parametrize("source", ["pipe", "file"])
def test_an_interrupted_import_ends_at_once(cluster, tmp_path, source):
    assert cql(cluster, "-e", "CREATE TABLE IF NOT EXISTS shop.stopped (k int PRIMARY KEY)").returncode == 0
    path = tmp_path / "rows.csv"
    path.write_text("".join(f"{k}\n" for k in range(2_000_000)))
    file = "-" if source == "pipe" else str(path)
    process = subprocess.Popen([ASTERISM, "import", "shop.stopped", file, "--data", str(cluster.data), "--concurrency", "1"],
                               stdin=subprocess.PIPE, stderr=subprocess.PIPE)
    if source == "pipe":
        process.stdin.write(b"1\n2\n")
        process.stdin.flush()
    else:
        wait_until((tmp_path / "rows.csv.asterism-import").exists, 20, "progress")
    wait_until(lambda: signal.SIGINT in signals_of(process.pid), 10, "it to listen")
    process.send_signal(signal.SIGINT)
    assert process.wait(10) == 1
    said = process.stderr.read()
    assert b"interrupted" in said and (b"--resume" in said) == (source == "file")


def signals_of(pid):
    """The signals that a process catches."""
    with open(f"/proc/{pid}/status") as status:
        caught = next(int(line.split()[1], 16) for line in status if line.startswith("SigCgt"))
    return {number for number in signal.Signals if caught >> (number - 1) & 1}


def test_errors_and_help_say_what_to_do(cluster):
    assert "KEYSPACE.TABLE" in run(cluster, "import", "orders", "-", input="").stderr
    assert "DESCRIBE TABLES" in run(cluster, "import", "shop.none", "-", input="").stderr
    assert "it has " in run(cluster, "export", "system.local", "-", "--columns", "none").stderr
    assert run(cluster, "import", "shop.none", "-", "--resume", input="").returncode == 2
    for command in "import", "export":
        shown = subprocess.run([ASTERISM, command, "--help"], capture_output=True, text=True)
        assert shown.returncode == 0 and "Exit status" in shown.stdout


def test_one_file_goes_into_two_tables_at_once(cluster, tmp_path):
    path = tmp_path / "both.csv"
    path.write_text("k,v\n1,10\nx,20\n3,30\n")
    for table in ("former", "latter"):
        assert cql(cluster, "-e", f"CREATE TABLE shop.{table} (k int PRIMARY KEY, v int)").returncode == 0
    assert run(cluster, "import", "shop.former", path).returncode == 1
    with path.open() as held:
        fcntl.flock(held, fcntl.LOCK_EX)  # as an import that still runs
        assert "was not finished" in run(cluster, "import", "shop.former", path).stderr
        assert "column k" in run(cluster, "import", "shop.latter", path).stderr
    assert len(list(tmp_path.glob("both.csv*.asterism-import"))) == 2
    for table in ("latter", "former"):
        done = run(cluster, "import", f"shop.{table}", path, "--resume", "--max-errors", "1", "--json")
        assert done.returncode == 0 and json.loads(done.stdout)["resumed"], done.stderr
        assert sorted(row["k"] for row in rows(cluster, f"SELECT k FROM shop.{table}")) == [1, 3]
    assert not list(tmp_path.glob("*.asterism-import"))
