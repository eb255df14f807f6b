"""No JSON ends a node: each route and JSON-RPC method listed here gets a well-formed request, and then the same with
each value in turn left out, or replaced by values of other types and at the limits of numbers."""

import base64
import http.client
import json

import pytest

from cluster import Cluster, wait_until

# Counts are either small or refused, so that no request mines or waits for long.
ODD = [None, True, -1, 2**64 - 1, 1.5, "", "\0é", [], [None], {}, {"": []}]

ADA, BOB = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266", "0x70997970c51812dc3a010c7d01b50e0d17dc79c8"
WORD = "0x" + "00" * 31 + "01"
# Writes slot 0 and a log with one topic.
CODE = "0x60015f5560015f5fa100"
KEY = "cVpF924EspNh8KjYsfhgY96mmxvT6DgdWiTYMtMjuM74hJaU5psW"
PUBLIC_KEY = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"
EXTENDED_KEY = ("tpubD6NzVbkrYhZ4XgiXtGrdW5XDAPFCL9h7we1vwNCpn8tGbBcgfVYjXyhWo4E1xkh56hjod1RhGjxbaTLV3X4FyWuejifB9jus"
                "Q46QzG87VKp")


def variants(value, odd):
    """The value with one of its parts left out or replaced."""
    yield from odd
    if isinstance(value, dict):
        for name, member in value.items():
            yield {other: each for other, each in value.items() if other != name}
            yield from ({**value, name: changed} for changed in variants(member, odd))
    elif isinstance(value, list):
        for i, item in enumerate(value):
            yield value[:i]
            yield from (value[:i] + [changed] + value[i + 1:] for changed in variants(item, odd))


class Client:
    """Of the first node. A request that gets no answer fails the test, and is shown."""

    def __init__(self, cluster):
        self.node = cluster.nodes[0]
        self.secret = (cluster.data / self.node["name"] / "node.secret").read_text().strip()
        self.connections = {}

    def send(self, port, path, body, method="POST", kind="application/json"):
        if port not in self.connections:
            self.connections[port] = http.client.HTTPConnection(self.node["address"], self.node[port], timeout=20)
        headers = {"Content-Type": kind, "Authorization": f"Bearer {self.secret}", "Asterism-Secret": self.secret}
        try:
            self.connections[port].request(method, path, body, headers)
            response = self.connections[port].getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            self.connections.pop(port).close()
            raise AssertionError(f"{path} got no answer to {body[:1000]!r}") from error

    def post(self, path, body, port="http"):
        return self.send(port, path, json.dumps(body).encode())

    def answer(self, path, body, port="http"):
        status, text = self.post(path, body, port)
        assert status == 200, (path, body, text)
        return json.loads(text)

    def ask(self, port, method, *parameters):
        path = "/wallet/w" if port == "bitcoin" else "/"
        answer = self.answer(path, {"id": 1, "method": method, "params": parameters}, port)
        assert answer.get("error") is None, (method, answer)
        return answer["result"]


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("odd") / "data", nodes=1) as cluster:
        yield Client(cluster)


