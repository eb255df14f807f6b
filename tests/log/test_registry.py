"""The schema registry with Debian's clients: any node, a killed one, logins, backups, and the way in and out."""

import concurrent.futures
import json
import re
import subprocess

import confluent_kafka.avro
import pytest
import requests
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.serialization import SerializationContext

from cluster import OTHER_PORT_OFFSET, ROOT, Cluster, command, wait_until
from emergency import must
from kafka_clients import bootstrap
from schemas import call, record, register, registry_url

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("log")]


def test_confluents_serializers_write_at_one_node_and_read_at_another(cluster):
    first, second = record(item="string"), record(item="string", n=("int", 1))
    producer = confluent_kafka.avro.AvroProducer({"bootstrap.servers": bootstrap(cluster), "log_level": 2,
                                                  "schema.registry.url": registry_url(cluster)})
    for schema, value in (first, {"item": "tea"}), (second, {"item": "rum", "n": 2}):
        producer.produce(topic="orders", value=value, value_schema=confluent_kafka.avro.loads(json.dumps(schema)))
    with pytest.raises(confluent_kafka.avro.ClientError, match="Incompatible"):
        producer.produce(topic="orders", value={"x": 1}, value_schema=confluent_kafka.avro.loads(json.dumps(record(x="int"))))
    assert producer.flush(30) == 0
    consumer = confluent_kafka.avro.AvroConsumer({"bootstrap.servers": bootstrap(cluster), "group.id": "g", "log_level": 2,
                                                  "schema.registry.url": registry_url(cluster, 2)})
    consumer.assign([confluent_kafka.TopicPartition("orders", 0, 0)])
    assert [consumer.poll(30).value() for _ in range(2)] == [{"item": "tea"}, {"item": "rum", "n": 2}]
    consumer.close()

    client = SchemaRegistryClient({"url": registry_url(cluster, 1)})
    text = json.dumps({"title": "Note", "type": "object", "properties": {"text": {"type": "string"}}})
    context = SerializationContext("a/b notes", "value")
    assert JSONDeserializer(text)(JSONSerializer(text, client)({"text": "hi"}, context), context) == {"text": "hi"}
    assert client.get_subjects() == ["a/b notes-value", "orders-value"] and client.get_versions("orders-value") == [1, 2]
    assert client.lookup_schema("orders-value", Schema(json.dumps(first, indent=2), "AVRO")).version == 1
    assert client.get_latest_version("a/b notes-value").schema.schema_type == "JSON"
    with pytest.raises(SchemaRegistryError, match="line 1") as refusal:
        client.register_schema("protos", Schema('syntax = "proto3"; message', "PROTOBUF"))
    assert (refusal.value.http_status_code, refusal.value.error_code) == (422, 42201)
    assert client.delete_subject("orders-value") == [1, 2]
    assert call(cluster, "DELETE", "/subjects/a%2Fb%20notes-value", headers={"Origin": "http://other"})["error_code"] == 40301


def test_a_schema_with_its_references_written_out_is_the_registered_one(cluster):
    def order(price, tax, **more):
        return {**record(price=price, taxes={"type": "array", "items": ["null", tax]}), "namespace": "shop", **more}

    def refer(name):
        return {"references": [{"name": f"shop.{name}", "subject": name, "version": 1}]}

    currency = {"type": "enum", "name": "Currency", "symbols": ["EUR"]}
    register(cluster, "Currency", {**currency, "namespace": "shop"})
    register(cluster, "Money", record("shop.Money", unit="Currency"), **refer("Currency"))
    first = register(cluster, "sales", order("shop.Money", "shop.Money"), **refer("Money"))
    register(cluster, "sales", order("shop.Money", "shop.Money", doc="second"), **refer("Money"))
    written_out = order(record("Money", unit=currency), "Money")
    found = call(cluster, "POST", "/subjects/sales", {"schema": json.dumps(written_out)}, node=1)
    assert (found.get("id"), found.get("version")) == (first, 1), found
    assert register(cluster, "sales", written_out, node=2) == first
    other = order(record("Money", unit={**currency, "symbols": ["EUR", "CHF"]}), "Money")
    assert call(cluster, "POST", "/subjects/sales", {"schema": json.dumps(other)})["error_code"] == 40403
    assert register(cluster, "sales", other) != first
    assert call(cluster, "GET", "/subjects/sales/versions") == [1, 2, 3]


@pytest.mark.parametrize("name, ref", [("https://shop.test/types/party.json", "../types/party.json#/$defs/name"),
                                       ("../types/party.json", "https://shop.test/types/party.json#/$defs/name"),
                                       ("party", "/types/party.json#/$defs/name")])
