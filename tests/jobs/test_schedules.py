"""Jobs with -every."""

import collections
import random
import struct
import time

import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from emergency import Topic, must
from jobs import Jobs
from kafka_clients import ask, text
from views import produce

pytestmark = pytest.mark.long(seconds=90)

DELETE_RECORDS = 21  # an API of Kafka
KEYSPACE = "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"


@pytest.fixture(scope="module")
def jobs(cluster, tmp_path_factory):
    made = Jobs(cluster, tmp_path_factory.mktemp("scripts"))
    made.cql(KEYSPACE)
    return made


def wait_for_runs(jobs, schedule, runs, step=-1):
    """Returns the counters of the schedule's last job."""
    wait_until(lambda: jobs.json("schedules", schedule)["steps"][step]["runs"] >= runs, 60, f"run {runs}", every=0.1)
    return jobs.json("status", jobs.json("schedules", schedule)["last_job"])["counters"]["Map-Reduce Framework"]


def test_a_topic_is_counted_into_a_table_through_kills_of_every_node(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        jobs = Jobs(cluster, tmp_path)
        jobs.cql(KEYSPACE + "CREATE TABLE k.words (word text PRIMARY KEY, times int)")
        choice, counts = random.Random(1), collections.Counter()

        def produce(count):
            words = [f"w{choice.randrange(8000)}" for _ in range(count)]
            jobs.produce("words", "".join(word + "\n" for word in words))
            counts.update(words)

        def status_in(phase):
            job = jobs.post("schedules", json={}).json().get("schedules", [{}])[0].get("job")
            status = jobs.post("status", json={"id": job}).json() if job else {}
            return status if status.get("phase") == phase or (phase == "any" and "phase" in status) else None

        def catch_run_in(phase):
            """With new input every 15 s: a run can pass the phase between two looks."""
            input_due = 0

            def status():
                nonlocal input_due
                if time.monotonic() >= input_due:
                    produce(20_000)
                    input_due = time.monotonic() + 15
                return status_in(phase)

            return wait_until(status, 60, f"a run in phase {phase}", every=0.005)

        def wait_for_totals():
            wanted = {word: str(count) for word, count in counts.items()}
            wait_until(lambda: jobs.rows("k.words", "word,times") == wanted, 120, "the exact totals", every=0.5)
            wait_until(lambda: jobs.json("schedules", schedule)["state"] == "waiting", 60, "the run's end")

        produce(1000)
        schedule = jobs.run("wordcount", "-every", "1s", "-input", "topic:words", "-output", "table:k.words(word,times)",
                            "-numReduceTasks", 2)["schedule"]
        # While the table is being written, a part of the run's totals is in it.
        for victims, phase in [("all", "output"), ("job", "output"), ("coordinator", "output"), ("all", "any"),
                               (0, "any"), (1, "any"), (2, "any")]:
            status = catch_run_in(phase)
            if victims == "job":
                staged = jobs.webhdfs("GET", "/", "LISTSTATUS").json()["FileStatuses"]["FileStatus"]
                assert {entry["permission"] for entry in staged if entry["pathSuffix"][0] == "_"} == {"700"}
                jobs.post("kill", json={"id": status["id"]})
            elif victims == "all":
                cluster.kill_all()
                cluster.begin()
            else:
                node = int(status["coordinator"][1:]) - 1 if victims == "coordinator" else victims
                cluster.kill(node)
                cluster.start(node)
        wait_for_totals()
        runs = jobs.json("schedules", schedule)["steps"][0]["runs"]
        jobs.produce("words", "w1 new\n")
        counts.update(["w1", "new"])
        counters = wait_for_runs(jobs, schedule, runs + 1)
        assert (counters["Map input records"], counters["Reduce output records"]) == (1, 2)
        wait_for_totals()
        # The run's one timestamp, not the time of each write, is what makes a late write lose.
        written = jobs.rows("k.words", "word,writetime(times)")
        assert written["w1"] == written["new"] and int(written["new"]) > int(written["w2"])


def test_a_directory_is_read_once_also_while_its_files_grow(jobs):
    jobs.put("/sales/a.csv", b"city,price\nBern,1\nRome,4\n")
    schedule = jobs.run("mean", "-every", "1s", "-separator", ",", "-header", "-input", "/sales",
                        "-output", "/sales/mean")["schedule"]
    wait_for_runs(jobs, schedule, 1)
    jobs.put("/sales/_b.csv", b"price,city\n2,Bern\n")
    jobs.webhdfs("PUT", "/sales/_b.csv", "RENAME", params={"destination": "/sales/b.csv"})
    assert wait_for_runs(jobs, schedule, 2)["Map input records"] == 1
    jobs.webhdfs("PUT", "/sales/b.csv", "RENAME", params={"destination": "/sales/renamed.csv"})
    assert jobs.webhdfs("POST", "/sales/a.csv", "APPEND", data=b"Bern,6").ok
    assert wait_for_runs(jobs, schedule, 3)["Map input records"] == 1
    assert jobs.text("/sales/mean") == "Bern\t3\nRome\t4\n"
    assert "add -update" in jobs.error("sum", "-every", "1s", "-input", "/sales/mean", "-output", "/never")
    [folder] = jobs.names("/_schedules")
    wait_until(lambda: len(jobs.names(f"/_schedules/{folder}")) == 1, 30, "earlier totals to be removed")
    assert jobs.json("stop", schedule)["state"] == "stopped"
    wait_until(lambda: jobs.json("schedules") == {"schedules": []}, 30, "the schedule to go")
    assert jobs.names("/_schedules") == []


def test_totals_may_be_larger_than_a_tasks_memory(jobs):
    words = [f"w{number}" for number in range(150_000)] + ["x" * 2_000_000]
    jobs.put("/many/1", "\n".join(words).encode() + b"\n")
    schedule = jobs.run("wordcount", "-every", "1s", "-input", "/many", "-output", "/many-totals",
                        "-D", "asterism.task.buffer.bytes=500000")["schedule"]
    wait_for_runs(jobs, schedule, 1)
    assert jobs.webhdfs("POST", "/many/1", "APPEND", data=b"w77777 z\n").ok
    wait_for_runs(jobs, schedule, 2)
    counts = collections.Counter([*words, "w77777", "z"])
    assert jobs.text("/many-totals") == "".join(f"{word}\t{counts[word]}\n" for word in sorted(counts))
    jobs.json("stop", schedule)


def test_the_cluster_runs_a_chain(jobs):
    (jobs.folder / "upper.sh").write_text("#!/bin/sh\ntr a-z A-Z\n")
    (jobs.folder / "chain").write_text("upper: -file upper.sh -mapper upper.sh -reducer NONE -input topic:said\n"
                                       "  -output /chain/upper\n"
                                       "words: wordcount -input /chain/upper -output /chain/words\n"
                                       "top: sort -order -k2,2nr -input /chain/words -output /chain/top\n")
    jobs.produce("said", "a b b\n")
    schedule = jobs.json("chain", "chain", "-every", "1s")["schedule"]
    (jobs.folder / "upper.sh").unlink()
    wait_for_runs(jobs, schedule, 1)
    jobs.produce("said", "a a\n")
    wait_for_runs(jobs, schedule, 2)
    assert jobs.text("/chain/top") == "A\t3\nB\t2\n"
    assert jobs.text("/chain/upper/run-000002") == "A A\t\n"
    assert [step["reads"] for step in jobs.json("schedules", schedule)["steps"]] == ["new", "new", "all"]
    jobs.json("stop", schedule)


def test_a_failed_run_is_shown_and_retried_with_all_its_input(jobs):
    create = "CREATE TABLE k.keys (name text PRIMARY KEY, times int)"
    jobs.cql(create)
    jobs.produce("keyed", "a:1\n", "--key-separator", ":")
    options = "count", "-every", "1s", "-skip-bad-lines", "-input", "topic:keyed(key,value)", "-output", "table:k.keys"
    schedule = jobs.run(*options)["schedule"]
    assert f"schedule {schedule} writes table:k.keys" in jobs.error(*options)
    wait_for_runs(jobs, schedule, 1)
    assert "retries by itself" in jobs.command("retry", jobs.json("schedules", schedule)["last_job"]).stderr
    jobs.cql("ALTER TABLE k.keys ADD surplus int")
    jobs.produce("keyed", "no key\n")
    jobs.produce("keyed", "a:2\nb:3\n", "--key-separator", ":")
    wait_until(lambda: jobs.json("schedules", schedule)["failures"] >= 2, 60, "two failures")
    for shown in jobs.command("schedules"), jobs.command("schedules", schedule):
        assert "failing" in shown.stdout and "does not have the fields" in shown.stdout
    jobs.cql("ALTER TABLE k.keys DROP surplus")
    wait_until(lambda: jobs.json("schedules", schedule)["failures"] == 0, 60, "a success")
    assert jobs.rows("k.keys", "name,times") == {"a": "2", "b": "1"}
    jobs.cql("DROP TABLE k.keys;" + create)
    jobs.produce("keyed", "b:4\n", "--key-separator", ":")
    wait_until(lambda: jobs.rows("k.keys", "name,times") == {"a": "2", "b": "2"}, 60, "all totals in the new table")
    jobs.json("stop", schedule)


def wait_for_failure(jobs, schedule):
    """Returns what the command shows of the schedule."""
    wait_until(lambda: jobs.json("schedules", schedule)["failures"] > 0, 60, "a failure")
    return jobs.command("schedules", schedule).stdout


def test_a_schedule_goes_on_with_amended_options(jobs):
    jobs.put("/amend/a.csv", b"city,price\nRome,1\nBern,2\n")
    options = "-every", "1s", "-separator", ",", "-key", "city", "-value", "price", "-input", "/amend", "-output", "/amended"
    schedule = jobs.run("sum", *options)["schedule"]
    wait_for_runs(jobs, schedule, 1)
    assert jobs.webhdfs("DELETE", "/amend/a.csv", "DELETE").ok
    jobs.put("/amend/b.csv", b"city,price\nRome,NULL\nRome,10\n")
    assert f"-amend {schedule}" in wait_for_failure(jobs, schedule)
    assert f"-amend {schedule}" in jobs.error("sum", *options, "-skip-bad-lines")
    for job, *more in (["max"], ["sum", "-numReduceTasks", 2], ["sum", "-key", "city,price"], ["sum", "-update"],
                       ["sum", "-input", "/amend/b.csv"], ["sum", "-output", "/other"]):
        assert "needs a new schedule" in jobs.error(job, *options, *more, "-amend", schedule)
    assert "there is no schedule 99" in jobs.error("sum", *options, "-amend", 99)
    assert "-amend needs -every" in jobs.error("sum", *options[2:], "-amend", schedule)
    assert jobs.run("sum", *options, "-skip-bad-lines", "-amend", schedule)["schedule"] == schedule
    wait_for_runs(jobs, schedule, 2)
    assert jobs.text("/amended") == "Bern\t2\nRome\t11\n"
    assert "skipped 1 bad line" in jobs.command("schedules", schedule).stdout
    jobs.json("stop", schedule)


def test_a_schedule_goes_on_behind_rows_that_its_table_refuses(jobs):
    jobs.cql("CREATE TABLE k.refusing (word text PRIMARY KEY, times int)")
    jobs.put("/refused/1", b"a\n")
    options = "wordcount", "-every", "1s", "-input", "/refused", "-output", "table:k.refusing(word,times)"
    schedule = jobs.run(*options)["schedule"]
    wait_for_runs(jobs, schedule, 1)
    jobs.put("/refused/2", b"a caf\xe9 b " + b"x" * 70_000 + b"\n")
    assert "-skip-bad-rows" in wait_for_failure(jobs, schedule)
    jobs.run(*options, "-skip-bad-rows", "-amend", schedule)
    assert wait_for_runs(jobs, schedule, 2)["Bad lines skipped"] == 2
    assert jobs.rows("k.refusing", "word,times") == {"a": "2", "b": "1"}
    jobs.json("stop", schedule)


def test_a_chain_goes_on_with_a_mended_script(jobs):
    script = jobs.folder / "parse.sh"
    script.write_text("#!/bin/sh\nawk 'NF != 2 { exit 1 } { print $1 \"\\t\" $2 }'\n")
    (jobs.folder / "mend").write_text("parse: -file parse.sh -mapper parse.sh -reducer NONE -input topic:mend\n"
                                      "  -output /mend/parsed -D mapreduce.map.maxattempts=1\n"
                                      "sum: sum -input /mend/parsed -output /mend/sums\n")
    jobs.produce("mend", "a 1\n")
    schedule = jobs.json("chain", "mend", "-every", "1s")["schedule"]
    wait_for_runs(jobs, schedule, 1)
    jobs.produce("mend", "a 2\nbroken\nb 4\n")
    assert "job logs" in wait_for_failure(jobs, schedule)
    script.write_text(script.read_text().replace("exit 1", "next"))
    assert f"-amend {schedule}" in jobs.command("chain", "mend", "-every", "1s").stderr
    assert jobs.json("chain", "mend", "-every", "1s", "-amend", schedule)["schedule"] == schedule
    wait_for_runs(jobs, schedule, 2)
    assert jobs.text("/mend/sums") == "a\t3\nb\t4\n"
    jobs.json("stop", schedule)


@pytest.mark.parametrize("name,first,added,lines,cut", [
    ("rest", b"a", b"b\nc\n", "b\nc\n", 1), ("lf", b"a", b"\nb\n", "b\n", 0), ("crlf", b"a", b"\r\nb\r\n", "b\n", 0),
    ("cr", b"a\r", b"b\rc\r", "b\nc\n", 0), ("late-cr", b"a", b"\rb\r", "b\n", 0), ("late-lf", b"a\r", b"\nb\n", "b\n", 0)])
def test_nothing_is_lost_behind_a_last_line_without_a_line_feed(jobs, name, first, added, lines, cut):
    jobs.put(f"/open/{name}", first)
    schedule = jobs.run("grep", "^", "-every", "1s", "-input", f"/open/{name}", "-output", f"/opened/{name}")["schedule"]
    wait_for_runs(jobs, schedule, 1)
    assert jobs.webhdfs("POST", f"/open/{name}", "APPEND", data=added).ok
    wait_for_runs(jobs, schedule, 2)
    assert jobs.text(f"/opened/{name}/run-000002") == lines
    assert jobs.json("stop", schedule)["steps"][0]["cut_lines"] == cut


class Stepped:
    """A schedule over the directory /NAME that looks at its input when it is told to."""

    def __init__(self, jobs, name, *job):
        self.jobs, self.output = jobs, f"/{name}-totals"
        self.options = *job, "-every", "1h", "-input", f"/{name}", "-output", self.output
        self.id = jobs.run(*self.options)["schedule"]
        self.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.jobs.json("stop", self.id)

    def wait(self):
        def ended():
            shown = self.jobs.json("schedules", self.id)
            assert shown["last_error"] == ""
            return shown["state"] == "waiting" and shown["next_in_ms"] > 0

        wait_until(ended, 60, "a look at the input", every=0.05)

    def look(self):
        """Returns the totals."""
        self.jobs.run(*self.options, "-amend", self.id)
        self.wait()
        return {key: int(total) for key, total in (line.split("\t") for line in self.jobs.text(self.output).splitlines())}

    def shown(self):
        return self.jobs.command("schedules", self.id).stdout


def append(jobs, path, data):
    assert jobs.webhdfs("POST", path, "APPEND", data=data).ok


def truncate(jobs, path, size):
    assert jobs.webhdfs("POST", path, "TRUNCATE", params={"newlength": size}).ok


@pytest.mark.parametrize("how", ["replaced", "overwritten"])
def test_a_corrected_file_stops_the_schedule_until_it_is_back(jobs, how):
    def write(content):
        if how == "replaced":
            assert jobs.webhdfs("PUT", path, "CREATE", data=content, params={"overwrite": "true"}).ok
        else:
            truncate(jobs, path, 0)
            append(jobs, path, content)

    path = f"/{how}/monday.csv"
    jobs.put(path, b"tea,10\ntea,20\n")
    options = "sum", "-every", "1h", "-key", 1, "-value", 2, "-separator", ",", "-input", f"/{how}", "-output", f"/{how}-sums"
    schedule = jobs.run(*options)["schedule"]
    wait_for_runs(jobs, schedule, 1)
    write(b"tea,11\ntea,20\n")
    jobs.run(*options, "-amend", schedule)
    assert "would count twice" in wait_for_failure(jobs, schedule)
    assert jobs.text(f"/{how}-sums") == "tea\t30\n"
    write(b"tea,10\ntea,20\ntea,1\n")
    jobs.run(*options, "-amend", schedule)
    wait_for_runs(jobs, schedule, 2)
    assert jobs.text(f"/{how}-sums") == "tea\t31\n"
    jobs.json("stop", schedule)


def test_a_file_that_is_written_anew_is_read_from_its_start(jobs):
    jobs.put("/anew/f", b"a\n" * 5)
    with Stepped(jobs, "anew", "wordcount", "-count-rewritten") as schedule:
        truncate(jobs, "/anew/f", 0)
        append(jobs, "/anew/f", b"b\n" * 5)
        assert schedule.look() == {"a": 5, "b": 5}
        truncate(jobs, "/anew/f", 0)
        append(jobs, "/anew/f", b"c\n" * 8)
        assert schedule.look() == {"a": 5, "b": 5, "c": 8}
        assert schedule.shown().count("/anew/f: it was cut or overwritten") == 2


def test_a_file_that_loses_its_last_line_is_not_counted_again(jobs):
    jobs.put("/shorter/f", b"a\n" * 50_000 + b"b\n")
    with Stepped(jobs, "shorter", "wordcount", "-count-rewritten") as schedule:
        truncate(jobs, "/shorter/f", 100_000)
        assert schedule.look() == {"a": 50_000, "b": 1}
        append(jobs, "/shorter/f", b"c\n")
        assert schedule.look() == {"a": 50_000, "b": 1, "c": 1}
        assert "/shorter/f: its last line was cut off" in schedule.shown()


@pytest.mark.parametrize("lines", [2, 200_000])
def test_concatenated_files_are_not_counted_again(jobs, lines):
    folder = f"/concat{lines}"
    for name in "abc":
        jobs.put(f"{folder}/{name}", f"{name}\n".encode() * lines)
    with Stepped(jobs, folder[1:], "wordcount") as schedule:
        append(jobs, f"{folder}/b", b"late\n")
        assert jobs.webhdfs("POST", f"{folder}/a", "CONCAT", params={"sources": f"{folder}/b,{folder}/c"}).ok
        assert schedule.look() == {"a": lines, "b": lines, "c": lines, "late": 1}
        assert "appended to it and removed (2)" in schedule.shown()


def test_a_line_counts_although_a_removed_file_had_the_same(jobs):
    jobs.put("/clicks/monday", b"click\n")
    jobs.put("/clicks/tuesday", b"view\n")
    with Stepped(jobs, "clicks", "wordcount") as schedule:
        assert jobs.webhdfs("DELETE", "/clicks/monday", "DELETE").ok
        append(jobs, "/clicks/tuesday", b"click\n")
        assert schedule.look() == {"click": 2, "view": 1}


def test_a_file_that_is_concatenated_between_new_lines_has_a_notice(jobs):
    for name in "ab":
        jobs.put(f"/between/{name}", f"{name}\n".encode())
    with Stepped(jobs, "between", "wordcount") as schedule:
        for name in "ab":
            append(jobs, f"/between/{name}", b"late\n")
        assert jobs.webhdfs("POST", "/between/a", "CONCAT", params={"sources": "/between/b"}).ok
        assert schedule.look() == {"a": 1, "b": 2, "late": 2}
        assert "/between/a: it grew while other files were removed" in schedule.shown()


def test_a_restored_file_is_not_counted_again_but_an_equal_one_is(jobs, tmp_path):
    jobs.put("/restored/f", b"a\nb\n")
    with Stepped(jobs, "restored", "wordcount") as schedule:
        for words in ["backup"], ["restore", "--directory", "/restored", "--replace"]:
            done = command(words[0], tmp_path / "backups", *words[1:], "--data", jobs.cluster.data)
            assert done.returncode == 0, done.stderr
        assert schedule.look() == {"a": 1, "b": 1}
        assert "/restored/f: it was replaced by a file with the same first 4 bytes" in schedule.shown()
        assert jobs.webhdfs("DELETE", "/restored/f", "DELETE").ok
        jobs.put("/restored/g", b"a\nb\n")
        assert schedule.look() == {"a": 2, "b": 2}


@pytest.mark.parametrize("rows", [1, 20_000])
def test_a_record_waits_for_its_closing_quote(jobs, rows):
    path = f"/quoted{rows}/f"
    jobs.put(path, b"city,note\n" + (b'Bern,"one\n' + b"x" * 900 + b'"\n') * rows + b'Rome,"first\n')
    with Stepped(jobs, f"quoted{rows}", "count", "-separator", ",", "-key", "city", "-skip-bad-lines") as schedule:
        assert schedule.look() == {"Bern": rows}
        shown = schedule.shown()
        append(jobs, path, b'Oslo,second"\n')
        assert schedule.look() == {"Bern": rows, "Rome": 1}
        assert "waits for its closing quote" in shown and "closing quote" not in schedule.shown()


@pytest.mark.parametrize("name,separator", [("comma", ","), ("tab", "\t")])
def test_a_header_waits_for_its_end(jobs, name, separator):
    jobs.put(f"/{name}/f", f"city{separator}pri".encode())
    with Stepped(jobs, name, "sum", "-separator", separator, "-header") as schedule:
        jobs.run(*schedule.options, "-amend", schedule.id)
        schedule.wait()
        append(jobs, f"/{name}/f", f"ce\nBern{separator}2\n".encode())
        assert schedule.look() == {"Bern": 2}


def test_a_topic_that_is_created_again_is_read_from_its_start(jobs):
    jobs.produce("again", "a\na\n")
    options = "wordcount", "-input", "topic:again", "-output"
    # Its runs are started by -amend, so that none sees the topic while it is absent or empty.
    schedule = jobs.run(*options, "/again", "-every", "1h")["schedule"]
    wait_for_runs(jobs, schedule, 1)
    jobs.run(*options, "/again-all", "-update")
    assert command("topic", "delete", "again", "--data", jobs.cluster.data).returncode == 0
    jobs.produce("again", "b\nb\n")
    jobs.run(*options, "/again", "-every", "1h", "-amend", schedule)
    wait_for_runs(jobs, schedule, 2)
    assert jobs.text("/again") == "a\t2\nb\t2\n"
    jobs.run(*options, "/again-all", "-update")
    assert jobs.text("/again-all") == "b\t2\n"
    jobs.json("stop", schedule)


def test_a_restored_topic_is_not_counted_again(jobs, tmp_path):
    assert command("topic", "create", "restored", "--partitions", 1, "--data", jobs.cluster.data).returncode == 0
    jobs.produce("restored", "a\n" * 10)
    options = "wordcount", "-input", "topic:restored", "-output", "/restored-topic", "-every", "1h"
    schedule = jobs.run(*options)["schedule"]
    wait_for_runs(jobs, schedule, 1)
    must(jobs.cluster, "backup", tmp_path / "backups")
    must(jobs.cluster, "restore", tmp_path / "backups", "--topic", "restored", "--replace")
    jobs.produce("restored", "b\n")
    jobs.run(*options, "-amend", schedule)
    wait_for_runs(jobs, schedule, 2)
    assert jobs.text("/restored-topic") == "a\t10\nb\t1\n"
    jobs.json("stop", schedule)


def test_an_update_tells_of_the_records_that_its_topic_has_deleted(jobs):
    assert command("topic", "create", "cut", "--partitions", 1, "--data", jobs.cluster.data).returncode == 0
    jobs.produce("cut", "a\n" * 10)
    options = "wordcount", "-update", "-input", "topic:cut", "-output"
    assert "has deleted" not in jobs.command("run", *options, "/cut-once").stderr
    scheduled = *options, "/cut", "-every", "1h"
    schedule = jobs.run(*scheduled)["schedule"]
    wait_for_runs(jobs, schedule, 1)
    assert "has deleted" not in jobs.command("schedules", schedule).stdout

    request = struct.pack(">i", 1) + text(b"cut") + struct.pack(">iiqi", 1, 0, 9, 10_000)
    wait_until(lambda: any(ask(jobs.cluster, DELETE_RECORDS, 0, request, node=node).endswith(struct.pack(">qh", 9, 0))
                           for node in range(3)), 20, "the records to be deleted")
    notice = "topic:cut has deleted its first 9 records, which the result lacks"
    assert notice in jobs.command("run", *options, "/cut-once").stderr and jobs.text("/cut-once") == "a\t1\n"
    jobs.run(*scheduled, "-amend", schedule)
    wait_for_runs(jobs, schedule, 2)
    assert notice in jobs.command("schedules", schedule).stdout and jobs.text("/cut") == "a\t1\n"
    jobs.json("stop", schedule)


def test_a_partition_that_has_lost_what_was_read_is_read_from_its_start(tmp_path):
    """Two partitions begin again. One grows beyond the schedule's offset, and one stays below it."""
    with Cluster(tmp_path / "data", 3, OTHER_PORT_OFFSET) as cluster:
        jobs = Jobs(cluster, tmp_path)
        grown, short = (index for index, node in enumerate(Topic(cluster, "single", partitions=6, replicas=1).leaders())
                        if node == 2)
        for partition in grown, short:
            produce(cluster, "single", [b"old"] * 3, partition=partition)
        options = "wordcount", "-input", "topic:single", "-output", "/single", "-every", "1h"
        schedule = jobs.run(*options)["schedule"]
        wait_for_runs(jobs, schedule, 1)
        cluster.kill(2)
        must(cluster, "node", "replace", "n3", "--lose-data")
        produce(cluster, "single", [b"grown"] * 5, partition=grown)
        produce(cluster, "single", [b"short"] * 2, partition=short)
        jobs.run(*options, "-amend", schedule)
        assert "has lost records that were read" in wait_for_failure(jobs, schedule)
        jobs.run(*options, "-count-rewritten", "-amend", schedule)
        wait_for_runs(jobs, schedule, 2)
        assert jobs.text("/single") == "grown\t5\nold\t6\nshort\t2\n"
        assert jobs.command("schedules", schedule).stdout.count("They stay counted") == 2


def test_a_pattern_may_lose_all_its_files(jobs):
    jobs.put("/spool/a.log", b"a\n")
    options = "wordcount", "-every", "1h", "-input", "/spool/*.log", "-output", "/spooled"
    schedule = jobs.run(*options)["schedule"]
    wait_for_runs(jobs, schedule, 1)
    assert jobs.webhdfs("DELETE", "/spool/a.log", "DELETE").ok
    jobs.run(*options, "-amend", schedule)
    wait_until(lambda: jobs.json("schedules", schedule)["next_in_ms"] > 0, 30, "a look at the input")
    assert jobs.json("stop", schedule)["last_error"] == ""


def test_mistakes_are_named_before_a_schedule_starts(jobs):
    jobs.put("/there/a", b"a\n")
    for options, words in [(["-every", "5", "-input", "/there", "-output", "/never"], "such as 30s, 5m or 2h"),
                           (["-every", "5m", "-input", "/none", "-output", "/never"], "no such file"),
                           (["-every", "5m", "-input", "/there/a", "-output", "table:k.none"], "the output table:k.none"),
                           (["-every", "5m", "-input", "topic:none", "-output", "/there"], "no topic none")]:
        assert words in jobs.error("sort", *options)
    jobs.produce("plain", "a\n")
    assert "city must be a number" in jobs.error("count", "-key", "city", "-every", "5m", "-input", "topic:plain",
                                                 "-output", "/never")
    assert "there is no schedule 99" in jobs.command("stop", 99).stderr
    assert jobs.post("schedule", json={"request": "r", "user": "root", "steps": []}).status_code == 403


def test_an_update_deletes_the_rows_that_its_result_has_lost(jobs):
    jobs.cql("CREATE TABLE k.whole (word text PRIMARY KEY, times int);"
             "CREATE TABLE k.shared (word text PRIMARY KEY, times int, note text);"
             "INSERT INTO k.whole (word, times) VALUES ('foreign', 7); INSERT INTO k.shared (word, note) VALUES ('b', 'kept')")
    jobs.put("/shrinking/one", b"a\n")
    jobs.put("/shrinking/two", b"a b\n")
    schedules = [jobs.run("wordcount", "-update", "-every", "1s", "-input", "/shrinking", "-output",
                          f"table:k.{table}(word,times)")["schedule"] for table in ("whole", "shared")]
    for schedule in schedules:
        wait_for_runs(jobs, schedule, 1)
    assert jobs.rows("k.whole", "word,times") == {"a": "2", "b": "1", "foreign": "7"}
    assert jobs.webhdfs("DELETE", "/shrinking/two", "DELETE").ok
    for schedule in schedules:
        wait_for_runs(jobs, schedule, 2)
        assert jobs.json("stop", schedule)["last_error"] == ""
    assert jobs.rows("k.whole", "word,times") == {"a": "1", "foreign": "7"}
    assert jobs.rows("k.shared", "word,times") == {"a": "1", "b": "None"}
    assert jobs.rows("k.shared", "word,note")["b"] == "kept"
