"""Arrays, sets, ordered aggregates, window functions and time zones: PostgreSQL's columns, rows and error codes."""

import contextlib
import datetime
import decimal
import random
import uuid

import pytest

from postgresql import assert_same_outcomes, outcome, postgresql
from views import Sql, produce

TABLES = """
    CREATE TABLE posts (id int PRIMARY KEY, tags text[], scores int[], body jsonb, at timestamp, price numeric,
        label varchar(2)[]);
    INSERT INTO posts VALUES
        (1, '{b,a,"c d"}', '{3,1,2}', '{"items": [{"n": 2, "s": "x"}, {"n": 1}], "k": null}', '2024-01-30 23:00', 1.5, '{ab}'),
        (2, '{}', '{5,NULL}', '{"items": [], "k": "v"}', '2024-01-31 01:00', 1.50, NULL),
        (3, NULL, NULL, '{"items": [{"n": 7, "s": "y", "l": [2, 1]}]}', '2024-02-29 12:00', NULL, '{}'),
        (4, '{a}', '{3,1,2}', NULL, NULL, 4, '{a,NULL}');
    CREATE TABLE names (n int, name text); INSERT INTO names VALUES (1, 'one'), (2, 'two'), (3, 'three');
    CREATE TABLE moments (id int, at timestamptz);
    INSERT INTO moments VALUES (1, '2024-03-30 01:30Z'), (2, '2024-03-31 01:00Z'), (3, '2024-10-26 00:30Z'),
        (4, '2024-10-27 00:30Z'),
        (5, '2024-10-27 01:30Z'), (6, '2024-11-03 06:30Z'), (7, '2018-11-04 12:00Z'), (8, '1880-01-01 00:00Z'),
        (9, '2300-07-01 23:00:00.5Z'), (10, '0044-03-15 12:00Z BC'), (11, NULL);
    CREATE VIEW post_tags AS SELECT id, tag, n FROM posts, unnest(tags) WITH ORDINALITY t(tag, n)"""

