"""Jobs as users run them, on three nodes."""

import bz2
import gzip
import json
import os
import pathlib
import random
import re
import subprocess

import pytest

from cluster import ASTERISM, ROOT, command, wait_until
from jobs import Jobs
from streaming_cases import CASES, INPUTS, write_scripts

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("jobs")]


@pytest.fixture(scope="module")
def jobs(cluster, tmp_path_factory):
    made = Jobs(cluster, tmp_path_factory.mktemp("scripts"))
    assert made.json("list") == {"jobs": []}
    assert list(cluster.data.glob("n*/data/jobs")) == []
    write_scripts(made.folder)
    for name, content in INPUTS.items():
        made.put(f"/in/{name}", content)
    return made


@pytest.fixture(scope="module")
def isolated(jobs):
    warnings = jobs.command("run", "-input", "/in/scores", "-output", "/out/probe", "-mapper", "cat").stderr
    if "runs without" in warnings:
        pytest.skip("needs root, namespaces and cgroups: " + warnings)


@pytest.mark.parametrize("case", CASES)
def test_streaming_jobs_give_what_hadoop_gives(jobs, case):
    source, options, parts = CASES[case]
    ended = jobs.run("hadoop", "jar", "/usr/lib/hadoop-streaming-3.4.jar", *options, "-input", f"/in/{source}",
                     "-output", f"hdfs:///out/{case}")
    assert jobs.parts(f"/out/{case}") == parts
    assert ended["counters"].get("Lines") == ({"seen": 4} if case == "python" else None)