def route_requests(client):
    client.send("http", "/files/write?path=/in", b"a b\n", kind="application/octet-stream")
    job = {"request": "r", "user": "u", "arguments": ["wordcount", "-input", "/in", "-output", "/out", "-update"]}
    yield "/cql", {"statement": "SELECT * FROM local", "keyspace": "system", "consistency": "ONE", "page": "",
                   "page_size": 1}
    yield "/settings", {"name": "balancer", "value": "off"}
    yield "/local/isolated", {"isolated": False}
    client.answer("/local/isolated", {"isolated": False})
    yield "/tokens/add", {"secret": client.secret, "id": "0123456789abcdef", "hash": "00" * 32, "expires_s": 9,
                          "uses": 1}
    yield "/tokens/list", {"secret": client.secret}
    yield "/tokens/drop", {"secret": client.secret, "id": "0123456789abcdef"}
    yield "/snapshots/create", {"name": "s"}
    yield "/snapshots/delete", {"name": "s"}
    yield "/log/create", {"name": "t", "partitions": 1}
    yield "/log/topic", {"name": "t"}
    wait_until(lambda: client.post("/log/records", {"name": "t"})[0] == 200, 10, "the partition's leader")
    yield "/log/records", {"name": "t", "partition": 0, "offset": 0}
    yield "/log/records", {"name": "t", "time": 0}
    yield "/log/delete", {"name": "t"}
    yield "/files/directory", {"path": "/d"}
    yield "/files/list", {"path": "/", "after": "a"}
    yield "/files/read", {"path": "/in", "offset": 1, "size": 1}
    yield "/files/rename", {"path": "/d", "to": "/e"}
    yield "/files/delete", {"path": "/e"}
    yield "/jobs/sample", job
    yield "/jobs/run", {**job, "arguments": [*job["arguments"], "-file", "f"],
                        "files": [{"content": "YQ==", "executable": False}]}
    wait_until(lambda: client.answer("/jobs/status", {"id": 1})["state"] == "succeeded", 10, "the job")
    yield from ((f"/jobs/{name}", {"id": 1}) for name in ("status", "logs", "output"))
    yield "/jobs/retry", {"request": "again", "id": 1}
    yield "/jobs/list", {}
    yield from swarm_requests(client)
    yield from queue_requests(client)
    yield "/keys/run", {"commands": [["SET", "a", {"base64": "YQ=="}], ["GET", "a"]], "database": 0, "cluster": False}
    yield "/keys/overview", {}
    yield "/streams/query", {"sql": "SELECT 1", "rows": 1, "seconds": 1}
    yield "/streams/progress", {"digest": "1"}
    yield "/streams/relations", {}
    yield "/content/overview", {}
    yield "/content/pin", {"cid": "bafkqaaa", "name": "empty"}
    yield "/content/unpin", {"cid": "bafkqaaa"}
    yield "/keys/znodes/list", {"path": "/", "after": "a", "most": 1}
    yield "/keys/znodes/show", {"path": "/"}
    application = {"name": "a", "release": {
        "main": "m", "files": {"m.lua": "return {echo = function(x) return x end}"}, "node": "n1", "move_back": True,
        "memory_mib": 16, "busy_ms": 1000, "settings": {"a": 1}}}
    yield "/applications/deploy", application
    client.answer("/applications/deploy", application)  # over the changed ones that were accepted
    yield "/applications/call", {"name": "a", "function": "echo", "arguments": [{"a": [1]}]}
    yield "/applications/move", {"name": "a", "node": "n1"}
    yield from ((f"/applications/{name}", {"name": "a"}) for name in ("inspect", "rollback", "start", "stop"))
    yield "/ledgers/ethereum", [{"id": 1, "method": "eth_blockNumber", "params": []}]


def queue_requests(client):
    client.answer("/queues/declare", {"name": "other"})
    yield "/queues/declare", {"vhost": "/", "name": "q", "arguments": {"x-max-length": 1000, "x-overflow": "drop-head"}}
    yield "/queues/publish", {"exchange": "", "routing_key": "other", "payload": "YQ==", "payload_encoding": "base64",
                              "properties": {"priority": 1, "expiration": "60000", "headers": {"CC": ["q"], "a": {"b": 1}}}}
    yield "/queues/get", {"name": "other", "count": 1, "ackmode": "ack_requeue_true", "truncate": 1}
    yield "/queues/move", {"name": "other", "to": "q", "count": 1}
    yield "/queues/list", {"vhost": "/", "most": 1}
    yield from ((f"/queues/{name}", {"name": "q"}) for name in ("show", "purge"))
    yield "/queues/delete", {"name": "q", "if_empty": True}


def swarm_requests(client):
    make = {"path": "/in", "format": "hybrid", "piece_bytes": 16384, "private": True, "trackers": [], "web_seeds": [],
            "seed": False, "upload_rate": 0, "user": "console"}
    making = {"making": client.answer("/swarms/make", make)["making"], "user": "console"}
    wait_until(lambda: "hash" in client.answer("/swarms/making", making), 10, "the torrent")
    made = client.answer("/swarms/making", making)
    yield "/swarms/making", making
    yield "/swarms/get", {"magnet": made["magnet"], "metainfo": made["metainfo"], "into": "/got", "only": ["in"],
                          "upload_rate": 1, "download_rate": 1, "user": "console"}
    yield "/swarms/members", {"add": "m", "key": "k" * 16, "allow": made["hash"]}
    yield "/swarms/show", {"torrent": made["hash"], "member": "m"}
    yield "/swarms/members", {"remove": "m", "disallow": made["hash"]}
    yield from ((f"/swarms/{name}", {"torrent": made["hash"]}) for name in ("list", "stop"))
    yield "/swarms/make", make


