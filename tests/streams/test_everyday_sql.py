"""Grouping sets, LATERAL, recursion, rows, the type time and common functions: PostgreSQL's columns, rows and error codes."""

import datetime
import random

import psycopg
import pytest

from postgresql import assert_same_outcomes, outcome, postgresql
from views import Sql

TABLES = """
    CREATE TABLE sales (id int PRIMARY KEY, region text, item text, amount numeric, weight float8, at time);
    INSERT INTO sales VALUES (1, 'north', 'tea', 1.5, 2, '09:30'), (2, 'north', 'tea', 4, 3.5, '17:00:00.25'),
        (3, 'north', 'jam', 7, NULL, '24:00'), (4, 'south', 'tea', 2, 8, NULL), (5, NULL, 'jam', NULL, 1, '00:00'),
        (6, 'south', NULL, 1.50, 0.25, '09:30');
    CREATE TABLE regions (name text PRIMARY KEY, rate int); INSERT INTO regions VALUES ('north', 1), ('south', 2), ('west', NULL);
    CREATE TABLE staff (id int PRIMARY KEY, boss int, name text);
    INSERT INTO staff VALUES (1, NULL, 'ada'), (2, 1, 'bob'), (3, 1, 'cy'), (4, 2, 'di'), (5, 4, 'ed'), (6, 7, 'fay'),
        (7, 6, 'gus')"""

GROUPING_SETS = """
    SELECT region, item, sum(id), grouping(region, item) FROM sales GROUP BY ROLLUP (region, item) ORDER BY 4, 1, 2
    SELECT region, item, count(*), count(DISTINCT item), max(region) FROM sales GROUP BY CUBE (1, 2) ORDER BY 1, 2, 3, 4
    SELECT region, item, count(*) FROM sales GROUP BY GROUPING SETS (region, (item), (), (), ROLLUP ((region, item)))
        ORDER BY 1, 2, 3
    SELECT region, item, count(*) FROM sales GROUP BY DISTINCT ROLLUP (region, item), ROLLUP (region) ORDER BY 1, 2, 3
    SELECT id % 2, upper(region), avg(id) FROM sales GROUP BY id % 2, ROLLUP (region) HAVING grouping(region) = 1 ORDER BY 1
    SELECT region, count(*), sum(id) FROM sales WHERE id > 9 GROUP BY ROLLUP (region)
    SELECT * FROM (SELECT region, count(*) FROM sales GROUP BY ROLLUP (region)) s WHERE region IS NULL ORDER BY 2
    SELECT region, rank() OVER (PARTITION BY grouping(region) ORDER BY sum(id)), string_agg(item, ',' ORDER BY id) FROM sales
        GROUP BY ROLLUP (region) ORDER BY grouping(region), 1
    SELECT name, ARRAY(SELECT count(*) FROM sales WHERE region = name GROUP BY ROLLUP (item) ORDER BY 1) FROM regions ORDER BY 1
    SELECT region, (SELECT rate FROM regions WHERE name = region) FROM sales GROUP BY ROLLUP (region) ORDER BY 1
    SELECT region, item FROM sales GROUP BY id, ROLLUP (region) ORDER BY 1, 2
    SELECT region, grouping(region) FROM sales GROUP BY region ORDER BY 1
    SELECT (SELECT 1 FROM sales GROUP BY GROUPING SETS ((), ()))
    SELECT item FROM sales GROUP BY ROLLUP (id)
    SELECT grouping(item) FROM sales GROUP BY region
    SELECT region FROM sales WHERE grouping(region) = 0 GROUP BY region
    SELECT sum(grouping(region)) FROM sales GROUP BY region"""

