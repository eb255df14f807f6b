"""Runs the tests of a Cassandra driver, or LocalStack's of SQS and SNS, against three nodes: suite.py gocql|python|localstack.

ASTERISM_GOCQL, ASTERISM_PYTHON_DRIVER or ASTERISM_LOCALSTACK names the checkout; without it the exit code is 77. The run fails
if a test fails that the suite's .txt file does not list. The tests expect the standard ports and dial addresses of their
own choice, so they run in a network namespace that has only loopback. The Python driver is compiled, which needs Debian's
python3-dev, python3-venv and libev-dev. LocalStack's tests need a newer Python, which micromamba installs."""

import argparse
import collections
import fnmatch
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Callable, Iterator, NamedTuple
from xml.etree import ElementTree

from cassandra.auth import PlainTextAuthProvider

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "lib"))

from cluster import Cluster
from cql import connect

SKIPPED = 77
TEST_SECONDS = 120
GOCQL_TAGS = ("cassandra", "integration")
# The first needs Docker. The second writes to system.peers.
GOCQL_LEFT_OUT = ("TestDocker", "TestInvalidPeerEntry")
GOCQL_OPTIONS = ("-test.v", "-test.timeout=10m", "-cluster=127.0.0.1,127.0.0.2,127.0.0.3", "-clusterSize=3", "-rf=3",
                 "-proto=4", "-compressor=snappy", "-gocql.cversion=4.1.0", "-gocql.timeout=30s")
GO_OUTCOMES = {"PASS": "passed", "FAIL": "failed", "SKIP": "skipped"}
PYTHON_PACKAGES = ("ccm", "cryptography", "Cython", "geomet", "lz4", "numpy<2", "packaging", "pure-sasl", "pytest-timeout",
                   "pytz", "scales", "setuptools")

LOCALSTACK_PACKAGES = ("localstack-core[test]==2026.3.0", "cbor2<5.9", "pytest-xdist", "pytest-timeout")
LOCALSTACK_TESTS = ("sqs/test_sqs.py", "sqs/test_sqs_move_task.py", "sns")
# These are about other services of AWS, and about several accounts or regions.
LOCALSTACK_LEFT_OUT = "Lambda or lambda or SES or Platform or SMS or Http or Firehose or Multi or Cert or Retrospection"


class Result(NamedTuple):
    test: str
    outcome: str  # passed, failed or skipped
    output: str


def prepare_gocql(checkout: Path, folder: Path) -> None:
    for tag in GOCQL_TAGS:
        subprocess.run(["go", "test", "-vet=off", "-c", "-tags", tag, "-o", folder / tag], cwd=checkout, check=True)


