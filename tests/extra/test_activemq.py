"""ActiveMQ Classic's client and Spring JMS, unmodified. Opt-in, because it needs java, mvn and the network once: the jars are
installed into the build folder."""

import contextlib
import pathlib
import subprocess
import threading

import pytest

from cluster import Cluster, wait_until
from kafka_java import BUILD, install_jars
from queues import OPENWIRE_PORT, Stomp, connect_amqp1, queue_command

pytestmark = pytest.mark.extra(seconds=900)

JARS = BUILD / "activemq"
SOURCES = pathlib.Path(__file__).parent / "activemq"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{JARS}/*"]


def setup_module():
    install_jars(SOURCES / "pom.xml", JARS)


def uris(cluster, scheme="tcp"):
    return [f"{scheme}://{node['address']}:{node['openwire']}" for node in cluster.nodes]


def lengths(cluster):
    return {queue["name"]: queue["messages"] for queue in queue_command(cluster, "list")[0]["queues"] if queue["messages"]}


@contextlib.contextmanager
def java(*arguments):
    with subprocess.Popen([*JAVA, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
        watchdog = threading.Timer(180, program.kill)
        watchdog.start()
        try:
            yield program
        finally:
            watchdog.cancel()
            program.kill()


def test_the_tour(tmp_path):
    with Cluster(tmp_path / "data", openwire_port=OPENWIRE_PORT) as cluster:
        first, _, third = uris(cluster)
        done = subprocess.run([*JAVA, SOURCES / "Tour.java", first, third], capture_output=True, text=True, timeout=300)
        assert done.stdout == "done\n", done.stderr
        assert lengths(cluster) == {}


def test_spring_goes_on_when_its_node_is_killed(tmp_path):
    with Cluster(tmp_path / "data", openwire_port=OPENWIRE_PORT) as cluster:
        with java(SOURCES / "Failover.java", f"failover:({','.join(uris(cluster))})?randomize=false") as clients:
            assert clients.stdout.readline() == "half\n"
            cluster.kill(0)
            assert clients.stdout.readline() == "1000 seen\n"
            # The client gives up a message that it has got twice.
            wait_until(lambda: lengths(cluster).keys() <= {"copies", "ActiveMQ.DLQ"}, 30, "the listeners' queues are empty")
            assert lengths(cluster)["copies"] == 1000
            clients.communicate("\n", timeout=60)
            assert clients.returncode == 0


def test_the_client_replays_what_it_had_open(tmp_path):
    with Cluster(tmp_path / "data", openwire_port=OPENWIRE_PORT) as cluster:
        with java(SOURCES / "Replay.java", f"failover:({','.join(uris(cluster))})?randomize=false") as client:
            assert client.stdout.readline() == "open\n"
            cluster.kill(0)
            assert client.communicate("\n")[0] == "done\n"
        assert lengths(cluster) == {"sent": 1, "passed": 1}


def test_a_message_passes_openwire_amqp_and_stomp(tmp_path):
    with Cluster(tmp_path / "data", openwire_port=OPENWIRE_PORT) as cluster:
        with java(SOURCES / "Relay.java", uris(cluster)[0], "any", "any") as relay:
            amqp = connect_amqp1(cluster, 1, port="openwire")
            message = amqp.create_receiver("first").receive(60)
            assert (message.body.decode(), message.properties["count"], message.properties["mood"]) == ("hello 😀", 3, "😀")
            assert message.id.startswith("ID:")
            amqp.create_sender("second").send(message)
            stomp = Stomp(cluster, 2, port="openwire")
            stomp.call("SUBSCRIBE", destination="/queue/second", id="s")
            frame = stomp.next("MESSAGE")
            stomp.connection.send("/queue/last", frame.body, headers={**frame.headers, "destination": "/queue/last"})
            assert relay.communicate(timeout=60)[0].split() == ["true", "true", "c1", "greeting", "topic://answers", "7",
                                                                "PERSISTENT", "3"]


def test_a_role_logs_in_over_tls(tmp_path):
    (tmp_path / "password").write_text("long enough")
    with Cluster(tmp_path / "data", nodes=1, authentication=True, tls=True, admin_password_file=tmp_path / "password",
                 openwire_port=OPENWIRE_PORT) as cluster:
        store = tmp_path / "trusted"
        subprocess.run(["keytool", "-importcert", "-noprompt", "-file", cluster.data / "ca.pem", "-keystore", store,
                        "-storepass", "public"], check=True)
        program = [f"-Djavax.net.ssl.trustStore={store}", "-Djavax.net.ssl.trustStorePassword=public", SOURCES / "Relay.java",
                   uris(cluster, "ssl")[0], "admin"]
        refused = subprocess.run([*JAVA, *program, "wrong"], capture_output=True, text=True, timeout=60)
        assert "JMSSecurityException" in refused.stderr
        with java(*program, "long enough"):
            wait_until(lambda: lengths(cluster) == {"first": 1}, 60, "the message")