LATERAL = """
    SELECT name, s.* FROM regions, LATERAL (SELECT id FROM sales WHERE region = name ORDER BY id DESC LIMIT 2) s ORDER BY 1, 2
    SELECT name, id FROM regions LEFT JOIN LATERAL (SELECT id FROM sales WHERE region = name
        ORDER BY id LIMIT 1) s ON true ORDER BY 1
    SELECT name, id FROM regions LEFT JOIN LATERAL (SELECT id FROM sales WHERE region = name) s ON id > 3 * rate ORDER BY 1, 2
    SELECT * FROM regions JOIN LATERAL (SELECT count(*), sum(id) FROM sales WHERE region = name) s ON count <> 2 ORDER BY 1
    SELECT id, a, b FROM sales, LATERAL (SELECT id * 2 AS a) x, LATERAL (SELECT a + length(item) AS b) y ORDER BY 1
    SELECT id, k, v FROM sales CROSS JOIN LATERAL (VALUES ('region', region), ('item', item), ('c', 'c')) t(k, v) ORDER BY 1, 2
    SELECT r.name, t.id, n FROM regions r, staff t LEFT JOIN LATERAL (SELECT r.rate + t.boss AS n) x ON n > 2 ORDER BY 1, 2
    SELECT * FROM regions, LATERAL (SELECT * FROM (SELECT max(id) FROM sales WHERE region = name) a) b ORDER BY 1
    SELECT name, n FROM regions, LATERAL (SELECT n FROM generate_series(1, rate) n) x ORDER BY 1, 2
    SELECT * FROM LATERAL (SELECT 1) a, LATERAL (SELECT 2) b
    SELECT name, (SELECT sum(id) FROM (SELECT id FROM sales WHERE region = name ORDER BY id LIMIT 2) s) FROM regions ORDER BY 1
    SELECT name FROM regions WHERE EXISTS (SELECT FROM (SELECT count(*) FROM sales WHERE region = name) s WHERE count = 0)
    SELECT id, (SELECT max(v) FROM (VALUES (id), (3), (length(region))) t(v)), id IN (VALUES (id % 3), (6)) FROM sales ORDER BY 1
    SELECT * FROM regions, (SELECT rate) x, LATERAL (SELECT nothing) y"""

RECURSION = """
    WITH RECURSIVE t(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM t WHERE n < 5000) SELECT sum(n), count(*) FROM t
    WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t) SELECT n FROM t LIMIT 5
    WITH RECURSIVE f(a, b) AS (SELECT 0, 1 UNION ALL SELECT b, a + b FROM f) SELECT a FROM f LIMIT 20
    WITH RECURSIVE f(a, b) AS (SELECT 0, 1 UNION ALL SELECT b, a + b FROM f) SELECT max(a) FROM f
    WITH RECURSIVE tree AS (SELECT id, name AS path, ARRAY[id] AS ids FROM staff WHERE boss IS NULL
        UNION ALL SELECT s.id, path || '/' || name, ids || s.id FROM staff s JOIN tree t ON boss = t.id) TABLE tree ORDER BY ids
    WITH RECURSIVE up AS (SELECT 6 AS id UNION SELECT boss FROM up JOIN staff USING (id)) SELECT name
        FROM up JOIN staff USING (id)
        ORDER BY 1
    WITH RECURSIVE t(n) AS (VALUES (1), (1) UNION ALL SELECT n + 1 FROM t, regions WHERE n < 4) SELECT n, count(*) FROM t
        GROUP BY 1 ORDER BY 1
    WITH RECURSIVE t(n) AS (SELECT 1.00 UNION SELECT 1.0 FROM t) TABLE t
    WITH RECURSIVE t(n, c) AS (SELECT min(id), count(*) FROM staff
        UNION ALL SELECT n + 1, (SELECT count(*) FROM staff WHERE boss = n) FROM t WHERE n < 5) TABLE t
    WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT (SELECT min(id) FROM sales WHERE id > n) FROM t WHERE n IS NOT NULL) TABLE t
    WITH RECURSIVE t(n, who) AS (SELECT 0, '' UNION ALL SELECT n + 2, name FROM t LEFT JOIN staff ON id = n WHERE n < 9) TABLE t
    WITH RECURSIVE a AS (SELECT 1 UNION SELECT 2), b(n) AS (TABLE a UNION SELECT n + 2 FROM b WHERE n < 4),
        c(n) AS (SELECT max(n) FROM b UNION ALL SELECT c.n - b.n FROM c, b WHERE b.n = 2 AND c.n > 0)
        SELECT * FROM b FULL JOIN c USING (n) ORDER BY 1
    SELECT id FROM staff WHERE id IN (WITH RECURSIVE t(n) AS (SELECT 2 UNION SELECT id FROM staff, t WHERE boss = n)
        TABLE t) ORDER BY 1
    WITH RECURSIVE t(n) AS (SELECT id FROM staff WHERE false UNION ALL SELECT n FROM t) SELECT count(*) FROM t
    WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n + 0.5 FROM t) TABLE t
    WITH RECURSIVE t(n) AS (SELECT n FROM t UNION ALL SELECT 1) TABLE t
    WITH RECURSIVE t(n) AS (SELECT n FROM t) TABLE t
    WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT max(n) FROM t) TABLE t
    WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT a.n FROM t a, t b) TABLE t
    WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n FROM staff LEFT JOIN t ON n = id) TABLE t
    WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT id FROM staff WHERE id IN (TABLE t)) TABLE t"""

