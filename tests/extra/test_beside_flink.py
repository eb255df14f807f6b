"""NEXMark's queries on Flink, unmodified, and as views: the same events must give the same rows. Flink's statements are made
from those of tests/streams/test_nexmark.py. Opt-in, because it needs java, pip and the network once: Flink's jars are installed
into the build folder."""

import collections
import datetime
import decimal
import json
import re
import subprocess
import sys

import pytest

from cluster import ROOT
from kafka_java import BUILD, JAVA

sys.path.insert(0, str(ROOT / "tests" / "streams"))
import test_nexmark as nexmark  # noqa: E402

pytestmark = pytest.mark.extra(seconds=900)

sql = nexmark.sql
VERSION = "2.3.0"
HOME = BUILD / f"flink-{VERSION}"
QUERIES = {name: text for name, (text, _) in (nexmark.OTHERS | nexmark.WINDOWED).items()} | {"q12": nexmark.Q12}
CLOSING = [*nexmark.WINDOWED, "q12"]
# The average of a seller's last winning bids.
Q6 = f"""SELECT seller, avg(price) OVER (PARTITION BY seller ORDER BY at ROWS 10 PRECEDING) FROM (SELECT a.seller, b.price, b.at,
         row_number() OVER (PARTITION BY a.id ORDER BY b.price DESC) AS n {nexmark.VALID}) q WHERE n <= 1"""

# Pieces of a query's text, and what Flink gets in their place. Its GROUP BY takes no positions.
WINDOW = "window_start, window_end"
DIFFERENCES = {
    "q4": {"trunc(avg(final))": "avg(final)", "BY 1": "BY category"},
    "q5": {"1, 3, 4": f"auction, {WINDOW}"},
    "q8": {"1, 2, 3, 4": f"id, name, {WINDOW}", "1, 2, 3": f"seller, {WINDOW}"},
    "q11": {WINDOW: "session_start(at, '10 s'), session_end(at, '10 s')", "session(bid, at, '10 s', bidder)": "bid",
            "1, 3, 4": "bidder, session(at, '10 s')"},
    # No two runs have the same processing times, so Flink too reads the times of arrival from the records.
    "q12": {"::timestamp": "", "_timestamp": "at"},
    "q13": {"bid b JOIN side": "(SELECT *, proctime() AS arrival FROM bid) b JOIN side FOR SYSTEM_TIME AS OF b.arrival"},
    "q15": {"BY 1": f"BY {nexmark.DAY}"},
    "q16": {"BY 1, 2": f"BY channel, {nexmark.DAY}"},
    "q17": {"trunc(avg(price))": "avg(price)", "BY 1, 2": f"BY auction, {nexmark.DAY}"},
    "q21": {nexmark.CHANNEL: "regexp_extract(url, '(&|^)channel_id=([^&]*)', 2)"},
    "q22": {f"split_part(url, '/', {n + 1})": f"split_index(url, '/', {n})" for n in (3, 4, 5)},
}
DIALECT = {
    r"(tumble|hop)\((\w+), at, ([^)]+)\)": r"TABLE(\1(TABLE \2, DESCRIPTOR(at), \3))",
    r"'(\d+) s'": r"interval '\1' second",
    r"to_char\(at, 'YYYY-MM-DD'\)": "date_format(at, 'yyyy-MM-dd')",
    r"to_char\(at, 'HH24:MI'\)": "date_format(at, 'HH:mm')",
    r"\blength\(": "char_length(",
    r"\b(at|day|value)\b": r"`\1`",
    r" text\b": " string",
    r" timestamp\b": " timestamp(3)",
    r"\s+": " ",
}
TYPES = {"Integer": int, "Long": int, "BigDecimal": decimal.Decimal, "String": str,
         "LocalDateTime": datetime.datetime.fromisoformat}


def for_flink(name, text):
    for ours, theirs in DIFFERENCES.get(name, {}).items():
        assert ours in text, name
        text = text.replace(ours, theirs)
    for ours, theirs in DIALECT.items():
        text = re.sub(ours, theirs, text)
    return text


def table(folder, name, columns, rows):
    names = re.findall(r"(\w+) \w+", columns)
    (folder / f"{name}.json").write_text("".join(json.dumps(dict(zip(names, row)), default=str) + "\n" for row in rows))
    definition = for_flink(name, f"CREATE TABLE {name} ({columns}, WATERMARK FOR at AS at - '4 s')")
    return f"{definition} WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '{folder / name}.json')"


def statements(folder):
    """The end of a file closes all of Flink's windows. So queries with windows do not get the last events, which do that for
    the views and whose own windows stay open there."""
    (folder / "side.csv").write_text("".join(f"{key},{value}\n" for key, value in nexmark.SIDE))
    yield "side", ("CREATE TABLE side (key bigint, `value` string) "
                   f"WITH ('connector.type' = 'filesystem', 'connector.path' = '{folder}/side.csv', 'format.type' = 'csv')")
    for kind, columns in nexmark.COLUMNS.items():
        yield kind, table(folder, kind, columns, nexmark.ALL[kind])
    yield "q6", for_flink("q6", Q6)
    yield from ((name, for_flink(name, QUERIES[name])) for name in nexmark.OTHERS)
    yield "create", "CREATE DATABASE timely"
    yield "use", "USE timely"
    yield "arriving", table(folder, "arriving", "at timestamp, bidder bigint", nexmark.ARRIVALS)
    for kind, columns in nexmark.COLUMNS.items():
        yield f"timely_{kind}", table(folder, f"timely.{kind}", columns, nexmark.TIMELY[kind])
    yield from ((name, for_flink(name, QUERIES[name])) for name in CLOSING)


@pytest.fixture(scope="module")
def changelogs(tmp_path_factory):
    if not HOME.exists():
        subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--target", HOME, f"apache-flink-libraries=={VERSION}"],
                       check=True, timeout=900)
    folder = tmp_path_factory.mktemp("flink")
    (folder / "statements").write_text("".join(f"{name}\t{text}\n" for name, text in statements(folder)))
    subprocess.run([*JAVA, "-Xmx1g", "-Duser.timezone=UTC", f"-Djava.io.tmpdir={folder}", "-cp", HOME / "pyflink/lib/*",
                    ROOT / "tests/extra/flink/Statements.java", folder / "statements", folder], check=True, timeout=1800)
    return folder


def final_rows(changelog):
    error = changelog.with_suffix(".error")
    assert not error.exists(), error.read_text()
    rows = collections.Counter()
    for line in changelog.read_text().splitlines():
        change, *fields = line.split("\t")
        row = tuple(TYPES[kind](value) for field in fields for kind, value in [field.split(":", 1)])
        if changelog.name == "q9" and change == "+U":
            # Flink plans q9 as if it only inserted rows, and so does not retract the auction's row that an update replaces.
            rows -= collections.Counter(old for old in rows if old[0] == row[0])
        rows[row] += 1 if change.startswith("+") else -1
        assert rows[row] >= 0, line
    return +rows


@pytest.mark.parametrize("name", [f"q{number}" for number in range(24) if number != 6])
def test_a_view_has_the_rows_of_flink(changelogs, sql, name):
    rows = list(final_rows(changelogs / name).elements())
    check = nexmark.check_closing if name in CLOSING else nexmark.check
    check(sql, name, QUERIES[name], rows)


def test_flink_refuses_q6(changelogs):
    assert "not supported for bounded OVER window" in (changelogs / "q6.error").read_text()
