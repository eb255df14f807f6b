"""Hardhat Ignition deploys a module. It comes from npm."""

import json
import os
import shutil
import subprocess

import pytest

from ethereum import address, ask
from npm import install
from test_ethereum import FOLDER, HERE

pytestmark = pytest.mark.extra(seconds=220)

PROJECT = FOLDER.parent / "ledger_ignition"


def test_a_module_is_deployed(cluster):
    install(HERE.parent / "ignition", PROJECT, limit_s=400)
    shutil.rmtree(PROJECT / "ignition", ignore_errors=True)
    for folder, file in [("contracts", HERE / "Shop.sol"), ("ignition/modules", PROJECT / "shop.js")]:
        (PROJECT / folder).mkdir(parents=True, exist_ok=True)
        shutil.copy(file, PROJECT / folder)

    def deploy(node):
        done = subprocess.run(
            ["node_modules/.bin/hardhat", "ignition", "deploy", "ignition/modules/shop.js", "--network", "localhost"],
            cwd=PROJECT, capture_output=True, text=True, timeout=120,
            env={**os.environ, "NODE_ADDRESS": address(cluster, node), "HARDHAT_DISABLE_TELEMETRY": "true"})
        assert done.returncode == 0, done.stdout + done.stderr
        deployed = json.loads((PROJECT / "ignition/deployments/chain-31337/deployed_addresses.json").read_text())
        return int(ask(cluster, 2, "eth_getStorageAt", deployed["ShopModule#Shop"], "0x0", "latest"), 16)

    assert deploy(0) == 10
    assert deploy(1) == 10  # the same chain: nothing is done again
    assert ask(cluster, 0, "eth_blockNumber") == "0x3"
