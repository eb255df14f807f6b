"""tests/databases/test_frameworks.py with the newest Django, psycopg and pgjdbc. Opt-in, because it needs mvn, pip and the
network once: all is installed into the build folder."""

import os
import pathlib
import subprocess
import sys

import pytest

import pypi
from cluster import ROOT
from kafka_java import BUILD, install_jars

pytestmark = pytest.mark.extra(seconds=900, prints=True)

HOME = BUILD / "frameworks"


def setup_module():
    install_jars(pathlib.Path(__file__).parent / "frameworks/pom.xml", HOME / "jars")


def test_the_newest_django_and_pgjdbc():
    pgjdbc, = HOME.glob("jars/postgresql-*.jar")
    programs = pypi.install("django", "psycopg[binary]")
    django, = programs.parent.glob("lib/*/site-packages/django-*")
    psycopg, = programs.parent.glob("lib/*/site-packages/psycopg-*")
    print(pgjdbc.stem, django.stem, psycopg.stem)
    newest = {"ASTERISM_DJANGO_PYTHON": str(programs / "python"), "ASTERISM_PGJDBC": str(pgjdbc)}
    done = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "tests/databases/test_frameworks.py"],
                          cwd=ROOT, env=os.environ | newest)
    assert done.returncode == 0
