"""mrjob from PyPI, as docs/services/jobs/streaming.md runs it. Opt-in, because it needs the network once: it is installed
into the build folder."""

import os
import subprocess

import pytest

import pypi
from cluster import ASTERISM, ROOT

pytestmark = pytest.mark.extra(seconds=10)

# mrjob imports distutils and pipes, which Python no longer has.
PACKAGES = "mrjob==0.7.4", "setuptools", "standard-pipes"
JOB = """
from mrjob.job import MRJob
from mrjob.step import MRStep

class Commonest(MRJob):
    FILES = ["stop.txt"]
    DIRS = ["more"]

    def steps(self):
        return [MRStep(mapper=self.words, combiner=self.add, reducer=self.total), MRStep(reducer=self.best)]

    def words(self, _, line):
        left_out = open("stop.txt").read().split() + open("more/stop.txt").read().split()
        return ((word, 1) for word in line.split() if word not in left_out)

    def add(self, word, counts):
        yield word, sum(counts)

    def total(self, word, counts):
        yield None, (sum(counts), word)

    def best(self, _, pairs):
        yield max(pairs)

Commonest.run()
"""


def test_a_job_of_two_steps_with_files(cluster, tmp_path):
    (tmp_path / "more").mkdir()
    for name, text in [("job.py", JOB), ("stop.txt", "the"), ("more/stop.txt", "a"),
                       ("book.txt", "the a fox the a dog\nthe a fox\n")]:
        (tmp_path / name).write_text(text)
    python = pypi.install(*PACKAGES) / "python"
    done = subprocess.run([python, "job.py", "-r", "hadoop", "--hadoop-bin", ROOT / "examples/hadoop",
                           "--hadoop-streaming-jar", "streaming.jar", "book.txt"],
                          env={**os.environ, "ASTERISM": ASTERISM, "ASTERISM_DATA": cluster.data},
                          cwd=tmp_path, capture_output=True, text=True, timeout=200)
    assert (done.returncode, done.stdout) == (0, '2\t"fox"\n'), done.stderr
    assert "Traceback" not in done.stderr


def test_a_missing_file_has_hadoops_words(cluster):
    done = subprocess.run([ROOT / "examples/hadoop", "fs", "-ls", "hdfs:///none"], capture_output=True, text=True, timeout=60,
                          env={**os.environ, "ASTERISM": ASTERISM, "ASTERISM_DATA": cluster.data})
    assert (done.returncode, done.stderr) == (1, "ls: No such file or directory\n")