def run_go_tests(program: Path, checkout: Path, tests: list[str]) -> Iterator[Result]:
    """In one process, because some tests use what earlier ones created. After a panic, a new one runs the rest."""
    while tests:
        done = subprocess.run([str(program), f"-test.run=^({'|'.join(tests)})$", *GOCQL_OPTIONS], cwd=checkout, text=True,
                              errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        parts = re.split(r"^=== RUN +(\w+)$", done.stdout, flags=re.MULTILINE)
        outputs = dict(zip(parts[1::2], parts[2::2]))
        assert outputs, done.stdout
        verdicts = {test: word for word, test in re.findall(r"^--- (\w+): (\w+) ", done.stdout, re.MULTILINE)}
        for test, output in outputs.items():
            yield Result(test, GO_OUTCOMES[verdicts.get(test, "FAIL")], output)
        tests = [test for test in tests if test not in outputs]


def run_gocql(checkout: Path, folder: Path, only: str) -> Iterator[Result]:
    seen = set(GOCQL_LEFT_OUT)  # tests without a tag are in both programs
    with Cluster(folder / "cluster", port_offset=0):
        for tag in GOCQL_TAGS:
            listed = subprocess.check_output([folder / tag, "-test.list", "^Test"], text=True).split()
            tests = [test for test in listed if test not in seen and re.search(only, test)]
            seen.update(tests)
            yield from run_go_tests(folder / tag, checkout, tests)


def prepare_python(checkout: Path, folder: Path) -> None:
    shutil.copytree(checkout, folder / "driver", ignore=shutil.ignore_patterns(".git"))  # the tests write into it
    subprocess.run([sys.executable, "-m", "venv", "--system-site-packages", folder / "venv"], check=True)
    subprocess.run([folder / "venv/bin/pip", "install", "--quiet", *PYTHON_PACKAGES], check=True)
    # The tests import this module, which no release of ccm has, and never use it with an external cluster.
    ccm, = folder.glob("venv/lib/*/site-packages/ccmlib")
    (ccm / "hcd_cluster.py").write_text("HcdCluster = None\n")
    # The driver's wheels have these extensions, and their tests skip themselves without them.
    subprocess.run([folder / "venv/bin/python", "setup.py", "--quiet", "build_ext", "--inplace"], cwd=folder / "driver",
                   env=dict(os.environ, CFLAGS="-O0 -g0"), check=True)
    subprocess.run([folder / "venv/bin/python", "-c", "import cassandra.io.libevwrapper, cassandra.row_parser"],
                   cwd=folder / "driver", check=True)


def run_python_file(folder: Path, file: Path) -> Iterator[Result]:
    """In a process of its own, because tests that fail leave their connections and threads behind."""
    # With a lower CASSANDRA_VERSION the tests of vectors are skipped.
    environment = dict(os.environ, USE_CASS_EXTERNAL="1", CASSANDRA_VERSION="5.0.0")
    report = folder / f"{file.stem}.xml"
    report.unlink(missing_ok=True)
    subprocess.run([folder / "venv/bin/python", "-m", "pytest", "--tb=short", f"--timeout={TEST_SECONDS}",
                    f"--junitxml={report}", file], cwd=folder / "driver", env=environment, stdout=subprocess.DEVNULL)
    return results_in(report, "standard.")


def results_in(report: Path, package: str) -> Iterator[Result]:
    for case in ElementTree.parse(report).iter("testcase"):
        test = "{classname}.{name}".format(**case.attrib).partition(package)[2]
        failures = [part.text or "" for part in case if part.tag in ("failure", "error")]
        outcome = "passed" if case.find("skipped") is None else "skipped"
        yield Result(test, "failed" if failures else outcome, "\n".join(failures))


def run_python(_checkout: Path, folder: Path, only: str) -> Iterator[Result]:
    standard = folder / "driver/tests/integration/standard"
    files = [file for file in sorted(standard.rglob("test_*.py")) if re.search(only, file.stem)]
    with_logins = standard / "test_authentication.py"
    if with_logins in files:
        files.remove(with_logins)
        with Cluster(folder / "guarded", port_offset=0, authentication=True) as cluster:
            with connect(cluster, auth_provider=PlainTextAuthProvider("admin", cluster.ready["admin_password"])) as driver:
                driver.connect().execute("CREATE USER cassandra WITH PASSWORD 'cassandra' SUPERUSER")
            yield from run_python_file(folder, with_logins)
    with Cluster(folder / "cluster", port_offset=0):
        for file in files:
            yield from run_python_file(folder, file)


def prepare_localstack(_checkout: Path, folder: Path) -> None:
    subprocess.run(["micromamba", "create", "-y", "-q", "-p", folder / "env", "-c", "conda-forge", "python=3.13", "pip"],
                   check=True)
    subprocess.run([folder / "env/bin/pip", "install", "--quiet", "--no-compile", *LOCALSTACK_PACKAGES], check=True)


def run_localstack(checkout: Path, folder: Path, only: str) -> Iterator[Result]:
    """Those whose answers were recorded at AWS."""
    environment = dict(os.environ, TEST_SKIP_LOCALSTACK_START="1", TEST_AWS_ENDPOINT_URL="http://127.0.0.1:4566",
                       AWS_EC2_METADATA_DISABLED="true", DISABLE_EVENTS="1", PYTHONPATH=str(HERE))
    files = [f"tests/aws/services/{name}" for name in LOCALSTACK_TESTS if re.search(only, name)]
    with Cluster(folder / "cluster", port_offset=0):
        subprocess.run([folder / "env/bin/python", "-B", "-m", "pytest", "-n", "4", "--tb=short", f"--timeout={TEST_SECONDS}",
                        "-p", "no:cacheprovider", "-p", "localstack_absent_fields", "-m", "aws_validated", "-k",
                        f"not ({LOCALSTACK_LEFT_OUT})", f"--junitxml={folder / 'report.xml'}", *files],
                       cwd=checkout, env=environment, stdout=subprocess.DEVNULL)
    return results_in(folder / "report.xml", "services.")


class Suite(NamedTuple):
    variable: str
    prepare: Callable[[Path, Path], None]  # may use the network
    run: Callable[[Path, Path, str], Iterator[Result]]


SUITES = {"gocql": Suite("ASTERISM_GOCQL", prepare_gocql, run_gocql),
          "python": Suite("ASTERISM_PYTHON_DRIVER", prepare_python, run_python),
          "localstack": Suite("ASTERISM_LOCALSTACK", prepare_localstack, run_localstack)}


def read_known_failures(path: Path) -> dict[str, str]:
    """Maps patterns of tests to reasons. In the file, each reason is followed by its patterns, indented."""
    known, reason = {}, ""
    for line in path.read_text().splitlines():
        if line.startswith(" "):
            assert reason, f"{path}: {line.strip()} has no reason"
            known[line.strip()] = reason
        elif not line.startswith("#"):
            reason = line
    return known


def judge(results: Iterator[Result], known: dict[str, str]) -> bool:
    outcomes: collections.Counter[str] = collections.Counter()
    reasons: collections.Counter[str] = collections.Counter()
    for result in results:
        outcomes[result.outcome] += 1
        reason = next((known[pattern] for pattern in known if fnmatch.fnmatchcase(result.test, pattern)), None)
        if result.outcome == "failed" and reason:
            reasons[reason] += 1
        elif result.outcome == "failed":
            print(f"FAILED {result.test}\n{result.output[-3000:]}\n", flush=True)
        elif result.outcome == "passed" and reason:
            print(f"listed, but passed: {result.test}", flush=True)
    for reason, count in reasons.most_common():
        print(f"{count:4} {reason}")
    unexpected = outcomes["failed"] - reasons.total()
    print(f"{outcomes['passed']}/{outcomes['passed'] + outcomes['failed']} passed; {unexpected} failed unexpectedly; "
          f"{outcomes['skipped']} more skip themselves")
    return outcomes["passed"] > 0 and unexpected == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("driver", choices=SUITES)
    parser.add_argument("--only", default="", help="a regular expression for gocql's tests or the others' files")
    parser.add_argument("--prepared", type=Path, help=argparse.SUPPRESS)  # given inside the namespace
    arguments = parser.parse_args()
    suite = SUITES[arguments.driver]
    if suite.variable not in os.environ:
        print(f"{suite.variable} names no checkout")
        return SKIPPED
    checkout = Path(os.environ[suite.variable]).resolve()
    if not arguments.prepared:
        with tempfile.TemporaryDirectory() as folder:
            suite.prepare(checkout, Path(folder))
            return subprocess.call(["unshare", "--net", "--map-root-user", sys.executable, *sys.argv, "--prepared", folder])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    known = read_known_failures(HERE / f"{arguments.driver}.txt")
    return 0 if judge(suite.run(checkout, arguments.prepared, arguments.only), known) else 1


if __name__ == "__main__":
    sys.exit(main())