ROWS = """
    SELECT id, (region, item) < ('north', 'tea'), (region, item, id) >= ('north', 'tea', 2), ROW(amount, id) > ROW(1.5, 1),
        (item, region) <= ('tea', NULL) FROM sales ORDER BY 1
    SELECT id FROM sales WHERE (id, item) > (2, 'jam') AND (region, item) IN (('north', 'tea'), ('south', 'tea')) ORDER BY 1
    SELECT (1, 2) < ANY (SELECT id, boss FROM staff), (7, 6) >= ALL (SELECT id, boss FROM staff)
    SELECT count(DISTINCT (region, item)), count(DISTINCT (amount, 1)), count(s.*), count(DISTINCT s) FROM sales s
    SELECT to_jsonb(s), row_to_json(s)::jsonb, to_jsonb((id, item)), jsonb_build_object('a', s.*) FROM sales s ORDER BY id
    SELECT jsonb_agg(r ORDER BY name) FROM (SELECT name, rate + 1 AS next FROM regions) r
    SELECT name, jsonb_agg(s ORDER BY id), count(s) FROM regions LEFT JOIN sales s ON region = name GROUP BY 1 ORDER BY 1
    SELECT item FROM sales INTERSECT ALL SELECT item FROM sales WHERE id > 1 ORDER BY 1
    SELECT region, item FROM sales EXCEPT ALL VALUES ('north', 'tea'), (NULL, 'jam') ORDER BY 1, 2
    SELECT item FROM sales ORDER BY item FETCH FIRST 3 ROWS WITH TIES
    SELECT name, (SELECT count(*) FROM (SELECT FROM sales WHERE region = name ORDER BY item DESC FETCH FIRST ROW WITH TIES) t)
        FROM regions ORDER BY 1"""