ARRAYS = r"""
    SELECT id, tags, scores, label::text FROM posts ORDER BY scores DESC, id
    SELECT ' { a b ,null,"NULL", ",\"}" ,"", \ x\ } '::text[], '{1.50,NaN}'::numeric[], '{t,f}'::bool[], '{-0,1e300}'::float8[]
    SELECT ARRAY['\x00ff'::bytea], ARRAY[interval '1 day 2 hours'], ARRAY[date '2024-01-01', timestamp '2024-01-01 10:00']
    SELECT ARRAY['{"a": [1]}'::jsonb], ARRAY[]::uuid[], ARRAY['1', '2']::int8[], ARRAY[1, 2.5], ARRAY[NULL],
        ARRAY[1.55]::numeric(3, 1)[]
    SELECT ARRAY[]
    SELECT ARRAY[1, true]
    SELECT '{1,x}'::int[]
    SELECT '{1,,2}'::int[]
    SELECT '{a"b}'::text[]
    SELECT '{1} x'::int[]
    SELECT ARRAY[100000]::int2[]
    SELECT ARRAY[1]::date[]
    INSERT INTO posts (id, label) VALUES (9, '{abc}')
    INSERT INTO posts (id, scores) VALUES (9, ARRAY['1'])
    SELECT scores[1], scores[0], scores[9], scores[NULL], scores[2:], scores[:1], scores[3:2], scores[-1:2] FROM posts ORDER BY id
    SELECT (ARRAY[5, 6])[id], body['items'][0]['n'], body #> ARRAY['items', '0'], body ?| tags, body ?& '{k,items}'
        FROM posts ORDER BY id
    SELECT id[1] FROM posts
    SELECT scores['x'] FROM posts
    SELECT '{1.0}'::numeric[] = '{1.00}', '{1,NULL}'::int[] = '{1,NULL}', '{1,NULL}'::int[] > '{1,2}', '{1}'::int[] < '{1,0}'
    SELECT '{1}'::int[] = '{1}'::int8[]
    SELECT count(DISTINCT ARRAY[price]), max(scores), min(tags), count(DISTINCT scores) FROM posts
    SELECT a.id, b.id FROM posts a JOIN posts b USING (scores) ORDER BY 1, 2
    SELECT ARRAY['1'::jsonb] = ARRAY['1.0'::jsonb], ARRAY['10'::jsonb] > ARRAY['9'::jsonb],
        ARRAY['1'::jsonb] @> ARRAY['1.0'::jsonb]
    SELECT 3 = ANY (scores), 3 <> ALL (scores), 4.5 > ALL (scores), 'a%' LIKE ANY (tags), NULL = ANY (tags) FROM posts ORDER BY id
    SELECT id = ANY (scores::int8[]), id = ANY (string_to_array('1,3', ',')::int[]),
        '2' = ANY (ARRAY(SELECT body #> '{items,0,n}' FROM posts)) FROM posts ORDER BY id
    SELECT id = ANY (tags) FROM posts
    SELECT id + ANY (scores) FROM posts
    SELECT scores || 9, 9 || scores, scores || scores, scores || 1.5, scores || '{8}', tags || 'z'::text, NULL || tags
        FROM posts ORDER BY id
    SELECT tags || 'z' FROM posts
    SELECT scores @> '{1,3}', scores <@ '{1,2,3,5}', scores && '{5,NULL}', scores @> '{}', scores @> '{NULL}'
        FROM posts ORDER BY id
    SELECT array_length(tags, 1), array_length(tags, 2), array_lower(tags, 1), cardinality(tags), array_ndims(tags)
        FROM posts ORDER BY id
    SELECT array_to_string(scores, '-'), array_to_string(scores, '', '?'), to_jsonb(tags), concat(scores, '!')
        FROM posts ORDER BY id
    SELECT array_position(scores, NULL), array_position(scores, 2, 3), array_remove(scores, NULL),
        array_append(scores, NULL) FROM posts ORDER BY id
    SELECT string_to_array('a,,b,', ','), string_to_array('', ','), string_to_array('aé', NULL), string_to_array('a,x', ',', 'x')
    SELECT regexp_split_to_array(' a  b', '\s+'), regexp_split_to_array('ab c', '\s*'), regexp_split_to_array('', 'x'),
        regexp_split_to_array('a,', ',')
    SELECT regexp_match('foobar', '(o+)(x)?(B)', 'i'), regexp_match('foo', 'o+'), regexp_match('foo', 'x')
    SELECT regexp_match('a', 'a', 'g')
    SELECT ARRAY(SELECT id FROM posts ORDER BY at DESC), ARRAY(SELECT name FROM names WHERE n > 5), ARRAY(SELECT 'a')
    SELECT ARRAY(SELECT name FROM names WHERE n = ANY (scores) ORDER BY 1 LIMIT 2) FROM posts ORDER BY id
    SELECT ARRAY(SELECT n, name FROM names)"""

