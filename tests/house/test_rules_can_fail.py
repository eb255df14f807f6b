"""Each rule of the house finds what it is for: violations planted in trees made for the purpose."""

import subprocess

import pytest

import rules
import symbols

pytestmark = [pytest.mark.quick(seconds=40), pytest.mark.needs("all")]


@pytest.fixture
def plant(tmp_path):
    def planted(**files):
        for name, text in files.items():
            path = tmp_path / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        return rules.Tree(tmp_path)
    return lambda files: planted(**files)


def test_upward_include(plant):
    tree = plant({"src/engine/raft/a.h": '#include "services/tables/b.h"\n',
                  "src/services/tables/b.h": '#include "engine/raft/a.h"\n'})
    assert rules.wrong_includes(tree) == [
        "src/engine/raft/a.h: includes services/tables/b.h, and services/tables is above engine/raft"]


@pytest.mark.parametrize("line, said", [
    ("pytestmark = pytest.mark.quik", "has the unknown mark quik"),
    ("pytest.param(1, marks=pytest.mark.xfail(reason='slow'))", "expects a failure"),
    ("def test(): pytest.xfail('slow')", "expects a failure"),
    ("pytestmark = pytest.mark.long(60)", "the arguments of the mark long need their names"),
    ("pytestmark = [pytest.mark.quick, pytest.mark.needs('ledger')]", "needs ledger, which is no service")])
def test_a_wrong_mark(plant, line, said):
    assert rules.wrong_marks(plant({"tests/log/test_a.py": line})) == [f"tests/log/test_a.py: {said}"]


def test_directories_that_include_one_another(plant):
    files = {"src/front/a/x.h": '#include "front/b/y.h"\n', "src/front/b/y.h": "",
             "src/front/b/y_test.cc": '#include "front/a/x.h"\n'}
    assert rules.circular_directories(plant(files)) == []
    assert "src/front/b" in rules.circular_directories(plant({"src/front/b/z.cc": '#include "front/a/x.h"\n'}))[0]


def test_a_header_of_raft_that_reaches_a_service(plant):
    tree = plant({"src/services/log/a.cc": '#include "front/b.h"\n', "src/front/b.h": '#include "engine/raft/host.h"\n',
                  "src/engine/raft/host.h": "", "src/services/keys/c.cc": "\n\n\n"})
    assert [line.split(":")[0] for line in rules.beyond_the_front(tree)] == ["src/front/b.h"]
    units = [["src/services/log/a.cc"], ["src/services/keys/c.cc"]]
    assert rules.rebuilt_shares(tree, units, rules.BEHIND_THE_FRONT) == {"src/engine/raft/host.h": 0.25}


def test_the_log_includes_its_protocol(plant):
    api, broker = '#include "services/log/kafka/api.h"\n', '#include "services/log/kafka/test_broker.h"\n'
    tree = plant({"src/services/log/groups/a.h": api, "src/services/log/b_test.cc": api, "src/services/log/c_test.cc": broker,
                  "src/services/log/service/log_service.cc": api, "src/services/log/kafka/d.cc": api})
    assert [line.split(":")[0] for line in rules.protocol_in_the_log(tree)] == ["src/services/log/b_test.cc",
                                                                                "src/services/log/groups/a.h"]


def test_private_names_that_collide(plant):
    tree = plant({"src/engine/raft/a.cc": "namespace {\nint f(long x) {\n}\nconstexpr int j = 1, k = 2;\n}  // namespace\n",
                  "src/engine/raft/b.cc": "static int f(int x) {\n}\nconstexpr int k = 3;\n",
                  "src/engine/base/c.cc": "constexpr int k = 3;\n"})
    units = [["src/engine/raft/a.cc", "src/engine/raft/b.cc"], ["src/engine/base/c.cc"]]
    assert rules.colliding_names(tree, units) == [
        f"src/engine/raft/b.cc: {name} is also defined in src/engine/raft/a.cc" for name in "fk"]


def test_a_service_that_is_named_outside_its_folder(plant):
    tree = plant({"src/node/a.cc": "int kafka_port;\n// Kafka\n", "src/services/log/b.cc": "int kafka_port;\n"})
    assert rules.named_services(tree, {"log src/node/a.cc": 1}) == []
    assert "use the service's descriptor" in rules.named_services(tree, {})[0]
    assert "shorten the list" in rules.named_services(tree, {"log src/node/a.cc": 2})[0]


