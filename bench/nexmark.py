"""NEXMark, the benchmark of an online auction: its events as JSON, and its queries 0 to 8 for Asterism and for Flink."""
import dataclasses
import datetime
import functools
import math
import random
import re
import string
from typing import Iterator

# Of every 50 events, the first is a person, the next three are auctions, and the rest are bids.
EPOCH_EVENTS = 50
PLACES = {"person": range(0, 1), "auction": range(1, 4), "bid": range(4, EPOCH_EVENTS)}
EVENTS_PER_MS = 10  # of event time
FIRST_ID = 1000
ACTIVE_PERSONS, OPEN_AUCTIONS = 1000, 100
HOT_BATCH = 100  # the hot person and the hot auction change after this many ids
START = datetime.datetime(2026, 1, 1)
FIRST_NAMES = ["Peter", "Paul", "Luke", "John", "Saul", "Vicky", "Kate", "Julie", "Sarah", "Deiter", "Walter"]
LAST_NAMES = ["Shultz", "Abrams", "Spencer", "White", "Bartels", "Walton", "Smith", "Jones", "Noris"]
CITIES = ["Phoenix", "Los Angeles", "San Francisco", "Boise", "Portland", "Bend", "Redmond", "Seattle", "Kent", "Cheyenne"]
STATES = ["AZ", "CA", "ID", "OR", "WA", "WY"]
COLUMNS = {
    "person": "id bigint, name text, email text, credit_card text, city text, state text, date_time timestamp, extra text",
    "auction": "id bigint, item_name text, description text, initial_bid bigint, reserve bigint, date_time timestamp, "
               "expires timestamp, seller bigint, category bigint, extra text",
    "bid": "auction bigint, bidder bigint, price bigint, date_time timestamp, extra text",
}


@functools.lru_cache(maxsize=1024)
def timestamp(ms: int) -> str:
    return (START + datetime.timedelta(milliseconds=ms)).isoformat(" ", "milliseconds")


