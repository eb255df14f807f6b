"""With logins, methods that rewrite a chain need ALTER on it, and are audited."""

import pytest
import requests

from cluster import Cluster, command
from ethereum import WebSocket

PASSWORD = "lovelace-1815"
ACCOUNT = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
FOR_DEVELOPERS = ["reset", "revert", "loadState", "dropTransaction", "setBalance", "addBalance", "setNonce", "setCode",
                  "setStorageAt", "impersonateAccount", "stopImpersonatingAccount", "autoImpersonateAccount",
                  "increaseTime", "setTime", "setNextBlockTimestamp", "setNextBlockBaseFeePerGas", "setPrevRandao",
                  "setCoinbase", "setBlockGasLimit", "setAutomine", "setIntervalMining"]
OF_ETHEREUM = [(prefix + name,) for prefix in ("evm_", "hardhat_", "anvil_", "tenderly_") for name in FOR_DEVELOPERS] + [
    ("evm_mine", 2**33), ("evm_mine", {"timestamp": 2**33}), ("hardhat_mine", 2, 3600), ("asterism_setNetworkActive", False)]
OF_BITCOIN = ["invalidateblock", "reconsiderblock", "submitblock", "setmocktime", "setnetworkactive", "addnode",
              "disconnectnode"]


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    folder = tmp_path_factory.mktemp("chain_rights")
    (folder / "password").write_text(PASSWORD + "\n")
    with Cluster(folder / "data", 1, authentication=True, admin_password_file=folder / "password") as running:
        yield running


def user(cluster, *words):
    password = cluster.data.parent / "password"
    more = ["--password-file", password] if words[0] == "add" else []
    done = command("user", *words, "--data", cluster.data, "--login-file", password, *more)
    assert done.returncode == 0, done.stderr


