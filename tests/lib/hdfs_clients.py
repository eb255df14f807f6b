"""Clients of HDFS's own protocol, unchanged: Debian's packages hdfs-cli and rclone, and Hadoop's, which Apache Spark
brings (`pip install pyspark`, or its archive): `spark-submit` is on the PATH then. Where ASTERISM_HADOOP_JARS names a
folder with Hadoop's own jars, those are used. That is needed for webhdfs:// if Spark brings Hadoop 3.5.0, whose shaded
client lacks a class with which it reads the answers."""

import os
import pathlib
import shutil
import subprocess

import pytest


class Client:
    """Runs one command after the other."""

    def __init__(self, name, command, environment=()):
        if shutil.which(name) is None:
            pytest.skip(f"{name} is not installed")
        self.command, self.environment = command, {**os.environ, **dict(environment)}

    def run(self, *arguments):
        return subprocess.run([*self.command, *map(str, arguments)], env=self.environment, capture_output=True,
                              timeout=120)

    def __call__(self, *arguments, fails=False):
        done = self.run(*arguments)
        assert (done.returncode != 0) == fails, (arguments, done.stdout, done.stderr)
        return (done.stderr if fails else done.stdout).decode()


def hdfs_cli(address, user="ada"):
    return Client("hdfs", ["hdfs"], {"HADOOP_NAMENODE": address, "HADOOP_USER_NAME": user})


def rclone(address, folder, user="ada"):
    """Its remote is called "files:"; `folder` is where it may look for settings."""
    return Client("rclone", ["rclone", "--config", folder / "none"],
                  {"RCLONE_CONFIG_FILES_TYPE": "hdfs", "RCLONE_CONFIG_FILES_NAMENODE": address,
                   "RCLONE_CONFIG_FILES_USERNAME": user})


def spark_jars():
    spark = shutil.which("spark-submit")
    if spark is None:
        pytest.skip("spark-submit is not on the PATH")
    home = subprocess.run(["bash", "-c", '. "$0"; echo "$SPARK_HOME"', pathlib.Path(spark).with_name("find-spark-home")],
                          env={name: value for name, value in os.environ.items() if name != "SPARK_HOME"},
                          capture_output=True, text=True, check=True).stdout.strip()
    return f"{home}/jars"


def java(folder, jars=None):
    """The command that runs Java with Hadoop's classes; they find their settings in `folder`."""
    jars = jars or os.environ.get("ASTERISM_HADOOP_JARS") or spark_jars()
    (folder / "core-site.xml").write_text("<configuration/>")
    (folder / "log4j.properties").write_text("log4j.rootLogger=OFF\n")
    return ["java", "-cp", f"{folder}:{jars}/*"]


def hadoop(address, folder, scheme="hdfs", **environment):
    """`hdfs dfs`."""
    command = [*java(folder), "org.apache.hadoop.fs.FsShell", "-fs", f"{scheme}://{address}"]
    return Client("java", command, environment)
