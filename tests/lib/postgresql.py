"""Debian's PostgreSQL as a judge of SQL: a server of the test's own, with the C collation and UTC."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import textwrap

import psycopg

from cluster import wait_until

PROGRAMS = pathlib.Path("/usr/lib/postgresql/15/bin")
SETTINGS = {"listen_addresses": "", "timezone": "UTC", "fsync": "off", "jit": "off", "max_parallel_workers_per_gather": 0,
            # These leave no shared memory behind, even after SIGKILL.
            "shared_memory_type": "mmap", "dynamic_shared_memory_type": "mmap"}


@contextlib.contextmanager
def postgresql(**more_settings):
    """Gives a connection in autocommit mode. The server listens only on a Unix socket, and ends with the calling thread."""
    assert PROGRAMS.is_dir(), "the package postgresql-15 is not installed"
    # Not in pytest's folder, which another user cannot enter.
    with tempfile.TemporaryDirectory(prefix="asterism-postgresql-") as folder:
        launcher = ["setpriv", "--pdeathsig", "QUIT"]
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            shutil.chown(folder, "nobody")
            launcher += ["--reuid", "nobody", "--regid", "nogroup", "--clear-groups"]
        data, log = f"{folder}/data", pathlib.Path(folder, "log")
        subprocess.run([*launcher, PROGRAMS / "initdb", "--no-sync", "--locale=C", "--encoding=UTF8", "--auth=trust",
                        "--username=judge", data], check=True, cwd=folder, stdout=subprocess.DEVNULL)
        settings = [f"--{name}={value}" for name, value in (SETTINGS | more_settings).items()]
        with log.open("w") as errors:
            server = subprocess.Popen([*launcher, PROGRAMS / "postgres", "-D", data, "-k", folder, "-p", "5432", *settings],
                                      cwd=folder, stderr=errors)

        def connect():
            assert server.poll() is None, log.read_text()
            with contextlib.suppress(psycopg.OperationalError):
                return psycopg.connect(host=folder, port=5432, user="judge", dbname="postgres", autocommit=True)

        try:
            with contextlib.closing(wait_until(connect, 60, "PostgreSQL to start")) as connection:
                yield connection
        finally:
            server.send_signal(signal.SIGQUIT)
            server.wait()


def outcome(connection, text):
    """The columns and the rows as the server has written them, or the error's code."""
    try:
        result = connection.execute(text).pgresult
    except psycopg.Error as error:
        return error.sqlstate
    columns = range(result.nfields)
    return ([(result.fname(column), result.ftype(column)) for column in columns],
            [[result.get_value(row, column) for column in columns] for row in range(result.ntuples)])


def assert_same_outcomes(pair, lines):
    """`lines` has a statement on each line. One that is indented further than the first continues a statement."""
    texts = re.split(r"\n(?! )", textwrap.dedent(lines).strip())
    outcomes = [(text, *(outcome(connection, text) for connection in pair)) for text in texts]
    wrong = [f"{text}\n  ours:   {ours}\n  theirs: {theirs}" for text, ours, theirs in outcomes if ours != theirs]
    assert not wrong, "\n".join(wrong)
