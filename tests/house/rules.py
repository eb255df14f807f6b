"""The rules of the house. Each function takes a tree (or what a tool said of it) and returns the violations as lines
of text, so that test_rules_can_fail.py can plant violations in trees of its own."""

import graphlib
import json
import os
import pathlib
import re
import subprocess

# Each folder includes only those before it.
ENGINE = [f"engine/{name}" for name in "base ports runtime storage group raft cluster overlay".split()]
SERVICES = [f"services/{name}" for name in
            "tables log queues keys databases streams files jobs swarms content applications ledgers".split()]
ORDER = [*ENGINE, "front", *SERVICES, "node", "simulator", "cli"]
# What no service includes, not even indirectly.
BEHIND_THE_FRONT = r"src/engine/(raft/\w+|storage/(write_ahead_log|record))\.h"

# Step machines and codecs: neither they nor anything they include may include a header of the runtime. Beside these,
# whatever a fuzzer includes is a codec.
PURE = [
    r"engine/raft/(?!host|simulated_group|group_log)\w+",
    r"engine/cluster/(failure_detector|ring|rpc_frame|cluster_state|group_balance)",
    r"engine/overlay/\w+",
    r"front/formats/\w+",
    r"services/tables/(language/\w+|protocol/(?!client)\w+|replica/(row|mutation)|schema/schema)",
    r"services/log/(partitions/(producers|prefix)|topic_settings|records/\w+|compaction/key_table|shares/share_partition)",
    r"services/log/(groups/(?!coordinator)\w+|transactions/(transaction|aborted_index)|kafka/fetch_sessions)",
    r"services/queues/((message|routing|store)/\w+|amqp/(wire|refusal)|admin/json|errors)",
    r"services/queues/(amqp1/(value|sections)|stomp/(frame|headers)|aws/(wire|envelope|filter_policy|queue_attributes))",
    r"services/queues/aws/(allowed_hosts|delivery_policy)",
    r"services/queues/(openwire/(wire|commands|translation|dispatched)|broker/activemq_names)",
    r"services/keys/((resp|script|store|json|commands)/\w+|redis/hot_keys)",
    r"services/keys/zookeeper/(jute|wire|path|acl|records|change_log|draft|writes|reads|tree|watches|expiry)",
    r"services/databases/(state|protocol)/\w+",
    r"services/streams/((types|functions|records|dataflow|sql)/\w+|catalog/(schema|options|changes))",
    r"services/streams/postgres/(messages|parameters)",
    r"services/files/(names(_records|_quota|_removed)?|piece_places)",
    r"services/jobs/records/\w+",
    r"services/ledgers/(evm/|bitcoin/(?!node|publisher)|ethereum/mining/(?!node)|"
    r"ethereum/(?!replicated_chain|served_chain|server|source_chain|subscriptions|test_ledger))?"
    r"(?!ledger_service|peer_connections|peer_node|test_peer_network)\w+",
    r"services/applications/(registry(_format)?|release|process/mailbox|lua/heap|objects/table)",
    r"services/applications/erlang/(term|term_json|external|signal|handshake|big_integer)",
    r"services/content/(identity/\w+|store/(layout|block_index|state))",
    r"services/swarms/(cluster/catalog_format|wire/\w+|peer/(policy|peer_table|tokens|metadata_fetch))",
]

LINES_MAX = 1500
WIDTH_MAX = 120
FUNCTION_LINES_MAX = 70


