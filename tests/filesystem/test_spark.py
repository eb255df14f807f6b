"""Hadoop's Java client and Apache Spark, unchanged: what they write at one node of a cluster is read at the others."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import urllib.request

import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from hdfs_clients import Client, hadoop, hdfs_cli, java, spark_jars
from test_webhdfs import curl, url

pytestmark = pytest.mark.extra(seconds=220)

HISTORY_PORT = 18080

# Writes a table in parts at the first address, and sums it up at the second.
JOB = """
import json, sys
from pyspark.sql import SparkSession, functions

written, read, result = sys.argv[1:]
spark = SparkSession.builder.master("local[2]").config("spark.ui.enabled", False).getOrCreate()
orders = spark.range(100_000).withColumn("customer", functions.col("id") % 7)
orders.repartition(5).write.partitionBy("customer").parquet(written + "/orders")
orders.limit(10).write.mode("overwrite").parquet(written + "/replaced")
orders.limit(20).write.mode("overwrite").parquet(written + "/replaced")
spark.sparkContext.parallelize(["to be or not to be"] * 1000, 3).saveAsTextFile(written + "/lines")
stream = spark.readStream.text(written + "/lines").writeStream.option("checkpointLocation", written + "/checkpoint")
stream.trigger(availableNow=True).start(written + "/streamed").awaitTermination()
hadoop = spark._jvm.org.apache.hadoop
path = hadoop.fs.Path(read + "/lines/part-00000")
files = path.getFileSystem(spark._jsc.hadoopConfiguration())
safe_mode = files.setSafeMode(hadoop.hdfs.protocol.HdfsConstants.SafeModeAction.SAFEMODE_GET)
no_options = spark.sparkContext._gateway.new_array(hadoop.fs.Options.HandleOpt, 0)
first_byte = files.open(files.getPathHandle(files.getFileStatus(path), no_options)).read()
words = spark.read.text(read + "/lines").select(functions.explode(functions.split("value", " ")).alias("word"))
with open(result, "w") as file:
    json.dump({"safe mode": safe_mode,
               "first byte": first_byte,
               "sums": {row.customer: row.total for row in spark.read.parquet(read + "/orders")
                        .groupBy("customer").agg(functions.sum("id").alias("total")).collect()},
               "streamed": spark.read.parquet(written + "/streamed").count(),
               "replaced": spark.read.parquet(read + "/replaced").count(),
               "words": {row.word: row["count"] for row in words.groupBy("word").count().collect()}}, file)
spark.stop()
"""

# Copies a local file in steps of the given sizes with an hsync() after each, and ends without closing it.
SYNCING_WRITER = """
import org.apache.hadoop.fs.*;

