"""What the benchmarks share: their options, clusters and peers, taking turns, and the table of results."""
import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, Iterator, Sequence, TypeVar

ROOT = pathlib.Path(__file__).resolve().parent.parent
OURS, BASELINE = "Asterism", "baseline"
PORT_OFFSETS = {OURS: 300, BASELINE: 200}  # peers have the usual ports, and Flink 8181
LOWER_IS_BETTER = {"s", "ms", "bytes"}


def option_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--peers", type=pathlib.Path, metavar="DIR", help="the programs that run the other systems")
    parser.add_argument("--baseline", type=pathlib.Path, metavar="PROGRAM", help="another asterism to compare with")
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build/release", metavar="DIR")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="gets the figures of every round")
    return parser


def output(*command: object) -> str:
    return subprocess.run(list(map(str, command)), check=True, stdout=subprocess.PIPE, text=True).stdout


def built(options: argparse.Namespace, target: str) -> pathlib.Path:
    subprocess.run(["ninja", "-C", options.build, target], check=True, stdout=sys.stderr)
    return pathlib.Path(options.build, target)


def programs(options: argparse.Namespace) -> dict[str, pathlib.Path]:
    return {OURS: options.build / "asterism"} | ({BASELINE: options.baseline} if options.baseline else {})


@dataclasses.dataclass
class System:
    """A running cluster of Asterism, or a peer."""
    name: str
    pids: list[int]
    endpoints: dict[str, list[str]]  # HOST:PORT of each node, by the port's name in `asterism up --json`
    data: str = ""

    @property
    def is_peer(self) -> bool:
        return self.name not in PORT_OFFSETS

    def processor_seconds(self) -> float:
        """With that of its ended children."""
        return sum(int(ticks) for stat in self.stats() for ticks in stat[11:15]) / os.sysconf("SC_CLK_TCK")

    def processor_seconds_once_idle(self, patience_s: int = 600) -> float:
        """Waits for work in the background, such as compaction, so that it counts for the run that caused it."""
        seconds = self.processor_seconds()
        for _ in range(10 * patience_s):
            time.sleep(0.1)
            before, seconds = seconds, self.processor_seconds()
            if seconds - before < 0.015:
                break
        return seconds

    def resident_mib(self) -> float:
        return sum(int(stat[21]) for stat in self.stats()) * os.sysconf("SC_PAGE_SIZE") / 2**20

    def stats(self) -> list[list[str]]:
        return [pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in self.pids]


@contextlib.contextmanager
def cluster_in(data: str, name: str, program: pathlib.Path, nodes: int, *more: object) -> Iterator[System]:
    """`name` is OURS or BASELINE; `more` goes to `asterism up`."""
    command = [program, "up", "--nodes", nodes, "--port-offset", PORT_OFFSETS[name], "--data", data, "--json", *more]
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, text=True) as up:
        try:
            assert up.stdout
            ready = json.loads(up.stdout.readline())["nodes"]
            endpoints = {port: [f"{node['address']}:{node[port]}" for node in ready] for port in ready[0]}
            yield System(name, [node["pid"] for node in ready], endpoints, data)
        finally:
            up.terminate()


@contextlib.contextmanager
def cluster(name: str, program: pathlib.Path, nodes: int, *more: object) -> Iterator[System]:
    with tempfile.TemporaryDirectory(prefix="asterism-bench-") as folder:
        with cluster_in(f"{folder}/data", name, program, nodes, *more) as system:
            yield system


def clusters(stack: contextlib.ExitStack, options: argparse.Namespace, nodes: int, *more: object) -> list[System]:
    return [stack.enter_context(cluster(name, program, nodes, *more)) for name, program in programs(options).items()]


@contextlib.contextmanager
def peer(program: pathlib.Path, *start_options: object) -> Iterator[dict[str, Any]]:
    """Starts a peer, and gives its status."""
    try:
        output(program, "start", *start_options)
        yield json.loads(output(program, "status", "--json"))
    finally:
        output(program, "stop", "--wipe")


@dataclasses.dataclass
class Run:
    """One round of one workload on one system."""
    value: float
    server_us: float | None = None  # processor time of all servers for an operation
    p99_ms: float | None = None
    mib: float | None = None  # resident, of all servers
    p50_ms: float | None = None


