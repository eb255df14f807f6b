"""The Grafana dashboard and the alerts of examples/monitoring ask only for what a node reports, and each alert fires."""

import json
import re
import ssl
import subprocess
import time

import confluent_kafka
import pytest
import requests

import queues
from cluster import OTHER_PORT_OFFSET, ROOT, Cluster, wait_until
from emergency import must
from kafka_clients import bootstrap

FILES = ROOT / "examples/monitoring"
ALERTS = re.findall(r"^ +- alert: (\w+)", (FILES / "alerts.yml").read_text(), re.M)
MINUTES = 90
# For each alert, the series of a healthy node that change, as a pattern, and their values for each minute.
TROUBLE = {
    "AsterismNodeDown": {r"up\{.*n1": "0+0"},
    "AsterismNodeCutOff": {r"asterism_nodes_up\{": "1+0"},
    "AsterismGroupsWithoutLeader": {r'asterism_service_groups_leaderless\{service="log"': "2+0"},
    "AsterismConsistencyLevelMissed": {r"asterism_coordinator_failures_total\{": "0+5"},
    "AsterismFileCopiesMissing": {r"asterism_files_copies_missing\{": "7+0"},
    "AsterismHintsDropped": {r"asterism_hints_dropped_total\{": "0+5"},
    "AsterismDiskFillsUp": {r"asterism_disk_free_bytes\{": "30000000000-100000000"},
    "AsterismRequestsRefused": {r"asterism_cql_requests_refused_total\{": "0+5"},
    "AsterismEventLoopLate": {r'asterism_loop_lag_seconds_bucket\{le="\+Inf"': "1000000+100"},
    "AsterismNodeSick": {r"asterism_node_sick\{": "1+0"},
    "AsterismSyncsSlow": {r'asterism_wal_sync_seconds_bucket\{le="\+Inf"': "1000000+100"},
    "AsterismReplicasMissing": {r'asterism_service_groups_degraded\{service="queues"': "1+0"},
    "AsterismElectionsFrequent": {r"asterism_raft_elections_total\{": "0+60"},
    "AsterismClockSkewed": {r"asterism_clock_skew_seconds\{": "-3+0"},
    "AsterismOpenFilesRunOut": {r"asterism_open_files\{": "1000+0", r"asterism_open_files_limit\{": "1024+0"},
    "AsterismCertificateExpires": {r"asterism_certificate_expiry_timestamp_seconds\{": "86400+0"},
    "AsterismQueueGrows": {r"asterism_queues_ready_max\{": "200000+1000"},
    "AsterismMessagesWait": {r"asterism_queues_age_max_seconds\{": "4000+60"},
    "AsterismConsumersFallBehind": {r"asterism_log_group_lag_max\{": "200000+1000"},
    "AsterismBackupFails": {r"asterism_backup_failures\{": "0+1"},
    "AsterismBackupOverdue": {r"asterism_backup_overdue\{": "1+0"},
}


def queries():
    panels = json.loads((FILES / "dashboard.json").read_text())["panels"]
    alerts = re.findall(r"^ +expr: (.*)", (FILES / "alerts.yml").read_text(), re.M)
    assert panels and alerts
    return [target["expr"] for panel in panels for target in panel["targets"]] + alerts


def unanswered(samples):
    """The metrics of the queries, with their labels, that no sample has. Prometheus adds the label job."""
    missing = []
    for name, selector in re.findall(r"(asterism_\w+)(?:\{(.*?)\})?", " ".join(queries())):
        labels = [label for label in selector.split(",") if not label.startswith("job=")]
        if not any(re.match(rf"{name}[ {{]", line) and all(label in line for label in labels) for line in samples):
            missing.append((name, labels))
    return missing


def scrape(url, **options):
    return [line for line in requests.get(url, timeout=60, **options).text.splitlines() if not line.startswith("#")]


