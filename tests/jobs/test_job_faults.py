"""Jobs while nodes fail, and on a cluster with logins."""

import collections
import os
import shutil
import signal
import subprocess
import tempfile
import threading

import pytest

from cluster import ASTERISM, PORT_OFFSET, Cluster, command, wait_until
from jobs import Jobs

pytestmark = [pytest.mark.quick(seconds=30), pytest.mark.needs("jobs")]

MAPPER = "sh -c 'sleep 0.5; tr \" \" \"\\n\"'"
REDUCER = "sh -c 'sleep 3; uniq -c'"


def test_a_job_outlives_its_coordinator_a_mapper_and_a_reducer(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        jobs = Jobs(cluster, tmp_path)
        lines = [f"w{number % 97} w{number % 13}\n" for number in range(6000)]
        jobs.put("/in", "".join(lines).encode())
        job = jobs.run("-input", "/in", "-output", "/out", "-mapper", MAPPER, "-reducer", REDUCER, "-numReduceTasks", 3,
                       "-D", "mapreduce.job.maps=60", "-D", "mapreduce.map.speculative=false", "--background")["id"]

        def restart(choose):
            """Returns how many tasks the node had started."""
            name = wait_until(lambda: choose(jobs.json("status", job)), 90, "a node to kill")
            node = int(name[1:]) - 1
            started = tasks_started(node)
            cluster.kill(node)
            cluster.start(node)
            return started

        def tasks_started(node):
            page = jobs.session.get(f"http://{cluster.nodes[node]['address']}:{cluster.nodes[node]['http']}/metrics").text
            return int(page.split("\nasterism_jobs_tasks_total ")[1].split()[0])

        def running(kind):
            return lambda status: next((task["node"] for task in status["tasks"]
                                        if task["state"] == "running" and task["task"][0] == kind), None)

        started = restart(lambda status: status["maps_done"] >= 6 and status["coordinator"])
        started += restart(running("m"))
        started += restart(running("r"))
        wait_until(lambda: jobs.json("status", job)["phase"] == "ended", 120, "the job's end")
        ended = jobs.json("status", job)
        assert ended["state"] == "succeeded", ended["error"]
        counted = {line.split()[1]: int(line.split()[0]) for line in jobs.text("/out").splitlines()}
        assert counted == collections.Counter("".join(lines).split())
        assert ended["counters"]["Map-Reduce Framework"]["Map input records"] == len(lines)
        # A death costs at most the tasks of six slots: the node's own, and others that were pushing a copy to it.
        assert started + sum(map(tasks_started, range(3))) <= ended["maps"] + 3 + 3 * 6


def test_loading_a_topic_goes_on_where_its_coordinator_died(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        jobs = Jobs(cluster, tmp_path)
        lines, line_bytes = 20_000, 400
        jobs.put("/in", b"".join(b"%0*d\n" % (line_bytes - 1, number) for number in range(lines)))
        job = jobs.run("grep", "", "-input", "/in", "-output", "topic:copy", "--background")["id"]

        def status():
            return jobs.post("status", json={"id": job}).json()

        wait_until(lambda: status()["loaded_bytes"] > 300_000, 60, "the first records")
        node = int(status()["coordinator"][1:]) - 1
        cluster.kill(node)
        cluster.start(node)
        wait_until(lambda: jobs.json("status", job)["state"] == "succeeded", 120, "the job's end")
        counted = jobs.run("distinct", "-input", "topic:copy", "-output", "/out")["counters"]["Map-Reduce Framework"]
        assert counted["Reduce output records"] == lines
        assert counted["Map input records"] <= lines + 3 * 65536 // line_bytes


def test_a_node_joins_and_another_leaves_while_a_job_runs(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        jobs = Jobs(cluster, tmp_path)
        jobs.put("/in", b"a b\n" * 600)
        job = jobs.run("-input", "/in", "-output", "/out", "-mapper", MAPPER, "-reducer", "uniq -c", "-numReduceTasks", 2,
                       "-D", "mapreduce.job.maps=60", "--background")["id"]
        for change in ["add"], ["decommission", "n2"]:
            done = command("node", *change, "--data", cluster.data, timeout=180)
            assert done.returncode == 0, done.stderr
        wait_until(lambda: jobs.json("status", job)["state"] != "running", 120, "the job's end")
        assert sorted(jobs.text("/out").split()) == ["600", "600", "a", "b"]
        assert "n4" in {task["node"] for task in jobs.json("status", job)["tasks"]}


def test_map_output_that_is_damaged_everywhere_is_computed_again(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, job_slots=1) as cluster:
        jobs = Jobs(cluster, tmp_path)
        jobs.put("/in", b"a b c d e f\n")
        job = jobs.run("-input", "/in", "-output", "/out", "-mapper", MAPPER, "-reducer", REDUCER, "--background")["id"]
        wait_until(lambda: jobs.json("status", job)["phase"] == "reduce", 60, "the reduce task")
        cluster.kill(0)
        [output] = (cluster.data / "n1/data/jobs/work").iterdir()
        output.write_bytes(output.read_bytes().replace(b"\0c", b"\0x"))
        cluster.start(0)
        wait_until(lambda: jobs.json("status", job)["phase"] == "ended", 120, "the job's end")
        assert jobs.text("/out").split()[1::2] == list("abcdef")
        assert jobs.json("status", job)["counters"]["Job Counters"]["Completed map tasks"] == 2


def test_with_logins_a_job_belongs_to_its_user(tmp_path):
    password = tmp_path / "password"
    password.write_text("a long password\n")
    with Cluster(tmp_path / "data", nodes=1, authentication=True, admin_password_file=password) as cluster:
        jobs = Jobs(cluster, tmp_path)
        made = command("cql", "--data", cluster.data, "--user", "admin", "--password-file", password, "-e",
                       "CREATE ROLE ann WITH LOGIN = true AND PASSWORD = 'her own password'; CREATE KEYSPACE k WITH "
                       "replication = {'class': 'SimpleStrategy', 'replication_factor': 1}; "
                       "CREATE TABLE k.t (a text PRIMARY KEY); INSERT INTO k.t (a) VALUES ('secret')")
        assert made.returncode == 0, made.stderr
        body = {"request": "r", "arguments": ["sort", "-input", "table:k.t", "-output", "/sorted"]}
        ann, admin = ("ann", "her own password"), ("admin", "a long password")
        assert jobs.post("run", json=body).status_code == 401
        assert jobs.post("run", json=body, auth=ann).status_code == 403
        job = jobs.post("run", json=body, auth=admin).json()["id"]
        assert jobs.post("run", json=body, auth=admin).json()["id"] == job
        wait_until(lambda: jobs.json("status", job)["state"] == "succeeded", 60, "the job's end")
        assert jobs.post("output", json={"id": job}, auth=admin).json() == {"text": "secret\n", "whole": True}
        assert [jobs.post(route, json={"id": job}, auth=ann).status_code for route in ("output", "logs", "kill")] == [403] * 3
        assert jobs.post("list", json={}, auth=ann).json() == {"jobs": []}
        body = {"request": "s", "arguments": ["count", "-every", "1h", "-input", "/sorted", "-output", "/counted"]}
        assert [jobs.post("run", json=body, auth=admin).json()["schedule"] for _ in range(2)] == [1, 1]
        wait_until(lambda: jobs.json("schedules", 1)["steps"][0]["runs"] == 1, 60, "the first run")
        assert jobs.post("schedules", json={}, auth=ann).json() == {"schedules": []}
        assert jobs.post("stop", json={"id": 1}, auth=ann).status_code == 403
        body["arguments"] += ["-amend", "1"]
        assert [jobs.post("run", json=body, auth=user).status_code for user in (ann, admin)] == [403, 200]
        totals = "fs", "cat", "--data", cluster.data, "/_schedules/*/*/*"
        assert subprocess.run([ASTERISM, *totals], capture_output=True).stdout.count(b"secret") == 1
        refused = command("fs", "ls", "--data", cluster.data, "--user", "ann", "/_schedules")
        assert refused.returncode == 1 and "ann may not" in refused.stderr
        done = jobs.command("run", "-input", "/sorted", "-output", "/net", "-mapper", "readlink /proc/self/ns/net")
        if "cannot isolate programs" not in done.stderr:
            seen = jobs.json("list")["jobs"][0]["id"]
            namespace = jobs.post("output", json={"id": seen}, auth=admin).json()["text"].strip()
            assert namespace.startswith("net:") and namespace != os.readlink("/proc/self/ns/net")


@pytest.mark.parametrize("logins", [False, True])
def test_an_ordinary_user_is_told_what_is_not_enforced(logins):
    """Root runs the cluster as the user daemon."""
    as_user = {"user": 1, "group": 1, "extra_groups": []} if os.getuid() == 0 else {}
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o777)
        program = shutil.copy(ASTERISM, folder)

        def run(*arguments):
            return subprocess.run([program, *arguments], cwd=folder, capture_output=True, text=True, timeout=120, **as_user)

        with open(f"{folder}/text", "w") as text:
            text.write("a long password\n")
        secured = ["--authentication", "--admin-password-file", "text"] if logins else []
        with subprocess.Popen([program, "up", "--json", "--nodes", "1", "--port-offset", str(PORT_OFFSET), *secured],
                              cwd=folder, stdout=subprocess.PIPE, **as_user) as up:
            try:
                assert up.stdout.readline()
                assert run("fs", "put", "text", "/in").returncode == 0
                done = run("job", "run", "-input", "/in", "-output", "/out", "-file", "text", "-mapper", "cat text")
                if logins:
                    assert done.returncode == 1 and "n1 cannot isolate programs" in done.stderr
                else:
                    assert done.stderr.count("on n1 a program runs without a separate user") == 1
                    assert run("fs", "cat", "/out/part-00000").stdout == "a long password\t\n"
                    shutil.make_archive(f"{folder}/packed", "gztar", folder, "text")
                    done = run("job", "run", "-input", "/in", "-output", "/out2", "-archives", "packed.tar.gz#in", "-mapper",
                               "cat in/text")
                    assert run("fs", "cat", "/out2/part-00000").stdout == "a long password\t\n", done.stderr
            finally:
                up.terminate()


def test_the_command_says_what_it_waits_for(tmp_path):
    with Cluster(tmp_path / "data", job_slots=1) as cluster:
        jobs = Jobs(cluster, tmp_path)
        jobs.put("/in", b"a\n" * 30)
        busy = jobs.run("-input", "/in", "-output", "/busy", "-mapper", "sleep 100", "-D", "mapreduce.job.maps=6",
                        "--background")["id"]
        wait_until(lambda: len(jobs.json("status", busy)["tasks"]) == 3, 30, "all slots to be used")
        arguments = [ASTERISM, "job", "run", "--data", cluster.data, "sort", "-input", "/in", "-output", "/out"]
        with subprocess.Popen(arguments, stderr=subprocess.PIPE, text=True) as waiting:
            limit = threading.Timer(60, waiting.kill)
            limit.start()
            try:
                assert "job 2 waits for a free slot" in waiting.stderr.readline()
                cluster.kill(1)
                cluster.kill(2)
                assert any("these are down: n2, n3" in line for line in waiting.stderr)
                waiting.send_signal(signal.SIGINT)
                assert "job 2 goes on" in waiting.stderr.read() and waiting.wait(10) == 1
            finally:
                limit.cancel()
                waiting.kill()
