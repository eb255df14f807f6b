"""Ethereum's clients, unchanged, through all three nodes. They come from npm."""

import json
import os
import pathlib
import socket
import subprocess

import pytest

from cluster import command, wait_until
from ethereum import WebSocket, address, ask, post
from npm import install

pytestmark = pytest.mark.long(seconds=30)

HERE = pathlib.Path(__file__).resolve().parent / "clients"
FOLDER = pathlib.Path(os.environ.get("ASTERISM_BUILD", HERE.parents[2] / "build" / "release")) / "ledger_clients"


@pytest.fixture(scope="module")
def folder():
    install(HERE, FOLDER)
    run(FOLDER, "compile.mjs")
    return FOLDER


def run(folder, script, *arguments, **environment):
    done = subprocess.run(["node", script, *arguments], cwd=folder, capture_output=True, text=True, timeout=60,
                          env={**os.environ, **environment})
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize("client", ["ethers", "viem"])
def test_a_contract_is_used(cluster, folder, client):
    addresses = [address(cluster, node) for node in range(3)]
    assert "all is well" in run(folder, f"{client}.mjs", *addresses)


@pytest.fixture
def anvil(folder, tmp_path):
    """Where Foundry's chain for tests listens."""
    program = next(folder.glob("node_modules/@foundry-rs/anvil-*/bin/anvil"), None)
    if program is None:
        pytest.skip("there is no anvil for this machine")
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    process = subprocess.Popen([program, "--port", str(port), "--silent"], env={"HOME": str(tmp_path)})

    def listens():
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", port)) == 0

    try:
        wait_until(listens, 20, "anvil to start")
        yield f"127.0.0.1:{port}"
    finally:
        process.terminate()
        process.wait()


def test_states_go_to_anvil_and_back(cluster, folder, anvil):
    assert "all is well" in run(folder, "states.mjs", address(cluster, 0), anvil, address(cluster, 1))


def test_contracts_print_to_the_log(cluster, folder):
    run(folder, "ethers.mjs", *[address(cluster, node) for node in range(3)])
    assert any("console.log: sold 5" in cluster.log(node) for node in range(3))
    assert any("sold 5" in block["lines"] for block in ask(cluster, 0, "asterism_printedLines", "0x0"))


def test_hardhat_and_its_helpers(cluster, folder):
    said = run(folder, "hardhat.mjs", NODE_ADDRESS=address(cluster, 1), HARDHAT_DISABLE_TELEMETRY="true")
    assert "all is well" in said


def test_batches_and_errors(cluster):
    batch = [{"jsonrpc": "2.0", "id": i, "method": method, "params": []}
             for i, method in enumerate(["eth_chainId", "eth_blockNumber", "eth_nonsense"])]
    first, second, third = post(cluster, 0, batch)
    assert first == {"jsonrpc": "2.0", "id": 0, "result": "0x7a69"}
    assert second["result"].startswith("0x")
    assert third["error"]["code"] == -32601
    assert post(cluster, 1, {"id": 1})["error"]["code"] == -32600
    assert post(cluster, 1, [])["error"]["code"] == -32600


def test_a_batch_with_too_large_answers_tells_which_calls_have_run(cluster):
    contract, payee = "0x" + "c0" * 20, "0x" + "c1" * 20
    ask(cluster, 0, "hardhat_setCode", contract, "0x" + "00" * 200_000)
    pay = "eth_sendTransaction", [{"from": ask(cluster, 0, "eth_accounts")[9], "to": payee, "value": "0x1"}]
    calls = [pay, *[("eth_getCode", [contract, "latest"])] * 90, pay]
    answers = post(cluster, 0, [{"jsonrpc": "2.0", "id": i, "method": method, "params": parameters}
                                for i, (method, parameters) in enumerate(calls)], timeout=60)
    assert ask(cluster, 0, "eth_getBalance", payee, "latest") == "0x1"
    assert isinstance(answers, list) and [answer["id"] for answer in answers] == list(range(len(calls)))
    assert "result" in answers[0] and "was not run" in answers[-1]["error"]["message"]


def test_an_account_delegates(cluster, folder):
    assert "all is well" in run(folder, "delegation.mjs", address(cluster, 0))


def test_pages_from_elsewhere_may_ask(cluster):
    """As those that use a wallet do."""
    node = address(cluster, 2)
    answer = subprocess.run(["curl", "-si", "-X", "OPTIONS", f"http://{node}", "-H", "Origin: https://example.org", "-H",
                             "Access-Control-Request-Method: POST"], capture_output=True, text=True, timeout=10).stdout
    assert answer.startswith("HTTP/1.1 204") and "Access-Control-Allow-Origin: *" in answer
    answer = subprocess.run(["curl", "-si", f"http://{node}", "-H", "Origin: https://example.org", "-H",
                             "Content-Type: application/json", "-d",
                             json.dumps({"id": 1, "method": "net_version"})], capture_output=True, text=True,
                            timeout=10).stdout
    assert "Access-Control-Allow-Origin: *" in answer and '"31337"' in answer


