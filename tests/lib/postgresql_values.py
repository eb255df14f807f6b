"""Values of all of PostgreSQL's types, as their texts."""

import datetime
import struct
import uuid

DEFINITIONS = """
    CREATE SCHEMA extensions;
    CREATE EXTENSION citext SCHEMA extensions; CREATE EXTENSION hstore SCHEMA extensions; CREATE EXTENSION ltree;
    CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE TYPE mood AS ENUM ('sad', 'ok', 'Happy', 'it''s', ''); CREATE TYPE public.int4 AS ENUM ('10', '9', 'x');
    CREATE TYPE pair AS (n numeric, t text); CREATE TYPE floatrange AS RANGE (subtype = float8)"""

TEXTS = ["", " ", "a", "A", "a ", "b", "B", "ab", "é", "É", "z", "10", "9", "NULL", "null", "it's", 'a"b', "a\\b", "{a,b}",
         "(1,2)", "line\nbreak\t", "😀", "id[integer]:1 ", "%s"]
DOCUMENTS = ["null", "true", "1", "1.50", "-7", "1e30", '"1"', '"a\\nb"', '""', "[]", "{}", "[1, [2, null]]", '{"b":1,  "a" : 2}',
             '{"a": 1, "a": 2}', '{"": {"é": 20000000000000000001}}']
FLOATS = ["0", "-0", "1", "0.1", "-1.5", "9", "10", "NaN", "Infinity", "-Infinity", "1e-37", "3.4e38"]
DATES = ["2026-03-14", "1999-12-31", "0001-01-01", "0044-03-15 BC", "12026-01-01", "infinity", "-infinity"]
TIMESTAMPS = DATES + ["2026-03-14 09:30:00.000001+05:30", "1969-12-31 23:59:59.5", "294276-12-31 23:59:59.999999"]
INTEGER_RANGES = ["empty", "(,)", "[1,5]", "[1,6)", "[9,)", "[10,11)", "(-3,2)"]
NUMERIC_RANGES = INTEGER_RANGES + ["[1.0,5.00]"]
TIME_RANGES = ["empty", "(,)", "[2026-01-01,2026-02-01)", "[0044-03-15 BC,infinity]", "(1999-01-01,)"]
SNAPSHOTS = ["10:20:10,14", "9:9:"]
BITS = ["000", "101", "111", "010"]


def multiranges(ranges):
    return ["{}", *(f"{{{each}}}" for each in ranges), f"{{{ranges[2]},{ranges[-1]}}}"]


# By pg_type.typname. A type that takes no input has no values.
BUILT_IN = {
    "bool": ["t", "f"], "int2": ["0", "9", "10", "-1", "32767", "-32768"], "int4": ["0", "9", "10", "-2147483648", "2147483647"],
    "int8": ["0", "9", "10", "-9223372036854775808", "9223372036854775807"], "oid": ["0", "9", "10", "4294967295"],
    "float4": FLOATS, "float8": FLOATS + ["5e-324", "1.7976931348623157e308", "0.30000000000000004"],
    "numeric": ["0", "0.00", "1", "1.0", "9", "10", "-0.5", "NaN", "1e-30", "123456789012345678901234567890.123456789"],
    "money": ["0", "9", "10", "-1.5", "1000", "92233720368547758.07"],
    "text": TEXTS, "varchar": TEXTS, "name": TEXTS, "refcursor": TEXTS, "char": ["a", "B", "", " ", "\\200", "'"],
    "bpchar": TEXTS,
    "bytea": ["\\x", "\\x00", "\\x0001", "\\xff", "\\x5c27"],
    "uuid": [str(uuid.UUID(int=n)) for n in (0, 10, 2**127, 2**128 - 1)],
    "date": DATES, "timestamp": TIMESTAMPS, "timestamptz": TIMESTAMPS,
    "time": ["00:00", "9:30", "10:00", "10:00:00.5", "24:00"], "timetz": ["9:30+02", "7:30+00", "10:00-11:30", "24:00+00"],
    "interval": ["0", "1 day", "24 hours", "1 month", "30 days", "-1 year 2 days -00:00:00.000001", "178000000 years",
                 "2562047788 hours"],
    "json": DOCUMENTS + [" [1] ", '"\\u0041"'], "jsonb": DOCUMENTS, "jsonpath": ["$", "$.a[*] ? (@ > 1.0)", 'strict $."é"'],
    "xml": ["<a/>", '<a b="c">é</a>', "text", ""],
    "inet": ["10.0.0.1", "9.0.0.1", "10.0.0.1/32", "10.0.0.1/8", "::1", "::FFFF:1.2.3.4"], "cidr": ["10/8", "9.1/16", "::/0"],
    "macaddr": ["08:00:2b:01:02:03", "FF-00-00-00-00-00", "0a0000000000"], "macaddr8": ["08:00:2b:01:02:03", "FF00000000000001"],
    "bit": ["0", "1"], "varbit": BITS + ["", "1", "10", "000000001"],
    "point": ["(0,0)", "(-0,1.5)", "(NaN,1e300)"], "line": ["{1,-1,0}", "{2,-2,0}"], "lseg": ["[(0,0),(1,1)]", "[(1,1),(0,0)]"],
    "box": ["(1,1),(0,0)", "(2,2),(1,1)"], "path": ["[(0,0),(1,1)]", "((0,0),(1,2),(3,3))"], "polygon": ["((0,0),(1,1),(1,0))"],
    "circle": ["<(0,0),1>", "<(1,1),1>"],
    "tsvector": ["", "a b", "b a", "'it''s':1A", "aa"], "tsquery": ["a & b", "b & a", "!a <-> b:*"],
    "int4range": INTEGER_RANGES, "int8range": INTEGER_RANGES, "numrange": NUMERIC_RANGES, "daterange": TIME_RANGES,
    "tsrange": TIME_RANGES, "tstzrange": TIME_RANGES,
    "int4multirange": multiranges(INTEGER_RANGES), "int8multirange": multiranges(INTEGER_RANGES),
    "nummultirange": multiranges(NUMERIC_RANGES), "datemultirange": multiranges(TIME_RANGES),
    "tsmultirange": multiranges(TIME_RANGES), "tstzmultirange": multiranges(TIME_RANGES),
    "pg_lsn": ["0/0", "9/F", "10/1", "FFFFFFFF/FFFFFFFF"], "tid": ["(0,1)", "(9,2)", "(10,1)"], "xid": ["9", "10"],
    "xid8": ["9", "10", "18446744073709551615"], "cid": ["9", "10"], "pg_snapshot": SNAPSHOTS, "txid_snapshot": SNAPSHOTS,
    "int2vector": ["1 2", "10", "9"], "oidvector": ["1 2", "10", "9"], "aclitem": ["=r/pg_monitor", "pg_monitor=arw/pg_monitor"],
    "regclass": ["pg_class", "pair", "information_schema.tables", "0"], "regtype": ["int", "mood", "extensions.citext", "pair"],
    "regproc": ["now", "pi"], "regprocedure": ["abs(int)", "lower(text)"], "regoper": ["||/", "|/"],
    "regoperator": ["+(int,int)", "=(text,text)"], "regcollation": ['"C"', "caseless"], "regconfig": ["english", "simple"],
    "regdictionary": ["simple", "english_stem"], "regnamespace": ["public", "extensions"],
    "regrole": ["pg_monitor", "pg_signal_backend"],
    **dict.fromkeys(["pg_node_tree", "pg_ndistinct", "pg_dependencies", "pg_mcv_list", "gtsvector", "pg_brin_bloom_summary",
                     "pg_brin_minmax_multi_summary"], [])}

