"""The console's page of chains."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parent))

from cluster import wait_until
from ethereum import ask

# What reverts with Error("sold out"): it copies the reason that lies behind the code into memory.
REASON = bytes.fromhex("08c379a0" + f"{32:064x}" + f"{8:064x}" + b"sold out".hex().ljust(64, "0"))
REVERTS = "0x" + "6064600c60003960646000fd" + REASON.hex()


def press(page, text, within=".chains"):
    page.click(f"{within} button", text)


def search(page, what):
    field = page.find("#search")[0]
    field.clear()
    field.send_keys(what)
    press(page, "Find")


def shows(page, *texts):
    wait_until(lambda: all(text in page.text(".found") for text in texts), 20, f"{texts} in {page.text('.found')}")


def test_ether_is_sent_and_found_again(page, cluster):
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/#chains")
    wait_until(lambda: page.text(".accounts tbody").count("10,000 ETH") == 10, 20, "the funded accounts")
    receiver = "0x" + "ab" * 20
    page.find("#to")[0].send_keys(receiver)
    press(page, "Send ether")
    shows(page, "succeeded", receiver, "1 ETH", "gas21,000 of")
    press(page, "Mine a block")
    wait_until(lambda: page.text(".blocks tbody tr td") == "2", 20, "the mined block")
    search(page, receiver)
    shows(page, "Account", "1 ETH", "none")
    search(page, "1")
    shows(page, "Block 1", "21,000 of 30,000,000")
    search(page, "0x12")
    wait_until(lambda: "Search for" in page.text(".chains .note"), 20, "what to search for")
    assert page.complaints() == []


def test_calls_and_failures_are_in_words(page, cluster):
    ada, bob = ask(cluster, 0, "eth_accounts")[:2]
    contract = "0x" + "cc" * 20
    ask(cluster, 0, "hardhat_setCode", contract, REVERTS)
    transfer = "0xa9059cbb" + bob[2:].rjust(64, "0") + f"{5:064x}"
    failed = ask(cluster, 0, "eth_sendTransaction", {"from": ada, "to": contract, "data": transfer, "gas": hex(100000)})
    page.open(cluster.nodes[2]["address"], cluster.nodes[2]["http"], f"/#chains/{failed}")
    shows(page, "failed: sold out", f"transfer(to: {bob.lower()}, amount: 5)")


def test_bitcoin_is_mined(page, cluster):
    page.open(cluster.nodes[0]["address"], cluster.nodes[0]["http"], "/#chains/bitcoin")
    wait_until(lambda: "height0" in page.text(".bitcoin .facts"), 20, "the chain")
    press(page, "New address", ".bitcoin")
    wait_until(lambda: page.find("#miner")[0].get_attribute("value").startswith("bcrt1"), 20, "an address")
    press(page, "Mine a block", ".bitcoin")
    wait_until(lambda: "height1" in page.text(".bitcoin .facts"), 20, "the mined block")
    wait_until(lambda: page.text(".bitcoin .blocks tr[data-name='1'] td") == "1", 20, "it among the latest")
    assert page.complaints() == []
