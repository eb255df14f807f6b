"""A cluster whose chain begins from that of another one."""

import pytest

from cluster import Cluster, OTHER_PORT_OFFSET
from ethereum import Refused, address, ask

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("ledgers")]

ADA, BOB = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266", "0x70997970c51812dc3a010c7d01b50e0d17dc79c8"
STRANGER = "0x" + "57" * 20
# Stores its argument in slot 0; without one it returns the slot.
STORER = "0x60128060095f395ff3" "36600c575f545f5260205ff3" "5b5f355f5500"


def word(number):
    return f"0x{number:064x}"


def test_the_second_goes_on_from_the_first(tmp_path):
    with Cluster(tmp_path / "first", nodes=1) as first:
        made = ask(first, 0, "eth_sendTransaction", {"from": ADA, "data": STORER})
        contract = ask(first, 0, "eth_getTransactionReceipt", made)["contractAddress"]
        ask(first, 0, "eth_sendTransaction", {"from": ADA, "to": contract, "data": word(7)})
        ask(first, 0, "eth_sendTransaction", {"from": ADA, "to": STRANGER, "value": hex(5)})

        def stored(cluster, node=0):
            return ask(cluster, node, "eth_call", {"to": contract}, "latest")

        with Cluster(tmp_path / "second", port_offset=OTHER_PORT_OFFSET,
                     fork_url=f"http://localhost:{first.nodes[0]['ethereum']}") as second:
            assert ask(second, 0, "eth_blockNumber") == "0x3"
            assert ask(second, 1, "eth_getBalance", STRANGER, "latest") == "0x5"
            assert stored(second, 2) == word(7)
            ask(second, 0, "eth_sendTransaction", {"from": BOB, "to": contract, "data": word(8)})
            ask(second, 1, "eth_sendTransaction", {"from": BOB, "to": STRANGER, "value": hex(1)})
            assert ask(second, 2, "eth_blockNumber") == "0x5"
            assert (stored(second), stored(first)) == (word(8), word(7))
            assert ask(first, 0, "eth_getBalance", STRANGER, "latest") == "0x5"

            second.kill_all()
            for node in range(3):
                second.start(node)
            first.kill(0)
            assert stored(second, 1) == word(8)
            assert ask(second, 2, "eth_getBalance", STRANGER, "latest") == "0x6"
            with pytest.raises(Refused, match="the chain at localhost does not answer"):
                ask(second, 0, "eth_getBalance", "0x" + "58" * 20, "latest")


def test_over_tls(tmp_path, monkeypatch):
    with Cluster(tmp_path / "first", nodes=1, tls=True) as first:
        url = f"https://{address(first)}"
        with Cluster(tmp_path / "stranger", nodes=1, port_offset=OTHER_PORT_OFFSET, fork_url=url) as second:
            with pytest.raises(Refused, match="certificate"):
                ask(second, 0, "eth_blockNumber")
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "first" / "ca.pem"))
        with Cluster(tmp_path / "second", nodes=1, port_offset=OTHER_PORT_OFFSET, fork_url=url) as second:
            assert ask(second, 0, "eth_blockNumber") == "0x0"
            assert ask(second, 0, "eth_getBlockByNumber", "0x0", False)["parentHash"] == word(0)