def test_a_ref_is_resolved_against_the_id(cluster, name, ref):
    def offer(path, to):
        bill = {"$id": "https://shop.test/bills/bill.json", "properties": {"to": to}}
        return call(cluster, "POST", path, {"schema": json.dumps(bill), "schemaType": "JSON",
                                            "references": [{"name": name, "subject": "party", "version": 1}]})

    register(cluster, "party", {"$id": "https://shop.test/types/party.json", "$defs": {"name": {"type": "string"}}},
             schemaType="JSON")
    versions = f"/subjects/bills-{len(name)}/versions"
    assert "id" in offer(versions, {"$ref": ref})
    verdicts = [offer(f"/compatibility{versions}/1", {"type": kind})["is_compatible"] for kind in ("string", "integer")]
    assert verdicts == [True, False]
    assert offer(versions, {"$ref": "party.json"})["error_code"] == 42201


def test_ids_stay_unique_through_concurrent_writers_and_killed_nodes(cluster):
    def add(number, node):
        def attempt():
            return call(cluster, "POST", f"/subjects/s{number % 3}/versions",
                        {"schema": json.dumps(record(**{f"f{number}": ("int", 0)}))}, node).get("id")
        return wait_until(attempt, 60, "the registry")

    ids = {}
    for victim in range(3):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            added = {n: pool.submit(add, n, (victim + 1 + n % 2) % 3) for n in range(20 * victim, 20 * victim + 20)}
            added[20 * victim + 3].result()
            cluster.kill(victim)
        ids |= {number: each.result() for number, each in added.items()}
        cluster.start(victim)
    assert len(set(ids.values())) == 60 and call(cluster, "GET", "/subjects/s0/versions") == list(range(1, 21))
    assert all(f'"f{number}"' in call(cluster, "GET", f"/schemas/ids/{each}", node=2)["schema"] for number, each in ids.items())
    must(cluster, "verify")


def test_schemas_move_by_the_script_of_the_docs_and_by_backups(cluster, tmp_path):
    register(cluster, "z-part", record("Part", n="int"))
    whole = register(cluster, "a-whole", record(part="Part"), references=[{"name": "Part", "subject": "z-part", "version": 1}])
    call(cluster, "PUT", "/config/a-whole", {"compatibility": "FULL"})
    everything = call(cluster, "GET", "/schemas?deleted=true")
    must(cluster, "backup", tmp_path / "saved")
    with Cluster(tmp_path / "moved", 1, OTHER_PORT_OFFSET) as other:
        subprocess.run(["/usr/bin/python3", ROOT / "examples" / "copy_schemas.py", registry_url(cluster), registry_url(other)],
                       check=True, timeout=120)
        assert call(other, "GET", "/schemas?deleted=true") == everything
        assert call(other, "GET", "/config/a-whole") == {"compatibilityLevel": "FULL"} and register(other, "new", "int") > whole
    with Cluster(tmp_path / "restored", 1, OTHER_PORT_OFFSET) as other:
        register(other, "foreign", "int")
        assert "already has" in command("restore", tmp_path / "saved", "--data", other.data).stderr
        assert "subject foreign" in command("restore", tmp_path / "saved", "--replace", "--data", other.data).stderr
        assert [call(other, "DELETE", f"/subjects/foreign?permanent={flag}") for flag in ("false", "true")] == [[1], [1]]
        must(other, "restore", tmp_path / "saved", "--replace")
        assert call(other, "GET", "/schemas?deleted=true") == everything
        assert call(other, "DELETE", "/subjects/z-part")["error_code"] == 42206
        assert register(other, "later", "long") > whole
        must(other, "restore", tmp_path / "saved", "--replace")
        assert call(other, "GET", "/subjects/later/versions") == [1]


def test_users_log_in_and_have_the_permissions_of_subjects_and_topics(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as locked:
        admin, ada = ("admin", "lovelace-1815"), ("ada", "analytical")
        must(locked, "cql", "--user", "admin", "--password-file", tmp_path / "password", "-e",
             "CREATE ROLE ada WITH PASSWORD = 'analytical' AND LOGIN = true; GRANT MODIFY ON TOPIC orders TO ada;"
             "GRANT SELECT ON SUBJECT shared TO ada")
        anonymous = requests.get(registry_url(locked) + "/subjects", timeout=20)
        assert anonymous.status_code == 401 and anonymous.json()["error_code"] == 40101
        secret, _ = register(locked, "wages-value", "int", auth=admin), register(locked, "shared", "long", auth=admin)
        client = SchemaRegistryClient({"url": registry_url(locked), "basic.auth.user.info": "ada:analytical"})
        client.register_schema("orders-value", Schema('"string"', "AVRO"))
        assert client.get_subjects() == ["orders-value", "shared"]
        assert call(locked, "GET", f"/schemas/ids/{secret}", auth=ada)["error_code"] == 40301
        assert call(locked, "DELETE", "/subjects/shared", auth=ada)["error_code"] == 40301
        wait_until(lambda: any(re.search("ada.*DELETE SCHEMAS /subjects/shared", path.read_text())
                               for path in locked.data.glob("n1/audit*.log")), 10, "the audit log")