SETS = r"""
    SELECT * FROM unnest(ARRAY[3, 1, 3, 2])
    SELECT * FROM unnest(ARRAY[3, 1], '{a,b,c}'::text[]) WITH ORDINALITY
    SELECT * FROM ROWS FROM (generate_series(1, 2), jsonb_each('{"a": 1}')) r
    SELECT id, tag FROM posts, unnest(tags) tag ORDER BY id
    SELECT id, t, t.t FROM posts CROSS JOIN LATERAL unnest(tags) t ORDER BY id
    SELECT id, tag, n FROM posts LEFT JOIN LATERAL unnest(tags) WITH ORDINALITY t(tag, n) ON true ORDER BY id, n
    SELECT id, s FROM posts JOIN unnest(scores) s ON s > id ORDER BY 1, 2
    SELECT id, name FROM posts, names, unnest(scores) s WHERE s = n ORDER BY 1, 2
    SELECT id, name FROM names, posts, unnest(scores) s WHERE s = n ORDER BY 1, 2
    SELECT id, u.*, name FROM posts, unnest(scores) u(n) LEFT JOIN names USING (n) ORDER BY 1, 2
    SELECT * FROM names FULL JOIN unnest('{3,4}'::int[]) u(n) USING (n) ORDER BY 1
    SELECT * FROM post_tags WHERE id = 1 AND n > 1 ORDER BY n
    SELECT id, i, scores[i] FROM posts, generate_subscripts(scores, 1) i ORDER BY 1, 2
    SELECT n, g FROM names, generate_series(n, 1, -1) g ORDER BY n
    SELECT id, d FROM posts, generate_series(at, '2024-03-31', '1 month') d ORDER BY 1, 2
    SELECT * FROM generate_series(1, 2, 0.4)
    SELECT * FROM generate_series(1, (SELECT max(n) FROM names))
    SELECT * FROM names, generate_series(1, 2, n - 1)
    SELECT id, e, e ->> 'n', value FROM posts, jsonb_array_elements(body -> 'items') e ORDER BY id
    SELECT id, e.* FROM posts, jsonb_each_text(body) e ORDER BY id, key
    SELECT k FROM posts, jsonb_object_keys(body) k ORDER BY id
    SELECT * FROM json_array_elements_text('["a", null, 1]')
    SELECT * FROM posts, jsonb_array_elements(body)
    SELECT * FROM jsonb_each('[]')
    SELECT id, r.* FROM posts, jsonb_to_recordset(body -> 'items') r(n int, s text, l int[]) ORDER BY id
    SELECT * FROM jsonb_to_recordset('[]')
    SELECT * FROM regexp_split_to_table('b a', ' '), string_to_table('x,y', ',') s ORDER BY 1, 2
    SELECT unnest(ARRAY[3, 1, 2]), generate_series(1, 2) * 2
    SELECT id, unnest(tags), unnest(scores) FROM posts ORDER BY id
    SELECT unnest(string_to_array(unnest(ARRAY['b,a', 'c']), ','))
    SELECT (jsonb_each(body)).key, (jsonb_each(body)).value FROM posts ORDER BY id
    SELECT unnest(tags) AS tag, count(*) FROM posts GROUP BY 1 ORDER BY 1
    SELECT count(*), unnest(array_agg(id ORDER BY id DESC)) FROM posts ORDER BY 2
    SELECT DISTINCT unnest(scores) FROM posts ORDER BY 1 LIMIT 3
    SELECT (SELECT unnest(scores)) FROM posts
    SELECT 1 FROM posts WHERE unnest(scores) = 1
    SELECT sum(unnest(scores)) FROM posts
    SELECT CASE WHEN id > 1 THEN unnest(scores) END FROM posts
    SELECT ARRAY(SELECT upper(x) FROM unnest(tags) x), ARRAY(SELECT unnest(scores) + id) FROM posts ORDER BY id
    SELECT (SELECT sum(x) FROM unnest(scores) x WHERE x > id), EXISTS (SELECT FROM unnest(tags) x WHERE x = 'a')
        FROM posts ORDER BY id
    SELECT id FROM posts WHERE 2 IN (SELECT unnest(scores)) ORDER BY 1
    SELECT (SELECT string_agg(name, ',' ORDER BY i)
        FROM unnest(scores) WITH ORDINALITY s(x, i) JOIN names ON n = x AND n <> id) FROM posts ORDER BY id
    SELECT (SELECT count(*) FROM generate_series(1, cardinality(scores)) i, names WHERE n = scores[i]) FROM posts ORDER BY id
    SELECT (SELECT count(x) FROM names LEFT JOIN unnest(scores) x ON true) FROM posts ORDER BY id"""