Outcome = TypeVar("Outcome")


def take_turns(options: argparse.Namespace, systems: Sequence[System],
               load: Callable[[System], Outcome]) -> Iterator[tuple[str, Outcome]]:
    """Warms each system up, a peer for options.warmup seconds at least; then gives the outcomes of A-B-A-B."""
    for system in systems:
        warm_at = time.monotonic() + (options.warmup if system.is_peer else 0)
        load(system)
        while time.monotonic() < warm_at:
            load(system)
    for _ in range(options.rounds):
        for system in systems:
            os.sync()  # what the other has left in the cache is not written in this one's time
            yield system.name, load(system)


def figure(number: float | None) -> str:
    if number is None:
        return "-"
    return f"{number:,.0f}" if number >= 100 else f"{number:#.3g}"


def times(ratio: float) -> str:
    return f"{ratio:.0f}" if ratio >= 10 else f"{ratio:.1f}" if ratio >= 2 else f"{ratio:.2f}" if ratio >= 0.1 else f"{ratio:.2g}"


def median_run(runs: list[Run]) -> Run:
    columns = zip(*map(dataclasses.astuple, runs))
    medians: list[Any] = [None if None in column else statistics.median(column) for column in columns]
    return Run(*medians)


@dataclasses.dataclass
class Comparison:
    workload: str
    unit: str
    other: str
    ours: list[Run]
    theirs: list[Run]

    def ratios(self) -> list[float]:
        """Of each round; above 1 where Asterism is better."""
        pairs = zip(self.theirs, self.ours) if self.unit in LOWER_IS_BETTER else zip(self.ours, self.theirs)
        return [first.value / second.value for first, second in pairs]

    def ratio(self) -> float:
        return statistics.median(self.ratios())


@dataclasses.dataclass
class Results:
    units: dict[str, str] = dataclasses.field(default_factory=dict)
    runs: dict[str, dict[str, list[Run]]] = dataclasses.field(default_factory=dict)  # by workload and system

    def add(self, workload: str, unit: str, system: str, run: Run) -> None:
        print(f"{workload}, {system}: {figure(run.value)} {unit}", file=sys.stderr, flush=True)
        self.units[workload] = unit
        self.runs.setdefault(workload, {}).setdefault(system, []).append(run)

    @staticmethod
    def load(path: pathlib.Path) -> "Results":
        stored = json.loads(path.read_text())
        runs = {workload: {system: [Run(**run) for run in rounds] for system, rounds in systems.items()}
                for workload, systems in stored["runs"].items()}
        return Results(stored["units"], runs)

    def comparisons(self) -> Iterator[Comparison]:
        """A workload that only Asterism ran has one without `theirs`."""
        for workload, systems in self.runs.items():
            for other in [name for name in systems if name != OURS] or ["-"]:
                yield Comparison(workload, self.units[workload], other, systems[OURS], systems.get(other, []))

    def table(self) -> str:
        every_run = [run for systems in self.runs.values() for runs in systems.values() for run in runs]
        titles = {"server_us": "server µs", "p50_ms": "p50 ms", "p99_ms": "p99 ms", "mib": "MiB"}
        details = [name for name in titles if any(getattr(run, name) is not None for run in every_run)]
        rows = [["workload", "unit", OURS, "peer", "ratio", *(titles[name] for name in details)]]
        for each in self.comparisons():
            medians = [median_run(runs) for runs in (each.ours, each.theirs) if runs]
            row = [each.workload, each.unit, figure(medians[0].value), "-", "-"]
            if each.theirs:
                row[3] = f"{each.other} {figure(medians[1].value)}"
                row[4] = f"{times(each.ratio())} ({times(min(each.ratios()))} to {times(max(each.ratios()))})"
            rows.append(row + ["; ".join(figure(getattr(run, name)) for run in medians) for name in details])
        return markdown_table(rows)

    def report(self, options: argparse.Namespace) -> None:
        print(self.table())
        if options.json:
            options.json.write_text(json.dumps(dataclasses.asdict(self), indent=1))


def markdown_table(rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(row) + " |" for row in rows]
    return "\n".join([lines[0], "|---" * len(rows[0]) + "|", *lines[1:]])
