#include "application/registry.h"

#include "application/defects.h"
#include "application/erlang/external.h"

namespace asterism::application {

namespace {

// Keys: 'a' name: a Record. 'n' node: its renewals. 'r' name 0 version: a release. 's' name 0 key: a value of the
// state. Commands, and all values but the state's, are the byte `registry_format` and a term in Erlang's external
// format.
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
NodeId node_in(const Term& term) { return {static_cast<uint32_t>(term.number())}; }

Bytes key_below(char kind, const std::string& name, BytesView rest) { return kind + name + '\0' + Bytes(rest); }
Bytes end_below(char kind, const std::string& name) { return kind + name + '\1'; }
Bytes release_key(const std::string& name, uint64_t version) { return key_below('r', name, std::to_string(version)); }
Bytes renewals_key(NodeId node) { return "n" + std::to_string(node.value); }

Status check_epoch(const Record& record, uint64_t epoch) {
  if (record.holder && record.epoch == epoch) return {};
  return fail(ErrorCode::wrong_epoch, "the lease of this instance of {} has ended", record.name);
}

}  // namespace

Term Record::to_term() const {
  std::vector<Term> kept;
  for (const uint64_t each : versions) kept.push_back(unsigned_term(each));
  return Term::tuple({Term::binary(name), Term::binary(user), unsigned_term(static_cast<uint8_t>(wish)),
                      Term::binary(error), Term::list(std::move(kept)), unsigned_term(newest),
                      unsigned_term(holder.value), unsigned_term(target.value), unsigned_term(home.value),
                      unsigned_term(epoch), unsigned_term(ready), unsigned_term(state_bytes), unsigned_term(state_keys),
                      Term::integer(port)});
}

Record Record::from(const Term& term) {
  Record record{Bytes(term[0].text()), Bytes(term[1].text()), static_cast<Wish>(term[2].number()),
                Bytes(term[3].text())};
  for (const Term& each : term[4].items()) record.versions.push_back(each.number());
  record.newest = term[5].number();
  record.holder = node_in(term[6]);
  record.target = node_in(term[7]);
  record.home = node_in(term[8]);
  record.epoch = term[9].number();
  record.ready = term[10].number();
  record.state_bytes = term[11].number();
  record.state_keys = term[12].number();
  record.port = term[13].number();
  return record;
}

Bytes Request::encode() const {
  return with_format(Term::tuple({unsigned_term(static_cast<uint8_t>(kind)), Term::binary(name),
                                  unsigned_term(node.value), unsigned_term(number), Term::binary(text), value}));
}

Result<Request> Request::decode(BytesView bytes) {
  TRY(const Term term, without_format(bytes));
  return Request{static_cast<Kind>(term[0].number()),     Bytes(term[1].text()), node_in(term[2]),
                 static_cast<uint64_t>(term[3].number()), Bytes(term[4].text()), term[5]};
}

Result<std::optional<Term>> Registry::get(BytesView key) const {
  TRY(const auto stored, map_.get(key));
  if (!stored) return std::nullopt;
  return without_format(*stored);
}

Result<Record> Registry::find(const std::string& name) const {
  TRY(const auto stored, get("a" + name));
  if (!stored) return fail(ErrorCode::not_found, "there is no application {}", name);
  return Record::from(*stored);
}

Result<std::vector<Record>> Registry::records() const {
  Result<std::vector<Record>> all;
  TRY_STATUS(map_.scan("a", "b", [&](BytesView, BytesView value) {
    const auto term = without_format(value);
    term ? all->push_back(Record::from(*term)) : void(all = fail(term.error()));
    return term.has_value();
  }));
  return all;
}

Result<uint64_t> Registry::renewals(NodeId node) const {
  TRY(const auto stored, get(renewals_key(node)));
  return stored ? stored->number() : 0;
}

Status Registry::count_renewal(NodeId node, Changes& changes) const {
  TRY(const uint64_t before, renewals(node));
  changes.push_back({renewals_key(node), with_format(unsigned_term(before + 1))});
  return {};
}

Result<Term> Registry::renew(uint64_t index, NodeId node) {
  TRY(const auto all, records());
  std::vector<Term> held;
  for (const Record& record : all)
    if (record.holder == node)
      held.push_back(Term::tuple({Term::binary(record.name), unsigned_term(record.epoch),
                                  unsigned_term(record.version()), Term::boolean(record.must_leave())}));
  Changes changes;
  TRY_STATUS(count_renewal(node, changes));
  TRY_STATUS(map_.apply(changes));
  return Term::tuple({unsigned_term(index), Term::list(std::move(held))});
}

Status Registry::take_port(const Term& release, Record& record) const {
  const Term* port = release.find("port");
  record.port = port != nullptr ? port->number() : 0;
  TRY(const auto all, records());
  for (const Record& other : all)
    if (record.port != 0 && other.port == record.port && other.name != record.name)
      return fail(ErrorCode::invalid_argument, "the application {} has the port {}", other.name, record.port);
  return {};
}

Status Registry::deploy(const Request& command, Record& record, Changes& changes) const {
  if (record.versions.empty()) {
    TRY(const auto all, records());
    if (all.size() >= applications_max)
      return fail(ErrorCode::too_large, "the cluster has {} applications: remove one", applications_max);
  }
  record.versions.push_back(++record.newest);
  changes.push_back({release_key(record.name, record.newest), with_format(command.value)});
  if (record.versions.size() > versions_max) {
    changes.push_back({release_key(record.name, record.versions.front()), std::nullopt});
    record.versions.erase(record.versions.begin());
  }
  const Term* move_back = command.value.find("move_back");
  record.home = move_back != nullptr && move_back->is_atom("true") ? command.node : NodeId();
  if (command.node) record.target = command.node;
  return take_port(command.value, record);
}

Status Registry::change_wish(const Request& command, Record& record, Changes& changes) const {
  using Kind = Request::Kind;
  if (command.kind == Kind::move) {
    record.target = command.node;
    // Otherwise it would move back at once. The registry's own moves home say so with their number.
    if (record.home && command.number == 0) record.home = command.node;
    return {};
  }
  if (command.kind == Kind::deploy) TRY_STATUS(deploy(command, record, changes));
  if (command.kind == Kind::roll_back) {
    if (record.versions.size() < 2)
      return fail(ErrorCode::invalid_argument, "{} has no earlier version to go back to", record.name);
    changes.push_back({release_key(record.name, record.version()), std::nullopt});
    record.versions.pop_back();
    TRY(const auto earlier, get(release_key(record.name, record.version())));
    TRY_STATUS(take_port(earlier.value_or(Term()), record));
  }
  if (command.kind == Kind::deploy || command.kind == Kind::roll_back) record.user = command.text;
  record.wish = command.kind == Kind::stop ? Record::Wish::stop : Record::Wish::run;
  record.error.clear();
  return {};
}

Status Registry::change_holder(uint64_t index, const Request& command, Record& record, Changes& changes) const {
  using Kind = Request::Kind;
  if (command.kind == Kind::assign) {
    TRY(const uint64_t count, renewals(record.holder));
    if (record.epoch != command.number || (record.holder && unsigned_term(count) != command.value))
      return fail(ErrorCode::wrong_epoch, "the lease of {} was renewed", record.name);
    record.holder = record.wish == Record::Wish::run ? command.node : NodeId();
    if (record.holder) record.target = {};
  } else if (command.kind == Kind::claim) {
    if (record.holder != command.node || record.must_leave())
      return fail(ErrorCode::wrong_epoch, "{} is not to run on this node", record.name);
    record.target = {};
  } else {
    TRY_STATUS(check_epoch(record, command.number));
    record.holder = {};
    // The failure of an earlier version does not stop a later one.
    if (!command.text.empty() && record.wish == Record::Wish::run && unsigned_term(record.version()) == command.value) {
      record.wish = Record::Wish::failed;
      record.error = command.text;
    }
  }
  record.epoch = index;
  record.ready = 0;
  return record.holder ? count_renewal(record.holder, changes) : Status();
}

Status Registry::write(const Request& command, Record& record, Changes& changes) const {
  TRY_STATUS(check_epoch(record, command.number));
  for (const Term& change : command.value.items()) {
    const BytesView key = change[0].text();
    changes.push_back({key_below('s', record.name, key), std::nullopt});
    TRY(const auto before, map_.get(changes.back().key));
    if (before) {
      record.state_bytes -= std::min(record.state_bytes, key.size() + before->size());
      record.state_keys -= std::min<uint64_t>(record.state_keys, 1);
    }
    if (!change[1].is(Term::Kind::binary)) continue;
    changes.back().value = change[1].text();
    record.state_bytes += key.size() + change[1].text().size();
    ++record.state_keys;
  }
  if (record.state_bytes <= state_bytes_max && record.state_keys <= state_keys_max) return {};
  return fail(ErrorCode::too_large, "an application's state has at most {} keys and {} MiB", state_keys_max,
              state_bytes_max >> 20);
}

Result<Term> Registry::remove(const Record& record) {
  if (record.wish == Record::Wish::run || record.holder)
    return fail(ErrorCode::invalid_argument, "{0} runs: stop it first, with asterism app stop {0}", record.name);
  Changes changes{{"a" + record.name, std::nullopt}};
  for (const char kind : BytesView(defects_.has(defect::keep_removed_state) ? "r" : "rs"))
    TRY_STATUS(map_.scan(key_below(kind, record.name, ""), end_below(kind, record.name), [&](BytesView key, BytesView) {
      changes.push_back({Bytes(key), std::nullopt});
      return true;
    }));
  TRY_STATUS(map_.apply(changes));
  return record.to_term();
}

Result<Term> Registry::apply(uint64_t index, const Request& command) {
  using Kind = Request::Kind;
  if (command.kind == Kind::renew) return renew(index, command.node);
  auto found = find(command.name);
  if (!found && found.error().code == ErrorCode::not_found && command.kind == Kind::deploy)
    found = Record{.name = command.name, .epoch = index};
  TRY(Record record, std::move(found));
  Changes changes;
  switch (command.kind) {
    case Kind::deploy:
    case Kind::roll_back:
    case Kind::start:
    case Kind::stop:
    case Kind::move:
      TRY_STATUS(change_wish(command, record, changes));
      break;
    case Kind::assign:
    case Kind::claim:
    case Kind::release:
      TRY_STATUS(change_holder(index, command, record, changes));
      break;
    case Kind::ready:
      TRY_STATUS(check_epoch(record, command.number));
      record.ready = command.value.number();
      break;
    case Kind::write:
      TRY_STATUS(write(command, record, changes));
      break;
    case Kind::remove:
      return remove(record);
    default:
      return fail(ErrorCode::unsupported, "an unknown command about applications");
  }
  const Term changed = record.to_term();
  changes.push_back({"a" + record.name, with_format(changed)});
  TRY_STATUS(map_.apply(changes));
  return command.kind == Kind::write ? Term() : changed;
}

Result<Term> Registry::answer(const Request& question) const {
  using enum Request::Kind;
  std::vector<Term> items;
  if (question.kind == list) {
    TRY(const auto all, records());
    for (const Record& each : all) items.push_back(each.to_term());
    return Term::list(std::move(items));
  }
  TRY(const Record found, find(question.name));
  if (question.kind == record) return found.to_term();
  if (question.kind == code) {
    TRY(const auto stored, get(release_key(question.name, question.number)));
    if (!stored) return fail(ErrorCode::not_found, "{} has no version {}", question.name, question.number);
    return *stored;
  }
  TRY_STATUS(check_epoch(found, question.number));
  const Bytes prefix = key_below('s', question.name, question.text);
  if (question.kind == read) {
    TRY(auto stored, map_.get(prefix));
    return stored ? Term::binary(std::move(*stored)) : Term::nil();
  }
  if (question.kind != keys) return fail(ErrorCode::unsupported, "an unknown question about applications");
  Bytes from = prefix;
  if (question.value.is(Term::Kind::binary))
    from = std::max(from, key_below('s', question.name, question.value.text()) + '\0');
  TRY_STATUS(map_.scan(from, end_below('s', question.name), [&](BytesView key, BytesView) {
    if (!key.starts_with(prefix)) return false;
    items.push_back(Term::binary(Bytes(key.substr(prefix.size() - question.text.size()))));
    return items.size() < listed_keys_max;
  }));
  return Term::list(std::move(items));
}

}  // namespace asterism::application