AGGREGATES = r"""
    SELECT string_agg(name, ', ' ORDER BY n DESC), array_agg(n ORDER BY name), jsonb_agg(name ORDER BY n),
        jsonb_object_agg(n, name) FROM names
    SELECT string_agg(name, ','), array_agg(n), jsonb_agg(n), jsonb_object_agg(name, n), mode() WITHIN GROUP (ORDER BY n)
        FROM names WHERE n > 5
    SELECT string_agg(name, n::text ORDER BY n), string_agg(name, NULL ORDER BY n),
        string_agg(name::bytea, '\x00' ORDER BY n) FROM names
    SELECT array_agg(DISTINCT s), array_agg(DISTINCT s ORDER BY s DESC) FILTER (WHERE s > 1), count(DISTINCT s), max(s)
        FROM posts, unnest(scores) s
    SELECT id, array_agg(t), string_agg(t, '') FROM posts, unnest(tags) t GROUP BY id ORDER BY id
    SELECT array_agg(name) FROM (SELECT * FROM names ORDER BY n DESC) s
    SELECT string_agg(chr(100 - g), '') FROM generate_series(1, 3) g
    SELECT array_agg(g) FROM generate_series(3, 1, -1) g
    SELECT array_agg(t) FROM (SELECT unnest(tags) t FROM posts WHERE id = 1) s
    SELECT jsonb_agg(tags ORDER BY id), jsonb_agg(at ORDER BY body -> 'items', id),
        jsonb_object_agg(id % 2, price ORDER BY id) FROM posts
    SELECT jsonb_object_agg(price, id) FROM posts
    SELECT array_agg(DISTINCT n ORDER BY name) FROM names
    SELECT string_agg(n, ',') FROM names
    SELECT sum(n ORDER BY name) FROM names
    SELECT lower(name ORDER BY n) FROM names
    SELECT percentile_cont(0.3) WITHIN GROUP (ORDER BY s), percentile_disc(0.3) WITHIN GROUP (ORDER BY s DESC)
        FROM posts, unnest(scores) s
    SELECT percentile_cont(ARRAY[0, 0.75, NULL]) WITHIN GROUP (ORDER BY n),
        percentile_disc(ARRAY[1, 0]) WITHIN GROUP (ORDER BY name) FROM names
    SELECT percentile_cont(0.25) WITHIN GROUP (ORDER BY at - '2024-01-01'), mode() WITHIN GROUP (ORDER BY scores) FROM posts
    SELECT percentile_cont(NULL::float8) WITHIN GROUP (ORDER BY n) FROM names
    SELECT percentile_cont(1.5) WITHIN GROUP (ORDER BY n) FROM names
    SELECT percentile_cont(n) WITHIN GROUP (ORDER BY n) FROM names
    SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY name) FROM names
    SELECT percentile_cont(0.5) FROM names"""

WINDOWS = r"""
    SELECT id, rank() OVER w, dense_rank() OVER w, percent_rank() OVER w, cume_dist() OVER w
        FROM posts WINDOW w AS (ORDER BY price) ORDER BY id
    SELECT ntile(3) OVER w, lag(id) OVER w, lead(id, 2, 0.5) OVER w, lag(tags, id - 2) OVER w, lag(id, NULL) OVER w
        FROM posts WINDOW w AS (ORDER BY id) ORDER BY id
    SELECT first_value(id) OVER w, last_value(id) OVER w, nth_value(id, 2) OVER w
        FROM posts WINDOW w AS (ORDER BY id ROWS 1 PRECEDING) ORDER BY id
    SELECT sum(id) OVER (), avg(price) OVER (PARTITION BY scores), count(*) FILTER (WHERE id > 1) OVER (ORDER BY price)
        FROM posts ORDER BY id
    SELECT sum(id) OVER (b ROWS 1 PRECEDING) FROM posts WINDOW a AS (PARTITION BY id % 2), b AS (a ORDER BY id) ORDER BY id
    SELECT count(*) OVER (ORDER BY at RANGE BETWEEN '1 month' PRECEDING AND '1 month' FOLLOWING) FROM posts ORDER BY id
    SELECT count(*) OVER (ORDER BY at::date DESC RANGE '1 day' PRECEDING) FROM posts ORDER BY id
    SELECT count(*) OVER (ORDER BY id RANGE BETWEEN 1 FOLLOWING AND 9223372036854775807 FOLLOWING) FROM posts ORDER BY id
    SELECT stddev(id) OVER (ORDER BY id ROWS BETWEEN CURRENT ROW AND 2000000000000 FOLLOWING) FROM posts ORDER BY id
    SELECT string_agg(name, '>') OVER (ORDER BY n), jsonb_agg(n) OVER (ORDER BY n ROWS 1 PRECEDING) FROM names ORDER BY n
    SELECT x, row_number() OVER (), lag(x) OVER () FROM unnest(ARRAY[3, 1, 2]) x
    SELECT id % 2, sum(id), sum(sum(id)) OVER (ORDER BY id % 2), rank() OVER (ORDER BY count(price))
        FROM posts GROUP BY 1 ORDER BY 1
    SELECT * FROM (SELECT id, row_number() OVER (ORDER BY id DESC) r, sum(id) OVER () FROM posts) s WHERE r <= 2 ORDER BY id
    SELECT * FROM (SELECT id, id % 2 p, count(*) OVER (PARTITION BY id % 2) FROM posts) s WHERE p = 1 AND id > 1
    SELECT (SELECT sum(n) OVER (ORDER BY n) FROM names WHERE n <= id ORDER BY 1 DESC LIMIT 1) FROM posts ORDER BY id
    SELECT ntile(0) OVER () FROM names
    SELECT nth_value(n, 0) OVER () FROM names
    SELECT lag() OVER () FROM names
    SELECT lag(n, 1, name) OVER () FROM names
    SELECT rank() FROM names
    SELECT lower(name) OVER () FROM names
    SELECT sum(rank() OVER ()) OVER () FROM names
    SELECT sum(DISTINCT n) OVER () FROM names
    SELECT sum(n) OVER w FROM names
    SELECT sum(n) OVER (w PARTITION BY n) FROM names WINDOW w AS ()
    SELECT sum(n) OVER (w) FROM names WINDOW w AS (ROWS 1 PRECEDING)
    SELECT 1 FROM names WINDOW w AS (), w AS ()
    SELECT sum(n) OVER (ROWS -1 PRECEDING) FROM names
    SELECT sum(n) OVER (ROWS NULL PRECEDING) FROM names
    SELECT sum(n) OVER (ROWS n PRECEDING) FROM names
    SELECT sum(n) OVER (GROUPS 1 PRECEDING) FROM names
    SELECT sum(n) OVER (RANGE 1 PRECEDING) FROM names
    SELECT sum(n) OVER (ORDER BY name RANGE 1 PRECEDING) FROM names
    SELECT sum(n) OVER (ORDER BY n RANGE 0.5 PRECEDING) FROM names
    SELECT lag(name) OVER () FROM names GROUP BY n"""

