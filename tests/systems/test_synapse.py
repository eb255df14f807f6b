"""A Matrix server, set up by its own guides, on a stretched cluster that loses each of its datacenters."""

import json
import subprocess

import pytest
import requests

import page
import pypi
from cluster import Cluster, answers, command
from typed_pages import standard_ports

pytestmark = pytest.mark.extra(seconds=900)

PORT = 8008
MESSAGES_PER_TURN = 20
UNLIMITED = "rc_message: {per_second: 1000, burst_count: 1000}\n"


@pytest.fixture(scope="module")
def synapse():
    return pypi.install(f"matrix-synapse=={page.version('Synapse')}", *page.packages("Synapse"))


@pytest.fixture
def cluster(tmp_path):
    with standard_ports(), Cluster(tmp_path / "data", nodes=4, datacenters=2, witness=True, port_offset=0) as running:
        yield running


def set_up(synapse, programs):
    programs.environment |= {"PATH": f"{synapse}:{programs.environment['PATH']}", "PGHOST": "asterism.test"}
    # Without a terminal, createuser reads the password from its input.
    subprocess.run(["sh", "-ec", page.block("Synapse", "sh")], cwd=programs.folder, env=programs.environment, check=True,
                   input=b"secret\nsecret\n", start_new_session=True, timeout=300)
    # Of two equal keys, the later one counts.
    with open(programs.folder / "homeserver.yaml", "a") as settings:
        settings.write("\n" + page.block("Synapse", "yaml") + UNLIMITED)
    programs.supervise("synapse", "python", "-m", "synapse.app.homeserver", "-c", "homeserver.yaml")
    programs.until(lambda: answers("127.0.0.1", PORT), "Synapse", 600)
    programs.run("register", "register_new_matrix_user", "-c", "homeserver.yaml", "-u", "ada", "-p", "secret", "--no-admin")
    assert not (programs.folder / "homeserver.db").exists()


def test_a_room_keeps_its_messages_when_a_datacenter_is_lost(synapse, cluster, programs):
    set_up(synapse, programs)
    session = requests.Session()

    def call(method, path, **body):
        def attempt():
            try:
                answer = session.request(method, f"http://127.0.0.1:{PORT}/_matrix/client/v3/{path}", json=body or None,
                                         timeout=60)
            except requests.RequestException:
                return None
            assert answer.ok or answer.status_code >= 500, answer.text
            return answer.ok and answer.json()

        return programs.until(attempt, path)

    login = call("POST", "login", type="m.login.password", identifier={"type": "m.id.user", "user": "ada"}, password="secret")
    session.headers["Authorization"] = f"Bearer {login['access_token']}"
    room = call("POST", "createRoom", name="tea")["room_id"]
    sent = []

    def talk():
        for number in range(len(sent), len(sent) + MESSAGES_PER_TURN):
            sent.append(call("PUT", f"rooms/{room}/send/m.room.message/{number}", msgtype="m.text", body=str(number))["event_id"])

    def is_whole():
        return json.loads(command("datacenter", "status", "--json", "--data", cluster.data).stdout).get("stretch") == "whole"

    talk()
    for lost in "dc1", "dc2":
        side = [number for number, node in enumerate(cluster.nodes) if node["datacenter"] == lost]
        for node in side:
            cluster.kill(node)
        talk()
        for node in side:
            cluster.start(node)
        programs.until(is_whole, f"{lost} to catch up")

    # Its caches must not answer.
    programs.kill("synapse")
    programs.supervise("synapse", "python", "-m", "synapse.app.homeserver", "-c", "homeserver.yaml")
    events = call("GET", f"rooms/{room}/messages?dir=f&limit=1000")["chunk"]
    assert [event["event_id"] for event in events if event["type"] == "m.room.message"] == sent