class Writer {
  public static void main(String[] arguments) throws Exception {
    var in = new java.io.FileInputStream(arguments[0]);
    var path = new Path(arguments[1]);
    var out = path.getFileSystem(new org.apache.hadoop.conf.Configuration()).create(path, true, 4096, (short) 3, 1 << 20);
    for (int i = 2; i < arguments.length; ++i) {
      out.write(in.readNBytes(Integer.parseInt(arguments[i])));
      out.hsync();
    }
    Runtime.getRuntime().halt(0);
  }
}
"""


def addresses(cluster):
    return [f"{node['address']}:{node['hdfs']}" for node in cluster.nodes]


@pytest.mark.parametrize("scheme", ("hdfs", "webhdfs"))
def test_hadoop(cluster, tmp_path, scheme):
    first, second, third = (hadoop(f"{node['address']}:{node[scheme]}", tmp_path, scheme, HADOOP_USER_NAME="ada")
                            for node in cluster.nodes)
    contents = {"empty": b"", "small": b"hello\n", "large": os.urandom((64 << 20) + 4097)}
    for name, content in contents.items():
        (tmp_path / name).write_bytes(content)
    first("-mkdir", "-p", f"/{scheme}/inner")
    first("-put", *(tmp_path / name for name in contents), f"/{scheme}")
    (tmp_path / "back").mkdir()
    second("-get", f"/{scheme}/*", tmp_path / "back")
    for name, content in contents.items():
        assert (tmp_path / "back" / name).read_bytes() == content, name
        assert curl(url(cluster, 2, f"/{scheme}/{name}", op="OPEN")) == content, name
    third("-appendToFile", tmp_path / "small", f"/{scheme}/small")
    assert first("-cat", f"/{scheme}/small") == "hello\nhello\n"
    second("-mv", f"/{scheme}/large", f"/{scheme}/inner/moved")
    assert "No such file" in first("-cat", f"/{scheme}/large", fails=True)
    assert first("-stat", "%b %u", f"/{scheme}/inner/moved").split() == [str(len(contents["large"])), "ada"]
    third("-rm", "-r", "-skipTrash", f"/{scheme}")
    assert "No such file" in first("-ls", f"/{scheme}", fails=True)


def test_many_empty_files_over_webhdfs(cluster, tmp_path):
    """The client sends each as a last chunk alone, whose five bytes now and then arrive in three reads."""
    first, _, third = (hadoop(f"{node['address']}:{node['webhdfs']}", tmp_path, "webhdfs", HADOOP_USER_NAME="ada")
                       for node in cluster.nodes)
    first("-mkdir", "/empty")
    first("-touchz", *(f"/empty/{number}" for number in range(1000)))
    assert third("-count", "/empty").split()[:3] == ["1", "1000", "0"]


@pytest.mark.parametrize("steps", ([200_000], [100] * 2000 + [6_000_000, 7], [10, (1 << 20) - 10]),
                         ids=("once", "often", "at the end of a block"))
def test_synced_bytes_outlive_their_node(tmp_path, steps):
    content = os.urandom(sum(steps))
    (tmp_path / "content").write_bytes(content)
    (tmp_path / "Writer.java").write_text(SYNCING_WRITER)
    with Cluster(tmp_path / "data", 3, OTHER_PORT_OFFSET) as own:
        first, second, _ = addresses(own)
        subprocess.run([*java(tmp_path), tmp_path / "Writer.java", tmp_path / "content", f"hdfs://{first}/synced",
                        *map(str, steps)], check=True, timeout=120)
        own.kill(0)
        hadoop(second, tmp_path)("-get", "/synced", tmp_path / "back")
    assert (tmp_path / "back").read_bytes() == content


def test_what_programs_ask_of_hadoops_client(cluster, tmp_path):
    curl("-X", "PUT", "--data-binary", "noon", url(cluster, 0, "/clients/colons/12:00", op="CREATE"), status=201)
    first, second, _ = addresses(cluster)
    done = subprocess.run([*java(tmp_path), pathlib.Path(__file__).with_name("Clients.java"), f"hdfs://{first}",
                           f"hdfs://{second}", f"webhdfs://{cluster.nodes[2]['address']}:{cluster.nodes[2]['webhdfs']}"],
                          capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    of_both = {"exists below a file": "false", "mkdirs below a file": "ParentNotDirectoryException",
               "create below a file": "ParentNotDirectoryException", "rename below a file": "ParentNotDirectoryException",
               "open a directory": "FileNotFoundException", "rename onto itself": "true", "remove the root": "false",
               "colon": "12(colon)00 noon", "acl": "[]", "set acl": "AclException", "policies": "1HOT", "link status": "4",
               "concat": "text and more", "builder": "done", "replace a missing attribute": "IOException", "hosts": "2"}
    assert dict(line.split("=", 1) for line in done.stdout.splitlines()) == {
        "flushed bytes that readers lack": "[0]", "append while written": "AlreadyBeingCreatedException",
        "create while written": "AlreadyBeingCreatedException", "closed while written": "false",
        "open files": "/clients/log", "recovered": "true", "close after recovery": "LeaseExpiredException",
        "overwritten while written": "new", "close after overwriting": "LeaseExpiredException",
        "renamed while written": "old",
        **{f"{scheme} {question}": outcome for scheme in ("hdfs", "webhdfs") for question, outcome in of_both.items()},
        "blocks": "1048576 3", "blocks are read": "true", "algorithm": "MD5-of-2048MD5-of-512CRC32C",
        "same checksum of blocks": "true", "same checksum of taken": "true", "same checksum of empty": "true",
        "composite": "true", "without checksums": "true", "encrypted or erasure coded": "false",
        "over the quota": "DSQuotaExceededException"}, done.stderr


def test_dfsadmin(cluster, tmp_path):
    if not os.environ.get("ASTERISM_HADOOP_JARS"):
        pytest.skip("ASTERISM_HADOOP_JARS names no folder with hadoop-hdfs and its dependencies")
    admin = Client("java", [*java(tmp_path), "org.apache.hadoop.hdfs.tools.DFSAdmin", "-fs",
                            f"hdfs://{addresses(cluster)[0]}"], {"HADOOP_USER_NAME": "hdfs"})
    assert admin("-safemode", "get") == "Safe mode is OFF\n"
    report = admin("-report")
    assert "Live datanodes (3):" in report and "Missing blocks: 0" in report, report
    assert report.count("Configured Capacity: ") == 4 and "Configured Capacity: 0 " not in report, report


def test_hadoop_logs_in_with_a_token(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 3, OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as guarded:
        made = command("fs", "token", tmp_path / "token", "--user", "admin", "--data", guarded.data)
        assert made.returncode == 0, made.stderr
        nodes = addresses(guarded)
        assert "delegation token" in hadoop(nodes[0], tmp_path)("-ls", "/", fails=True)
        first, second, _ = (hadoop(node, tmp_path, HADOOP_TOKEN_FILE_LOCATION=str(tmp_path / "token")) for node in nodes)
        content = os.urandom(3_000_000)
        (tmp_path / "content").write_bytes(content)
        first("-put", tmp_path / "content", "/user/admin/content")
        second("-get", "/user/admin/content", tmp_path / "back")
        assert (tmp_path / "back").read_bytes() == content
        assert second("-stat", "%u", "/user/admin/content") == "admin\n"


def jobs_in_history(folder, events):
    """The states of the jobs of the one application that Spark's history server finds."""
    api = f"http://127.0.0.1:{HISTORY_PORT}/api/v1/applications"
    server = subprocess.Popen([*java(folder, spark_jars()), f"-Dspark.history.fs.logDirectory={events}",
                               f"-Dspark.history.ui.port={HISTORY_PORT}",
                               "org.apache.spark.deploy.history.HistoryServer"],
                              env={**os.environ, "HADOOP_USER_NAME": "ada", "SPARK_LOCAL_IP": "127.0.0.1"})

    def applications():
        assert server.poll() is None, "the history server has ended"
        with contextlib.suppress(OSError, ValueError):
            return json.load(urllib.request.urlopen(api, timeout=30))

    try:
        wait_until(applications, 180, "the application in the history server")
        (application,) = applications()
        return [job["status"] for job in json.load(urllib.request.urlopen(f"{api}/{application['id']}/jobs", timeout=120))]
    finally:
        server.kill()
        server.wait()