def refused_requests(client):
    """Well formed, about a node, token, job or application that is not there."""
    node = {"id": 1, "name": "n1", "address": client.node["address"], "datacenter": "d", "rack": "r", "rpc": 1,
            "cql": 2, "http": 3}
    yield "/members/add", {**node, "replaces": "none", "lose_data": False}
    for action in ("remove", "remove_dead", "give_up", "cancel", "rebalance"):
        yield f"/members/{action}", {"name": "none", "lose_data": False}
    for action in ("settings", "begin"):
        yield f"/join/{action}", {"id": "none", "secret": "00" * 32, "claim": "00" * 32, "name": "n2", "address": "a"}
    yield "/jobs/kill", {"id": 99}
    yield "/applications/remove", {"name": "none"}


@pytest.mark.parametrize("requests, accepted", [(route_requests, True), (refused_requests, False)])
def test_routes(client, requests, accepted):
    for path, body in requests(client):
        status, text = client.post(path, body)
        assert (status == 200) == accepted, (path, text)
        for changed in variants(body, ODD):
            client.post(path, changed)


def ethereum_queries(client):
    def ask(*call):
        return client.ask("ethereum", *call)

    ask("anvil_setCode", BOB, CODE)
    call = {"from": ADA, "to": BOB}
    whole = {**call, "gas": "0x30000", "maxFeePerGas": 10**10, "maxPriorityFeePerGas": 1, "value": 1, "input": "0x00",
             "chainId": 31337, "type": 4, "accessList": [{"address": BOB, "storageKeys": [WORD]}],
             "authorizationList": [{"chainId": 0, "address": BOB, "nonce": 0, "yParity": 0, "r": 1, "s": 1}]}
    sent = ask("eth_sendTransaction", call)
    number, block = (ask("eth_getTransactionReceipt", sent)[name] for name in ("blockNumber", "blockHash"))
    accounts = {BOB: {"balance": 1, "nonce": 1, "code": CODE, "stateDiff": {WORD: WORD}}}
    header = {"number": 9, "time": 2**33, "gasLimit": 10**7, "coinbase": BOB, "prevRandao": 1, "baseFee": 0,
              "blobBaseFee": 1, "difficulty": 1, "withdrawals": [], "blockHash": {"1": WORD}}
    logs = {"address": [BOB], "topics": [[WORD]], "fromBlock": "0x0", "toBlock": "latest"}
    typed = {"types": {"EIP712Domain": [], "A": [{"name": "a", "type": "uint8[]"}, {"name": "b", "type": "bytes1"}]},
             "primaryType": "A", "domain": {}, "message": {"a": [1], "b": "0x01"}}
    for names, *parameters in [
            ("eth_getBlockByNumber", number, True), ("eth_getBlockByHash", block, True),
            ("eth_getBlockTransactionCountByNumber eth_getBlockReceipts debug_getRawHeader debug_getRawBlock "
             "debug_getRawReceipts trace_block asterism_printedLines", number),
            ("eth_getBlockTransactionCountByHash", block),
            ("eth_getTransactionByHash eth_getTransactionReceipt debug_getRawTransaction trace_transaction", sent),
            ("eth_getTransactionByBlockNumberAndIndex eth_getRawTransactionByBlockNumberAndIndex", number, 0),
            ("eth_getTransactionByBlockHashAndIndex eth_getRawTransactionByBlockHashAndIndex", block, 0),
            ("eth_getLogs", logs), ("eth_getLogs", {"blockHash": block}),
            ("eth_getFilterLogs eth_getFilterChanges", ask("eth_newFilter", logs)),
            ("asterism_takenTransactions", 0, 1), ("eth_feeHistory", 2, "latest", [0, 50]), ("txpool_contentFrom", ADA),
            ("eth_getBalance eth_getTransactionCount eth_getCode eth_getAccount eth_getAccountInfo", BOB,
             {"blockNumber": number}),
            ("eth_getStorageAt", BOB, 0, {"blockHash": block}), ("eth_getProof", BOB, [WORD], "latest"),
            ("eth_call", whole, "latest", accounts, header), ("eth_estimateGas", call, "latest", {}, {}),
            ("eth_createAccessList", call, "latest", {}), ("eth_signTransaction", whole), ("anvil_dumpState", False),
            ("eth_simulateV1", {"blockStateCalls": [{"blockOverrides": header, "stateOverrides": {}, "calls": [call]}],
                                "validation": False, "traceTransfers": True, "returnFullTransactions": True}, "latest"),
            ("debug_traceTransaction", sent, {"enableMemory": True, "disableStack": False}),
            ("debug_traceTransaction", sent, {"tracer": "prestateTracer",
                                              "tracerConfig": {"diffMode": True, "disableCode": True}}),
            ("debug_traceBlockByNumber", number, {"tracer": "callTracer", "tracerConfig": {"withLog": True}}),
            ("debug_traceBlockByHash", block, {"tracer": "flatCallTracer"}),
            ("debug_traceCall", call, "latest", {"tracer": "4byteTracer", "stateOverrides": {}, "blockOverrides": {}}),
            ("web3_sha3", "0x00"), ("eth_sign", ADA, "0x00"), ("personal_sign", "0x00", ADA),
            ("eth_signTypedData_v4", ADA, typed)]:
        yield from ((name, parameters) for name in names.split())


