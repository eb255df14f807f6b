"""`up --listen 0.0.0.0 --advertise NAME` in a network namespace, whose ports another one forwards."""

import json
import re
import shutil
import sys

import pytest

from cluster import ASTERISM, command, wait_until
from container import COMPOSE_COMMAND, DRIVER, curl, forwarded, output, use_every_service
from debian_machine import documented
from machines import machines
from namespaces import ip

NAME = "db.example.org"


def test_the_compose_files_command_serves_the_host(tmp_path):
    assert documented("what the Compose file runs").split()[1:] == COMPOSE_COMMAND
    with machines(tmp_path, 1) as (host, container):
        with container.running(ASTERISM, *COMPOSE_COMMAND, until="Ctrl-C") as banner, forwarded(host, "127.0.0.1", container):
            assert "http://localhost:7070" in banner and "kcat -b localhost:9092" in banner
            use_every_service(host)
            container.must("job", "run", "wordcount", "-input", "/words", "-output", "/counted")
            assert container.must("consume", "orders", "--from", "start", "--count", 1) == "one\n"
            assert "stays the only node" in container.run(ASTERISM, "node", "add").stderr

        ip("-n", container.space, "address", "flush", "dev", "eth0")
        container.address += "00"
        ip("-n", container.space, "address", "add", f"{container.address}/24", "dev", "eth0")
        with (container.running(ASTERISM, *COMPOSE_COMMAND, "--erlang-cookie", "secret", until="Ctrl-C"),
              forwarded(host, "127.0.0.1", container, 4369, 9100)):
            assert "a\t2" in host.must("fs", "cat", "/counted/part-*", "--server", "localhost")
            (container.folder / "echo.lua").write_text("return {echo = function(value) return value end}\n")
            container.must("app", "deploy", "echo.lua")
            assert output(host, "erl", "-noshell", "-name", "me@127.0.0.1", "-setcookie", "secret", "-start_epmd", "false",
                          "-dist_listen", "false", "-eval", "io:write(rpc:call('n1@127.0.0.1', echo, echo, [5])), halt()") == "5"


def test_with_tls_and_logins_other_machines_use_the_advertised_name(tmp_path):
    with machines(tmp_path, 2) as (host, container, client):
        with open(tmp_path / "hosts", "a") as hosts:
            hosts.write(f"{host.address} {NAME}\n")
        words = documented("for other machines").split()[1:]
        with container.running(ASTERISM, *words, until="is the password") as banner, forwarded(host, host.address, container):
            assert f'port 8020 for HDFS clients is off, because it has no TLS: it needs hdfs_address = "{NAME}"' in banner
            password = re.search(r"(\S+)   is the password", banner)[1]
            (client.folder / "password").write_text(password)
            shutil.copy(container.folder / "asterism-data/ca.pem", client.folder)
            assert output(client, sys.executable, "-c", DRIVER, NAME, password) == "7\n"
            client.must("context", "add", "prod", "--server", NAME, "--ca", "ca.pem", "--user", "admin", "--password-file",
                        "password")
            client.must("produce", "orders", given="one\n")
            assert output(client, "kcat", "-b", NAME, "-C", "-t", "orders", "-o", "beginning", "-e", "-Xssl.ca.location=ca.pem",
                          "-Xsecurity.protocol=SASL_SSL", "-Xsasl.mechanism=PLAIN", "-Xsasl.username=admin",
                          f"-Xsasl.password={password}") == "one\n"
            client.must("fs", "put", "-", "/words", given="a b a\n")
            client.must("job", "run", "wordcount", "-input", "/words", "-output", "/counted")
            assert "chain 31337" in client.must("chain", "status")
            wait_until(lambda: [node["state"] for node in json.loads(client.must("status", "--json"))["nodes"]] == ["up"], 60,
                       "the status")

            console, login = f"https://{NAME}:7070", ["--cacert", "ca.pem", "-u", f"admin:{password}"]
            statement = [f"{console}/cql", "--json", '{"statement": "SELECT k FROM shop.t"}']
            assert "7" in curl(client, *login, *statement, "-H", f"Origin: {console}")
            for refused, status in (([*login, *statement, "-H", "Host: elsewhere.test"], "403"),
                                    (["--cacert", "ca.pem", f"{console}/metrics"], "401")):
                assert output(client, "curl", "-s", "--noproxy", "*", "-o", "answer", "-w", "%{http_code}", *refused) == status
            assert "stays the only node" in client.run(ASTERISM, "node", "token").stderr


@pytest.mark.parametrize("words, said", [
    ("--listen 0.0.0.0 --advertise db", "add --tls --authentication, or --insecure"),
    ("--listen 0.0.0.0 --insecure", "needs --advertise NAME"),
    ("--listen 0.0.0.0 --insecure --advertise db --nodes 3", "--listen starts one node"),
    ("--listen 0.0.0.0 --insecure --advertise db:9092", "without a port"),
    ("--listen 127.0.0.1 --insecure --advertise db", "--advertise needs --listen 0.0.0.0"),
    ("--listen localhost --insecure", "other machines cannot reach a node at 127.0.0.1")])
def test_what_cannot_work_is_refused(tmp_path, words, said):
    done = command("up", "--data", tmp_path / "data", *words.split())
    assert done.returncode != 0 and said in done.stderr, done
