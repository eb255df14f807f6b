"""Gives new processes another wall clock, through libfaketime."""

import glob
import os
import time


def shift(monkeypatch, **offset):
    """`offset` is FAKETIME, or FAKETIME_TIMESTAMP_FILE with its options."""
    libraries = [f"{os.environ['ASTERISM_BUILD']}/tests/libreal_timers.so", *glob.glob("/usr/lib/*/faketime/libfaketime.so.1")]
    assert len(libraries) == 2 and os.path.exists(libraries[0]), libraries
    variables = {"LD_PRELOAD": " ".join(libraries), "FAKETIME_DONT_FAKE_MONOTONIC": 1, "NO_FAKE_STAT": 1, **offset}
    for name, value in variables.items():
        monkeypatch.setenv(name, str(value))


def now():
    """What new processes read, in seconds, where FAKETIME is an offset or absent."""
    return time.time() + float(os.environ.get("FAKETIME", 0))