TIMES = """
    SELECT at, at::time(1), at + interval '8 hours', at - interval '1 day 10:00', at - time '12:00', date '2024-02-28' + at,
        at::interval, at::text, to_jsonb(at), extract(second FROM at), date_part('epoch', at) FROM sales ORDER BY at DESC, id
    SELECT min(at), max(at), count(DISTINCT at), sum(at::interval), array_agg(at ORDER BY id) FROM sales WHERE at <> '1:00 pm'
    SELECT time '04:05:06.789', time '040506', time '04:05 PM', time '04:05:06-08:00',
        time '2003-04-12 04:05:06 America/New_York',
        time 'T04:05', time '23:59:60', '{1:00}'::time[], make_time(8, 15, 23.5), interval '-1 hour'::time
    SELECT timestamp '2024-01-01 10:11:12'::time, timestamptz '2024-01-01 10:11:12+03'::time, timestamp 'infinity'::time
    SELECT localtime BETWEEN '0:00' AND '24:00', pg_typeof(localtime(0))::text
    SELECT time '24:00:01'
    SELECT time '2024-01-01'
    SELECT time 'noon'
    SELECT make_time(25, 0, 0)
    SELECT extract(day FROM time '1:00')
    SELECT date '2024-01-01' < time '1:00'
    SELECT to_char(at, 'HH12:MI AM'), to_char(interval '1 year 2 months 3 days 27:04:05.678', 'YYYY-MM-DD HH24:MI:SS.MS "h" FMHH')
        FROM sales ORDER BY id
    SELECT make_interval(days => 10), make_interval(1, secs => 1.5, mins := 2), age(current_date::timestamp),
        age(current_date - 1)
    SELECT make_interval(1, years => 2)
    SELECT (date '2001-02-16', interval '100 days') OVERLAPS (date '2001-05-01', date '2002-10-30')
    SELECT array_agg((a, b) OVERLAPS (c, d) ORDER BY a, b, c, d) FROM unnest('{1:00,2:00,3:00,NULL}'::time[]) a,
        unnest('{1:00,2:00,3:00,NULL}'::time[]) b, unnest('{1:00,2:00,3:00,NULL}'::time[]) c,
        unnest('{1:00,2:00,3:00,NULL}'::time[]) d"""

STATISTICS = ", ".join(f"{name}(amount, weight)::float4" for name in """
    corr covar_pop covar_samp regr_avgx regr_avgy regr_count regr_intercept regr_r2 regr_slope regr_sxx regr_sxy regr_syy
    """.split())

