"""NEXMark's queries as views, against a computation in Python of what Flink's manual says that they yield; it does not run q6.
tests/extra/test_beside_flink.py compares with Flink itself. docs/services/streams/moving.md lists where the texts differ."""

import collections
import datetime
import decimal
import itertools
import random
import re

import pytest

from emergency import must
from views import Sql, produce

START = datetime.datetime(2026, 1, 1, 23, 58, 30)
SECOND = datetime.timedelta(seconds=1)
COLUMNS = {"person": "id bigint, name text, city text, state text, at timestamp",
           "auction": "id bigint, item text, seller bigint, category bigint, expires timestamp, at timestamp",
           "bid": "auction bigint, bidder bigint, price bigint, channel text, url text, extra text, at timestamp"}
Person, Auction, Bid = (collections.namedtuple(kind, re.findall(r"(\w+) \w+", text)) for kind, text in COLUMNS.items())


def generate():
    """Three minutes of events, out of order by less than the watermark's 4 s. Prices and times of bids are distinct, since
    Flink breaks ties by the order of arrival. The last two of each kind come a minute later, and close all windows."""
    choose, persons, auctions, bids = random.Random(1), [], [], []
    for number in range(1800):
        at = START + number * SECOND / 10 - choose.randrange(4) * SECOND * 1.001
        recent = len(persons) - choose.randrange(1, 9)
        if number % 30 == 0:
            persons.append(Person(len(persons), f"p{number}", f"c{number % 7}", choose.choice(["OR", "ID", "CA", "WA"]), at))
        elif number % 30 < 4:
            auctions.append(Auction(len(auctions), f"i{number}", recent, choose.randrange(10, 13), at + 9 * SECOND, at))
        else:
            url = f"https://shop.example/a{number % 5}/b{number % 3}/c/item.htm?query=1" + choose.choice(["", "&channel_id=77"])
            bids.append(Bid(len(auctions) - choose.randrange(1, 15), recent, int(10 ** choose.uniform(0, 4.5)) * 2000 + number,
                            choose.choice(["Apple", "Google", "Baidu", "Facebook", "other"]), url, "abc" * (number % 4), at))
    return persons, auctions, bids


TIMELY = dict(zip(COLUMNS, generate()))
ALL = {kind: events + [events[-1]._replace(at=START + (240 + n) * SECOND, **{events[0]._fields[0]: 9000 + n}) for n in range(2)]
       for kind, events in TIMELY.items()}
PERSONS, AUCTIONS, BIDS = ALL.values()
SIDE = [(key, f"v{key}") for key in range(100)]


def grouped(rows, key):
    groups = collections.defaultdict(list)
    for row in rows:
        groups[key(row)].append(row)
    return groups.items()


def window(at, size=10):
    return at - (at - datetime.datetime(1970, 1, 1)) % (size * SECOND)


def valid_bids():
    return [(a, own) for a in AUCTIONS if (own := [b for b in BIDS if b.auction == a.id and a.at <= b.at <= a.expires])]


def hot_items():
    counts = collections.Counter((window(b.at, 2) - 2 * n * SECOND, b.auction) for b in TIMELY["bid"] for n in range(5))
    for _, own in grouped(counts, lambda key: key[0]):
        yield from ((key[1], counts[key]) for key in own if counts[key] == max(map(counts.get, own)))


def sessions():
    for bidder, own in grouped(TIMELY["bid"], lambda b: b.bidder):
        times = sorted(b.at for b in own)
        starts = [0] + [n for n in range(1, len(times)) if times[n] - times[n - 1] > 10 * SECOND] + [len(times)]
        for first, end in itertools.pairwise(starts):
            yield bidder, end - first, times[first], times[end - 1] + 10 * SECOND


RANKS = {"true": (0, 1e18), "price < 10000": (0, 10_000), "price >= 10000 AND price < 1000000": (10_000, 1_000_000),
         "price >= 1000000": (1_000_000, 1e18)}