@pytest.fixture(scope="module")
def certificate_sample(tmp_path_factory):
    """Only a node with TLS has this metric."""
    with Cluster(tmp_path_factory.mktemp("tls") / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, tls=True) as secure:
        node, folder = secure.nodes[0], secure.data / "n1"
        page = scrape(f"https://{node['address']}:{node['http']}/metrics", verify=str(folder / "ca.pem"))
        (sample,) = (line for line in page if line.startswith("asterism_certificate_expiry_timestamp_seconds "))
        end = subprocess.check_output(["openssl", "x509", "-noout", "-enddate", "-in", folder / "node.pem"], text=True)
        assert float(sample.split()[1]) == ssl.cert_time_to_seconds(end.strip().removeprefix("notAfter=")) > time.time()
        return sample


@pytest.fixture(scope="module")
def samples(tmp_path_factory, certificate_sample):
    """Of a healthy node whose cluster has a queue, a consumer group and a schedule of backups."""
    with Cluster(tmp_path_factory.mktemp("scraped") / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        channel = queues.confirming(cluster, 0)
        with channel.connection:
            channel.queue_declare("orders", durable=True)
            channel.basic_publish("", "orders", "one")
        records = cluster.data.parent / "records"
        records.write_text("a\nb\nc\n")
        must(cluster, "produce", "events", records)
        consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap(cluster), "group.id": "readers"})
        consumer.commit(offsets=[confluent_kafka.TopicPartition("events", 0, 1)], asynchronous=False)
        consumer.close()
        must(cluster, "backup-schedule", "set", cluster.data.parent / "backups", "--every", "1h", "--unencrypted")

        def complete():
            page = scrape(f"http://{cluster.nodes[0]['address']}:{cluster.nodes[0]['http']}/metrics") + [certificate_sample]
            is_settled = not any(re.match(r"asterism_service_groups_(leaderless|degraded)\S* [1-9]", line) for line in page)
            return is_settled and not unanswered(page) and page

        return wait_until(complete, 30, "a sample of each metric that a query names", every=0.5)


def test_metrics_name_queues_and_groups(samples):
    assert 'asterism_queue_ready{vhost="/",queue="orders"} 1' in samples
    assert 'asterism_log_group_lag{group="readers"} 2' in samples
    ages = [float(line.split()[-1]) for line in samples if re.match(r"asterism_queues?_age_(max_)?seconds", line)]
    assert len(ages) == 2 and 0 < ages[0] == ages[1] < 120


def test_prometheus_loads_its_configuration_and_the_rules():
    checked = subprocess.run(["promtool", "check", "config", FILES / "prometheus.yml"], capture_output=True, text=True)
    assert checked.returncode == 0 and f"{len(ALERTS)} rules found" in checked.stdout, checked


def series_of(samples, trouble):
    """The samples that alerts ask for, as Prometheus stores them. They keep their values, but for those in trouble."""
    asked = set(re.findall(r"asterism_\w+", (FILES / "alerts.yml").read_text()))
    values = {f'up{{job="asterism",instance="n{number}"}}': "1+0" for number in (1, 2, 3)}
    for sample in samples:
        name, labels, value = re.fullmatch(r"(\w+)(?:\{(.*)\})? (\S+)", sample).groups()
        if name in asked:
            values[f'{name}{{{labels + "," if labels else ""}job="asterism",instance="n1"}}'] = f"{float(value):f}+0"
    for pattern, course in trouble.items():
        changed = [series for series in values if re.match(pattern, series)]
        assert changed, f"no series matches {pattern}"
        values.update(dict.fromkeys(changed, course))
    return [{"series": series, "values": f"{course}x{MINUTES}"} for series, course in values.items()]


@pytest.mark.parametrize("alert", [None, *ALERTS])
def test_an_alert_fires_for_its_trouble_and_no_other_does(tmp_path, samples, alert):
    firing = {"expr": 'group by (alertname) (ALERTS{alertstate="firing"})', "eval_time": f"{MINUTES}m",
              "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if alert else []}
    case = {"interval": "1m", "input_series": series_of(samples, TROUBLE[alert] if alert else {}), "promql_expr_test": [firing]}
    (tmp_path / "case.yml").write_text(json.dumps({"rule_files": [str(FILES / "alerts.yml")], "tests": [case]}))
    tested = subprocess.run(["promtool", "test", "rules", tmp_path / "case.yml"], capture_output=True, text=True)
    assert tested.returncode == 0, tested.stdout + tested.stderr
