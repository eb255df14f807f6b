"""The console's page of streams."""

from selenium.webdriver.common.keys import Keys

from cluster import command, wait_until


def visit(page, cluster, place="/#streams"):
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], place)


def sql(cluster, text):
    done = command("sql", "--data", cluster.data, "-c", text)
    assert done.returncode == 0, done


def shows(page, selector, texts):
    wait_until(lambda: page.texts(selector) == texts, 20, f"{texts} in {selector}")


def test_the_empty_page_leads_to_a_first_view(page, cluster):
    visit(page, cluster)
    page.click(".first-view button", "Copy to the SQL box")
    page.press("Run SQL")
    shows(page, ".graph .name", ["clicks", "visits"])
    shows(page, ".sql-answer .note", ["CREATE TABLE", "CREATE MATERIALIZED VIEW"])
    assert not page.find(".first-view")[0].is_displayed()
    box = page.find("#sql")[0]
    box.clear()
    box.send_keys("SELECT *\n  FORM visits", Keys.CONTROL, Keys.ENTER)
    shows(page, ".sql-answer .where", ["  FORM visits\n  ^"])
    assert page.complaints() == []


def test_a_view_has_its_chart_and_errors_and_text_stays_text(page, cluster):
    sql(cluster, """CREATE TABLE sales (item text, at timestamp, cents int, parts int);
        INSERT INTO sales VALUES ('<i>tea</i>', '2026-06-01', 300, 1), ('map', '2026-06-02', 900, 1),
                                 ('cup', '2026-06-04', 500, 0);
        CREATE MATERIALIZED VIEW "<b>""a/b" WITH (topic = 'shares') AS SELECT item, cents / parts AS share FROM sales;
        CREATE MATERIALIZED VIEW daily AS SELECT at, sum(cents) FROM sales GROUP BY at""")
    visit(page, cluster, "/#streams/daily")
    shows(page, ".line-chart p:first-child", ["Latest sum: 500. The scale is 0 to 900."])
    assert page.texts(".line-chart time") == ["2026-06-01T00:00:00.000Z", "2026-06-04T00:00:00.000Z"]

    shows(page, ".problems li", ['<b>"a/b leaves out rows because of 1 error.'])
    page.click(".problems a", '<b>"a/b')
    shows(page, ".streams .chart td:first-child", ["map", "<i>tea</i>"])
    wait_until(lambda: "division by zero" in page.text(".error-rows"), 20, "the error")
    sql(cluster, "INSERT INTO sales VALUES ('torch', NULL, 1200, 1)")
    shows(page, ".streams .chart td:last-child", ["1200", "900", "300"])
    left = {box.text: box.location["x"] for box in page.find(".graph .name")}
    assert left["sales"] < left["daily"] == left['<b>"a/b'] < left["shares"]
    assert not page.find(".streams :is(b, i)") and page.complaints() == []

    sql(cluster, "DROP TABLE sales CASCADE")
    shows(page, ".streams > .note", ['There is no relation <b>"a/b.'])
