"""Lua's own tests in the sandbox. ASTERISM_LUA_TESTS names the folder `testes` of Lua 5.4.4, which Debian 12 has."""

import os
import pathlib

import pytest

from applications import app, call, deploy

pytestmark = pytest.mark.extra(seconds=80)

# The lines that need a function which the sandbox lacks, and so are left out.
LEFT_OUT = {
    "strings": {"load": [(198, 198), (200, 200), (219, 220), (380, 380)], "os.setlocale": [(413, 442)]},
    "pm": {"load": [(193, 200)]},
    "math": {"load": [(288, 288), (366, 367)]},
    "utf8": {"load": [(30, 30)], "require of the standard library": [(6, 6)]},
    "sort": {"load": [(297, 297)]},
    "nextvar": {"package": [(273, 283)]},
    "events": {"debug": [(6, 6), (435, 463)]},
}
# Absent functions on whose results the tests do not depend. Any thread and any userdata will do.
STAND_INS = """local collectgarbage, os, io = function() end, {clock = function() return 0 end}, {stdin = atom.stdin}
    local thread = coroutine.create(print)
    function coroutine.running() return thread end""".replace("\n", " ")


def source_of(name):
    """As UTF-8, with the original's line numbers."""
    if "ASTERISM_LUA_TESTS" not in os.environ:
        pytest.skip("ASTERISM_LUA_TESTS is not set")
    original = (pathlib.Path(os.environ["ASTERISM_LUA_TESTS"]) / f"{name}.lua").read_bytes()
    lines = "".join(chr(byte) if byte < 128 else f"\\{byte}" for byte in original).split("\n")
    for needed, ranges in LEFT_OUT[name].items():
        for first, last in ranges:
            assert needed.split()[0] in "".join(lines[first - 1:last]), "these are the tests of another release"
            lines[first - 1:last] = [""] * (last - first + 1)
    return f"{STAND_INS} return {{run = function() " + "\n".join(lines) + "\nend}"


@pytest.mark.parametrize("name", LEFT_OUT)
def test_the_file_passes(cluster, name):
    deploy(cluster, f"lua-{name}", source_of(name), "--busy-ms", 30000)
    call(cluster, f"lua-{name}", "run")
    assert app(cluster, "logs", f"lua-{name}")[-1]["text"].upper() == "OK"