class Tree:
    """The files of a checkout: those that git tracks or would track, or all of them where there is no git."""

    def __init__(self, root):
        self.root = pathlib.Path(root)
        listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                                cwd=self.root, capture_output=True, text=True)
        if (self.root / ".git").exists() and listed.returncode == 0:
            paths = [pathlib.Path(name) for name in listed.stdout.split("\0") if name]
        else:
            paths = [path.relative_to(self.root) for path in self.root.rglob("*")]
            paths = [path for path in paths if not {"build", ".git", "__pycache__"} & set(path.parts)]
        self.files = sorted(str(path) for path in paths if (self.root / path).is_file())
        self._texts = {}

    def text(self, name):
        if name not in self._texts:
            self._texts[name] = (self.root / name).read_text(errors="replace")
        return self._texts[name]

    def sources(self):
        return [name for name in self.files if name.startswith("src/") and name.endswith((".h", ".cc"))]

    def includes(self, name):
        return re.findall(r'^\s*#\s*include\s*"([^"]+)"', self.text(name), re.M)

    def closure(self, name):
        """All files of src/ that `name` includes, directly or not, each with the file that includes it."""
        found, waiting = {}, [name]
        while waiting:
            here = waiting.pop()
            for include in self.includes(here):
                path = "src/" + include
                if path not in found and path in self._names():
                    found[path] = here
                    waiting.append(path)
        return found

    def _names(self):
        if not hasattr(self, "_name_set"):
            self._name_set = set(self.files)
        return self._name_set


def is_equipment(name):
    """Tests, fuzzers and what they share."""
    stem = pathlib.Path(name).stem
    return stem.endswith(("_test", "_fuzz")) or stem.startswith("test_") or stem.startswith("simulated_")


def folder_of(name):
    """Of a file below src/, as in ORDER."""
    parts = name.split("/")[1:]
    return "/".join(parts[:2]) if parts[0] in ("engine", "services") else parts[0]


GENERATED_HEADERS = {"built.h", "services/keys/lua51_names.h"}


def wrong_includes(tree):
    """Upward includes, services that know one another, folders without a place in the order, unknown headers."""
    wrong = []
    for name in tree.sources():
        here = folder_of(name)
        if here not in ORDER:
            wrong.append(f"{name}: src/{here} has no place in the order of folders")
            continue
        for include in tree.includes(name):
            there = folder_of("src/" + include)
            if include.endswith(".pb.h"):
                if f"src/{include[:-5]}.proto" not in tree.files:
                    wrong.append(f"{name}: includes {include}, which no .proto file makes")
            elif f"src/{include}" not in tree.files and include not in GENERATED_HEADERS:
                wrong.append(f"{name}: includes {include}, which does not exist")
            if there not in ORDER:
                continue
            if ORDER.index(there) > ORDER.index(here):
                wrong.append(f"{name}: includes {include}, and {there} is above {here}")
            elif there != here and {there, here} <= set(SERVICES):
                wrong.append(f"{name}: includes {include}: services do not know one another")
    return wrong


def circular_directories(tree):
    """The rule of layers within a folder: no directory includes one that includes it, directly or not."""
    uses = {}
    for name in tree.sources():
        for include in [] if is_equipment(name) else tree.includes(name):
            here, there = os.path.dirname(name), os.path.dirname("src/" + include)
            if here != there:
                uses.setdefault(here, set()).add(there)
    try:
        graphlib.TopologicalSorter(uses).prepare()
    except graphlib.CycleError as error:
        return ["these directories include one another: " + " <- ".join(error.args[1])]
    return []


def beyond_the_front(tree):
    """Services see no header of Raft or of the write-ahead log. Their tests may."""
    return sorted({f"{by}: includes {include[4:]}, and so shows it to a service"
                   for name in tree.sources() if name.startswith("src/services/") and not is_equipment(name)
                   for include, by in tree.closure(name).items() if re.fullmatch(BEHIND_THE_FRONT, include)})


def units_of(tree, build):
    """The sources of each translation unit of the program."""
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        if re.search(r"/asterism\w*\.dir/Unity/", entry["file"]):
            included = re.findall(r'#include "(.*)"', pathlib.Path(entry["file"]).read_text())
            names = [os.path.relpath(path, tree.root) for path in included]
            units.append([name for name in names if name.startswith("src/")])
    return units