def test_a_node_that_is_put_together_by_hand(plant):
    tree = plant({"src/engine/raft/a_test.cc": "  raft::Host host;\n", "src/engine/raft/b.h": "std::unique_ptr<GroupKeeper> k;\n",
                  "src/engine/raft/c.h": "  raft::Host& host;\n", "src/engine/cluster/member.h": "  raft::Host host;\n"})
    assert [line.split(":")[0] for line in rules.handmade_nodes(tree)] == ["src/engine/raft/a_test.cc", "src/engine/raft/b.h"]


@pytest.mark.parametrize("enumerators, wrong", [
    ("a = 0,  // one, {two}\n  b = 1,\n", []),
    ("a = 1, b = 0", ["lost a=0", "lost b=1", "a=1 needs", "b=0 needs"]),
    ("a = 0, b = 1, c", ["c needs"])])
def test_a_stored_number_that_changes(plant, enumerators, wrong):
    tree = plant({"src/engine/raft/a.h": f"enum class Kind : uint8_t {{ {enumerators} }};\n"})
    found = rules.changed_numbers(tree, "src/engine/raft/a.h Kind\n  a=0\n  b=1\n")
    assert len(found) == len(wrong) and all(part in line for part, line in zip(wrong, found)), found


@pytest.mark.parametrize("gate", [
    "inline constexpr FeatureLevel packs = 18;", "constexpr uint32_t shards_feature_level = 19;",
    "if (cluster.level() >= 9) return;", "return 17 < member.cluster.level();", "if (call.caller.level == 18) return;",
    "TRY_STATUS(cluster.check_active(5));", "co_await wait_for_level(floor_feature_level);",
    "if (level < newest_feature_level - 1) return;", "if (at < floor_feature_level) return;",
    "if (at >= replay::packs_level) return;", "if (is_below_floor(at)) return;"])
def test_a_gate_of_an_old_level(plant, gate):
    tree = plant({rules.FLOOR_FILE: "inline constexpr FeatureLevel floor_feature_level = 19;\n",
                  "src/services/queues/replay.h": "inline constexpr FeatureLevel packs_level = 18;\n",
                  "src/services/queues/store_replay.cc": gate + "\n", "src/services/queues/store.cc": gate + "\n",
                  "src/services/queues/cut.cc": "constexpr FeatureLevel cut_feature_level = 20;\nbool has = level() >= 20;\n"})
    assert [line.split(":")[0] for line in rules.old_level_gates(tree)] == ["src/services/queues/store.cc"]


def test_a_level_in_the_manual(plant):
    tree = plant({name: "It needs feature level\n18.\n"
                  for name in ("docs/services/keys.md", "docs/operate/upgrade.md", "docs/internals/keys.md")})
    assert rules.levels_in_the_manual(tree) == ["docs/services/keys.md: names level 18"]


def test_services_that_know_one_another(plant):
    tree = plant({"src/services/log/a.cc": '#include "services/tables/b.h"\n', "src/services/tables/b.h": ""})
    assert "services do not know one another" in rules.wrong_includes(tree)[0]


def test_folder_without_a_place(plant):
    assert "no place" in rules.wrong_includes(plant({"src/utils/a.h": ""}))[0]


def test_include_of_what_is_not_there(plant):
    tree = plant({"src/engine/base/a.h": '#include "engine/base/b.h"\n#include "engine/base/c.pb.h"\n'})
    assert len(rules.wrong_includes(tree)) == 2


@pytest.mark.parametrize("name, include, legal", [
    ("src/engine/storage/a.cc", "engine/runtime/real/core.h", False),
    ("src/services/tables/a.cc", "engine/runtime/sim/machine.h", False),
    ("src/node/node.cc", "engine/runtime/sim/machine.h", False),
    ("src/simulator/a.cc", "engine/runtime/sim/machine.h", True),
    ("src/cli/a.cc", "engine/runtime/real/core.h", True),
    ("src/engine/storage/a_test.cc", "engine/runtime/sim/machine.h", True),
    ("src/engine/storage/test_rig.h", "engine/runtime/sim/machine.h", True),
    ("src/engine/storage/a.cc", "engine/storage/test_rig.h", False),
    ("src/engine/runtime/task.h", "engine/runtime/real/core.h", False),
    ("src/engine/runtime/sim/a.cc", "engine/runtime/real/core.h", False),
    ("src/engine/runtime/real/a.cc", "engine/runtime/real/core.h", True)])
