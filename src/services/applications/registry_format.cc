#include "services/applications/registry_format.h"

#include "engine/base/assert.h"
#include "services/applications/erlang/external.h"

namespace asterism::applications {

namespace {

/// Commands, queries and stored records are this byte, then a term in Erlang's external format.
constexpr char registry_format = 1;

Bytes with_format(const Term& term) {
  Bytes bytes(1, registry_format);
  encode_term(term, bytes);
  return bytes;
}

Result<Term> without_format(BytesView bytes) {
  if (!bytes.starts_with(registry_format))
    return fail(ErrorCode::unsupported, "applications are stored in the format of a newer version");
  return decode_term(bytes.substr(1));
}

Term unsigned_term(uint64_t number) { return Term::integer(static_cast<int64_t>(number)); }
uint64_t unsigned_in(const Term& term) { return static_cast<uint64_t>(term.number()); }
NodeId node_in(const Term& term) { return {static_cast<uint32_t>(term.number())}; }

Term optional_number_term(std::optional<uint64_t> number) { return number ? unsigned_term(*number) : Term(); }

std::optional<uint64_t> optional_number_in(const Term& term) {
  if (!term.is(Term::Kind::integer)) return std::nullopt;
  return unsigned_in(term);
}

Term optional_bytes_term(const std::optional<Bytes>& bytes) { return bytes ? Term::binary(*bytes) : Term::nil(); }

std::optional<Bytes> optional_bytes_in(const Term& term) {
  if (!term.is(Term::Kind::binary)) return std::nullopt;
  return Bytes(term.text());
}

Term changes_term(const std::vector<command::Write::Change>& changes) {
  std::vector<Term> items;
  for (const auto& [key, value] : changes)
    items.push_back(Term::tuple({Term::binary(key), optional_bytes_term(value)}));
  return Term::list(std::move(items));
}

std::vector<command::Write::Change> changes_in(const Term& term) {
  std::vector<command::Write::Change> changes;
  for (const Term& item : term.items())
    changes.push_back({.key = Bytes(item[0].text()), .value = optional_bytes_in(item[1])});
  return changes;
}

/// The tuple that carries every command and query. The kind decides what the other fields mean.
struct Envelope {
  /// The numbers are stored.
  enum class Kind : uint8_t {
    deploy = 0,
    roll_back = 1,
    start = 2,
    stop = 3,
    remove = 4,
    move = 5,
    assign = 6,
    renew = 7,
    claim = 8,
    ready = 9,
    release = 10,
    write = 11,
    trouble = 12,
    forget = 13,

    list = 64,
    record = 65,
    code = 66,
    read = 67,
    keys = 68,
    entries = 69,
  };

  Kind kind = Kind::list;
  std::string name{};
  NodeId node{};
  uint64_t number = 0;
  std::string text{};
  Term value{};

  Bytes encode() const {
    return with_format(Term::tuple({unsigned_term(static_cast<uint8_t>(kind)), Term::binary(name),
                                    unsigned_term(node.value), unsigned_term(number), Term::binary(text), value}));
  }

  static Result<Envelope> decode(BytesView bytes) {
    TRY(const Term term, without_format(bytes));
    return Envelope{.kind = static_cast<Kind>(term[0].number()),
                    .name = Bytes(term[1].text()),
                    .node = node_in(term[2]),
                    .number = unsigned_in(term[3]),
                    .text = Bytes(term[4].text()),
                    .value = term[5]};
  }
};

/// Visits a Command or a Query.
struct ToEnvelope {
  using enum Envelope::Kind;

  Envelope operator()(const command::Deploy& in) const {
    return {.kind = deploy,
            .name = in.name,
            .node = in.node,
            .number = in.objects_id,
            .text = in.user,
            .value = in.release.map};
  }
  Envelope operator()(const command::RollBack& in) const {
    return {.kind = roll_back, .name = in.name, .text = in.user};
  }
  Envelope operator()(const command::Start& in) const { return {.kind = start, .name = in.name, .text = in.user}; }
  Envelope operator()(const command::Stop& in) const { return {.kind = stop, .name = in.name, .text = in.user}; }
  Envelope operator()(const command::Remove& in) const { return {.kind = remove, .name = in.name, .text = in.user}; }
  Envelope operator()(const command::Move& in) const {
    return {.kind = move, .name = in.name, .node = in.target, .number = in.keeps_home, .text = in.user};
  }
  Envelope operator()(const command::Assign& in) const {
    const Term renewals = optional_number_term(in.renewals);
    return {.kind = assign, .name = in.name, .node = in.node, .number = in.epoch, .value = renewals};
  }
  Envelope operator()(const command::Renew& in) const { return {.kind = renew, .node = in.node}; }
  Envelope operator()(const command::Claim& in) const { return {.kind = claim, .name = in.name, .node = in.node}; }
  Envelope operator()(const command::Ready& in) const {
    return {.kind = ready, .name = in.name, .number = in.epoch, .value = unsigned_term(in.version)};
  }
  Envelope operator()(const command::Release& in) const {
    const Term version = optional_number_term(in.failed_version);
    return {.kind = release, .name = in.name, .number = in.epoch, .text = in.failure, .value = version};
  }
  Envelope operator()(const command::Write& in) const {
    return {.kind = write, .name = in.name, .number = in.epoch, .value = changes_term(in.changes)};
  }
  Envelope operator()(const command::Trouble& in) const {
    const Term details = Term::tuple({unsigned_term(in.version), Term::boolean(in.has_ended)});
    return {.kind = trouble, .name = in.name, .number = in.epoch, .text = in.error, .value = details};
  }
  Envelope operator()(const command::Forget& in) const { return {.kind = forget, .number = in.objects_id}; }
  Envelope operator()(const command::Unknown&) const { assertion_failed("a known command", __FILE__, __LINE__); }