FUNCTIONS = rf"""
    SELECT region, {STATISTICS} FROM sales GROUP BY ROLLUP (region) ORDER BY grouping(region), 1
    SELECT {STATISTICS} FROM (VALUES (1, 2), (1, 3)) t(amount, weight)
    SELECT {STATISTICS} FROM (VALUES (1, 2), (2, 2)) t(amount, weight)
    SELECT {STATISTICS} FROM (VALUES (1, 2), (2, 'NaN'::float8)) t(amount, weight)
    SELECT corr(id, 1.7e9 - 3 * id)::float4, regr_count(id, weight) FILTER (WHERE id > 1) FROM sales
    SELECT regr_slope(amount, id) OVER (ORDER BY id ROWS 2 PRECEDING)::float4 FROM sales ORDER BY id
    SELECT corr(item, id) FROM sales
    SELECT sin(weight), cos(id), tan(amount), cot(id - 1), atan(id), atan2(id, -1), sinh(id), cosh(id), tanh(id), asinh(id),
        acosh(id),
        asin(1.0 / id), acos(1.0 / id), atanh(1.0 / id), cbrt(id), degrees(id), radians(id) FROM sales ORDER BY id
    SELECT asin(2)
    SELECT sin('infinity')
    SELECT degrees(1e308)
    SELECT gcd(1071, -462), lcm(1071, 462), gcd(0, 0), lcm(0, 3), lcm(4::int8, 6), factorial(25), factorial(0), scale(8.4100),
        min_scale(8.4100), trim_scale(8.4100), scale('NaN'), num_nulls(1, NULL, 'a'), num_nonnulls(1, NULL, 'a')
    SELECT gcd((-2147483648)::int, 0)
    SELECT lcm(9223372036854775807, 2)
    SELECT overlay('Txéxxas' PLACING 'hom' FROM 2 FOR 4), overlay('abc' PLACING 'é' FROM 9), overlay('abc' PLACING 'x'
        FROM 2 FOR -1),
        bit_length('é'), sha224('a'), sha256('a'), sha384(''), sha512('a')
    SELECT overlay('a' PLACING 'b' FROM 0)
    SELECT t SIMILAR TO p, t NOT SIMILAR TO p ESCAPE '#' FROM unnest('{{abc,a.c,a%,1,"a\\"}}'::text[]) t,
        unnest('{{a,%(b|d)%,a.c,a_c,[a-c]+,a#%,"a\\%",[[:digit:]_],"(ab)*c{{1}}"}}'::text[]) p ORDER BY t, p
    SELECT regexp_count('ABCABCAXYaxy', 'A.'), regexp_count('éaA', 'a', 2, 'i'), regexp_count('ab', ''), regexp_count('a', '', 3),
        regexp_substr('number of your street, town zip, FR', '[^,]+', 1, 2),
        regexp_substr('ABCDEFGHI', '(c..)(...)', 1, 1, 'i', 2),
        regexp_substr('a', 'b'), regexp_substr('a', 'a', 1, 1, '', 1), regexp_substr('a', '(a)', 1, 1, '', 2),
        regexp_instr('éABCDEF', 'c(.)(..)', 1, 1, 0, 'i', 2), regexp_instr('abab', 'b', 1, 2, 1), regexp_instr('a', 'b')
    SELECT regexp_count('a', 'a', 0)
    SELECT regexp_substr('a', 'a', 1, 1, 'g')
    SELECT j - 'a', j - '{{a,c}}'::text[], j #- '{{b,-1}}', jsonb_set(j, '{{b,0}}', '{{"z": 1, "y": 2}}'),
        jsonb_set(j, '{{x}}', '1'),
        jsonb_set(j, '{{x}}', '1', false), jsonb_set(j, '{{x,y}}', '1'), jsonb_set(j, '{{b,-9}}', '0'), jsonb_set(j, '{{}}', '0'),
        jsonb_insert(j, '{{b,1}}', '9'), jsonb_insert(j, '{{b,1}}', '9', true), jsonb_insert(j, '{{b,9}}', '9'),
        jsonb_strip_nulls(j),
        jsonb_pretty(j) FROM unnest(ARRAY['{{"a": null, "b": [1, null, {{"n": null}}, []], "c": {{}}}}', '{{}}']::jsonb[]) j
    SELECT '["a", 1, "a", "b"]'::jsonb - 'a', '[1, 2]'::jsonb - -1, '[1]'::jsonb - 5, jsonb_pretty('1')
    SELECT '1'::jsonb - 'a'
    SELECT '{{"a": 1}}'::jsonb - 0
    SELECT jsonb_insert('{{"a": 1}}', '{{a}}', '2')
    SELECT jsonb_set('[1]', '{{a}}', '2')
    SELECT jsonb_set('[1]', '{{NULL}}', '2')"""

VIEWS = ["SELECT region, item, sum(id), grouping(item), corr(id, weight)::float4 FROM sales GROUP BY CUBE (region, item)",
         "SELECT name, at FROM regions LEFT JOIN LATERAL "
         "(SELECT at FROM sales WHERE region = name ORDER BY id DESC LIMIT 1) s ON true",
         "SELECT to_char(id, '00') FROM sales EXCEPT ALL SELECT to_char(rate, '00') FROM regions"]


@pytest.fixture(scope="module")
def pair(cluster):
    with Sql(cluster) as sql, postgresql() as judge:
        sql(TABLES)
        judge.execute(TABLES)
        yield sql.connection, judge


@pytest.mark.parametrize("lines", [GROUPING_SETS, LATERAL, RECURSION, ROWS, TIMES, FUNCTIONS],
                         ids=["grouping sets", "lateral", "recursion", "rows", "times", "functions"])
def test_statements_answer_as_postgresql_does(pair, lines):
    assert_same_outcomes(pair, lines)


