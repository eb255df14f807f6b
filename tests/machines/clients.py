"""Clients of every service, as a program for a laptop whose folder has ca.pem and password. Each client repeats a numbered
write and remembers which ones were acknowledged. Arguments: the command line with the options that name the cluster, the
kinds of clients with commas, and the hosts. It answers each line of its input with a line:

  HOST      when each client has had a write acknowledged that began after this line; by that host, if it chooses one
  finish    when all that was acknowledged has been read back; then it ends"""

import concurrent.futures
import itertools
import json
import pathlib
import shlex
import socket
import ssl
import subprocess
import sys
import threading
import time
import types

import redis
import requests
from cassandra.auth import PlainTextAuthProvider

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "lib"))

import cql
from cluster import ROOT, wait_until
from hdfs_connection import HdfsConnection
from kafka_load import Producer

COMMAND, KINDS, *HOSTS = sys.argv[1:]
PASSWORD = pathlib.Path("password").read_text().strip()
PATIENCE_S = 120


def run(*words):
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stdout[-500:] + done.stderr[-500:]
    return done.stdout


def asterism(*words):
    return run("sh", "-c", COMMAND.format(shlex.join(map(str, words))))


def https(method, host, port, path="/", **more):
    answer = requests.request(method, f"https://{host}:{port}{path}", auth=("admin", PASSWORD), verify="ca.pem",
                              timeout=(2, 15), **more)
    assert answer.ok, answer.text
    return answer


