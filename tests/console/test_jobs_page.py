"""The console's page of jobs."""

from cluster import command, wait_until


def test_a_result_is_a_chart_and_a_job_is_killed(page, cluster, tmp_path):
    (tmp_path / "words").write_text("<b>day</b> night night\n")
    data = "--data", cluster.data
    assert command("fs", "put", tmp_path / "words", "/words", *data).returncode == 0
    assert command("job", "run", "wordcount", "-input", "/words", "-output", "/counts", *data).returncode == 0
    assert command("job", "run", "-input", "/words", "-output", "/never", "-mapper", "sh -c 'echo \"<i>hm\" >&2; sleep 60'",
                   "--background", *data).returncode == 0
    page.open(cluster.nodes[0]["address"], cluster.nodes[0]["http"], "/#jobs")
    wait_until(lambda: len(page.find(".job-list a")) == 2, 20, "the list")
    page.click(".job-list a[href='#jobs/1']")
    wait_until(lambda: page.texts(".chart td") == ["<b>day</b>", "", "1", "night", "", "2"], 20, "the chart")

    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/#jobs/2")
    wait_until(lambda: "<i>hm" in page.text(".jobs pre") and "running" in page.text(".tasks"), 20, "the task's error output")
    page.click(".jobs button", "Kill")
    page.click("dialog button", "Kill")
    wait_until(lambda: "killed" in page.text(".jobs .facts"), 20, "the job's end")
    assert page.complaints() == []


def test_a_schedule_is_listed_and_stopped(page, cluster, tmp_path):
    (tmp_path / "line").write_text("a\n")
    data = "--data", cluster.data
    assert command("fs", "put", tmp_path / "line", "/line", *data).returncode == 0
    assert command("job", "run", "sum", "-every", "1h", "-input", "/line", "-output", "/sums", *data).returncode == 0
    page.open(cluster.nodes[0]["address"], cluster.nodes[0]["http"], "/#jobs")
    wait_until(lambda: "has no field 2" in page.text(".schedules"), 20, "the schedule's error")
    page.click(".schedules button", "Stop")
    page.click("dialog button", "Stop")
    wait_until(lambda: "no schedules" in command("job", "schedules", *data).stdout, 20, "the schedule's end")
    assert page.complaints() == []
