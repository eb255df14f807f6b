"""The Grafana dashboard and the alerts of examples/monitoring ask only for what a node reports."""

import json
import re

import requests

from cluster import ROOT, wait_until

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


def test_every_query_names_a_metric_of_a_node(cluster):
    node = cluster.nodes[0]
    wait_until(lambda: not unanswered(node), 30, "the metrics of the cluster")