class Generator:
    """The events of one kind. As in NEXMark, `extra` pads the values of a person to 200 bytes on average, of an auction
    to 500 and of a bid to 100; the names and the digits of JSON add to that."""

    def __init__(self, kind: str) -> None:
        self.kind = kind
        self.random = random.Random(kind)
        self.letters = "".join(self.random.choices(string.ascii_lowercase, k=1 << 20))

    def below(self, end: int) -> int:
        return int(self.random.random() * end)

    def text(self, average: int) -> str:
        start = self.below(len(self.letters) - 2 * average)
        return self.letters[start:start + average * (80 + self.below(41)) // 100]

    def price(self) -> int:
        return round(100 * math.pow(10, 6 * self.random.random()))

    def recent_id(self, latest: int, recent_count: int, hot_share: float) -> int:
        if self.random.random() < hot_share:
            return FIRST_ID + latest // HOT_BATCH * HOT_BATCH
        return FIRST_ID + latest - self.below(min(recent_count, latest + 1))

    def person(self, epoch: int, ms: int) -> str:
        choose = self.random.choice
        card = " ".join(f"{self.below(10_000):04}" for _ in range(4))
        return (f'{{"id":{FIRST_ID + epoch},"name":"{choose(FIRST_NAMES)} {choose(LAST_NAMES)}",'
                f'"email":"{self.text(7)}@{self.text(5)}.example","credit_card":"{card}","city":"{choose(CITIES)}",'
                f'"state":"{choose(STATES)}","date_time":"{timestamp(ms)}","extra":"{self.text(124)}"}}')

    def auction(self, epoch: int, ms: int, number: int) -> str:
        initial_bid = self.price()
        mean_duration_ms = OPEN_AUCTIONS * EPOCH_EVENTS // len(PLACES["auction"]) // EVENTS_PER_MS
        return (f'{{"id":{FIRST_ID + number},"item_name":"{self.text(12)}","description":"{self.text(50)}",'
                f'"initial_bid":{initial_bid},"reserve":{initial_bid + self.price()},"date_time":"{timestamp(ms)}",'
                f'"expires":"{timestamp(ms + 1 + self.below(2 * mean_duration_ms))}",'
                f'"seller":{self.recent_id(epoch, ACTIVE_PERSONS, 0.75)},"category":{10 + self.below(5)},'
                f'"extra":"{self.text(382)}"}}')

    def bid(self, epoch: int, ms: int) -> str:
        latest_auction = (epoch + 1) * len(PLACES["auction"]) - 1
        return (f'{{"auction":{self.recent_id(latest_auction, OPEN_AUCTIONS, 0.5)},'
                f'"bidder":{self.recent_id(epoch, ACTIVE_PERSONS, 0.75)},"price":{self.price()},'
                f'"date_time":"{timestamp(ms)}","extra":"{self.text(68)}"}}')

    def records(self, event_count: int) -> Iterator[str]:
        """Those among the first `event_count` events of all kinds."""
        places = PLACES[self.kind]
        for number in range(count_of(self.kind, event_count)):
            epoch, index = divmod(number, len(places))
            ms = (epoch * EPOCH_EVENTS + places[index]) // EVENTS_PER_MS
            if self.kind == "bid":
                yield self.bid(epoch, ms)
            elif self.kind == "auction":
                yield self.auction(epoch, ms, number)
            else:
                yield self.person(epoch, ms)


def count_of(kind: str, event_count: int) -> int:
    return event_count // EPOCH_EVENTS * len(PLACES[kind])


@dataclasses.dataclass
class Query:
    title: str
    kinds: list[str]  # of the events that it reads
    text: str
    check: str  # aggregates over its result that must be true; {bids} is the number of bids
    key: str = ""  # the columns that identify a row of its result, if Flink updates rows

    def for_flink(self) -> str:
        """Only the functions of windows are written differently."""
        return re.sub(r"(tumble|hop)\((\w+), date_time, ([^)]+)\)", r"TABLE(\1(TABLE \2, DESCRIPTOR(date_time), \3))", self.text)


WINNING_BIDS = """SELECT a.id, a.seller, a.category, a.expires, max(b.price) AS price
    FROM auction a JOIN bid b ON a.id = b.auction WHERE b.date_time BETWEEN a.date_time AND a.expires
    GROUP BY a.id, a.seller, a.category, a.expires"""
BIDS_PER_WINDOW = """SELECT auction, window_start, window_end, count(*) AS bids
    FROM hop(bid, date_time, interval '2' second, interval '10' second) GROUP BY auction, window_start, window_end"""
QUERIES = {
    "q0": Query("pass through", ["bid"], "SELECT auction, bidder, price, date_time, extra FROM bid", "count(*) = {bids}"),
    "q1": Query("currency conversion", ["bid"], "SELECT auction, bidder, 0.908 * price AS price, date_time, extra FROM bid",
                "count(*) = {bids} AND min(price) >= 90.8 AND max(price) <= 90800000"),
    "q2": Query("selection", ["bid"], "SELECT auction, price FROM bid WHERE mod(auction, 123) = 0",
                "count(*) < {bids} / 10 AND max(auction % 123) = 0"),
    "q3": Query("local item suggestion", ["person", "auction"], """
        SELECT p.name, p.city, p.state, a.id FROM auction a JOIN person p ON a.seller = p.id
        WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA')""",
                "count(*) = count(DISTINCT id) AND count(DISTINCT state) = 3"),
    "q4": Query("average price for a category", ["auction", "bid"],
                f"SELECT category, avg(price) AS price FROM ({WINNING_BIDS}) w GROUP BY category",
                "count(*) = 5 AND min(price) > 10000000", key="category"),
    "q5": Query("hot items", ["bid"], f"""
        SELECT c.auction, c.bids, c.window_end FROM ({BIDS_PER_WINDOW}) c
        JOIN (SELECT window_start, window_end, max(bids) AS most FROM ({BIDS_PER_WINDOW}) w GROUP BY window_start, window_end) m
        ON c.window_start = m.window_start AND c.window_end = m.window_end AND c.bids >= m.most""",
                "count(DISTINCT window_end) >= 5 AND max(bids) > 500", key="auction, window_end"),
    # NEXMark averages over a moving window of rows, which neither system can do for rows that change.
    "q6": Query("average selling price by seller", ["auction", "bid"], f"""
        SELECT seller, avg(price) AS price FROM (
            SELECT seller, price, row_number() OVER (PARTITION BY seller ORDER BY expires DESC, id DESC) AS place
            FROM ({WINNING_BIDS}) w) r
        WHERE place <= 10 GROUP BY seller""", "count(*) = count(DISTINCT seller) AND count(*) > {bids} / 200",
                key="seller"),
    "q7": Query("highest bid", ["bid"], """
        SELECT b.auction, b.price, b.bidder, b.date_time, b.extra FROM bid b
        JOIN (SELECT max(price) AS price, window_end FROM tumble(bid, date_time, interval '10' second)
              GROUP BY window_start, window_end) m ON b.price = m.price
        WHERE b.date_time BETWEEN m.window_end - interval '10' second AND m.window_end""",
                "count(*) < {bids} / 1000 AND max(price) > 99000000"),
    "q8": Query("new users", ["person", "auction"], """
        SELECT p.id, p.name, p.window_start
        FROM (SELECT id, name, window_start, window_end FROM tumble(person, date_time, interval '10' second)
              GROUP BY id, name, window_start, window_end) p
        JOIN (SELECT seller, window_start, window_end FROM tumble(auction, date_time, interval '10' second)
              GROUP BY seller, window_start, window_end) a
        ON p.id = a.seller AND p.window_start = a.window_start AND p.window_end = a.window_end""",
                "count(*) = count(DISTINCT id) AND count(*) > {bids} / 200"),
}