ZONED = r"""
    SHOW TIME ZONE
    SELECT at, at::timestamp, at::date, at::date::timestamptz, at::timestamp::timestamptz, at::text::timestamptz
        FROM moments ORDER BY id
    SELECT at || '', concat(at), format('%s', at), to_jsonb(at), jsonb_build_object('t', at), jsonb_build_array(at)
        FROM moments ORDER BY id
    SELECT ARRAY[at], ARRAY[at]::text, ARRAY[at]::date[], array_to_string(ARRAY[at], ''), to_jsonb(ARRAY[at])
        FROM moments ORDER BY id
    SELECT extract(hour FROM at), extract(epoch FROM at), date_part('dow', at), extract(timezone FROM at) FROM moments ORDER BY id
    SELECT extract(timezone_hour FROM at), extract(timezone_minute FROM at), extract(day FROM at) FROM moments ORDER BY id
    SELECT date_trunc('hour', at), date_trunc('day', at), date_trunc('week', at), date_trunc('year', at) FROM moments ORDER BY id
    SELECT date_trunc('day', at, 'America/Sao_Paulo'), date_trunc('hour', at, 'Asia/Kolkata'), date_trunc('day', at, 'CET')
        FROM moments ORDER BY id
    SELECT at + '1 day', at + '24 hours', at - interval '1 month 1 day 1 hour', at - '2024-01-01', age(at, '2024-03-01')
        FROM moments ORDER BY id
    SELECT to_char(at, 'YYYY-MM-DD HH24:MI TZ tz TZH TZM OF'), to_char(at::timestamp, 'HH24 TZ OF') FROM moments ORDER BY id
    SELECT to_timestamp('2024-03-31 02:30', 'YYYY-MM-DD HH24:MI'), to_timestamp('2024-10-27 -0330', 'YYYY-MM-DD TZHTZM')
    SELECT at AT TIME ZONE 'europe/LONDON', at::timestamp AT TIME ZONE 'Australia/Lord_Howe', at AT TIME ZONE 'UTC+3'
        FROM moments ORDER BY id
    SELECT at AT TIME ZONE z FROM moments, unnest('{EST,PDT,+02,Etc/GMT+5,Japan}'::text[]) z ORDER BY id, z
    SELECT id FROM moments WHERE at >= date '2024-10-27' OR at IN (timestamp '2024-03-31 03:00', '2024-03-30 02:30') ORDER BY id
    SELECT count(*) OVER (ORDER BY at RANGE '1 day' PRECEDING), jsonb_agg(at) OVER (ORDER BY at ROWS 0 PRECEDING)
        FROM moments ORDER BY id
    SELECT '2024-03-31 02:30'::timestamptz, '2024-10-27 02:30'::timestamptz, '2024-11-03 01:30'::timestamptz,
        'infinity'::timestamptz::date
    SELECT '2024-07-01 12:00 America/Port-au-Prince'::timestamptz, '2024-07-01 12:00 CET'::timestamptz,
        '2024-07-01 12:00 PST'::timestamp
    SELECT ('2024-07-01 12:00 ' || z)::timestamptz FROM unnest('{Asia/Tokyo,EDT,+03,""}'::text[]) z
    SELECT make_timestamptz(2024, 7, 1, 0, 0, 0), make_timestamptz(2024, 7, 1, 0, 0, 0, 'Asia/Tokyo'),
        make_timestamptz(2024, 7, 1, 0, 0, 0, '+2')
    SELECT * FROM generate_series('2024-10-26'::timestamptz, '2024-11-05', '2 days')
    SELECT generate_series(at, at + '2 days', '1 day') FROM moments ORDER BY id
    SELECT current_date = now()::date, localtimestamp = now()::timestamp
    SELECT now() AT TIME ZONE 'Europe/Atlantis'
    SELECT date_trunc('day', now(), 'Atlantis')
    SELECT '2024-07-01 12:00 Europe/Atlantis'::timestamptz
    SELECT '2024-07-01 12:00 XYZT'::timestamptz
    SET TIME ZONE 'Europe/Atlantis'
"""