def test_random_numbers_are_formatted_as_in_postgresql(pair):
    chance, lines = random.Random(1), []
    for _ in range(1500):
        digits = "".join(chance.choices(["9", "9", "9", "0", ","], k=chance.randrange(5))) + chance.choice("90")
        fraction = chance.choice(["", ".", "D"])
        # PostgreSQL cuts its result at a point without a fraction.
        fraction += "".join(chance.choices("90", k=chance.randrange(1, 4) if fraction else 0))
        form = chance.choice(["{}", "{}", "S{}", "{}S", "MI{}", "{}MI", "SG{}", "{}PR", "${}", '{}" kg"%'])
        form = chance.choice(["", "FM"]) + form.format(digits + fraction)
        number = chance.choice([0, 0.5, 0.04, 1, 12.5, 485, 1234.567, 100.1, 99.996]) * chance.choice([1, -1])
        lines.append(f"SELECT to_char(({number})::{chance.choice(['numeric', 'float8', 'int'])}, '{form}')")
    assert_same_outcomes(pair, "\n".join(lines))


@pytest.mark.parametrize("is_binary", [False, True])
def test_a_time_is_a_parameter_and_a_result(pair, is_binary):
    time = datetime.time(17, 0, 0, 250_000)
    text = f"SELECT at, ARRAY[at] FROM sales WHERE at = %{'b' if is_binary else 't'}"
    assert pair[0].execute(text, [time], binary=is_binary).fetchall() == [(time, [time])]


def test_to_char_takes_a_literal_as_a_timestamp(pair):
    assert pair[0].execute("SELECT to_char('2024-03-01', 'Mon')").fetchall() == [("Mar",)]


def test_what_is_absent_is_refused(pair):
    endless = "WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n FROM t, staff) SELECT count(*) FROM t"
    for text in [f"CREATE VIEW v AS {endless}", f"CREATE MATERIALIZED VIEW v AS {endless}", "SELECT (1, 2)",
                 "SELECT current_time", "SELECT 'all' AS a FROM sales GROUP BY ROLLUP (a)",
                 "SELECT to_char(1, 'RN')", "SELECT to_char(time '1:00', 'Day')",
                 "SELECT to_jsonb(t) FROM sales LEFT JOIN (SELECT 1) t ON false",
                 "SELECT * FROM sales, LATERAL (SELECT id UNION SELECT 1) t",
                 "SELECT (SELECT n FROM regions, LATERAL (SELECT id AS n) t LIMIT 1) FROM sales"]:
        assert outcome(pair[0], text) == "0A000", text
    assert outcome(pair[0], endless) == "54000"
    assert outcome(pair[0], f"SELECT 1 FROM sales GROUP BY CUBE ({', '.join(f'id + {n}' for n in range(9))})") == "54001"
    growing = "WITH RECURSIVE t(s) AS (SELECT repeat('a', 1000000) UNION SELECT s || 'a' FROM t) SELECT count(*) FROM t"
    assert outcome(pair[0], growing) == "53200"


def test_an_endless_recursion_ends_at_its_timeout(pair):
    with pytest.raises(psycopg.errors.QueryCanceled), pair[0].transaction():
        pair[0].execute("SET LOCAL statement_timeout = 100")
        pair[0].execute("WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t WHERE md5(repeat('a', 10000) || n) > '') "
                        "SELECT count(*) FROM t")


def test_writes_and_views_use_them(pair):
    for number, text in enumerate(VIEWS):
        pair[0].execute(f"CREATE MATERIALIZED VIEW v{number} AS {text}")
        pair[1].execute(f"CREATE VIEW v{number} AS {text}")
    assert_same_outcomes(pair, """
        DELETE FROM sales WHERE id IN (2, 4)
        BEGIN; INSERT INTO staff VALUES (8, 5, 'hal')
        WITH RECURSIVE t(n) AS (SELECT 4 UNION ALL SELECT id FROM staff JOIN t ON boss = n)
            INSERT INTO sales SELECT 10 + n, 'west', 'tea', n, n * n, make_time(n, 0, 0) FROM t
        COMMIT
        TABLE v0 ORDER BY 1, 2, 3, 4
        TABLE v1 ORDER BY 1
        TABLE v2 ORDER BY 1""")
