"""The releases whose data folders lie here, and the services that each of them had."""

import itertools
import pathlib

import confluent_kafka

import kafka_clients
import shop
from acknowledged import ALL, OLDER, Applications, Ethereum, Files, Jobs, Log, Service, Swarms, Tables

FOLDER = pathlib.Path(__file__).resolve().parent
# Each service has acknowledged these numbers. The third node was killed before the second half.
NUMBERS = range(8)


class PlainTables(Tables):
    """Without conditions, which the first releases lack."""

    def write(self, node: int, number: int) -> None:
        self.session.execute(f"INSERT INTO numbers.t (n) VALUES ({number})")


class ConsumerGroups(Service):
    """Each number is the offset that a group of its own has committed in the topic of Log."""

    def consumer(self, number: int) -> confluent_kafka.Consumer:
        return confluent_kafka.Consumer({"bootstrap.servers": kafka_clients.bootstrap(self.cluster),
                                         "group.id": f"group{number}", "log_level": 0})

    def write(self, node: int, number: int) -> None:
        self.consumer(number).commit(offsets=[confluent_kafka.TopicPartition("numbers", 0, number)], asynchronous=False)

    def read(self) -> list[int]:
        offsets = (self.consumer(number).committed([confluent_kafka.TopicPartition("numbers", 0)], 30)[0].offset
                   for number in itertools.count())
        return list(itertools.takewhile(lambda offset: offset >= 0, offsets))


class Bitcoin(Service):
    """Each number is a block that the first node has mined."""

    def write(self, node: int, number: int) -> None:
        shop.bitcoin(self.cluster, 0, "generatetoaddress", 1, "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080")

    def read(self) -> list[int]:
        return list(range(shop.bitcoin(self.cluster, 0, "getblockcount")))


SECOND = [PlainTables, Log, ConsumerGroups, Files, Ethereum, Bitcoin]
SERVICES: dict[str, list[type[Service]]] = {
    "e14cb26": [PlainTables],
    "69aec81": SECOND,
    "d1cdf82": [*SECOND, Jobs, Swarms, Applications],
    "957a154": [*OLDER, ConsumerGroups, Bitcoin],
    "b3e2d856": [*ALL, ConsumerGroups, Bitcoin],
    "e5120cd7": [*ALL, ConsumerGroups, Bitcoin],
}