def json_rpc(host, port, method, *parameters):
    answer = https("POST", host, port, json={"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}).json()
    assert not answer.get("error"), answer
    return answer["result"]


def webhdfs(method, host, path, op, data=None, **parameters):
    return https(method, host, 9870, f"/webhdfs/v1{path}", params={"op": op, **parameters}, data=data)


class Client:
    pause_s = 0.5
    chooses_host = False  # or its library does

    def __init__(self):
        self.begun = 0
        self.acknowledged = {}  # by number: what write() returned
        self.failures = []
        self.host = HOSTS[0]  # the last one that answered
        self.latest = dict.fromkeys(HOSTS, 0)  # by host: the number of its last acknowledged write

    def repeat(self, stopping):
        hosts = itertools.cycle(HOSTS)
        while not stopping.wait(self.pause_s):
            self.begun += 1
            host = next(hosts)
            try:
                self.acknowledged[self.begun] = self.write(self.begun, host)
                self.host = host
                self.latest[host] = self.begun
            except Exception as error:  # each library has its own, and the fate of the write is open after all of them
                self.failures.append(f"{host}: {error!r}"[:400])

    def go_on(self, host):
        """Waits for the acknowledgement of a new write. Returns a report."""
        number, began = self.begun, time.monotonic()
        while (self.latest[host] if self.chooses_host else max(self.latest.values())) <= number:
            assert time.monotonic() < began + PATIENCE_S, f"{type(self).__name__} does not go on: {self.failures[-4:]}"
            time.sleep(0.1)
        return f"{type(self).__name__} {len(self.acknowledged)}/{self.begun} in {time.monotonic() - began:.0f} s"


class Tables(Client):
    pause_s = 0.1

    def __init__(self):
        super().__init__()
        context = ssl.create_default_context(cafile="ca.pem")
        context.check_hostname = False  # the driver does not pass the address
        self.session = cql.connect(types.SimpleNamespace(addresses=lambda: HOSTS[:3], port=9042), ssl_context=context,
                                   auth_provider=PlainTextAuthProvider("admin", PASSWORD)).connect()
        cql.keyspace(self.session, "shop")
        self.session.execute("CREATE TABLE shop.orders (k int PRIMARY KEY)")

    def write(self, number, _):
        self.session.execute(f"INSERT INTO shop.orders (k) VALUES ({number})")

    def check(self):
        assert set(self.acknowledged) <= {row.k for row in self.session.execute("SELECT k FROM shop.orders")}


class Log(Client):
    pause_s = 0.2

    def __init__(self):
        super().__init__()
        self.servers = ",".join(HOSTS[:3])
        login = {"security.protocol": "SASL_SSL", "ssl.ca.location": "ca.pem", "sasl.mechanism": "SCRAM-SHA-256",
                 "ssl.endpoint.identification.algorithm": "https", "sasl.username": "admin", "sasl.password": PASSWORD}
        asterism("topic", "create", "orders", "--partitions", 3, "--user", "admin", "--password-file",
                 pathlib.Path("password").resolve())
        self.producer = Producer(self.servers, "orders", 3, {"log_level": 0, "reconnect.backoff.max.ms": 1000}, login)

    def write(self, *_):
        self.producer.send_for(0.001)
        assert self.producer.producer.flush(15) == 0

    def check(self):
        self.producer.finish(self.servers)


class Files(Client):
    """Writes over WebHDFS, and finds the file over HDFS's own protocol."""

    chooses_host = True

    def __init__(self):
        super().__init__()
        self.token = webhdfs("GET", HOSTS[0], "/", "GETDELEGATIONTOKEN").json()["Token"]["urlString"]

    def write(self, number, host):
        content = f"file {number}\n".encode() * 1000
        webhdfs("PUT", host, f"/files/{number}", "CREATE", content)
        assert b"admin" in HdfsConnection(host, 8020, self.token).find(f"/files/{number}")
        return content

    def check(self):
        for number, content in self.acknowledged.items():
            assert webhdfs("GET", self.host, f"/files/{number}", "OPEN").content == content


class LargeFiles(Client):
    """Each is too large to lie with its name, and so has a piece."""

    chooses_host = True

    @staticmethod
    def content(number):
        return b"%8d" % number * 40_000

    def write(self, number, host):
        webhdfs("PUT", host, f"/large/{number}", "CREATE", self.content(number))

    def check(self):
        for number in self.acknowledged:
            assert webhdfs("GET", self.host, f"/large/{number}", "OPEN").content == self.content(number)


class Keys(Client):
    """A client of Redis Cluster, which is made anew after a failure."""

    pause_s = 0.05
    client = None

    def connected(self, host):
        self.client = self.client or redis.RedisCluster(host, 6380, username="admin", password=PASSWORD, ssl=True,
                                                        ssl_ca_certs="ca.pem", socket_timeout=5)
        return self.client

    def write(self, number, host):
        try:
            self.connected(host).set(f"key {number}", number)
        except Exception:
            self.client = None
            raise

    def check(self):
        self.client = None
        for number in self.acknowledged:
            assert self.connected(HOSTS[0]).get(f"key {number}") == b"%d" % number


class Jobs(Client):
    pause_s = 2

    def __init__(self):
        super().__init__()
        webhdfs("PUT", HOSTS[0], "/words", "CREATE", b"a b a\n")

    def write(self, number, _):
        asterism("job", "run", "wordcount", "-input", "/words", "-output", f"/counted/{number}")

    def check(self):
        for number in self.acknowledged:
            assert sorted(asterism("fs", "cat", f"/counted/{number}/part-*").splitlines()) == ["a\t2", "b\t1"]


class Swarms(Client):
    """Seeds a new file, which aria2 downloads."""

    pause_s = 3

    def write(self, number, host):
        webhdfs("PUT", host, f"/seeded/{number}", "CREATE", b"seed %d" % number)
        asterism("torrent", "seed", f"/seeded/{number}", "-o", pathlib.Path(f"{number}.torrent").resolve())
        self.download(number, "during")

    @staticmethod
    def download(number, folder):
        run("aria2c", "--no-conf", "--seed-time=0", "--enable-dht=false", "--bt-stop-timeout=30", "--bt-tracker-interval=2",
            "--bt-tracker-connect-timeout=2", "--bt-tracker-timeout=3", "--dir", folder, f"{number}.torrent")
        assert pathlib.Path(folder, str(number)).read_bytes() == b"seed %d" % number

    def check(self):
        listed = {each["name"] for each in json.loads(asterism("torrent", "list", "--json"))["torrents"]}
        assert set(map(str, self.acknowledged)) <= listed
        self.download(min(self.acknowledged), "after")


class Applications(Client):
    """An Erlang node adds to the counter."""

    chooses_host = True

    def __init__(self):
        super().__init__()
        asterism("app", "deploy", ROOT / "examples/counter.lua")

    def write(self, _, host):
        name, _, (address,) = socket.gethostbyaddr(host)
        script = f"io:write(rpc:call('{name}@{address}', counter, add, [1], 15000)), halt()"
        return int(run("erl", "-noshell", "-name", "laptop@127.0.0.1", "-setcookie", "SECRET", "-start_epmd", "false",
                       "-dist_listen", "false", "+S", "1", "+sbwt", "none", "-eval", script))

    def check(self):
        values = list(self.acknowledged.values())
        assert values == sorted(set(values))
        assert values[-1] <= json.loads(asterism("app", "call", "--json", "counter", "add", 0))["result"] <= self.begun


class Ethereum(Client):
    chooses_host = True

    def __init__(self):
        super().__init__()
        self.account = json_rpc(HOSTS[0], 8545, "eth_accounts")[0]

    def write(self, number, host):
        payment = {"from": self.account, "to": "0x" + "ee" * 20, "value": hex(number), "gas": hex(21000)}
        return json_rpc(host, 8545, "eth_sendTransaction", payment)

    def check(self):
        for payment in self.acknowledged.values():
            assert json_rpc(self.host, 8545, "eth_getTransactionReceipt", payment)["status"] == "0x1"


class Bitcoin(Client):
    """A block is acknowledged by the node that mined it alone, so all are mined on the second machine, which stays."""

    pause_s = 1

    def write(self, *_):
        return json_rpc(HOSTS[1], 18443, "generatetoaddress", 1, "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080")[0]

    def check(self):
        best = json_rpc(HOSTS[1], 18443, "getbestblockhash")
        wait_until(lambda: json_rpc(HOSTS[-1], 18443, "getbestblockhash") == best, PATIENCE_S, "one chain", every=0.5)
        for block in self.acknowledged.values():
            assert json_rpc(HOSTS[-1], 18443, "getblockheader", block)["confirmations"] > 0


def main():
    clients = [kind() for kind in Client.__subclasses__() if kind.__name__ in KINDS.split(",")]
    stopping = threading.Event()
    threads = [threading.Thread(target=client.repeat, args=[stopping], daemon=True) for client in clients]
    for thread in threads:
        thread.start()
    while (host := input()) != "finish":
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            print(", ".join(pool.map(lambda client: client.go_on(host), clients)), flush=True)
    stopping.set()
    for thread in threads:
        thread.join()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda client: client.check(), clients))
    print("all is there", flush=True)


if __name__ == "__main__":
    main()