@pytest.fixture(scope="module")
def pair(cluster):
    """Connections to Asterism and to PostgreSQL, with the same tables."""
    with Sql(cluster) as sql, postgresql() as judge:
        sql(TABLES)
        judge.execute(TABLES)
        yield sql.connection, judge


@pytest.mark.parametrize("lines", [ARRAYS, SETS, AGGREGATES, WINDOWS], ids=["arrays", "sets", "aggregates", "windows"])
def test_statements_answer_as_postgresql_does(pair, lines):
    assert_same_outcomes(pair, lines)


def test_random_texts_are_read_by_their_formats_as_in_postgresql(pair):
    fields = {"YYYY": ["2024", "1999", "24", "-44", "0", "20245", "9999999999"], "YY": ["24", "7", "70", "519", "1999"],
              "MM": ["02", "2", "12", "13", "00"], "Mon": ["feb", "DEC", "March"], "MONTH": ["february", "May", "Dec"],
              "dd": ["09", "29", "31", "32", "1"], "FMDD": ["1", "12"], "DDth": ["5th", "22nd", "3"],
              "Day": ["Monday", "mon"], "Dy": ["Sat"],
              "HH24": ["00", "13", "24", "7"], "HH12": ["12", "01", "13"], "am": ["AM", "pm", "x"], "MI": ["05", "59", "60"],
              "SS": ["00", "59", "60"], "MS": ["5", "05", "123", "1234"], "US": ["5", "000123", "123456"],
              "TZH": ["+02", "-03", "05", "+16"], "TZM": ["30", "00", "60"]}
    separators = ["", "", " ", " ", "-", "-", ":", "  ", " / ", "é", '"T"']
    chance, statements = random.Random(1), []
    for _ in range(3000):
        text = pattern = ""
        for name in chance.sample(list(fields), chance.randint(1, 5)):
            separator = chance.choice(separators)
            pattern += name + separator
            text += chance.choice(fields[name]) + (separator if chance.random() < 0.8 else chance.choice(separators)).strip('"')
        text = text if chance.random() < 0.9 else text[:chance.randint(0, len(text))]
        statements.append(f"SELECT {chance.choice(['to_date', 'to_timestamp'])}('{text}', '{pattern}')")
    outcomes = [outcome(pair[0], each) for each in statements]
    assert sum(isinstance(each, tuple) for each in outcomes) > 800
    # Two patterns without a separator may form a third, as MS and SS do.
    assert outcomes.count("0A000") < 30
    assert_same_outcomes(pair, "\n".join(each for each, ours in zip(statements, outcomes) if ours != "0A000"))


