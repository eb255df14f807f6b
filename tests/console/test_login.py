"""The console of a cluster whose clients must log in."""

import base64
import json
import pathlib
import sys
import urllib.error
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import pytest
from selenium.webdriver.common.keys import Keys

from cluster import Cluster, wait_until


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    folder = tmp_path_factory.mktemp("guarded")
    (folder / "password").write_text("lovelace-1815\n")
    with Cluster(folder / "data", authentication=True, admin_password_file=folder / "password") as running:
        yield running


def test_who_logs_in_sees_the_cluster_live_and_has_the_prompt(page, guarded):
    node = guarded.nodes[0]
    page.open(f"admin:lovelace-1815@{node['address']}", node["http"])
    # The browser sends the login with the WebSocket, too.
    wait_until(lambda: all(page.state(name) == "up" for name in ("n1", "n2", "n3")), 20, "three nodes up")
    # Where a cluster is guarded, no page stops or changes it.
    assert not [button for button in page.find(".actions, .add") if button.is_displayed()]
    page.open(node["address"], node["http"], "/#tables")
    statement = page.find("#statement")[0]
    statement.send_keys("SELECT cluster_name FROM system.local", Keys.CONTROL, Keys.ENTER)
    wait_until(lambda: page.texts(".result td") == ["asterism"], 20, "the row")
    assert page.complaints() == []


def post(cluster, login, path, value, **headers):
    node = cluster.nodes[0]
    request = urllib.request.Request(
        f"http://{node['address']}:{node['http']}{path}", json.dumps(value).encode(),
        {"Authorization": f"Basic {base64.b64encode(login.encode()).decode()}", "Content-Type": "application/json", **headers})
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            return answer.status, json.loads(answer.read())
    except urllib.error.HTTPError as refused:
        return refused.code, refused.read().decode()


def test_users_act_in_their_own_names(guarded):
    admin, grace = "admin:lovelace-1815", "grace:cobol-1959"
    post(guarded, admin, "/cql", {"statement": "CREATE ROLE grace WITH LOGIN = true AND PASSWORD = 'cobol-1959'"})
    assert "grace may not" in post(guarded, grace, "/files/directory", {"path": "/letters"})[1]
    for resource in "FILE '/letters'", "CHAIN ethereum":
        post(guarded, admin, "/cql", {"statement": f"GRANT MODIFY ON {resource} TO grace"})
    assert post(guarded, grace, "/files/directory", {"path": "/letters"}) == (200, {})
    assert post(guarded, admin, "/files/directory", {"path": "/letters/sent"}) == (200, {})
    assert post(guarded, grace, "/files/list", {"path": "/letters"})[1]["entry"]["owner"] == "grace"
    assert "grace may not" in post(guarded, grace, "/files/directory", {"path": "/letters/sent/old"})[1]
    assert post(guarded, grace, "/files/list", {"path": "/"}, Origin="http://evil.example")[0] == 403

    mine, ask = ({"id": 1, "method": method, "params": []} for method in ("evm_mine", "eth_blockNumber"))
    assert post(guarded, "grace:wrong", "/ledgers/ethereum/change", mine)[0] == 401
    assert post(guarded, grace, "/ledgers/ethereum", mine)[0] == 400
    assert post(guarded, grace, "/ledgers/ethereum/change", mine)[0] == 200
    assert post(guarded, grace, "/ledgers/ethereum", ask)[1]["result"] == "0x1"
    assert post(guarded, grace, "/ledgers/ethereum", ask, Origin="http://evil.example")[0] == 403
