"""Runs Redis 7.0's own Tcl tests against one of three nodes. Those of scripts run with EVAL only.

ASTERISM_REDIS names Redis's source; without it the exit code is 77. It needs Debian's tcl. Arguments name units, such as
type/zset; otherwise all of UNITS run. redis.txt names the tests that fail, each with its reason."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from suite import SKIPPED

from cluster import Cluster
from keys import connect

UNITS = ("type/string", "type/incr", "type/list", "type/list-2", "type/list-3", "type/set", "type/zset", "type/hash",
         "type/stream", "type/stream-cgroups", "keyspace", "scan", "expire", "multi", "pubsub", "scripting", "bitops",
         "bitfield", "sort", "quit", "geo", "dump", "functions", "slowlog", "tracking", "hyperloglog", "introspection-2")
# The units "maxmemory", "acl" and "info" start servers of their own, so Redis does not run them against another.
TAGS_LEFT_OUT = ("needs:repl", "needs:debug", "needs:save", "needs:config-maxmemory", "needs:config-resetstat",
                 "needs:pfdebug", "fuzzing", "repl")
# They tell the server to replicate another address.
NAMES_LEFT_OUT = ("slaveof", "replica", "stale")
# They wait for hundreds of thousands of commits one by one.
NAMES_LEFT_OUT += ("Fuzzing dense/sparse", "returns cardinality of union #")
# They wait for ever: for what tracking-table-max-keys or maxmemory evict at once, or for keys that a script does not declare.
NAMES_LEFT_OUT += ("tracking table key eviction", "surpasses limit", "message of eviction keys", "only occurs for scripts")
UNIT_SECONDS = 600


def run_unit(source: Path, node: dict[str, str], unit: str) -> list[tuple[str, bool]]:
    """Each test, and whether it has passed. Names repeat. A unit that breaks off counts as one more failure."""
    with tempfile.TemporaryDirectory(prefix="asterism-redis-") as folder:
        subprocess.run(["cp", "-r", source / "tests", folder], check=True)
        if unit == "scripting":  # the unit "functions" has FCALL
            path = Path(folder, "tests/unit/scripting.tcl")
            path.write_text(path.read_text().replace("foreach is_eval {0 1}", "foreach is_eval {1}"))
        skips = [word for name in NAMES_LEFT_OUT for word in ("--skiptest", f"/{name}")]
        output = subprocess.run(
            ["timeout", str(UNIT_SECONDS), "tclsh", "tests/test_helper.tcl", "--host", node["address"], "--port",
             str(node["redis"]), "--single", f"unit/{unit}", "--durable", "--ignore-encoding", "--ignore-digest", "--timeout",
             str(UNIT_SECONDS), "--tags", " ".join(f"-{tag}" for tag in TAGS_LEFT_OUT), *skips],
            cwd=folder, env={**os.environ, "TERM": "dumb"}, stdout=subprocess.PIPE, text=True, errors="replace").stdout
    output, ended, _ = output.partition("The End")
    results = [(f"{unit}: {name}", True) for name in re.findall(r"^\[ok\]: (.*?)(?: \(\d+ ms\))?$", output, re.MULTILINE)]
    for name, why in re.findall(r"^\[err\]: (.*?)(?: in tests/\S+)?\n(.*)", output, re.MULTILINE):
        results.append((f"{unit}: {name}", False))
        print(f"{unit}: {name}\n    {why[:300]}", flush=True)
    if not ended or "[TIMEOUT]" in output:
        results.append((f"{unit}: its end", False))
        print(f"{unit} broke off:\n{output[-1000:]}", flush=True)
    print(f"{unit} has run {len(results)} tests", flush=True)
    return results


def main() -> int:
    if "ASTERISM_REDIS" not in os.environ:
        print("ASTERISM_REDIS names no source of Redis")
        return SKIPPED
    lines = Path(__file__).with_name("redis.txt").read_text().splitlines()
    expected = {line for line in lines if line and not line.startswith("#")}
    results: list[tuple[str, bool]] = []
    with tempfile.TemporaryDirectory(prefix="asterism-redis-") as folder, Cluster(Path(folder, "data")) as cluster:
        for unit in sys.argv[1:] or UNITS:
            # A test that fails may leave its limit behind.
            connect(cluster).config_set("maxmemory", 0)
            results += run_unit(Path(os.environ["ASTERISM_REDIS"]), cluster.nodes[-1], unit)
    unexpected = [name for name, passed in results if not passed and name not in expected]
    passes = sum(passed for _, passed in results)
    print(*unexpected, f"{passes}/{len(results)} passed; {len(unexpected)} failed unexpectedly", sep="\n")
    return 1 if unexpected else 0


if __name__ == "__main__":
    sys.exit(main())