def rebuilt_shares(tree, units, headers):
    """For each header that matches: the part of the program's lines whose units include it."""
    lines = [sum(tree.text(source).count("\n") for source in unit) for unit in units]
    included = [{header for source in unit for header in tree.closure(source)} for unit in units]
    return {header: sum(count for count, seen in zip(lines, included) if header in seen) / sum(lines)
            for header in tree.sources() if re.fullmatch(headers, header)}


def wrong_runtimes(tree):
    """Product code does not know which runtime it runs on; it does not include equipment of tests."""
    wrong = []
    for name in tree.sources():
        if is_equipment(name) or re.match(r"src/(simulator|front/simulation|services/\w+/simulation)/", name):
            continue
        is_command = re.match(r"src/(cli|front/command|services/\w+/(cli|mount))/", name)
        for include in tree.includes(name):
            runtime = re.match(r"engine/runtime/(sim|real)/", include)
            if runtime and not is_command and not name.startswith("src/" + runtime[0]):
                wrong.append(f"{name}: includes {include}: only commands, simulations and tests choose a runtime")
            if is_equipment("src/" + include):
                wrong.append(f"{name}: includes {include}, which is equipment of tests")
    return wrong


def protocol_in_the_log(tree):
    """The log does not depend on Kafka's protocol. Its descriptor starts the server, and its clients speak it."""
    wrong = []
    for name in tree.sources():
        if not re.match(r"src/services/log/(?!kafka/|cli/|simulation/|service/log_service\.cc)", name):
            continue
        allowed = {"services/log/kafka/test_broker.h"} if is_equipment(name) else set()
        wrong += [f"{name}: includes {include}: the log does not know Kafka's protocol" for include in tree.includes(name)
                  if include.startswith("services/log/kafka/") and include not in allowed]
    return wrong


def impure_codecs(tree):
    wrong = set()
    pure = [name for name in tree.sources() if not name.endswith("_test.cc") and
            (name.endswith("_fuzz.cc") or any(re.fullmatch(rf"src/{form}\.(h|cc)", name) for form in PURE))]
    for name in pure:
        for include, by in tree.closure(name).items():
            if include.startswith("src/engine/runtime/"):
                wrong.add(f"{name}: is pure and includes {include[4:]} (through {by})")
    return sorted(wrong)


def dead_headers(tree):
    """Headers that no other file includes."""
    used = {include for name in tree.sources() for include in tree.includes(name)
            if pathlib.Path(name).with_suffix("") != pathlib.Path("src/" + include).with_suffix("")}
    return [f"{name}: nothing includes it" for name in tree.sources()
            if name.endswith(".h") and name[4:] not in used]


def source_folders(tree):
    return sorted({str(pathlib.Path(name).parent) for name in tree.sources()})


def folders_without_readme(tree):
    """The directories that every service has are described once, and so are the simulator's for each service."""
    alike = re.compile(r"src/services/\w+/(service|simulation)|src/simulator/(?!stories)\w+")
    return [f"{folder}: no README.md" for folder in source_folders(tree)
            if f"{folder}/README.md" not in tree.files and not alike.fullmatch(folder)]


def wrong_map(tree, page="docs/internals/architecture.md"):
    """The map names folders in code spans: a row of a table begins with | `src/engine/base/` |. A README names the
    directories below its own."""
    if page not in tree.files:
        return [f"{page}: does not exist"]
    mapped = re.findall(r"^\|\s*`src/([^`]+)/`", tree.text(page), re.M)
    existing = {folder_of(name) for name in tree.sources()}
    wrong = [f"{page}: the map lacks src/{folder}/" for folder in sorted(existing - set(mapped))]
    wrong += [f"{page}: the map has src/{folder}/, which does not exist" for folder in sorted(set(mapped) - existing)]
    if (order := [folder for folder in mapped if folder in ORDER]) != sorted(order, key=ORDER.index):
        wrong.append(f"{page}: the map is not in the order of layers: {' '.join(order)}")
    for directory in map(pathlib.Path, source_folders(tree)):
        above = f"{directory.parent}/README.md"
        has_own_page = f"{directory}/README.md" in tree.files and str(directory)[4:] not in existing
        if has_own_page and (above not in tree.files or f"{directory.name}/" not in tree.text(above)):
            wrong.append(f"{above}: does not name {directory.name}/")
    return wrong