def ethereum_commands(client):
    """The chain is reset where changed requests may leave it unable to go on."""
    call = {"from": ADA, "to": BOB, "nonce": 0, "gasPrice": 10**10}
    client.ask("ethereum", "anvil_reset")
    for names, *parameters in [
            ("eth_sendRawTransaction", client.ask("ethereum", "eth_signTransaction", call)),
            ("eth_sendTransaction", {**call, "nonce": 1}), ("anvil_dropTransaction", WORD),
            ("eth_newFilter", {"address": BOB, "topics": [WORD], "fromBlock": 0, "toBlock": 1}),
            ("eth_newPendingTransactionFilter anvil_autoImpersonateAccount evm_setAutomine", False),
            ("eth_uninstallFilter evm_revert", 1), ("anvil_loadState", client.ask("ethereum", "anvil_dumpState")),
            ("anvil_setCoinbase anvil_impersonateAccount anvil_stopImpersonatingAccount", BOB),
            ("anvil_addBalance anvil_setBalance anvil_setNonce", BOB, 1), ("anvil_setCode", BOB, CODE),
            ("anvil_setStorageAt", BOB, 0, 1), ("anvil_reset", {"forking": False}), ("anvil_mine", 1, 1),
            ("anvil_reset",), ("evm_mine", {"timestamp": 2**33, "blocks": 1}), ("anvil_reset",),
            ("anvil_setPrevRandao anvil_setNextBlockBaseFeePerGas evm_increaseTime", 1), ("anvil_reset",),
            ("evm_setBlockGasLimit", 10**7), ("evm_setNextBlockTimestamp evm_setTime", 2**33),
            ("evm_setIntervalMining", [0])]:
        yield from ((name, parameters) for name in names.split())