def by_rank(*counted):
    pairs = itertools.product(counted, RANKS)
    return ", ".join(f"count({what}) FILTER (WHERE {rank}) AS c{n}" for n, (what, rank) in enumerate(pairs))


def ranks(bids, *keys):
    return [len({key(b) for b in bids if least <= b.price < end}) for key in keys for least, end in RANKS.values()]


def day(bid):
    return str(bid.at.date())


def channel_id(bid):
    known = {"apple": "0", "google": "1", "facebook": "2", "baidu": "3"}
    found = re.search("(&|^)channel_id=([^&]*)", bid.url)
    return known.get(bid.channel.lower(), found and found[2])


EURO = decimal.Decimal("0.908")
DISTINCT = (id, lambda b: b.bidder, lambda b: b.auction)
DAY = "to_char(at, 'YYYY-MM-DD')"
PER_HOP = "SELECT auction, count(*) AS num, window_start AS s, window_end AS e FROM hop(bid, at, '2 s', '10 s') GROUP BY 1, 3, 4"
VALID = "FROM auction a, bid b WHERE a.id = b.auction AND b.at BETWEEN a.at AND a.expires"
CHANNEL = "substring(url FROM '(?:&|^)channel_id=([^&]*)')"
WINDOWED = {
    "q5": (f"""SELECT c.auction, c.num FROM ({PER_HOP}) c JOIN (SELECT max(num) AS most, s, e FROM ({PER_HOP}) x GROUP BY s, e) m
               ON c.s = m.s AND c.e = m.e AND c.num >= m.most""", hot_items),
    "q7": ("""SELECT b.auction, b.price, b.at FROM bid b JOIN (SELECT max(price) AS most, window_end AS at
              FROM tumble(bid, at, '10 s') GROUP BY window_start, window_end) m ON b.price = m.most
              WHERE b.at BETWEEN m.at - interval '10' second AND m.at""",
           lambda: [(b.auction, b.price, b.at) for start, own in grouped(TIMELY["bid"], lambda b: window(b.at))
                    for most in [max(b.price for b in own)] for b in BIDS
                    if b.price == most and start <= b.at <= start + 10 * SECOND]),
    "q8": ("""SELECT p.id, p.name, p.s
              FROM (SELECT id, name, window_start AS s, window_end AS e FROM tumble(person, at, '10 s') GROUP BY 1, 2, 3, 4) p
              JOIN (SELECT seller, window_start AS s, window_end AS e FROM tumble(auction, at, '10 s') GROUP BY 1, 2, 3) a
              ON p.id = a.seller AND p.s = a.s AND p.e = a.e""",
           lambda: {(p.id, p.name, window(p.at)) for p in TIMELY["person"] for a in AUCTIONS
                    if a.seller == p.id and window(a.at) == window(p.at)}),
    "q11": ("SELECT bidder, count(*), window_start, window_end FROM session(bid, at, '10 s', bidder) GROUP BY 1, 3, 4", sessions),
}
OTHERS = {
    "q0": ("SELECT auction, bidder, price, at, extra FROM bid", lambda: [(*b[:3], b.at, b.extra) for b in BIDS]),
    "q1": ("SELECT auction, bidder, 0.908 * price AS price, at FROM bid", lambda: [(*b[:2], EURO * b.price, b.at) for b in BIDS]),
    "q2": ("SELECT auction, price FROM bid WHERE mod(auction, 123) = 0",
           lambda: [(b.auction, b.price) for b in BIDS if b.auction % 123 == 0]),
    "q3": ("""SELECT p.name, p.city, p.state, a.id FROM auction a JOIN person p ON a.seller = p.id
              WHERE a.category = 10 AND (p.state = 'OR' OR p.state = 'ID' OR p.state = 'CA')""",
           lambda: [(*p[1:4], a.id) for a in AUCTIONS for p in PERSONS
                    if a.seller == p.id and a.category == 10 and p.state != "WA"]),
    "q4": (f"""SELECT category, trunc(avg(final))
               FROM (SELECT max(b.price) AS final, a.category {VALID} GROUP BY a.id, a.category) q GROUP BY 1""",
           lambda: [(category, sum(max(b.price for b in bids) for _, bids in own) // len(own))
                    for category, own in grouped(valid_bids(), lambda pair: pair[0].category)]),
    "q9": (f"""SELECT id, item, bidder, price FROM (SELECT a.id, a.item, b.bidder, b.price,
               row_number() OVER (PARTITION BY a.id ORDER BY b.price DESC, b.at) AS n {VALID}) q WHERE n <= 1""",
           lambda: [(a.id, a.item, *max(bids, key=lambda b: b.price)[1:3]) for a, bids in valid_bids()]),
    "q10": (f"SELECT auction, price, {DAY} AS day, to_char(at, 'HH24:MI') FROM bid",
            lambda: [(b.auction, b.price, day(b), f"{b.at:%H:%M}") for b in BIDS]),
    "q13": ("SELECT b.auction, b.price, s.value FROM bid b JOIN side s ON mod(b.auction, 10000) = s.key",
            lambda: [(b.auction, b.price, f"v{b.auction}") for b in BIDS if 0 <= b.auction < 100]),
    "q14": ("""SELECT auction, 0.908 * price AS price,
                 CASE WHEN extract(hour FROM at) BETWEEN 8 AND 18 THEN 'dayTime'
                      WHEN extract(hour FROM at) <= 6 OR extract(hour FROM at) >= 20 THEN 'nightTime' ELSE 'otherTime' END,
                 length(extra) - length(replace(extra, 'c', '')) AS counts
               FROM bid WHERE 0.908 * price > 1000000 AND 0.908 * price < 50000000""",
            lambda: [(b.auction, EURO * b.price, "nightTime", b.extra.count("c")) for b in BIDS if 1e6 < EURO * b.price < 5e7]),
    "q15": (f"SELECT {DAY}, {by_rank('*', 'DISTINCT bidder', 'DISTINCT auction')} FROM bid GROUP BY 1",
            lambda: [(key, *ranks(own, *DISTINCT)) for key, own in grouped(BIDS, day)]),
    "q16": (f"""SELECT channel, {DAY}, max(to_char(at, 'HH24:MI')), {by_rank('*', 'DISTINCT bidder', 'DISTINCT auction')}
                FROM bid GROUP BY 1, 2""",
            lambda: [(*key, max(f"{b.at:%H:%M}" for b in own), *ranks(own, *DISTINCT))
                     for key, own in grouped(BIDS, lambda b: (b.channel, day(b)))]),
    "q17": (f"""SELECT auction, {DAY}, {by_rank('*')}, min(price), max(price), trunc(avg(price)), sum(price)
                FROM bid GROUP BY 1, 2""",
            lambda: [(*key, *ranks(own, id), min(prices), max(prices), sum(prices) // len(own), sum(prices))
                     for key, own in grouped(BIDS, lambda b: (b.auction, day(b))) for prices in [[b.price for b in own]]]),
    "q18": ("""SELECT auction, bidder, price FROM
               (SELECT *, row_number() OVER (PARTITION BY bidder, auction ORDER BY at DESC) AS n FROM bid) q WHERE n <= 1""",
            lambda: [max(own, key=lambda b: b.at)[:3] for _, own in grouped(BIDS, lambda b: b[:2])]),
    "q19": ("""SELECT * FROM (SELECT *, row_number() OVER (PARTITION BY auction ORDER BY price DESC) AS n FROM bid) q
               WHERE n <= 10""",
            lambda: [(*b, n) for _, own in grouped(BIDS, lambda b: b.auction)
                     for n, b in zip(range(1, 11), sorted(own, key=lambda b: -b.price))]),
    "q20": ("SELECT auction, price, item, seller FROM bid b JOIN auction a ON b.auction = a.id WHERE a.category = 10",
            lambda: [(a.id, b.price, a.item, a.seller) for a in AUCTIONS if a.category == 10
                     for b in BIDS if b.auction == a.id]),
    "q21": (f"""SELECT auction, price, CASE lower(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' WHEN 'facebook' THEN '2'
                  WHEN 'baidu' THEN '3' ELSE {CHANNEL} END
                FROM bid WHERE {CHANNEL} IS NOT NULL OR lower(channel) IN ('apple', 'google', 'facebook', 'baidu')""",
            lambda: [(b.auction, b.price, channel_id(b)) for b in BIDS if channel_id(b)]),
    "q22": ("SELECT price, split_part(url, '/', 4) AS a, split_part(url, '/', 5) AS b, split_part(url, '/', 6) AS c FROM bid",
            lambda: [(b.price, *b.url.split("/")[3:6]) for b in BIDS]),
    "q23": ("SELECT price, name, item FROM bid b JOIN person p ON p.id = b.bidder JOIN auction a ON a.seller = b.bidder",
            lambda: [(b.price, p.name, a.item) for p in PERSONS for a in AUCTIONS if a.seller == p.id
                     for b in BIDS if b.bidder == p.id]),
}
Q12 = """SELECT bidder, window_start::timestamp, count(*) FROM tumble(arriving, _timestamp, '10 s')
         GROUP BY bidder, window_start, window_end"""
BEGAN = window(datetime.datetime.utcnow()) - 600 * SECOND
ARRIVALS = [(BEGAN + second * SECOND, bid.bidder) for second, bid in zip(range(0, 400, 3), BIDS[::10])]


@pytest.fixture(scope="module")
def sql(cluster, tmp_path_factory):
    side = tmp_path_factory.mktemp("nexmark") / "side.csv"
    side.write_text("key,value\n" + "".join(f"{key},{value}\n" for key, value in SIDE))
    must(cluster, "fs", "put", side, "/side.csv")
    with Sql(cluster) as connection:
        connection("CREATE TABLE side (key bigint, value text) WITH (file = '/side.csv')")
        for kind, events in ALL.items():
            must(cluster, "topic", "create", kind, "--partitions", 2)
            connection(f"CREATE TABLE {kind} ({COLUMNS[kind]}) WITH (topic = '{kind}', event_time = 'at', watermark = '4 s')")
            for partition in 0, 1:
                produce(cluster, kind, [{name: str(value) for name, value in event._asdict().items()}
                                        for event in events[partition::2]], partition=partition)
        connection("CREATE TABLE arriving (bidder bigint) "
                   "WITH (topic = 'arriving', event_time = '_timestamp', watermark = '0 s')")
        rows = ", ".join(f"('{at}', {bidder})" for at, bidder in [*ARRIVALS, (BEGAN + 500 * SECOND, 0)])
        connection(f"INSERT INTO arriving (_timestamp, bidder) VALUES {rows}")
        yield connection


def check(sql, name, text, expected, options=""):
    sql(f"CREATE MATERIALIZED VIEW {name} {options} AS {text}")
    assert expected and collections.Counter(sql(f"TABLE {name}")) == collections.Counter(expected)
    assert sql.status(name, "errors, late_rows") == (0, 0)


def check_closing(sql, name, text, expected):
    check(sql, name, text, expected, "WITH (emit = 'close')")
    # hop() joins its rows with constants, and keeps none of them.
    keepers = [line.strip() for (line,) in sql(f"EXPLAIN REFRESH MATERIALIZED VIEW {name}")
               if re.search("Aggregate|Join .* on|Top|Hold|Sessions", line)]
    assert keepers and all(line.endswith("frees what is closed") for line in keepers), keepers


@pytest.mark.parametrize("name", OTHERS)
def test_a_query_without_windows(sql, name):
    check(sql, name, OTHERS[name][0], list(OTHERS[name][1]()))


@pytest.mark.parametrize("name", WINDOWED)
def test_a_query_with_windows_frees_all_its_state(sql, name):
    check_closing(sql, name, WINDOWED[name][0], list(WINDOWED[name][1]()))


def test_q12_counts_by_the_time_of_arrival(sql):
    counts = collections.Counter((bidder, window(at)) for at, bidder in ARRIVALS)
    check_closing(sql, "q12", Q12, [(*key, count) for key, count in counts.items()])
