"""Apache's test files read as in pyarrow, or are refused by name; its bad files end no node. Opt-in:

  ASTERISM_PARQUET_TESTING  a checkout of github.com/apache/parquet-testing
  ASTERISM_S3_PYTHON        a Python with pyarrow
"""

import os
import pathlib
import pickle
import struct
import subprocess

import psycopg
import pytest

from cluster import is_alive
from emergency import upload
from views import Sql

pytestmark = pytest.mark.extra(seconds=450, prints=True)

READER = pathlib.Path(__file__).with_name("parquet_rows.py")
# The files that DuckDB cannot read, each with words of its error.
FAILING = {"byte_stream_split_extended.gzip": "BYTE_STREAM_SPLIT encoding is only supported for",
           "int96_from_spark": "timestamp out of range", "map_no_value": "MAP_KEY_VALUE requires two children"}


@pytest.fixture
def checkout():
    for variable in "ASTERISM_PARQUET_TESTING", "ASTERISM_S3_PYTHON":
        if variable not in os.environ:
            pytest.skip(f"{variable} is not set")
    return pathlib.Path(os.environ["ASTERISM_PARQUET_TESTING"])


def read(cluster, sql, file):
    """The columns as lists. Times are microseconds."""
    upload(cluster, f"/{file.name}", file.read_bytes())
    sql("DROP TABLE IF EXISTS t")
    sql(f"CREATE TABLE t () WITH (file = '/{file.name}', format = 'parquet')")
    columns = sql.connection.execute("TABLE t LIMIT 0", prepare=False).description
    forms = {1114: '(extract(epoch FROM "{}") * 1000000)::bigint', 700: '"{}"::float8', 1021: '"{}"::float8[]'}
    forms[1184] = forms[1114]
    outputs = [forms.get(each.type_code, '"{}"').format(each.name) for each in columns]
    rows = sql(f"SELECT {', '.join(outputs)} FROM t")
    return [[row[place] for row in rows] for place in range(len(columns))]


def comparable(value):
    if isinstance(value, list):
        return list(map(comparable, value))
    return ("NaN" if value != value else struct.pack("d", value)) if isinstance(value, float) else value


def test_good_files(cluster, checkout):
    equal, refused, others = [], [], {}
    with Sql(cluster) as sql:
        for file in sorted((checkout / "data").glob("*.parquet")):
            try:
                ours = read(cluster, sql, file)
            except psycopg.Error as error:
                if "which is not supported" in str(error):
                    refused.append(file.stem)
                else:
                    others[file.stem] = str(error)
                continue
            theirs = subprocess.run([os.environ["ASTERISM_S3_PYTHON"], READER, file], capture_output=True, timeout=300)
            if theirs.returncode != 0:
                others[file.stem] = "only pyarrow fails"
            elif comparable(ours) != comparable(pickle.loads(theirs.stdout)):
                others[file.stem] = "the values differ"
            else:
                equal.append(file.stem)
    print(f"{len(equal)} are equal, {len(refused)} are refused by a type's name; the others: {others}")
    assert {name: words for name, words in others.items() if FAILING.get(name, "\0") not in words} == {}
    assert len(equal) >= 51


def test_bad_files(cluster, checkout):
    failures = 0
    with Sql(cluster) as sql:
        for file in sorted((checkout / "bad_data").glob("*.parquet")):
            try:
                read(cluster, sql, file)
            except psycopg.Error as error:
                assert error.sqlstate is not None, error
                failures += 1
    assert failures >= 4 and all(is_alive(node["pid"]) for node in cluster.nodes)
