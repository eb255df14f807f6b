"""Transactions, a unique index with its locks, traversals and a full scan."""

import pytest

import installed
import page
from programs import each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

GODS = 12


@pytest.fixture(scope="module")
def class_path():
    jars = installed.jars(f"org.janusgraph:janusgraph-cql:{page.version('JanusGraph')}", "org.slf4j:slf4j-simple:1.7.36",
                          "org.apache.commons:commons-lang3:3.17.0")
    return jars / "*", installed.compiled("Gods", jars)


def test_a_graph_grows_while_nodes_die(class_path, cluster, programs):
    (programs.folder / "graph.properties").write_text(page.block("JanusGraph"))
    ask = programs.client(*programs.java(*class_path), "Gods")
    assert ask("load") == "ok"
    added = []
    for _ in each_node_killed(cluster):
        for _ in range(20):
            added.append(f"child{len(added)}")
            assert ask(f"add {added[-1]}") == "ok"
        assert "uniqueness constraint" in ask("add child0")
        assert sorted(ask("grandchildren").split()) == sorted(["hercules", *added])
        assert ask("count") == str(GODS + len(added))