def test_a_view_reads_times_by_a_format_that_is_checked_at_once(pair):
    assert_same_outcomes(pair, """
        CREATE MATERIALIZED VIEW read_times AS SELECT n, to_timestamp(n), to_date('2024 ' || n, 'YYYY MM') FROM names
        SELECT * FROM read_times ORDER BY n""")
    assert outcome(pair[0], "CREATE MATERIALIZED VIEW weeks AS SELECT to_date(name, 'IW') FROM names") == "0A000"


@contextlib.contextmanager
def in_zone(pair, zone):
    for connection in pair:
        connection.execute(f"SET TIME ZONE {zone}")
    try:
        yield
    finally:
        for connection in pair:
            connection.execute("RESET TIME ZONE")


@pytest.mark.parametrize("zone", ["DEFAULT", "'europe/berlin'", "'America/St_Johns'", "-7", "5.5", "'GMT-02:00'"])
def test_times_are_those_of_the_sessions_zone(pair, zone):
    with in_zone(pair, zone):
        assert_same_outcomes(pair, ZONED)


def test_no_abbreviation_of_a_zone_means_another_offset(pair):
    known = 0
    for name, in pair[1].execute("SELECT abbrev FROM pg_timezone_abbrevs").fetchall():
        ours, theirs = (outcome(each, f"SELECT timestamp '2024-07-01' AT TIME ZONE '{name}'") for each in pair)
        assert ours in (theirs, "22023"), name
        known += ours == theirs
    assert known > 40


def test_parameters_and_copy_use_the_sessions_zone(pair):
    with in_zone(pair, "'Asia/Tokyo'"):
        connection = pair[0]
        assert connection.info.parameter_status("TimeZone") == "Asia/Tokyo"
        connection.execute("CREATE TABLE copied (at timestamptz)")
        connection.execute("INSERT INTO copied VALUES (%s)", ["1970-01-01 09:00"])
        with connection.cursor().copy("COPY copied FROM STDIN") as copy:
            copy.write("1970-01-01 09:00\n")
        assert connection.execute("SELECT extract(epoch FROM at) FROM copied").fetchall() == [(0,), (0,)]
        with connection.cursor().copy("COPY copied TO STDOUT") as copy:
            assert b"".join(copy) == b"1970-01-01 09:00:00+09\n" * 2


def test_a_view_keeps_the_zone_of_its_creation(pair):
    connection = pair[0]
    connection.execute("CREATE TABLE visits (at timestamptz)")
    with in_zone(pair, "'Europe/Berlin'"):
        connection.execute("CREATE MATERIALIZED VIEW daily AS SELECT at::date::text AS day, count(*) FROM visits GROUP BY 1")
    connection.execute("INSERT INTO visits SELECT generate_series('2024-10-25 22:00Z', '2024-10-27 22:00Z', interval '1 hour')")
    assert connection.execute("TABLE daily ORDER BY 1").fetchall() == [("2024-10-26", 24), ("2024-10-27", 25)]


def test_a_range_of_the_first_columns_has_its_rows(pair):
    """The view only appends, so most of its rows are in blocks."""
    assert_same_outcomes(pair, """
        CREATE TABLE readings (note text, sensor int, n int, PRIMARY KEY (sensor, n))
        INSERT INTO readings SELECT md5(n::text), n % 3, n FROM generate_series(-300, 3000) n""")
    pair[0].execute("CREATE TABLE sent (n int, note text) WITH (topic = 'sent')")
    pair[0].execute("INSERT INTO sent SELECT nullif(n, 7), note FROM readings")
    pair[0].execute("CREATE MATERIALIZED VIEW log AS TABLE sent")
    pair[1].execute("CREATE VIEW log AS SELECT nullif(n, 7) AS n, note FROM readings")
    for condition in "n > 2990", "n < -290", "n >= 255 AND 1000 >= n", "n > 5 AND n < 9", "n > 9 AND n < 5", "n > 5000":
        assert "in a range" in str(pair[0].execute(f"EXPLAIN SELECT * FROM log WHERE {condition}").fetchall())
        assert_same_outcomes(pair, f"""
            SELECT * FROM log WHERE {condition} ORDER BY n
            SELECT * FROM readings WHERE sensor = 1 AND {condition} ORDER BY n
            BEGIN
            UPDATE readings SET n = n + 10000 WHERE sensor >= 1 AND n BETWEEN 200 AND 300
            SELECT * FROM readings WHERE sensor = 1 AND {condition} ORDER BY n
            ROLLBACK""")


