"""Runs the commands of a page of the docs as they are typed, and compares what they print with the page."""

import contextlib
import ctypes
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

from cluster import ASTERISM, ROOT, answers, wait_until

CLONE_NEWNET = 0x40000000
# They only read, and what they print settles some time after a node has stopped or started.
REPEATED = "./asterism status", "./asterism status --check", "./asterism verify"


def steps_of_blocks(page):
    """Each command with the lines that the page shows as its output."""
    steps = []
    for language, block in re.findall(r"^```(\w*)\n(.*?)^```", page, re.M | re.S):
        if language == "python":
            steps.append((f"/usr/bin/python3 <<'END'\n{block}END", re.findall(r"^# (.*)", block, re.M)))
            continue
        assert block.startswith("$ "), block
        for step in re.split(r"^\$ ", block, flags=re.M)[1:]:
            typed, *shown = step.splitlines()
            steps.append((typed, [line for line in shown if line not in ("", "…")]))
    return steps


def pattern_of(shown):
    """Times, sizes, process ids and the widths of columns differ from run to run."""
    parts = re.split(r"[\d.]+ (?:ms|s|MiB)\b|(?<= )\d{4,}(?= |$)", " ".join(shown.split()))
    return r"\d.*".join(map(re.escape, parts))


def shows(output, shown):
    """Whether the output has these lines, in this order."""
    lines = (" ".join(line.split()) for line in output.splitlines())
    return all(any(re.fullmatch(pattern_of(each), line) for line in lines) for each in shown)


def start(folder, typed, **streams):
    # The script ./asterism sets ASTERISM_COMMAND likewise.
    environment = {**os.environ, "HOME": str(folder), "ASTERISM_COMMAND": "./asterism"}
    return subprocess.Popen(["bash", "-o", "pipefail", "-c", typed], cwd=folder, env=environment, text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, start_new_session=True, **streams)


def succeeds(folder, typed, shown=()):
    with start(folder, typed, stderr=subprocess.PIPE) as process:
        try:
            output, errors = process.communicate(timeout=180)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    print(f"$ {typed}\n{output}{errors}")
    return process.returncode == 0 and "Warning" not in errors and shows(output, shown)


def check(folder, typed, shown=()):
    if typed in REPEATED:
        wait_until(lambda: succeeds(folder, typed, shown), 120, f"{typed} to succeed and show {shown}", every=0.5)
    else:
        assert succeeds(folder, typed, shown), f"{typed} fails, or does not show {shown}"


@contextlib.contextmanager
def standard_ports():
    """Other suites do not use them, and root gets a network namespace besides, in case a developer's own cluster runs."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as before:
        if libc.unshare(CLONE_NEWNET) != 0:
            if answers("127.0.0.1", 9042):
                pytest.skip("the standard ports are taken, and a network namespace needs root")
            yield
            return
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


@contextlib.contextmanager
def checkout(folder):
    """Gives the folder only the program and examples/, and stops its cluster in the end."""
    (folder / "asterism").symlink_to(pathlib.Path(ASTERISM).resolve())
    shutil.copytree(ROOT / "examples", folder / "examples")
    with standard_ports():
        try:
            yield folder
        finally:
            has_stopped = succeeds(folder, "./asterism down")
        assert has_stopped