  Envelope operator()(const query::List&) const { return {.kind = list}; }
  Envelope operator()(const query::Find& in) const { return {.kind = record, .name = in.name}; }
  Envelope operator()(const query::Code& in) const { return {.kind = code, .name = in.name, .number = in.version}; }
  Envelope operator()(const query::Read& in) const {
    return {.kind = read, .name = in.name, .number = in.epoch, .text = in.key};
  }
  Envelope operator()(const query::Keys& in) const {
    return {.kind = keys, .name = in.name, .number = in.epoch, .text = in.prefix, .value = in.after};
  }
  Envelope operator()(const query::Entries& in) const {
    return {.kind = entries, .name = in.name, .text = in.prefix, .value = in.after};
  }
  Envelope operator()(const query::Unknown&) const { assertion_failed("a known query", __FILE__, __LINE__); }
};

}  // namespace

Bytes encode_command(const Command& command) { return std::visit(ToEnvelope(), command).encode(); }
Bytes encode_query(const Query& query) { return std::visit(ToEnvelope(), query).encode(); }

std::string name_in(const Command& command) {
  const auto name_of = [](const auto& each) -> std::string {
    if constexpr (requires { each.name; }) return each.name;
    return "";
  };
  return std::visit(name_of, command);
}

Result<Command> decode_command(BytesView bytes) {
  using enum Envelope::Kind;
  TRY(const Envelope in, Envelope::decode(bytes));
  switch (in.kind) {
    case deploy:
      return command::Deploy{
          .name = in.name, .user = in.text, .release = {in.value}, .node = in.node, .objects_id = in.number};
    case roll_back:
      return command::RollBack{.name = in.name, .user = in.text};
    case start:
      return command::Start{.name = in.name, .user = in.text};
    case stop:
      return command::Stop{.name = in.name, .user = in.text};
    case remove:
      return command::Remove{.name = in.name, .user = in.text};
    case move:
      return command::Move{.name = in.name, .user = in.text, .target = in.node, .keeps_home = in.number != 0};
    case assign:
      return command::Assign{
          .name = in.name, .node = in.node, .epoch = in.number, .renewals = optional_number_in(in.value)};
    case renew:
      return command::Renew{.node = in.node};
    case claim:
      return command::Claim{.name = in.name, .node = in.node};
    case ready:
      return command::Ready{.name = in.name, .epoch = in.number, .version = unsigned_in(in.value)};
    case release:
      return command::Release{
          .name = in.name, .epoch = in.number, .failure = in.text, .failed_version = optional_number_in(in.value)};
    case write:
      return command::Write{.name = in.name, .epoch = in.number, .changes = changes_in(in.value)};
    case forget:
      return command::Forget{.objects_id = in.number};
    case trouble:
      return command::Trouble{.name = in.name,
                              .epoch = in.number,
                              .version = unsigned_in(in.value[0]),
                              .error = in.text,
                              .has_ended = in.value[1].is_atom("true")};
    default:
      return command::Unknown{.name = in.name};
  }
}

Result<Query> decode_query(BytesView bytes) {
  using enum Envelope::Kind;
  TRY(const Envelope in, Envelope::decode(bytes));
  switch (in.kind) {
    case list:
      return query::List{};
    case record:
      return query::Find{.name = in.name};
    case code:
      return query::Code{.name = in.name, .version = in.number};
    case read:
      return query::Read{.name = in.name, .epoch = in.number, .key = in.text};
    case keys:
      return query::Keys{.name = in.name, .epoch = in.number, .prefix = in.text, .after = in.value};
    case entries:
      return query::Entries{.name = in.name, .prefix = in.text, .after = in.value};
    default:
      return query::Unknown{.name = in.name, .epoch = in.number};
  }
}

Term Record::to_term() const {
  std::vector<Term> kept;
  for (const uint64_t each : versions) kept.push_back(unsigned_term(each));
  std::vector<Term> fields({Term::binary(name), Term::binary(user), unsigned_term(static_cast<uint8_t>(wish)),
                            Term::binary(error), Term::list(std::move(kept)), unsigned_term(newest),
                            unsigned_term(holder.value), unsigned_term(target.value), unsigned_term(home.value),
                            unsigned_term(epoch), unsigned_term(ready), unsigned_term(state_bytes),
                            unsigned_term(state_keys), Term::integer(port)});
  // Other records keep the bytes that earlier releases store.
  if (objects_id != 0) fields.push_back(unsigned_term(objects_id));
  return Term::tuple(std::move(fields));
}

Record Record::from(const Term& term) {
  Record record;
  record.name = term[0].text();
  record.user = term[1].text();
  record.wish = static_cast<Wish>(term[2].number());
  record.error = term[3].text();
  for (const Term& each : term[4].items()) record.versions.push_back(unsigned_in(each));
  record.newest = unsigned_in(term[5]);
  record.holder = node_in(term[6]);
  record.target = node_in(term[7]);
  record.home = node_in(term[8]);
  record.epoch = unsigned_in(term[9]);
  record.ready = unsigned_in(term[10]);
  record.state_bytes = unsigned_in(term[11]);
  record.state_keys = unsigned_in(term[12]);
  record.port = term[13].number();
  record.objects_id = unsigned_in(term[14]);
  return record;
}

Bytes Record::encode() const { return with_format(to_term()); }

Result<Record> Record::decode(BytesView stored) {
  TRY(const Term term, without_format(stored));
  return from(term);
}

int64_t StoredRelease::port() const {
  const Term* found = map.find("port");
  return found != nullptr ? found->number() : 0;
}

bool StoredRelease::moves_back() const {
  const Term* found = map.find("move_back");
  return found != nullptr && found->is_atom("true");
}

Bytes StoredRelease::encode() const { return with_format(map); }

Result<StoredRelease> StoredRelease::decode(BytesView stored) {
  TRY(const Term term, without_format(stored));
  return StoredRelease{.map = term};
}

Bytes RenewalCount::encode() const { return with_format(unsigned_term(count)); }

Result<RenewalCount> RenewalCount::decode(BytesView stored) {
  TRY(const Term term, without_format(stored));
  return RenewalCount{.count = unsigned_in(term)};
}

namespace registry_key {

Bytes record(const std::string& name) { return "a" + name; }
Range records() { return {"a", "b"}; }
Bytes renewals(NodeId node) { return "n" + std::to_string(node.value); }
Bytes release(const std::string& name, uint64_t version) { return releases(name).from + std::to_string(version); }
Range releases(const std::string& name) { return {"r" + name + '\0', "r" + name + '\1'}; }
Bytes state(const std::string& name, BytesView key) { return states(name).from + Bytes(key); }
Range states(const std::string& name) { return {"s" + name + '\0', "s" + name + '\1'}; }
Bytes dropped(uint64_t objects_id) { return dropped_objects().from + std::to_string(objects_id); }
Range dropped_objects() { return {"x", "y"}; }

}  // namespace registry_key

Term Renewal::to_term() const {
  std::vector<Term> items;
  for (const Lease& lease : leases)
    items.push_back(Term::tuple({Term::binary(lease.name), unsigned_term(lease.epoch), unsigned_term(lease.version),
                                 Term::boolean(lease.must_leave)}));
  return Term::tuple({unsigned_term(index), Term::list(std::move(items))});
}

Renewal Renewal::from(const Term& term) {
  Renewal renewal{.index = unsigned_in(term[0])};
  for (const Term& item : term[1].items())
    renewal.leases.push_back({.name = Bytes(item[0].text()),
                              .epoch = unsigned_in(item[1]),
                              .version = unsigned_in(item[2]),
                              .must_leave = item[3].is_atom("true")});
  return renewal;
}

Term RecordList::to_term() const {
  std::vector<Term> items;
  for (const Record& record : records) items.push_back(record.to_term());
  return Term::list(std::move(items));
}

RecordList RecordList::from(const Term& term) {
  RecordList list;
  for (const Term& item : term.items()) list.records.push_back(Record::from(item));
  return list;
}

Term StateValue::to_term() const { return optional_bytes_term(encoded); }
StateValue StateValue::from(const Term& term) { return {.encoded = optional_bytes_in(term)}; }

Term StateKeys::to_term() const {
  std::vector<Term> items;
  for (const Bytes& key : keys) items.push_back(Term::binary(key));
  return Term::list(std::move(items));
}

StateKeys StateKeys::from(const Term& term) {
  StateKeys listed;
  for (const Term& item : term.items()) listed.keys.emplace_back(item.text());
  return listed;
}

Term StateEntries::to_term() const {
  std::vector<Term> items;
  for (const auto& [key, value] : entries) items.push_back(Term::tuple({Term::binary(key), Term::binary(value)}));
  return Term::list(std::move(items));
}

StateEntries StateEntries::from(const Term& term) {
  StateEntries listed;
  for (const Term& item : term.items()) listed.entries.emplace_back(item[0].text(), item[1].text());
  return listed;
}

Term Inspection::to_term() const { return Term::tuple({Term::list(lines), instance}); }

Inspection Inspection::from(const Term& term) {
  const auto items = term[0].items();
  return {.lines = {items.begin(), items.end()}, .instance = term[1]};
}

}  // namespace asterism::applications
