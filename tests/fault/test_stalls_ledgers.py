"""The costliest calls of Ethereum's and Bitcoin's JSON-RPC hold no event loop. See test_stalls.py."""

import json

import pytest
import requests

from stalls import CROWD, alone_and_in_a_crowd, measure

pytestmark = pytest.mark.long(seconds=30, alone=True, prints=True)

CONTRACT = "0x" + "11" * 20
EXTENDED_KEY = ("tpubD6NzVbkrYhZ4XgiXtGrdW5XDAPFCL9h7we1vwNCpn8tGbBcgfVYjXyhWo4E1xkh56hjod1RhGjxbaTLV3X4FyWuejifB9jus"
                "Q46QzG87VKp")


def call_of(method, *parameters):
    return {"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}


def request(cluster, port, body):
    """A function that sends the body and returns the answer's text."""
    text = json.dumps(body, separators=",:").encode()
    node = cluster.nodes[0]
    return lambda: requests.post(f"http://{node['address']}:{node[port]}/", text, timeout=120,
                                 headers={"Content-Type": "application/json"}).content


def result_of(text):
    answer = json.loads(text)
    assert answer.get("error") is None, answer
    return answer["result"]


def test_the_largest_requests_of_ethereum(watched):
    def crowd(name, body):
        return json.loads(alone_and_in_a_crowd(watched, name, request(watched, "ethereum", body))[-1])

    assert "error" in crowd("2 MiB of nested lists", call_of("eth_getLogs", [[1]] * 500_000))
    account = result_of(request(watched, "ethereum", call_of("eth_accounts"))())[0]
    signed = crowd("a batch of 1,000 eth_sign", [call_of("eth_sign", account, "0x" + "ab" * 900)] * 1000)
    assert [len(each["result"]) for each in signed] == [132] * 1000
    slots = [hex(i) for i in range(1024)]
    proof = crowd("eth_getProof of 1,024 keys", call_of("eth_getProof", account, slots, "latest"))
    assert len(proof["result"]["storageProof"]) == 1024


def write_logs(cluster):
    """The hash of a transaction with 10,000 logs of 64 bytes."""
    def ask(*call):
        return result_of(request(cluster, "ethereum", call_of(*call))())

    ask("hardhat_setCode", CONTRACT, "0x6127105b60405fa0600190038060035700")
    return ask("eth_sendTransaction", {"from": ask("eth_accounts")[0], "to": CONTRACT, "gas": hex(15_000_000)})


def test_the_longest_receipts(watched):
    receipt = request(watched, "ethereum", call_of("eth_getTransactionReceipt", write_logs(watched)))
    assert len(result_of(alone_and_in_a_crowd(watched, "a receipt with 10,000 logs", receipt)[-1])["logs"]) == 10_000


def test_the_longest_queries_of_ethereum(watched):
    def sender(*call):
        return request(watched, "ethereum", call_of(*call))

    account = result_of(sender("eth_accounts")())[0]
    call = {"from": account, "to": CONTRACT, "gas": hex(15_000_000)}
    result_of(sender("hardhat_setCode", CONTRACT, "0x5b600056")())
    for method in "eth_call", "eth_estimateGas":
        assert all(b"gas" in said for said in alone_and_in_a_crowd(watched, f"{method} of an endless loop", sender(method, call)))
    sent = write_logs(watched)
    logs = alone_and_in_a_crowd(watched, "eth_getLogs of 10,000", sender("eth_getLogs", {"fromBlock": "0x0"}))
    assert len(result_of(logs[-1])) == 10_000
    [trace] = measure(watched, "debug_traceTransaction of 100,000 steps", sender("debug_traceTransaction", sent))
    assert len(result_of(trace)["structLogs"]) > 100_000


def test_the_largest_requests_of_bitcoin(watched):
    def sender(*call):
        return request(watched, "bitcoin", call_of(*call))

    nested = measure(watched, "9 MiB of nested lists", sender("getblockhash", [[1]] * 2_300_000))
    nested += measure(watched, "1 MiB of nested lists", sender("getblockhash", [[1]] * 260_000), CROWD)
    assert all(json.loads(said)["error"] for said in nested)
    mining = sender("generatetodescriptor", 1, "raw(6a" + "00" * 900_000 + ")")
    [block] = result_of(measure(watched, "a block of 900 kB is mined", mining)[0])
    batch = request(watched, "bitcoin", [call_of("getblock", block, 0)] * 1000)
    assert measure(watched, "a batch of 1,000 getblock of it", batch)[0].count(b"too large") > 900
    ranged = result_of(sender("getdescriptorinfo", f"wpkh({EXTENDED_KEY}/*)")())["descriptor"]
    assert len(result_of(measure(watched, "deriveaddresses of 5,000", sender("deriveaddresses", ranged, 4999))[0])) == 5000
    scan = sender("scantxoutset", "start", [{"desc": ranged, "range": [first, first + 4999]} for first in range(0, 20_000, 5000)])
    assert result_of(measure(watched, "scantxoutset of 20,000 keys", scan)[0])["success"]
    assert len(result_of(measure(watched, "1,000 blocks are mined", sender("generatetodescriptor", 1000, "raw(51)"))[0])) == 1000