def anchors(text):
    found = set()
    for title in re.findall(r"^#+\s+(.*?)\s*#*\s*$", re.sub(r"```.*?```", "", text, flags=re.S), re.M):
        found.add(re.sub(r"\s", "-", re.sub(r"[^\w\s-]", "", title.lower())))
    return found


def broken_links(tree):
    wrong = []
    for name in tree.files:
        if not name.endswith(".md"):
            continue
        text = re.sub(r"```.*?```", "", tree.text(name), flags=re.S)
        text = re.sub(r"`[^`\n]*`", "", text)
        links = re.findall(r"\]\(\s*<?([^)\s>]+)>?[^)]*\)", text) + re.findall(r"^\[[^\]]+\]:\s*(\S+)", text, re.M)
        for link in links:
            if re.match(r"[a-z][a-z0-9+.-]*:", link):
                continue
            path, _, anchor = link.partition("#")
            target = (tree.root / name).parent / path if path else tree.root / name
            if path.startswith("/") or not target.exists():
                wrong.append(f"{name}: {link} leads nowhere")
            elif anchor and target.suffix == ".md" and anchor not in anchors(target.read_text()):
                wrong.append(f"{name}: {link}: no such heading")
    return wrong


def dead_citations(tree):
    """Documents that sources, scripts and tests name, by their path from the root or from the file's own folder."""
    wrong = []
    for name in tree.files:
        # The tests of these rules name documents that do not exist.
        if name.endswith((".md", ".png", ".xz")) or name.startswith("tests/house/"):
            continue
        for path, anchor in re.findall(r"(?<![\w/.{}-])((?:[\w.-]+/)*[\w-]+\.md\b|docs/[\w/.-]*\w)(?:#([\w-]+))?",
                                       tree.text(name)):
            target = next((base / path for base in (tree.root, (tree.root / name).parent) if (base / path).exists()), None)
            if target is None:
                wrong.append(f"{name}: cites {path}, which does not exist")
            elif anchor and anchor not in anchors(target.read_text()):
                wrong.append(f"{name}: cites {path}#{anchor}: no such heading")
    return wrong


def wrong_sizes(tree):
    wrong = []
    for name in tree.files:
        if not name.endswith((".h", ".cc", ".py", ".proto", ".cmake")):
            continue
        lines = tree.text(name).splitlines()
        if len(lines) > LINES_MAX:
            wrong.append(f"{name}: {len(lines)} lines, and {LINES_MAX} is the most")
        if name.endswith((".h", ".cc")):
            wrong += [f"{name}:{number}: {len(line)} columns" for number, line in enumerate(lines, 1)
                      if len(line) > WIDTH_MAX and "http" not in line]
    return wrong


def function_lengths(text):
    """Functions of formatted code as (name, lines): from the signature to the brace in its column."""
    lines = text.splitlines()
    found, statement, begun, name = [], "", 0, ""
    end = None
    for number, line in enumerate(lines):
        if end is not None:
            if line == end or line.startswith(end + ";") or line.startswith(end + " "):
                found.append((name, number - begun + 1))
                end, statement = None, ""
            continue
        code = line.split("//")[0].rstrip()
        if not code.strip() or code.lstrip().startswith("#"):
            statement = ""
            continue
        if not statement:
            begun = number
        statement += " " + code.strip()
        if code.endswith("{"):
            match = re.search(r"([~\w:]+|operator\S+?)\s*\(", statement)
            scope = re.match(r"\s*(inline |static |constexpr )*(namespace|class|struct|union|enum|extern)\b", statement)
            if match and (not scope or re.search(r"\)\s*(const|override|noexcept|final|->.*|\s)*\{$", statement)):
                name = match.group(1)
                end = re.match(r"\s*", lines[begun]).group() + "}"
            else:
                statement = ""
        elif code.endswith((";", "}", ":")) and not code.endswith("::"):
            statement = ""
    return found


