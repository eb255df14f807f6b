"""The rules of the house. Each function takes a tree (or what a tool said of it) and returns the violations as lines
of text, so that test_rules_can_fail.py can plant violations in trees of its own."""

import pathlib
import re
import subprocess

# Each folder includes only those before it.
ORDER = ["base", "ports", "runtime", "storage", "raft", "cluster", "overlay", "gateway",
         "datastore", "messaging", "queue", "keys", "stream", "filesystem", "computing", "swarm", "content", "application",
         "ledger", "node", "cli"]
SERVICES = {"datastore", "messaging", "queue", "keys", "stream", "filesystem", "computing", "swarm", "content", "application",
            "ledger"}

# Step machines and codecs: neither they nor anything they include may include a header of the runtime. Beside these,
# whatever a fuzzer includes is a codec.
PURE = [
    r"raft/(?!host|simulated_group|group_log|kept_log|stored_ma|frozen_map)[a-z_0-9]+\.(h|cc)",
    r"cluster/(failure_detector|ring|rpc_frame|cluster_state|group_balance)\.(h|cc)",
    r"datastore/cql/(ast|lexer|notation|metadata|protocol|frame|message|request|response\w*|rows|wire_type|parser\w*)"
    r"\.(h|cc)",
    r"messaging/(producers|topic_settings)\.(h|cc)",
    r"messaging/(records/\w+|compaction/(prefix|key_table))\.(h|cc)",
    r"messaging/groups/(?!coordinator)\w+\.(h|cc)",
    r"messaging/transactions/(transaction|aborted_index)\.(h|cc)",
    r"messaging/kafka/fetch_sessions\.(h|cc)",
    r"queue/((message|routing|store)/\w+|amqp/(wire|refusal)|admin/json|errors)\.(h|cc)",
    r"queue/(amqp1/(value|sections)|stomp/(frame|headers)|aws/(wire|envelope|filter_policy|queue_attributes))\.(h|cc)",
    r"keys/((resp|script|store|commands)/\w+|redis/hot_keys)\.(h|cc)",
    r"keys/zookeeper/(jute|wire|path|acl|records|change_log|draft|writes|reads|tree|watches|expiry)\.(h|cc)",
    r"stream/((types|functions|records|dataflow|sql)/\w+|catalog/(schema|options|changes))\.(h|cc)",
    r"stream/postgres/(messages|parameters)\.(h|cc)",
    r"datastore/(type|value|ordered|literal\w*|number|duration|calendar|varint|row|mutation|schema)\.(h|cc)",
    r"filesystem/(names(_records|_quota|_removed)?|piece_places)\.(h|cc)",
    r"computing/records/\w+\.(h|cc)",
    r"ledger/(evm/|bitcoin/(?!node|service|publisher)|"
    r"ethereum/(?!replicated_chain|served_chain|server|source_chain|subscriptions|test_ledger))?"
    r"(?!ledger_service|workload|peer_connections|peer_node|test_peer_network)[a-z_0-9]+\.(h|cc)",
    r"application/(registry(_format)?|release|process/mailbox|erlang/(term|term_json|external|signal|handshake))\.(h|cc)",
    r"application/(erlang/big_integer|lua/heap|objects/table)\.(h|cc)",
    r"ledger/ethereum/mining/(?!node)[a-z_0-9]+\.(h|cc)",
    r"overlay/[a-z_0-9]+\.(h|cc)",
    r"content/(identity/\w+|store/(layout|block_index|state))\.(h|cc)",
    r"swarm/(catalog_format|wire/[a-z_0-9]+|peer/(policy|peer_table|tokens|metadata_fetch))\.(h|cc)",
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
    return name.split("/")[1]


GENERATED_HEADERS = {"keys/lua51_names.h"}


def wrong_includes(tree):
    """Upward includes, services that know one another, folders without a place in the order, unknown headers."""
    wrong = []
    for name in tree.sources():
        here = folder_of(name)
        if here not in ORDER:
            wrong.append(f"{name}: src/{here} has no place in the order of folders")
            continue
        for include in tree.includes(name):
            there = include.split("/")[0]
            if include.endswith(".pb.h"):
                if f"src/{include[:-5]}.proto" not in tree.files:
                    wrong.append(f"{name}: includes {include}, which no .proto file makes")
            elif f"src/{include}" not in tree.files and include not in GENERATED_HEADERS:
                wrong.append(f"{name}: includes {include}, which does not exist")
            if there not in ORDER:
                continue
            if ORDER.index(there) > ORDER.index(here):
                wrong.append(f"{name}: includes {include}, and {there} is above {here}")
            elif there != here and {there, here} <= SERVICES:
                wrong.append(f"{name}: includes {include}: services do not know one another")
    return wrong


def wrong_runtimes(tree):
    """Product code does not know which runtime it runs on; it does not include equipment of tests."""
    wrong = []
    for name in tree.sources():
        here = folder_of(name)
        for include in tree.includes(name):
            simulated, real = include.startswith("runtime/sim/"), include.startswith("runtime/real/")
            if name.startswith("src/runtime/"):
                if is_equipment(name):
                    continue
                own = name.split("/")[2]
                if (simulated and own != "sim") or (real and own != "real"):
                    wrong.append(f"{name}: includes {include}")
            elif is_equipment(name) or name.startswith("src/node/simulation") or pathlib.Path(name).stem == "workload":
                continue
            elif (simulated or real) and here != "cli":
                wrong.append(f"{name}: includes {include}: only cli, node/simulation, workloads and tests choose a runtime")
            if is_equipment("src/" + include):
                wrong.append(f"{name}: includes {include}, which is equipment of tests")
    return wrong


def protocol_in_the_log(tree):
    """The log does not depend on Kafka's protocol. Its descriptor starts the server, and tests may use a broker."""
    wrong = []
    for name in tree.sources():
        if not name.startswith("src/messaging/") or name.startswith(("src/messaging/kafka/", "src/messaging/log_service.cc")):
            continue
        allowed = {"messaging/kafka/test_broker.h"} if is_equipment(name) else set()
        wrong += [f"{name}: includes {include}: the log does not know Kafka's protocol" for include in tree.includes(name)
                  if include.startswith("messaging/kafka/") and include not in allowed]
    return wrong


def impure_codecs(tree):
    wrong = set()
    pure = [name for name in tree.sources() if not name.endswith("_test.cc") and
            (name.endswith("_fuzz.cc") or any(re.fullmatch("src/" + form, name) for form in PURE))]
    for name in pure:
        for include, by in tree.closure(name).items():
            if include.startswith("src/runtime/"):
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
    return [f"{folder}: no README.md" for folder in source_folders(tree) if f"{folder}/README.md" not in tree.files]


def wrong_map(tree, page="docs/ARCHITECTURE.md"):
    """The map names folders in code spans: a row of a table begins with | `src/base/` |."""
    if page not in tree.files:
        return [f"{page}: does not exist"]
    mapped = {folder.rstrip("/") for folder in re.findall(r"^\|\s*`(src/[^`]+)`", tree.text(page), re.M)}
    existing = {str(parent) for name in tree.files if name.startswith("src/")
                for parent in pathlib.Path(name).parents if len(parent.parts) >= 2}
    wrong = [f"{page}: the map lacks {folder}/" for folder in sorted(existing - mapped)]
    wrong += [f"{page}: the map has {folder}/, which does not exist" for folder in sorted(mapped - existing)]
    order = [folder[4:] for folder in re.findall(r"^\|\s*`(src/[a-z]+)/?`", tree.text(page), re.M)]
    if order != [folder for folder in ORDER if folder in order]:
        wrong.append(f"{page}: the map is not in the order of layers: {' '.join(order)}")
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
    for line in text.splitlines():
        if line in ("namespace {", "}  // namespace"):
            anonymous = line == "namespace {"
        elif re.match(r"(?!template|static_assert|namespace|using namespace)\w" if anonymous else "static |constexpr ", line):
            if match := re.match(r"(?:struct|class|enum class|enum) (\w+)(?: |;)|[^=(]*?[ &*](\w+)\(", line):
                names.add(match[1] or match[2])
            elif not line.startswith("using "):
                names.update(re.findall(r"(?:^[^=({]*?|,) (\w+)(?:\[\w*\])?(?: =|\{)", line))
    return names


def colliding_names(tree):
    """The sources of a directory are compiled as one, where a call could silently take another source's overload."""
    first, wrong = {}, []
    for source in tree.sources():
        if source.endswith(".cc") and not source.endswith(("_test.cc", "_fuzz.cc")):
            namespaces = tuple(re.findall(r"^namespace ([\w:]+) \{", tree.text(source), re.M)[:1])
            for name in sorted(local_names(tree.text(source))):
                other = first.setdefault((pathlib.Path(source).parent, namespaces, name), source)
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


# service: (its own files, the words that name it)
SERVICE_NAMES = {
    "tables": (r"src/(datastore|cli/tables)/|console/src/(tables|levels)\.", r"datastore|cql|tables_commands|cli/tables"),
    "log": (r"src/(messaging|cli/log)/|console/src/(log|log_topic)\.",
            r"messaging|kafka|topic|log_commands|cli/log/|LogPage"),
    "queues": (r"src/(queue|cli/queue)/|console/src/queues\.", r"queue/|amqp|describe_queues|queue_commands|QueuesPage"),
    "keys": (r"src/(keys|cli/keys)/|console/src/keys\w*\.",
             r"keys/\w+\.h|\bredis\b|zookeeper|describe_keys|keys_commands|KeysPage"),
    "streams": (r"src/(stream|cli/sql)/|console/src/streams?\w*\.",
                r"\bstream/|describe_streams|sql_commands|cli/sql/|StreamsPage"),
    "files": (r"src/(filesystem|cli/fs|cli/mount)/|console/src/files\.",
              r"filesystem/|hdfs|trash|describe_files|files_commands|cli/fs/|FilesPage"),
    "jobs": (r"src/(computing|cli/job)/|console/src/jobs\.", r"computing|job_commands|cli/job/|JobsPage"),
    "swarms": (r"src/(swarm|cli/torrent)/|console/src/swarms\.",
               r"swarm/|describe_swarms|torrent_commands|cli/torrent/|SwarmsPage"),
    "content": (r"src/(content|cli/ipfs)/|console/src/content\.", r'"content/|describe_content|ipfs|ContentPage'),
    "ledgers": (r"src/(ledger|cli/ledger)/|console/src/(bitcoin|ethereum|chain\w+)\.", r"ledger|ethereum|bitcoin|ChainsPage"),
    "applications": (r"src/(application|cli/app)/|console/src/applications\.",
                     r"application/\w+\.h|application::|erlang|app_commands|cli/app/|ApplicationsPage"),
}


def count_service_names(tree):
    """{"service file": lines of product code that name the service}, for files that are not its own."""
    found = {}
    for name in tree.sources() + [name for name in tree.files if name.endswith(".ts")]:
        exempt = is_equipment(name) or name == "src/gateway/neighbours.h"  # what services offer one another
        # A story shows an idea by one service's own protocol, so no descriptor could stand in for that service.
        exempt = exempt or name.startswith("src/node/simulation/stories/")
        code = [] if exempt else [line.split("// ")[0] for line in tree.text(name).splitlines()]
        for service, (own, words) in SERVICE_NAMES.items():
            # Ethereum's events, ZMQ and AMQP have topics of their own.
            has_topics = any(re.match(SERVICE_NAMES[other][0], name) for other in ("ledgers", "queues"))
            if re.match(own, name) or (service == "log" and has_topics):
                continue
            # Jobs read and write topics and hdfs:// paths, through gateway/neighbours.h.
            if service in ("log", "files") and re.match(SERVICE_NAMES["jobs"][0], name):
                continue
            # So do SQL's views with topics and CQL tables.
            if service in ("log", "tables") and re.match(SERVICE_NAMES["streams"][0], name):
                continue
            # Kubo's RPC has the commands swarm/….
            if service == "swarms" and re.match(SERVICE_NAMES["content"][0], name):
                continue
            if lines := len(list(filter(re.compile(words, re.I).search, code))):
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
            if name.endswith((".h", ".cc")) and not name.startswith("src/cluster/member.") and owned.search(tree.text(name))]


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
