"""A plugin for kazoo's tests: their cluster is the running nodes that ASTERISM_ZOOKEEPER lists. See kazoo_suite.py."""

import os
from types import SimpleNamespace

from kazoo.testing import harness


class RunningNodes(list[SimpleNamespace]):
    def terminate(self) -> None:
        """kazoo calls it after each class of tests. The nodes go on."""

    def get_logs(self) -> list[str]:
        return []


NODES = RunningNodes(SimpleNamespace(address=address, running=True) for address in os.environ["ASTERISM_ZOOKEEPER"].split(","))
harness.get_global_cluster = lambda: NODES