def test_views_of_large_partitions_are_filled_in_full_waves(pair):
    """Row by row, they would read 32 million rows each."""
    assert_same_outcomes(pair, """
        CREATE TABLE samples (id int PRIMARY KEY, v int)
        INSERT INTO samples SELECT n, n * 7919 % 10007 FROM generate_series(1, 8000) n
        SET statement_timeout = '60s'
        CREATE MATERIALIZED VIEW median AS SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY v) FROM samples
        CREATE MATERIALIZED VIEW ranked AS SELECT id, rank() OVER (ORDER BY v) FROM samples
        RESET statement_timeout
        SELECT * FROM median, ranked ORDER BY id""")


def test_what_is_absent_is_refused(pair):
    for text in ["SELECT '{{1},{2}}'::int[]", "SELECT '[0:1]={1,2}'::int[]", "SELECT ARRAY[ARRAY[1]]",
                 "SELECT array_agg(tags) FROM posts", "SELECT scores[1][1] FROM posts", "SELECT jsonb_each(body) FROM posts",
                 "SELECT * FROM posts LEFT JOIN unnest(scores) s ON s > 1", "UPDATE posts SET scores[1] = 0",
                 "SELECT to_date('1', 'IW')", "SELECT to_char(now(), 'DD RM')",
                 "SELECT to_char(now(), name) FROM unnest('{IYY}'::text[]) name",
                 "SELECT (SELECT 1 FROM names RIGHT JOIN unnest(scores) s ON s = n) FROM posts"]:
        assert outcome(pair[0], text) == "0A000", text
    assert outcome(pair[0], "SELECT to_date('1', repeat('-', 1001))") == "54000"
    assert outcome(pair[0], "SELECT count(*) FROM names, generate_series(n, 2000000)") == "54000"


@pytest.mark.parametrize("is_binary", [False, True])
def test_arrays_are_parameters_and_results_in_both_formats(pair, is_binary):
    arrays = [[1, None, 70000], ["a b", "", None], [1.5], [decimal.Decimal("1.50")], [True], [b"\0"], [uuid.uuid4()],
              [datetime.date(2024, 2, 29)], [datetime.datetime(2024, 2, 29, 1)], [datetime.timedelta(1, 2)]]
    for array in arrays:
        assert pair[0].execute("SELECT %b, ARRAY[]::int[]", [array], binary=is_binary).fetchall() == [(array, [])]
    assert pair[0].execute("SELECT sum(x) FROM unnest(%s) x", [[1, 2]], binary=is_binary).fetchall() == [(3,)]


def test_arrays_pass_through_topics(cluster):
    with Sql(cluster) as sql:
        sql("CREATE TABLE baskets (id int, items text[], sizes int[]) WITH (topic = 'baskets')")
        produce(cluster, "baskets", [{"id": 1, "items": ["b", None, 5], "sizes": [2, "3"]}, {"id": 2, "sizes": [[1]]},
                                     {"id": 3, "items": "{x}", "sizes": []}, {"id": 4, "items": {}}])
        sql("CREATE MATERIALIZED VIEW packed WITH (topic = 'packed') AS SELECT id, items, sizes || id AS sizes FROM baskets")
        rows = [(1, ["b", None, "5"], [2, 3, 1]), (3, ["x"], [3])]
        assert sql.current("packed") == rows
        assert sql("SELECT count(*) FROM errors(packed)") == [(2,)]
        sql("CREATE TABLE unpacked (id int, items text[], sizes int[]) WITH (topic = 'packed')")
        assert sql("TABLE unpacked ORDER BY id") == rows
        for form in "avro", "json_schema", "csv":
            sql(f"CREATE TABLE as_{form} (id int, items text[], sizes int[]) WITH (topic = 'as_{form}', format = '{form}')")
            sql(f"INSERT INTO as_{form} TABLE unpacked")
            assert sql(f"TABLE as_{form} ORDER BY id") == rows