def test_choice_of_a_runtime(plant, name, include, legal):
    tree = plant({name: f'#include "{include}"\n', f"src/{include}": ""})
    assert bool(rules.wrong_runtimes(tree)) != legal


def test_codec_that_waits(plant):
    tree = plant({"src/services/tables/protocol/frame.h": '#include "services/tables/helper.h"\n',
                  "src/engine/runtime/task.h": "",
                  "src/services/tables/helper.h": '  # include "engine/runtime/task.h"\n',
                  "src/engine/storage/x_fuzz.cc": '#include "engine/runtime/task.h"\n',
                  "src/engine/raft/host.cc": '#include "engine/runtime/task.h"\n'})
    assert [line.split(":")[0] for line in rules.impure_codecs(tree)] == ["src/engine/storage/x_fuzz.cc",
                                                                          "src/services/tables/protocol/frame.h"]


def test_folder_without_readme(plant):
    tree = plant({"src/engine/base/README.md": "", "src/engine/base/a.h": "", "src/engine/base/deep/b.h": ""})
    assert rules.folders_without_readme(tree) == ["src/engine/base/deep: no README.md"]


def test_map_that_is_not_true(plant):
    page = "| `src/engine/ports/` | doors |\n| `src/engine/base/` | all |\n| `src/gone/` | was |\n"
    wrong = rules.wrong_map(plant({"docs/internals/architecture.md": page, "src/engine/base/a.h": "", "src/engine/ports/a.h": "",
                                   "src/engine/raft/b.h": ""}))
    assert any("lacks src/engine/raft/" in line for line in wrong) and any("src/gone/" in line for line in wrong)
    assert any("not in the order" in line for line in wrong)
    deep = plant({"src/engine/base/deep/b.h": "", "src/engine/base/deep/README.md": ""})
    assert "src/engine/base/README.md: does not name deep/" in rules.wrong_map(deep)
    assert rules.wrong_map(deep, "docs/NONE.md")


def test_broken_link(plant):
    text = "[x](b.md) [y](b.md#second-part) [z](c.md) [u](b.md#none) [v](https://x.y) `[w](no)`\n\n[r]: d.md\n"
    tree = plant({"a.md": text, "b.md": "# First\n## Second part\n"})
    assert rules.broken_links(tree) == ["a.md: c.md leads nowhere", "a.md: b.md#none: no such heading",
                                        "a.md: d.md leads nowhere"]


def test_page_that_the_index_does_not_reach(plant):
    tree = plant({"docs/README.md": "[a](start/a.md#part) [out](../README.md) `[c](c.md)`", "docs/start/a.md": "[b](../b.md)",
                  "docs/b.md": "[back](README.md)", "README.md": "[c](docs/c.md)", "docs/c.md": "[d](d.md)",
                  "docs/d.md": "[c](c.md)"})
    assert [line.split(":")[0] for line in rules.unreached_pages(tree)] == ["docs/c.md", "docs/d.md"]


def test_long_page(plant):
    most = "word " * 3000
    tree = plant({"docs/a.md": most, "docs/b.md": most + "more", "docs/internals/c.md": most + "more",
                  "docs/d.md": most + rules.GENERATED_MARK})
    assert rules.long_pages(tree) == ["docs/b.md: 3001 words, and 3000 is the most"]


def test_dead_citation(plant):
    text = "// (docs/a.md), docs/a.md#part, b.md, docs/gone/7, c.md, docs/a.md#none, glob(\"*.md\")\n"
    tree = plant({"src/engine/base/a.h": text, "src/engine/base/b.md": "", "docs/a.md": "# Part\n"})
    assert rules.dead_citations(tree) == ["src/engine/base/a.h: cites docs/gone/7, which does not exist",
                                          "src/engine/base/a.h: cites c.md, which does not exist",
                                          "src/engine/base/a.h: cites docs/a.md#none: no such heading"]


def test_sizes(plant):
    tree = plant({"src/engine/base/a.cc": "\n" * 1501, "src/engine/base/b.cc": "x" * 121, "src/engine/base/c.cc": "\n" * 1500})
    assert len(rules.wrong_sizes(tree)) == 2


LONG = """namespace x {{
class Y : public Z {{
 public:
  Y() : a_(1), b_(f([] {{ return 1; }})) {{
{member}  }}
}};
Task<Result<void>> Y::run(int a,
                          int b) const {{
{free}}}
static const Table table = {{
{table}}};
}}
"""