def bitcoin_calls(client):
    def ask(*call):
        return client.ask("bitcoin", *call)

    ask("createwallet", "w")
    own, legacy = ask("getnewaddress"), ask("getnewaddress", "", "legacy")
    ask("generatetoaddress", 103, own)
    mined = ask("sendtoaddress", own, 1)
    block = ask("generatetoaddress", 1, own)[0]
    waiting = ask("sendtoaddress", own, 1)
    coin = ask("listunspent")[0]
    place = {"txid": coin["txid"], "vout": coin["vout"]}
    inputs, outputs = [{**place, "sequence": 1}], [{own: float(coin["amount"]) - 0.0001}, {"data": "00"}]
    raw = ask("createrawtransaction", inputs, outputs)
    signed, psbt = ask("signrawtransactionwithwallet", raw)["hex"], ask("converttopsbt", raw)
    ranged = ask("getdescriptorinfo", f"wpkh({EXTENDED_KEY}/*)")["descriptor"]
    previous = [{**place, "scriptPubKey": coin["scriptPubKey"], "amount": 1, "redeemScript": "51"}]
    funding = {"add_inputs": True, "minconf": 0, "maxconf": 999, "changeAddress": own, "changePosition": 0,
               "fee_rate": 2, "subtractFeeFromOutputs": [0], "replaceable": True, "lockUnspents": False}
    for names, *parameters in [
            ("getblock getblockheader", block, 2), ("getblockhash estimatesmartfee", 1), ("getdeploymentinfo", block),
            ("getblockstats", block, ["txs"]), ("getindexinfo", "txindex"), ("gettxout", mined, 0, True),
            ("gettxoutsetinfo", "none"), ("scantxoutset", "start", [{"desc": ranged, "range": [0, 1]}]),
            ("getmempoolancestors getmempooldescendants", waiting, True), ("getmempoolentry", waiting),
            ("getrawmempool", False, True), ("gettxspendingprevout", [place]),
            ("getblocktemplate", {"mode": "template"}),
            ("getrawtransaction", mined, 2, block), ("decoderawtransaction", signed, True), ("decodescript", "51"),
            ("createrawtransaction createpsbt", inputs, outputs, 0, True), ("testmempoolaccept", [signed], 0),
            ("signrawtransactionwithkey", raw, [KEY], previous, "ALL"),
            ("signrawtransactionwithwallet", raw, [], "ALL"),
            ("converttopsbt", raw, True, False), ("combinepsbt", [psbt, psbt]), ("decodepsbt", psbt),
            ("finalizepsbt", psbt, True), ("utxoupdatepsbt", psbt, [f"addr({own})"]),
            ("walletprocesspsbt", psbt, True, "ALL", True, True), ("fundrawtransaction", raw, funding, False),
            ("walletcreatefundedpsbt", [], {own: 1}, 0, {"changeAddress": own, "replaceable": True}, True),
            ("createmultisig", 1, [PUBLIC_KEY], "bech32"), ("deriveaddresses", ranged, [0, 1]),
            ("getdescriptorinfo", ranged), ("signmessagewithprivkey", KEY, "m"), ("signmessage", legacy, "m"),
            ("verifymessage", legacy, base64.b64encode(bytes(65)).decode(), "m"),
            ("validateaddress getaddressinfo", own),
            ("listdescriptors", False), ("getreceivedbyaddress", own, 1), ("gettransaction", mined, True, True),
            ("listsinceblock", block, 1, True, True, True, "*"), ("listtransactions", "*", 1, 1, True),
            ("getbalance", "*", 1, True, False), ("getnewaddress", "l", "bech32"), ("getrawchangeaddress", "bech32"),
            ("listunspent", 0, 1, [own], True, {"minimumAmount": 0, "maximumAmount": 9, "maximumCount": 1}),
            ("sendrawtransaction", signed, 0, 0),
            ("sendtoaddress", own, 1, "c", "t", True, True, 1, "", False, 2, True),
            ("sendmany", "", {own: 1}, 1, "c", [own], True, 1, "", 2, True), ("generateblock", own, [waiting], False),
            ("generatetoaddress", 0, own), ("generatetodescriptor", 0, f"addr({own})"),
            ("submitblock", ask("getblock", block, 0)), ("invalidateblock reconsiderblock", block),
            ("getaddednodeinfo",), ("setnetworkactive", True), ("setmocktime", 0), ("help", "getblock"),
            ("createwallet", "v", False, True, "", False, True, True, False),
            ("importdescriptors", [{"desc": ranged, "active": True, "range": [0, 1], "next_index": 0, "timestamp": 1,
                                    "internal": False}]),
            ("unloadwallet loadwallet", "v")]:
        yield from ((name, parameters) for name in names.split())


@pytest.mark.parametrize("port, calls", [("ethereum", ethereum_queries), ("ethereum", ethereum_commands),
                                         ("bitcoin", bitcoin_calls)])
def test_json_rpc(client, port, calls):
    path = "/wallet/w" if port == "bitcoin" else "/"
    for method, parameters in calls(client):
        client.ask(port, method, *parameters)
        for changed in variants(parameters, ODD):
            client.post(path, {"id": 1, "method": method, "params": changed}, port)
    for changed in variants([{"jsonrpc": "2.0", "id": 1, "method": "help", "params": {"command": "help"}}], ODD):
        client.post(path, changed, port)


def test_a_batch_of_bitcoin_calls_has_bounded_answers(client):
    """A short call for a large block has a long answer. A thousand of them would exceed a node's memory."""
    block = client.ask("bitcoin", "generatetodescriptor", 1, "raw(6a" + "00" * 900_000 + ")")[0]
    calls = [{"id": i, "method": "getblock", "params": [block, 0]} for i in range(40)]
    answers = client.answer("/", calls, "bitcoin")
    assert [each["id"] for each in answers] == list(range(40))
    sizes = [len(each["result"]) for each in answers if each["error"] is None]
    assert sum(sizes[:-1]) < 64 << 20 < sum(sizes)
    assert all("too large" in each["error"]["message"] for each in answers[len(sizes):])