def local_names(text):
    """Functions, types and constants of formatted code that are private to their source."""
    names, anonymous = set(), False
    # A source's inner namespaces of constants, such as the fields of a message, have names of their own.
    text = re.sub(r"^namespace (\w+) \{\n(?:(?:constexpr|  |///).*\n)+\}  // namespace \1$", "", text, flags=re.M)
    for line in text.splitlines():
        if line in ("namespace {", "}  // namespace"):
            anonymous = line == "namespace {"
        elif re.match(r"(?!template|static_assert|namespace|using namespace)\w" if anonymous else "static |constexpr ", line):
            if match := re.match(r"(?:struct|class|enum class|enum) (\w+)(?: |;)|[^=(]*?[ &*](\w+)\(", line):
                names.add(match[1] or match[2])
            elif not line.startswith("using "):
                names.update(re.findall(r"(?:^[^=({]*?|,) (\w+)(?:\[\w*\])?(?: =|\{)", line))
    return names


def colliding_names(tree, units):
    """In a unit, a call could silently take another source's overload."""
    wrong = []
    for unit in units:
        first = {}
        for source in unit:
            namespaces = tuple(re.findall(r"^namespace ([\w:]+) \{", tree.text(source), re.M)[:1])
            for name in sorted(local_names(tree.text(source))):
                other = first.setdefault((namespaces, name), source)
                if other != source:
                    wrong.append(f"{source}: {name} is also defined in {other}")
    return wrong


def long_functions(tree, exempt):
    """Functions over the limit against the frozen list {"file function": lines}, which may only shrink."""
    found = {}
    for name in tree.sources():
        if is_equipment(name):
            continue
        for function, lines in function_lengths(tree.text(name)):
            if lines > FUNCTION_LINES_MAX:
                found[f"{name} {function}"] = max(lines, found.get(f"{name} {function}", 0))
    wrong = [f"{key}: {lines} lines, and {exempt.get(key, FUNCTION_LINES_MAX)} is the most"
             for key, lines in sorted(found.items()) if lines > exempt.get(key, FUNCTION_LINES_MAX)]
    wrong += [f"{key}: {lines} lines are exempt and {found.get(key, 'at most 70')} needed: shorten the list"
              for key, lines in sorted(exempt.items()) if found.get(key, 0) < lines]
    return wrong


# The words that name a service, beside the path of its folder and the function that adds its commands.
SERVICE_WORDS = {
    "tables": r"tables::|cql", "log": r"kafka|topic|LogPage", "queues": r"amqp|describe_queues|QueuesPage",
    "keys": r"\bredis\b|zookeeper|describe_keys|KeysPage", "streams": r"describe_streams|StreamsPage",
    "databases": r"databases::|DatabasesPage",
    "files": r"hdfs|trash|describe_files|FilesPage", "jobs": r"describe_jobs|JobsPage",
    "swarms": r"describe_swarms|SwarmsPage", "content": r"describe_content|ipfs|ContentPage",
    "ledgers": r"(?<!acknow)ledger|ethereum|bitcoin|ChainsPage", "applications": r"applications::|erlang|ApplicationsPage",
}
# Services whose own protocols have another one's words: topics of Ethereum, ZMQ and AMQP. And those that read and write
# another one's data through front/service/neighbours.h.
SHARED_WORDS = {"log": {"ledgers", "queues", "jobs", "streams"}, "files": {"jobs"}, "tables": {"streams"}}