@pytest.mark.skipif(shutil.which("spark-submit") is None, reason="spark-submit is not on the PATH")
def test_spark(cluster, tmp_path):
    job, result = tmp_path / "job.py", tmp_path / "result.json"
    job.write_text(JOB)
    first, second, third = addresses(cluster)
    hdfs_cli(first)("mkdir", "-p", "/user/ada/events")
    done = subprocess.run(["spark-submit", "--conf", "spark.log.level=ERROR", "--conf", "spark.eventLog.enabled=true",
                           "--conf", f"spark.eventLog.dir=hdfs://{first}/user/ada/events", job, f"hdfs://{first}/user/ada",
                           f"hdfs://{second}/user/ada", result],
                          env={**os.environ, "HADOOP_USER_NAME": "ada", "SPARK_LOCAL_IP": "127.0.0.1"},
                          capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    found = json.loads(result.read_text())
    assert found["sums"] == {str(k): sum(range(k, 100_000, 7)) for k in range(7)}
    assert found["replaced"] == 20
    assert found["streamed"] == 1000
    assert found["safe mode"] is False
    assert found["first byte"] == ord("t")
    assert found["words"] == {"to": 2000, "be": 2000, "or": 1000, "not": 1000}
    listed = hdfs_cli(third)("ls", "/user/ada/orders").split()
    assert listed == ["_SUCCESS", *(f"customer={k}" for k in range(7))]
    assert set(jobs_in_history(tmp_path, f"hdfs://{third}/user/ada/events")) == {"SUCCEEDED"}