def test_long_functions(plant):
    text = LONG.format(member="    x();\n" * 70, free="  if (x) {\n  }\n" * 35, table="  {1, 2},\n" * 80)
    tree = plant({"src/engine/base/a.cc": text})
    assert rules.function_lengths(text) == [("Y", 72), ("Y::run", 73)]
    key = "src/engine/base/a.cc Y"
    assert len(rules.long_functions(tree, {})) == 2
    assert len(rules.long_functions(tree, {key: 72})) == 1
    exact = {key: 72, "src/engine/base/a.cc Y::run": 73}
    assert rules.long_functions(tree, exact) == []
    assert "shorten the list" in rules.long_functions(tree, {**exact, key: 90})[0]
    assert "shorten the list" in rules.long_functions(tree, {**exact, "src/engine/base/gone.cc f": 90})[0]


def test_forbidden_words(plant):
    bad = ["see /" + "work/x", "// TO" + "DO: later", "FIX" + "ME", "/ro" + "ot/file", "/home/" + "me/x"]
    good = ["a/work/x", "src/root/file", "todos", "https://x.y/work/z"]
    tree = plant({"docs/a.md": "\n".join(bad + good)})
    assert len(rules.forbidden_words(tree)) == len(bad)


def test_commit_subjects():
    good = ["raft: the host reads", "cli, real runtime: a node", "engine/runtime/sim: plans"]
    bad = ["Fix things", "raft:no space", "WIP", "raft: ", "fixup! raft: x"]
    assert rules.wrong_subjects(good + bad) == ["commit subject without an area: " + subject for subject in bad]


CALLS = {
    "std::chrono::system_clock::now();": "system_clock::now", "std::chrono::steady_clock::now();": "steady_clock::now",
    "std::thread([] {}).join();": "std::thread::", "std::random_device()();": "std::random_device::",
    "std::this_thread::sleep_for(std::chrono::seconds(1));": "nanosleep", "rand();": "rand", "::time(nullptr);": "time",
    "::open(\"x\", 0);": "open", "::read(0, nullptr, 0);": "read", "::socket(1, 1, 1);": "socket",
    "gettimeofday(nullptr, nullptr);": "gettimeofday",
    "timespec t; clock_gettime(CLOCK_REALTIME, &t);": "clock_gettime",
    "std::ofstream(\"x\") << 1;": "basic_ofstream", "std::cout << 1;": "std::cout", "::fsync(1);": "fsync",
    "::getenv(\"x\");": "getenv",
    "std::filesystem::remove(\"x\");": "std::filesystem::remove", "::printf(\"%d\", 1);": "printf",
    "char b; ::getrandom(&b, 1, 0);": "getrandom",
    "pthread_create(nullptr, nullptr, nullptr, nullptr);": "pthread_create"}


def test_calls_of_the_system(tmp_path):
    said = symbols.banned_calls("raft", compiled(tmp_path, CALLS))
    for call, symbol in CALLS.items():
        assert any(symbol in line.split(": ", 1)[1] for line in said), call


def test_calls_that_compute(tmp_path):
    archive = compiled(tmp_path, [
        "std::map<std::string, std::vector<int>> m; m[std::to_string(4)].push_back(1);",
        "std::mt19937_64 r(1); std::string s(r() % 9, 'x'); std::sort(s.begin(), s.end());"])
    assert symbols.banned_calls("raft", archive) == []
    assert symbols.unused_allowances("base", archive), "an allowance that nothing needs is found"


def compiled(folder, calls):
    headers = "algorithm chrono cstdio cstdlib ctime filesystem fstream map random string thread vector"
    if any("cout" in call for call in calls):
        headers += " iostream"
    system = "fcntl pthread sys/random sys/socket sys/time unistd"
    source = "".join(f"#include <{header}>\n" for header in headers.split())
    source += "".join(f"#include <{header}.h>\n" for header in system.split())
    source += "".join(f"void planted{number}() {{ {call} }}\n" for number, call in enumerate(calls))
    (folder / "a.cc").write_text(source)
    subprocess.run(["clang++-19", "-std=c++23", "-w", "-O1", "-c", "a.cc", "-o", "a.o"], cwd=folder, check=True)
    subprocess.run(["ar", "rcs", "liba.a", "a.o"], cwd=folder, check=True)
    return folder / "liba.a"
