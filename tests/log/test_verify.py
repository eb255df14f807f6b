"""`asterism verify` tells a replica that is behind from one that differs."""

import subprocess

from emergency import must
from kafka_clients import bootstrap


def test_the_coordinators_of_a_node_that_has_just_started_do_not_differ(cluster):
    kcat = ["kcat", "-q", "-b", bootstrap(cluster)]
    subprocess.run([*kcat, "-P", "-t", "lines"], input=b"one\n", check=True, timeout=60)
    subprocess.run([*kcat, "-G", "readers", "-o", "beginning", "-c1", "lines"], check=True, timeout=60)
    for node in [0, 1, 2] * 3:
        cluster.kill(node)
        cluster.start(node)
        must(cluster, "verify")