def call_of(method, *parameters):
    return {"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}


def post(cluster, port, name, body, path="/"):
    node = cluster.nodes[0]
    return requests.post(f"http://{node['address']}:{node[port]}{path}", json=body, auth=(name, PASSWORD), timeout=30).json()


def call(cluster, chain, name, method, *parameters):
    return post(cluster, chain, name, call_of(method, *parameters))


def is_refused(answer):
    return "needs the permission ALTER ON CHAIN" in (answer.get("error") or {}).get("message", "")


def audited(cluster, name):
    """What follows `what=` in the user's lines about chains."""
    lines = (cluster.data / "n1/audit.log").read_text().splitlines()
    return [line.split(" what=")[1] for line in lines if f'user="{name}"' in line and 'what="CALL ' in line]


def test_a_user_without_a_grant_cannot_erase_a_proof(guarded, tmp_path):
    user(guarded, "add", "grace")
    document = tmp_path / "contract"
    document.write_text("agreed")
    assert command("proof", "create", document, "--data", guarded.data).returncode == 0
    answer = call(guarded, "ethereum", "grace", "hardhat_reset")
    assert is_refused(answer), answer
    assert command("proof", "verify", document, "--data", guarded.data).returncode == 0

    user(guarded, "grant", "grace", "alter", "--on", "chain ethereum")
    assert is_refused(call(guarded, "bitcoin", "grace", "setmocktime", 0))
    assert call(guarded, "ethereum", "grace", "hardhat_reset")["result"] is True
    assert command("proof", "verify", document, "--data", guarded.data).returncode == 1
    assert "error" in call(guarded, "ethereum", "grace", "evm_setNextBlockTimestamp", 1)
    assert [line.split(" reason=")[0] for line in audited(guarded, "grace")] == [
        '"CALL hardhat_reset ON CHAIN ethereum" outcome=refused', '"CALL setmocktime ON CHAIN bitcoin" outcome=refused',
        '"CALL hardhat_reset ON CHAIN ethereum" outcome=done',
        '"CALL evm_setNextBlockTimestamp ON CHAIN ethereum" outcome=refused']


def test_every_method_that_rewrites_is_refused_and_audited(guarded):
    user(guarded, "add", "edith")
    answers = post(guarded, "ethereum", "edith", [call_of(*each) for each in OF_ETHEREUM])
    answers += post(guarded, "bitcoin", "edith", [call_of(method) for method in OF_BITCOIN])
    answers.append(post(guarded, "http", "edith", call_of("evm_mine", 2**33), "/ledgers/ethereum/change"))
    assert [answer for answer in answers if not is_refused(answer)] == []
    assert len(audited(guarded, "edith")) == len(OF_ETHEREUM) + len(OF_BITCOIN) + 1


def test_transactions_and_plain_blocks_need_modify(guarded):
    user(guarded, "add", "joan")
    changes = [("eth_sendTransaction", {"from": ACCOUNT, "to": ACCOUNT}), ("evm_mine",), ("hardhat_mine", 2, 1),
               ("evm_snapshot",), ("eth_sign", ACCOUNT, "0x00")]
    for chain, *each in [("ethereum", *each) for each in changes] + [("bitcoin", "generatetodescriptor", 1, "raw(51)")]:
        assert "needs the permission MODIFY ON CHAIN" in call(guarded, chain, "joan", *each)["error"]["message"], each
    assert all("result" in call(guarded, "ethereum", "joan", each) for each in ("eth_blockNumber", "eth_newBlockFilter"))
    user(guarded, "grant", "joan", "modify", "--on", "all chains")
    for each in [*changes, ("anvil_dumpState",)]:
        assert "result" in call(guarded, "ethereum", "joan", *each), each
    assert len(call(guarded, "bitcoin", "joan", "generatetodescriptor", 1, "raw(51)")["result"]) == 1
    assert audited(guarded, "joan") == []


def test_superusers_and_the_cookie_need_no_grant(guarded):
    assert call(guarded, "ethereum", "admin", "hardhat_setBalance", ACCOUNT, hex(10**22))["result"] is True
    assert audited(guarded, "admin") == ['"CALL hardhat_setBalance ON CHAIN ethereum" outcome=done']
    node, cookie = guarded.nodes[0], (guarded.data / "n1/data/.cookie").read_text()
    answer = requests.post(f"http://{node['address']}:{node['bitcoin']}", json=call_of("setmocktime", 0),
                           auth=tuple(cookie.split(":")), timeout=30)
    assert answer.json()["error"] is None
    assert audited(guarded, "") == ['"CALL setmocktime ON CHAIN bitcoin" outcome=done']


def test_an_open_websocket_follows_grants(guarded):
    user(guarded, "add", "mary")
    with WebSocket(guarded, login=f"mary:{PASSWORD}") as client:
        assert is_refused(client.call("anvil_reset"))
        user(guarded, "grant", "mary", "alter", "--on", "all chains")
        assert client.call("anvil_reset")["result"] is True
        user(guarded, "revoke", "mary", "alter", "--on", "all chains")
        assert is_refused(client.call("anvil_reset"))


def test_the_websockets_of_a_dropped_role_are_closed(guarded):
    user(guarded, "add", "hedy")
    login = f"hedy:{PASSWORD}"
    with WebSocket(guarded, login=login) as sender, WebSocket(guarded, login=login) as subscriber, \
            WebSocket(guarded, login=login) as idle:
        assert "result" in subscriber.call("eth_subscribe", "newHeads")
        nonce = call(guarded, "ethereum", "admin", "eth_getTransactionCount", ACCOUNT, "latest")["result"]
        user(guarded, "remove", "hedy")
        refused = {"code": -32000, "message": "user 'hedy' may not log in any more"}
        assert sender.call("eth_sendTransaction", {"from": ACCOUNT, "to": ACCOUNT}).get("error") == refused
        call(guarded, "ethereum", "admin", "evm_mine")
        for client in subscriber, idle:
            assert client.receive().get("error") == refused
            assert client.receive() is None
    assert call(guarded, "ethereum", "admin", "eth_getTransactionCount", ACCOUNT, "latest")["result"] == nonce


def test_all_users_of_an_upgraded_cluster_rewrite_until_that_is_revoked(guarded):
    """src/front/access/access_test.cc shows that the log and the snapshots of earlier versions yield this role."""
    user(guarded, "add", "all_chain_users", "--no-login")
    user(guarded, "grant", "all_chain_users", "alter", "--on", "all chains")
    user(guarded, "add", "ada")
    assert call(guarded, "ethereum", "ada", "hardhat_reset")["result"] is True
    assert call(guarded, "bitcoin", "ada", "setmocktime", 0)["error"] is None
    user(guarded, "revoke", "all_chain_users", "alter", "--on", "all chains")
    assert is_refused(call(guarded, "ethereum", "ada", "hardhat_reset"))
    assert is_refused(call(guarded, "bitcoin", "ada", "setmocktime", 0))
    assert len(audited(guarded, "ada")) == 4
