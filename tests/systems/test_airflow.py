"""The API server, the scheduler, the DAG processor and a Celery worker."""

import shutil

import pytest
import requests

import installed
import page
import pypi
from cluster import answers, command
from databases import must
from programs import each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

PORT = 8090
SMALL = {"AIRFLOW__CORE__LOAD_EXAMPLES": "false", "AIRFLOW__CORE__SIMPLE_AUTH_MANAGER_ALL_ADMINS": "true",
         "AIRFLOW__API__PORT": str(PORT), "AIRFLOW__API__BASE_URL": f"http://127.0.0.1:{PORT}", "AIRFLOW__API__WORKERS": "1",
         "AIRFLOW__API_AUTH__JWT_SECRET": "only for this test " * 4, "AIRFLOW__CELERY__WORKER_CONCURRENCY": "2",
         "C_FORCE_ROOT": "1"}
COMPONENTS = {"api": ["api-server"], "scheduler": ["scheduler"], "dags": ["dag-processor"], "worker": ["celery", "worker"]}


@pytest.fixture(scope="module")
def airflow():
    # It excludes Python 3.15.
    return pypi.install(f"apache-airflow=={page.version('Airflow')}", *page.packages("Airflow"), python="python3.14") / "airflow"


def test_runs_succeed_while_nodes_die(airflow, cluster, programs):
    (programs.folder / "dags").mkdir()
    shutil.copy(installed.PYTHON_SOURCES / "airflow_sums.py", programs.folder / "dags")
    programs.environment |= page.settings("Airflow") | SMALL
    programs.environment |= {"AIRFLOW_HOME": str(programs.folder), "PATH": f"{airflow.parent}:{programs.environment['PATH']}"}
    must(cluster, "fs", "mkdir", "-p", "/buckets/airflow")
    programs.run("migrate", airflow, "db", "migrate")
    for name, words in COMPONENTS.items():
        programs.supervise(name, airflow, *words)
    programs.until(lambda: answers("127.0.0.1", PORT), "the API server")
    token = requests.get(f"http://127.0.0.1:{PORT}/auth/token", timeout=120).json()["access_token"]

    def call(method, path, **body):
        return requests.request(method, f"http://127.0.0.1:{PORT}/api/v2/dags/sums/{path}", json=body or None,
                                headers={"Authorization": f"Bearer {token}"}, timeout=120)

    def run(name):
        def state():
            answer = call("GET", f"dagRuns/{name}")
            return answer.ok and answer.json()["state"]

        programs.until(lambda: call("POST", "dagRuns", dag_run_id=name, logical_date=None).status_code in (200, 409), name)
        programs.until(lambda: state() in ("success", "failed"), f"the end of {name}", 400)
        assert state() == "success"
        assert must(cluster, "fs", "cat", f"/buckets/airflow/sums/{name}") == "25"
        logs = f"/buckets/airflow/logs/dag_id=sums/run_id={name}/task_id=store"
        programs.until(lambda: command("fs", "ls", logs, "--data", cluster.data).returncode == 0, "the task's log")

    run("first")
    for node in each_node_killed(cluster):
        run(f"without-{node}")
    assert call("GET", "dagRuns?state=success").json()["total_entries"] == 4
