"""A master and two region servers. Machines die with a node and a region server, whose write-ahead log is then recovered."""

import pytest

import installed
import page
from programs import each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

QUICKER = {"hbase.master.info.port": -1, "hbase.regionserver.info.port": -1, "zookeeper.session.timeout": 15000,
           "hbase.regionserver.handler.count": 5}


@pytest.fixture(scope="module")
def class_path():
    jars = installed.jars(f"org.apache.hbase:hbase-server:{page.version('HBase')}", "org.slf4j:slf4j-reload4j:1.7.36",
                          without=("org.glassfish:javax.el",))
    return jars / "*", installed.compiled("HBaseClient", jars)


def test_no_acknowledged_row_is_lost(class_path, cluster, programs):
    programs.write_hadoop_settings()
    programs.write_hadoop_settings("hbase-site.xml", page.settings("HBase") | QUICKER)
    java = [*programs.java(*class_path), "-Dorg.apache.hbase.thirdparty.io.netty.tryReflectionSetAccessible=true"]

    def start_region_server(number):
        programs.start(f"region{number}", *java, "org.apache.hadoop.hbase.regionserver.HRegionServer",
                       f"-Dhbase.regionserver.port={16020 + number}", "start")

    def put_more():
        wanted = int(ask("acknowledged")) + 100
        programs.until(lambda: int(ask("acknowledged")) >= wanted, "100 more rows")

    programs.start("master", *java, "org.apache.hadoop.hbase.master.HMaster", "start")
    start_region_server(0)
    start_region_server(1)
    ask = programs.client(*java, "HBaseClient")
    programs.until(lambda: "Master has completed initialization" in programs.log("master"), "the master")
    assert ask("create") == "ok"
    put_more()
    assert ask("compact") == "ok"
    put_more()
    for node in each_node_killed(cluster):
        programs.kill(f"region{node}")
        put_more()
        assert ask("missing") == "0"
        start_region_server(node + 2)
        programs.until(lambda: ask("servers") == "2", "two region servers")
    assert ask("compact") == "ok"
    assert ask("missing-in-clone") == "0"
    assert not programs.ended()