def count_service_names(tree):
    """{"service file": lines of product code that name the service}, for files that are not its own."""
    found = {}
    for name in tree.sources() + [name for name in tree.files if name.endswith(".ts")]:
        # Neighbours are what services offer one another. A story, and a run in a directory with a service's name,
        # speak the services' own protocols, so no descriptor could stand in for them.
        if is_equipment(name) or name == "src/front/service/neighbours.h" or re.match(r"src/simulator/\w+/", name):
            continue
        code = [line.split("// ")[0] for line in tree.text(name).splitlines()]
        for service, words in SERVICE_WORDS.items():
            if any(name.startswith(f"src/services/{own}/") for own in {service} | SHARED_WORDS.get(service, set())):
                continue
            names_it = re.compile(rf"{words}|services/{service}/|add_{service}_commands", re.I)
            if lines := len(list(filter(names_it.search, code))):
                found[f"{service} {name}"] = lines
    return found


def named_services(tree, allowed):
    """The places that name a service outside its folders, against the frozen list, which may only shrink."""
    found = count_service_names(tree)
    return [f"{key}: named in {found.get(key, 0)} lines, and {allowed.get(key, 0)} are listed: " +
            ("use the service's descriptor" if found.get(key, 0) > allowed.get(key, 0) else "shorten the list")
            for key in sorted(found | allowed) if found.get(key) != allowed.get(key)]


def handmade_nodes(tree):
    """Only cluster/member owns the parts of a member."""
    part = r"(?:Host|MetadataService|GroupKeeper|GroupClient|GroupVerifier)"
    owned = re.compile(rf"<(?:raft::)?{part}>|^ *(?:raft::)?{part} \w+[;({{]", re.M)
    return [f"{name}: makes a part of a member: use Member or TestMember" for name in tree.files
            if name.endswith((".h", ".cc")) and not name.startswith("src/engine/cluster/member.") and
            owned.search(tree.text(name))]


def changed_numbers(tree: Tree, pinned: str) -> list[str]:
    """`pinned` has the form of stored_numbers.txt."""
    wrong = []
    for name, enum, listed in re.findall(r"^(src/\S+) (\w+)\n((?:  .*\n)+)", pinned, re.M):
        text = re.sub(r"//.*", "", tree.text(name)) if name in tree.files else ""
        bodies = re.findall(rf"\benum (?:class )?{enum} : \w+ {{(.*?)}}", text, re.S)
        if not bodies:
            wrong.append(f"{name}: has no enum {enum}")
            continue
        # Several types of a file can have an enum of this name.
        found = max((set(re.sub(r"\s", "", body).split(",")) - {""} for body in bodies),
                    key=lambda items: len(items & set(listed.split())))
        wrong += [f"{name}: {enum} has lost {each}" for each in sorted(set(listed.split()) - found)]
        wrong += [f"{name}: {enum}::{each} needs its number, here and in stored_numbers.txt"
                  for each in sorted(found - set(listed.split()))]
    return wrong


# In pieces, so that this file passes its own test.
FORBIDDEN = {
    "an absolute path of one machine": re.compile(r"(?<![\w.~}$-])/(" + "work|root|" + r"home/\w+)/"),
    "unfinished work": re.compile(r"\b(" + "TO" + "DO|FIX" + "ME|XX" + r"X)\b"),
    "a conflict of a merge": re.compile(r"^(<{7} |>{7} )", re.M),
}


def forbidden_words(tree):
    wrong = []
    for name in tree.files:
        if name == "CONTRIBUTING.md" or name.endswith((".png", ".ico", ".woff2", ".xz", ".zst")):
            continue
        for number, line in enumerate(tree.text(name).splitlines(), 1):
            wrong += [f"{name}:{number}: {what}: {line.strip()[:80]}" for what, form in FORBIDDEN.items()
                      if form.search(line)]
    return wrong


SUBJECT = re.compile(r"[a-z0-9_./-]+(,? [a-z0-9_./-]+){0,3}: \S.*")


def wrong_subjects(subjects):
    return [f"commit subject without an area: {subject}" for subject in subjects if not SUBJECT.fullmatch(subject)]
