"""The test suites of other projects, each run by its program in drivers/ where a variable names its checkout."""

import os
import pathlib
import subprocess
import sys

import pytest

pytestmark = pytest.mark.extra(seconds=3600, prints=True)

RUNNERS = {"ASTERISM_GOCQL": ["suite.py", "gocql"],
           "ASTERISM_PYTHON_DRIVER": ["suite.py", "python"],
           "ASTERISM_LOCALSTACK": ["suite.py", "localstack"],
           "ASTERISM_LIBRDKAFKA": ["librdkafka.py"],
           "ASTERISM_PIKA": ["pika_suite.py"],
           "ASTERISM_REDIS": ["redis_suite.py"],
           "ASTERISM_KAZOO": ["kazoo_suite.py"]}


@pytest.mark.parametrize("variable", RUNNERS)
def test_only_the_listed_tests_fail(variable):
    if variable not in os.environ:
        pytest.skip(f"{variable} names no checkout")
    program, *arguments = RUNNERS[variable]
    subprocess.run([sys.executable, pathlib.Path(__file__).parent / "drivers" / program, *arguments], check=True)
