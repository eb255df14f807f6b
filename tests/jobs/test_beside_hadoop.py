"""Hadoop itself gives the outputs that test_jobs.py expects. ASTERISM_HADOOP_STREAMING is a command that runs Hadoop
Streaming on local files, such as `mapred streaming`."""

import os
import shlex
import subprocess

import pytest

from streaming_cases import CASES, INPUTS, write_scripts

pytestmark = pytest.mark.extra(seconds=220)

STREAMING = shlex.split(os.environ.get("ASTERISM_HADOOP_STREAMING", ""))


@pytest.mark.skipif(not STREAMING, reason="ASTERISM_HADOOP_STREAMING is not set")
@pytest.mark.parametrize("case", CASES)
def test_hadoop_gives_the_expected_parts(case, tmp_path):
    write_scripts(tmp_path)
    for name, content in INPUTS.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_bytes(content)
    source, options, parts = CASES[case]
    done = subprocess.run([*STREAMING, *options, "-input", tmp_path / source, "-output", tmp_path / "out"],
                          cwd=tmp_path, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stderr
    assert [part.read_text() for part in sorted((tmp_path / "out").glob("part-*"))] == parts