def test_the_tour_ends_in_a_chart(jobs):
    tour = re.search(r"```sh\n(.*?)```", (ROOT / "docs/services/jobs/README.md").read_text(), re.S)[1].split("\n", 1)[1]
    (jobs.folder / "asterism-data").symlink_to(jobs.cluster.data)
    done = subprocess.run(["sh", "-ec", tour.replace("./asterism", ASTERISM)], cwd=jobs.folder, capture_output=True,
                          text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    claps = {}
    for line in (jobs.folder / "applause.csv").read_text().splitlines()[1:]:
        day, _, count = line.split(",")
        claps[day] = claps.get(day, 0) + int(count)
    bars = re.findall(r"^(\S+)  (█*) (\d+)$", done.stdout, re.M)
    assert [(day, int(count)) for day, _, count in bars] == sorted(claps.items()) and len(bars) == 30
    assert max(len(bar) for _, bar, _ in bars) == 40


def test_built_in_jobs(jobs):
    jobs.put("/in/orders.csv", b'id,customer,price\r\n1,"Lee, A.",10.50\r\n2,Kim,-0.25\r\n3,"Lee, A.",2\r\n')
    jobs.put("/in/customers.csv", b'n,name\n7,Kim\n8,Ito\n9,"Kim"\n')
    csv = "-separator", ",", "-header", "-key", 2
    for name, options, expected in [
            ("wordcount", ["-input", "/in/text/{a,c}.tx?"], "again\t1\ndog\t1\nfox\t1\nlazy\t1\nquick\t1\nthe\t2\n"),
            ("grep", ["dog$|^the e", "-input", "/in/te*"], "a dog\nthe end\n"),
            ("distinct", ["-input", "/in/text/b.txt,/in/text/b.txt"], "a dog\nthe end\n"),
            ("sort", ["-input", "/in/scores", "-order", "-k2,2n"], "bob\t-2.5\nann\t7\ndan\t08\ncy\t100\n"),
            ("count", ["-input", "/in/orders.csv", *csv], "Kim\t1\nLee, A.\t2\n"),
            ("sum", ["-input", "/in/orders.csv", *csv, "-value", 3], "Kim\t-0.25\nLee, A.\t12.5\n"),
            ("join", ["-input", "/in/customers.csv", "/in/orders.csv", *csv], '7,Kim,2,Kim,-0.25\n9,"Kim",2,Kim,-0.25\n')]:
        jobs.run(name, *options, "-output", f"/out/{name}")
        assert jobs.text(f"/out/{name}") == expected, name


def test_empty_input_gives_empty_output(jobs):
    jobs.put("/in/empty", b"")
    jobs.run("sort", "-input", "/in/empty", "-output", "/out/empty", "-numReduceTasks", 2)
    jobs.run("grep", "x", "-input", "/in/empty", "-output", "/out/no-parts")
    assert (jobs.parts("/out/empty"), jobs.parts("/out/no-parts")) == (["", ""], [])


def test_a_sort_of_many_runs_is_ordered_across_its_parts(jobs):
    numbers = random.Random(1)
    lines = [f"{numbers.getrandbits(40):x}{'-' * numbers.randrange(90)}\n" for _ in range(20000)] + ["x" * 3_000_000 + "\n"]
    numbers.shuffle(lines)
    jobs.put("/in/unsorted", "".join(lines).encode())
    ended = jobs.run("sort", "-input", "/in/unsorted", "-output", "/out/sorted", "-numReduceTasks", 3, "-D",
                     "mapreduce.job.maps=9", "-D", "asterism.task.buffer.bytes=60000")
    parts = jobs.parts("/out/sorted")
    assert ended["maps"] == 9 and "".join(parts) == "".join(sorted(lines))
    assert min(part.count("\n") for part in parts) > 3000


def test_compressed_and_many_small_files(jobs):
    text = b"one two\r\ntwo"
    # A frame of one raw block (RFC 8878).
    zstd = b"\x28\xb5\x2f\xfd\x20" + bytes([len(text)]) + (len(text) << 3 | 1).to_bytes(3, "little") + text
    for name, content in [("a.gz", gzip.compress(text + b"\n") + gzip.compress(b"two\n" * 300_000)),
                          ("b.bz2", bz2.compress(text)), ("c.zst", zstd), ("_hidden", text), ("empty.gz", b"")]:
        jobs.put(f"/in/mixed/{name}", content)
    for number in range(100):
        jobs.put(f"/in/mixed/small/{number}", b"small")
    assert jobs.run("wordcount", "-input", "/in/mixed", "-output", "/out/mixed")["maps"] == 1
    assert jobs.text("/out/mixed") == "one\t3\nsmall\t100\ntwo\t300006\n"
    jobs.run("-input", "/in/mixed/small", "-output", "/out/combined", "-inputformat", "CombineTextInputFormat", "-mapper",
             "wc -l", "-reducer", "NONE")
    assert jobs.parts("/out/combined") == ["100\t\n"]
    for name, content, words in [("cut.gz", gzip.compress(text)[:-3], "is cut off"), ("plain.bz2", text, "is damaged"),
                                 ("wide", "a\n".encode("utf-16"), "UTF-16"), ("long", b"x" * (5 << 20), "longer than")]:
        jobs.put(f"/in/bad/{name}", content)
        error = jobs.error("wordcount", "-input", f"/in/bad/{name}", "-output", "/out/bad")
        assert words in error and f"/in/bad/{name}" in error


def test_a_topic_is_counted_into_a_table_and_back(jobs):
    cql = jobs.cql
    cql("CREATE KEYSPACE blog WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
        "CREATE TABLE blog.words (word text PRIMARY KEY, times int, note text)")
    jobs.run("grep", "", "-input", "/in/text", "-output", "topic:lines")
    jobs.run("wordcount", "-input", "topic:lines", "-output", "table:blog.words(word,times)")
    assert re.search(r"\b3\b", cql("SELECT times FROM blog.words WHERE word = 'the'"))
    jobs.run("sort", "-input", "table:blog.words(times,word)", "-output", "/out/rows")
    assert jobs.text("/out/rows") == "1\ta\n1\tagain\n1\tend\n1\tfox\n1\tlazy\n1\tquick\n2\tdog\n3\tthe\n"
    assert "does not have the fields" in jobs.error("distinct", "-input", "/in/text", "-output", "table:blog.words")
    assert "the output table:blog.none" in jobs.error("distinct", "-input", "/in/text", "-output", "table:blog.none")

    cql(r"""INSERT INTO blog.words JSON '{"word": "odd", "note": "a\tb\nC:\\new"}';"""
        "CREATE TABLE blog.copy (word text PRIMARY KEY, times int, note text);"
        "CREATE TABLE blog.hits (word text PRIMARY KEY, times counter)")
    jobs.run("sort", "-input", "table:blog.words", "-output", "table:blog.copy")
    assert "0x" + b"a\tb\nC:\\new".hex() in cql("SELECT text_as_blob(note) FROM blog.copy WHERE word = 'odd'")
    assert "has counters" in jobs.error("wordcount", "-input", "/in/text", "-output", "table:blog.hits")


def test_a_chain_skips_steps_whose_inputs_are_unchanged(jobs):
    (jobs.folder / "daily").write_text("# three steps\r\nwords: wordcount -input /chain/in\r\n  -output /chain/words\r\n"
                                       "top: sort -order -k2,2nr -input /chain/words -output /chain/top\n"
                                       "other: distinct -input /in/scores -output /chain/other\n")

    def states():
        done = jobs.command("chain", "daily", "--json")
        assert done.returncode == 0, done.stderr
        return [json.loads(line)["state"] for line in done.stdout.splitlines()]

    jobs.put("/chain/in", b"a b b\n")
    assert states() == ["succeeded"] * 3
    assert states() == ["skipped"] * 3
    jobs.put("/chain/in", b"a a b\n")
    assert states() == ["succeeded", "succeeded", "skipped"]
    assert jobs.text("/chain/top") == "a\t2\nb\t1\n"
    assert jobs.names("/chain") == ["in", "other", "top", "words"]
    assert "exists" in jobs.error("sort", "-update", "-input", "/chain/in", "-output", "/in/text")


def test_an_update_is_not_skipped_when_its_topic_is_gone(jobs):
    step = "distinct", "-update", "-input", "/in/scores", "-output", "topic:updated"
    assert [jobs.run(*step)["state"] for _ in range(2)] == ["succeeded", "skipped"]
    deleted = command("topic", "delete", "updated", "--data", jobs.cluster.data)
    assert deleted.returncode == 0, deleted.stderr
    assert jobs.run(*step)["state"] == "succeeded"


@pytest.mark.parametrize("loss", ["truncated", "overwritten"])
def test_an_update_is_not_skipped_when_its_rows_are_gone(jobs, loss):
    cql = jobs.cql
    cql(f"CREATE KEYSPACE {loss} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 3}};"
        f"CREATE TABLE {loss}.t (name text PRIMARY KEY, word text)")
    step = "distinct", "-update", "-input", f"/in/{loss}", "-output", f"table:{loss}.t"
    jobs.put(f"/in/{loss}", b"a\tgood\n")
    assert [jobs.run(*step)["state"] for _ in range(2)] == ["succeeded", "skipped"]
    if loss == "truncated":
        cql(f"TRUNCATE {loss}.t")
    else:
        jobs.put("/in/half-valid", b"a\tbad\nb\ttoo\tmany\n")
        assert "does not have the fields" in jobs.error("distinct", "-input", "/in/half-valid", "-output", f"table:{loss}.t")
    assert "good" not in cql(f"SELECT word FROM {loss}.t")
    assert jobs.run(*step)["state"] == "succeeded"
    assert "good" in cql(f"SELECT word FROM {loss}.t")


def test_the_jar_of_a_streaming_job_may_have_any_name(jobs):
    jobs.put("/in/jar", b"a\tb\n")
    assert jobs.result("hadoop", "jar", "s.jar", "-input", "/in/jar", "-mapper", "cat") == "a\tb\n"


def test_mistakes_are_named_before_anything_starts(jobs):
    for name, text, mode in [("plain.py", "import sys\n", 0o644), ("dos.py", "#!/bin/sh\r\ncat\r\n", 0o755),
                             ("exotic.x", "#!/usr/bin/env no-such-language\n", 0o755)]:
        (jobs.folder / name).write_bytes(text.encode())
        (jobs.folder / name).chmod(mode)
    before = len(jobs.json("list")["jobs"])
    usual = "-input", "/in/text", "-output", "/out/never"
    for options, words in [
            (["-input", "/in/text", "-output", "/in/scores"], "the output /in/scores exists"),
            (["-input", "/in/none*", "-output", "/out/never"], "the input /in/none*: no such file"),
            ([*usual, "-file", "plain.py", "-mapper", "plain.py"], "must begin with its interpreter"),
            ([*usual, "-file", "dos.py", "-mapper", "./dos.py"], "Windows line ends"),
            ([*usual, "-file", "exotic.x", "-mapper", "exotic.x"], "no-such-language is missing on n1"),
            ([*usual, "-mapper", "python3 mapper.py"], "add -file mapper.py"),
            ([*usual, "-mapper", "cat | sort"], "without a shell"),
            ([*usual, "-D", "mapreduce.job.reduzes=2"], "mapreduce.job.reduzes is not supported"),
            ([*usual, "-libjars", "x.jar"], "-libjars is no option"),
            (["grep", "(", *usual], "no regular expression"),
            (["hadoop", "jar", "wc.jar", "WordCount", "/in", "/out"], "Java MapReduce jars do not run")]:
        assert words in jobs.error(*options)
    assert len(jobs.json("list")["jobs"]) == before


def test_try_runs_the_programs_here(jobs):
    done = jobs.command("try", "-input", "/in/text/b.txt", "-file", "mapper.py", "reducer.py",
                        "-mapper", "mapper.py", "-reducer", "python3 reducer.py")
    assert (done.returncode, done.stdout) == (0, "a\t1\ndog\t1\nend\t1\nthe\t1\n"), done.stderr
    assert "Lines: seen=2" in done.stderr


def test_status_logs_kill_and_retry(jobs):
    failing = "sh -c 'printf \"it \\033[2Jbroke\\n\" >&2; exit 3'"
    error = jobs.error("-input", "/in/scores", "-output", "/failing/out", "-mapper", failing)
    assert "task m0: the mapper exited with code 3" in error and "broke" in error and "\033" not in error
    failed = jobs.json("status", jobs.json("list")["jobs"][0]["id"])
    assert failed["counters"]["Job Counters"] == {"Failed map tasks": 4}
    assert "broke" in jobs.command("logs", failed["id"]).stdout and not jobs.names("/failing")

    waiting = "sh -c 'echo reporter:status:resting >&2; sleep 60'"
    job = jobs.run("-input", "/in/scores", "-output", "/failing/out", "-mapper", waiting, "--background")["id"]
    wait_until(lambda: "resting" in jobs.command("status", job).stdout, 30, "the task's status")
    assert f"job {job} is writing" in jobs.error("sort", "-input", "/in/scores", "-output", "/failing/out")
    assert jobs.json("kill", job)["state"] == "killed"
    wait_until(lambda: jobs.json("status", job)["phase"] == "ended", 30, "the cleanup")
    again = jobs.json("retry", job, "--background")["id"]
    wait_until(lambda: "resting" in jobs.command("status", again).stdout, 30, "the second job's task")
    assert jobs.json("kill", again)["state"] == "killed"
    assert "there is no job 9999" in jobs.command("status", 9999).stderr


def test_a_slow_task_is_started_again_elsewhere(jobs):
    job = jobs.run("-input", "/in/scores", "-output", "/out/slow", "-mapper", "sleep 60", "-D", "asterism.task.backup.ms=200",
                   "--background")["id"]
    wait_until(lambda: len({task["node"] for task in jobs.json("status", job)["tasks"]}) == 2, 30, "a second attempt")
    jobs.json("kill", job)


def test_starting_needs_the_folders_secret(jobs):
    body = {"request": "r", "user": "root", "arguments": ["sort", "-input", "/in/text", "-output", "/out/never"]}
    assert [jobs.post(route, json=body).status_code for route in ("run", "retry", "sample")] == [403] * 3
    assert jobs.post("kill", json={"id": 1}, headers={"Origin": "http://elsewhere.example"}).status_code == 403
    assert jobs.post("list", json={"colour": 1}).status_code == 400
    assert jobs.post("status", json={"id": "1"}).status_code == 400


@pytest.mark.parametrize("mapper, limit, words", [
    ("timeout 60 sh -c 'while :; do :; done'", "mapreduce.task.timeout=500", "neither read, wrote nor reported"),
    ("sleep 60", "asterism.task.seconds=1", "ran for more than 1 s"),
    ("sh -c 'yes | head -c 20000000'", "asterism.task.output.bytes=100000", "wrote more than 100000 bytes"),
    ("head -c 9000000 /dev/zero", "mapreduce.job.maps=1", "a line is longer than")])
def test_a_mapper_that_loops_or_floods_is_stopped(jobs, mapper, limit, words):
    assert words in jobs.error("-input", "/in/scores", "-output", "/out/never", "-mapper", mapper, "-D", limit)


@pytest.mark.parametrize("mapper, limit, words", [
    ("sh -c 'for i in $(seq 40); do sleep 5 & done'", "asterism.task.processes=10", "more than 10 processes"),
    ("python3 -c 'x = b\"x\" * (200 << 20)'", "mapreduce.map.memory.mb=50", "more than 50 MiB of memory")])
def test_a_mapper_that_forks_or_eats_memory_is_stopped(jobs, isolated, mapper, limit, words):
    assert words in jobs.error("-input", "/in/scores", "-output", "/out/never", "-mapper", mapper, "-D", limit)


EATER = "python3 -c 'x = b\"x\" * (200 << 20)'"
FORKER = "(for i in $(seq 40); do sleep 5 >/dev/null & done)"


@pytest.mark.parametrize("role, first, limit, words", [
    ("mapper", EATER, "mapreduce.map.memory.mb=50", "more than 50 MiB of memory"),
    ("reducer", EATER, "mapreduce.reduce.memory.mb=50", "more than 50 MiB of memory"),
    ("mapper", FORKER, "asterism.task.processes=10", "more than 10 processes")], ids=["map", "reduce", "processes"])
def test_a_limit_that_hits_the_start_of_a_pipeline_fails_the_task(jobs, isolated, request, role, first, limit, words):
    (jobs.folder / "pipeline.sh").write_text(f"{first} | cat\n")
    output = f"/out/pipeline-{request.node.callspec.id}"
    error = jobs.error("-input", "/in/scores", "-output", output, "-file", "pipeline.sh", f"-{role}", "sh pipeline.sh",
                       "-D", limit)
    assert f"the {role}" in error and words in error
    assert jobs.names(output) is None


def test_a_mapper_that_a_signal_ends_fails(jobs):
    error = jobs.error("-input", "/in/scores", "-output", "/out/never", "-mapper", "sh -c 'cat; kill -TERM $$'",
                       "-D", "mapreduce.map.maxattempts=1")
    assert "was ended by signal 15" in error


def test_a_mapper_sees_neither_the_nodes_nor_other_processes(jobs, isolated):
    mapper = f"sh -c 'id -u >/dev/stdout; ls /proc | grep -c ^[0-9]; ls {jobs.cluster.data} | wc -l; ls /tmp'"
    jobs.run("-input", "/in/scores", "-output", "/out/seen", "-mapper", mapper, "-numReduceTasks", 0)
    user, processes, *rest = jobs.text("/out/seen").split()
    assert int(user) == 65534 != os.getuid() and int(processes) <= 4 and rest == ["0", "work"]


def has_cgroups(pid):
    """Not by Path.glob, which fails where a cgroup goes while it looks."""
    return any(f"/asterism-program-{pid}-" in path for path, _, _ in os.walk("/sys/fs/cgroup"))


def test_nothing_is_left_behind(jobs):
    wait_until(lambda: not list(jobs.cluster.data.glob("n*/data/jobs/work/*")), 30, "the nodes to remove map output")
    assert [name for name in jobs.names("/out") + jobs.names("/") if name.startswith("_")] == []
    for node in jobs.cluster.nodes:
        for worker in pathlib.Path(f"/proc/{node['pid']}/task").glob("*/children"):
            for pid in worker.read_text().split():
                wait_until(lambda: not has_cgroups(pid), 30, "the cgroups to go")
    assert command("verify", "--data", jobs.cluster.data).returncode == 0