# By their spelling in SQL.
OTHERS = {
    "mood": ["sad", "ok", "Happy", "it's", ""], "public.int4": ["10", "9", "x"], "extensions.citext": TEXTS,
    "extensions.hstore": ["", "a=>1, b=>NULL", '"é"=>"x y"'], "ltree": ["a", "a.b", "a_b", "B"],
    "pair": ["(1,a)", "(1.0,a)", "(,)", '(9,"")', '(10,"a ""b")'], "floatrange": ["empty", "[0,1)", "[-0,1)", "[9,10]"],
    'text COLLATE "en-x-icu"': TEXTS, "text COLLATE caseless": TEXTS, 'text COLLATE "C"': TEXTS, "char(20)": TEXTS,
    "varchar(20)": TEXTS, "numeric(6, 2)": ["0", "1", "1.005", "9", "10", "NaN"], "bit(3)": BITS, "timestamp(0)": DATES,
    "interval(1)": ["1.26 s", "1 day", "24 hours"], "time(0)": ["9:30:00.6", "10:00"]}


def any_float(choose, form):
    return repr(struct.unpack(form, choose.randbytes(struct.calcsize(form)))[0])


def any_time(choose):
    return str(datetime.datetime.min + datetime.timedelta(microseconds=choose.randrange(3 * 10**17)))


RANDOM = {
    "int4": lambda choose: str(choose.randrange(-2**31, 2**31)), "int8": lambda choose: str(choose.randrange(-2**63, 2**63)),
    "float4": lambda choose: any_float(choose, "f"), "float8": lambda choose: any_float(choose, "d"),
    "numeric": lambda choose: f"{choose.randrange(-10**25, 10**25)}e{choose.randrange(-40, 20)}",
    "text": lambda choose: "".join(choose.choices(TEXTS, k=3)), "bytea": lambda choose: "\\x" + choose.randbytes(5).hex(),
    "date": any_time, "timestamp": any_time, "timestamptz": any_time,
    "interval": lambda choose: "{} months {} days {} microseconds".format(*(choose.randrange(-n, n) for n in (99, 99, 10**12))),
    "uuid": lambda choose: str(uuid.UUID(int=choose.getrandbits(128)))}


def value_of(choose, name):
    """Of a key of BUILT_IN or OTHERS. None is null."""
    if name in RANDOM and choose.random() < 0.3:
        return RANDOM[name](choose)
    return choose.choice(BUILT_IN.get(name, OTHERS.get(name)) or [None])


def array_of(choose, name, is_plain):
    """Unless it `is_plain`, it may have two dimensions, or another first subscript than 1."""
    delimiter = ";" if name == "box" else ","

    def row(length):
        values = [None if choose.random() < 0.2 else value_of(choose, name) for _ in range(length)]
        return "{" + delimiter.join("NULL" if each is None else '"' + each.replace("\\", "\\\\").replace('"', '\\"') + '"'
                                    for each in values) + "}"

    odd = [] if is_plain else [f"[0:1]={row(2)}", "{" + row(1) + delimiter + row(1) + "}"]
    return choose.choice([row(0), row(1), row(1), row(3), *odd])