def test_only_local_pages_rewrite_the_chain(cluster):
    account = "0x" + "5e" * 20

    def set_balance(origin, wei):
        call = json.dumps({"id": 1, "method": "hardhat_setBalance", "params": [account, hex(wei)]})
        subprocess.run(["curl", "-sf", f"http://{address(cluster, 2)}", "-H", f"Origin: {origin}", "-d", call], check=True,
                       capture_output=True, timeout=10)
        return int(ask(cluster, 0, "eth_getBalance", account, "latest"), 16)

    for origin in "https://example.org", "null", "http://localhost.example.org", "http://127.0.0.1.example.org:3000":
        assert set_balance(origin, 1) == 0, origin
    for wei, origin in enumerate(["http://localhost:3000", "http://127.0.0.1:5173", "http://[::1]:3000"], 1):
        assert set_balance(origin, wei) == wei, origin


def emit(cluster, number):
    """Creates a contract whose constructor logs the number, which is below 256."""
    sender = ask(cluster, 0, "eth_accounts")[9]
    return ask(cluster, 0, "eth_sendTransaction", {"from": sender, "data": f"0x60{number:02x}5f5fa1"})


def next_log(client):
    """Its number, and whether it is removed."""
    log = client.receive()["params"]["result"]
    return int(log["topics"][0], 16), log["removed"]


def test_subscribers_hear_of_all_logs_among_many_blocks(cluster):
    with WebSocket(cluster, 1) as client:
        snapshot = ask(cluster, 0, "evm_snapshot")
        ask(cluster, 0, "evm_mine")
        client.call("eth_subscribe", "logs", {})
        for number in range(3):
            emit(cluster, number)
            ask(cluster, 0, "hardhat_mine", 2000, timeout=60)
        emit(cluster, 3)
        assert [next_log(client) for _ in range(4)] == [(number, False) for number in range(4)]
        # The chain goes back further than the subscription, and than the blocks whose hashes the node keeps.
        assert ask(cluster, 0, "evm_revert", snapshot)
        emit(cluster, 4)
        assert [next_log(client) for _ in range(5)] == [(3, True), (2, True), (1, True), (0, True), (4, False)]
        ask(cluster, 0, "hardhat_reset")
        emit(cluster, 5)
        assert [next_log(client) for _ in range(2)] == [(4, True), (5, False)]


def test_a_restore_ends_subscriptions_with_an_error(cluster, tmp_path):
    emit(cluster, 0)
    assert command("backup", tmp_path / "backups", "--data", cluster.data).returncode == 0
    with WebSocket(cluster, 1) as client:
        client.call("eth_subscribe", "logs", {})
        for number in 1, 2:
            emit(cluster, number)
            assert next_log(client) == (number, False)
        done = command("restore", tmp_path / "backups", "--service", "ledgers", "--replace", "--data", cluster.data)
        assert done.returncode == 0, done.stderr
        emit(cluster, 3)
        assert "has been restored" in client.receive().get("error", {}).get("message", "")
        assert client.receive() is None


def test_a_snapshot_whose_blocks_were_replaced_is_refused(cluster):
    for number in 0, 1:
        emit(cluster, number)
    snapshot = ask(cluster, 0, "evm_snapshot")
    ask(cluster, 0, "anvil_rollback", 2)
    block = ask(cluster, 0, "eth_getTransactionReceipt", emit(cluster, 2))["blockHash"]
    assert ask(cluster, 0, "evm_revert", snapshot) is False
    assert ask(cluster, 0, "eth_getBlockByNumber", "latest", False)["hash"] == block


def test_the_time_jumps_while_timestamps_have_an_interval(cluster):
    def mined_at():
        ask(cluster, 0, "evm_mine")
        return int(ask(cluster, 1, "eth_getBlockByNumber", "latest", False)["timestamp"], 16)

    snapshot = ask(cluster, 0, "evm_snapshot")
    ask(cluster, 0, "anvil_setBlockTimestampInterval", 12)
    try:
        first = mined_at()
        for seconds in 3000, 600:
            ask(cluster, 2, "evm_increaseTime", seconds)
        assert [mined_at() - first, mined_at() - first] == [3612, 3624]
        ask(cluster, 2, "evm_setTime", first + 9000)
        assert [mined_at() - first, mined_at() - first] == [9000, 9012]
    finally:
        ask(cluster, 0, "anvil_removeBlockTimestampInterval")
        ask(cluster, 0, "evm_revert", snapshot)


def test_a_revert_brings_the_pool_back(cluster):
    ask(cluster, 0, "evm_setAutomine", False)
    waiting = emit(cluster, 0)
    snapshot = ask(cluster, 0, "evm_snapshot")
    ask(cluster, 0, "evm_mine")
    ask(cluster, 0, "evm_setAutomine", True)
    assert ask(cluster, 0, "evm_revert", snapshot) is True
    assert ask(cluster, 0, "eth_getBlockByNumber", "pending", False)["transactions"] == [waiting]
    ask(cluster, 0, "evm_mine")
    assert ask(cluster, 0, "eth_getTransactionReceipt", waiting)["status"] == "0x1"
