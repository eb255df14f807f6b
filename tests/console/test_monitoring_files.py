"""The Grafana dashboard and the alerts of examples/monitoring ask only for what a node reports."""

import json
import re
import subprocess

import requests

from cluster import ROOT, command, wait_until

FILES = ROOT / "examples/monitoring"


def queries():
    panels = json.loads((FILES / "dashboard.json").read_text())["panels"]
    alerts = re.findall(r"^ +expr: (.*)", (FILES / "alerts.yml").read_text(), re.M)
    assert panels and alerts
    return [target["expr"] for panel in panels for target in panel["targets"]] + alerts


def unanswered(node):
    """The metrics of the queries, with their labels, that no sample of the node has. Prometheus adds the label job."""
    samples = requests.get(f"http://{node['address']}:{node['http']}/metrics", timeout=60).text.splitlines()
    missing = []
    for name, selector in re.findall(r"(asterism_\w+)(?:\{(.*?)\})?", " ".join(queries())):
        labels = [label for label in selector.split(",") if not label.startswith("job=")]
        if not any(re.match(rf"{name}[ {{]", line) and all(label in line for label in labels) for line in samples):
            missing.append((name, labels))
    return missing


def test_every_query_names_a_metric_of_a_node(shop):
    node = shop.nodes[0]
    # Latencies appear with the first request of their kind. Each node leads one of the partitions.
    assert command("topic", "create", "watched", "--partitions", 3, "--data", shop.data).returncode == 0
    for partition in "012":
        subprocess.run(["kcat", "-P", "-b", f"{node['address']}:{node['kafka']}", "-t", "watched", "-p", partition],
                       input=b"one\n", check=True, timeout=90)
    subprocess.run(["hdfs", "ls", f"hdfs://{node['address']}:{node['hdfs']}/"], check=True, timeout=90)
    wait_until(lambda: not unanswered(node), 30, "the metrics of the cluster")
