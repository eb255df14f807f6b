#include "services/applications/registry.h"

#include <charconv>

#include "engine/base/assert.h"
#include "services/applications/defects.h"

namespace asterism::applications {

namespace {

/// A new wish also clears the error of an earlier failure.
void set_wish(Record& record, Record::Wish wish) {
  record.wish = wish;
  record.error.clear();
}

}  // namespace

Result<Term> Registry::apply(uint64_t index, const Command& command) {
  return std::visit([&](const auto& each) { return take(index, each); }, command);
}

Result<Term> Registry::answer(const Query& query) const {
  return std::visit([&](const auto& each) { return look_up(each); }, query);
}

Result<std::vector<Record>> Registry::records() const {
  std::vector<Record> all;
  Status decoded;
  const registry_key::Range range = registry_key::records();
  TRY_STATUS(map_.scan(range.from, range.to, [&](BytesView, BytesView stored) {
    Result<Record> record = Record::decode(stored);
    if (!record) {
      decoded = fail(record.error());
      return false;
    }
    all.push_back(std::move(*record));
    return true;
  }));
  TRY_STATUS(decoded);
  return all;
}

Result<std::vector<uint64_t>> Registry::dropped_objects() const {
  std::vector<uint64_t> ids;
  const registry_key::Range range = registry_key::dropped_objects();
  TRY_STATUS(map_.scan(range.from, range.to, [&](BytesView key, BytesView) {
    std::from_chars(key.begin() + range.from.size(), key.end(), ids.emplace_back());
    return true;
  }));
  return ids;
}

Result<uint64_t> Registry::renewals(NodeId node) const {
  TRY(const auto stored, map_.get(registry_key::renewals(node)));
  if (!stored) return 0;
  TRY(const RenewalCount renewed, RenewalCount::decode(*stored));
  return renewed.count;
}

Result<Record> Registry::find(const std::string& name) const {
  TRY(const auto stored, map_.get(registry_key::record(name)));
  if (!stored) return fail(ErrorCode::not_found, "there is no application {}", name);
  return Record::decode(*stored);
}

/// Rejects the requests of all instances but the present one.
Result<Record> Registry::find_in_epoch(const std::string& name, uint64_t epoch) const {
  TRY(Record record, find(name));
  if (!record.holder || record.epoch != epoch)
    return fail(ErrorCode::wrong_epoch, "the lease of this instance of {} has ended", record.name);
  return record;
}

Result<std::optional<StoredRelease>> Registry::find_release(const std::string& name, uint64_t version) const {
  TRY(const auto stored, map_.get(registry_key::release(name, version)));
  if (!stored) return std::nullopt;
  return StoredRelease::decode(*stored);
}

/// Gives the record the release's port, unless another application has that port.
Status Registry::take_port(const StoredRelease& release, Record& record) const {
  record.port = release.port();
  TRY(const auto all, records());
  for (const Record& other : all)
    if (record.port != 0 && other.port == record.port && other.name != record.name)
      return fail(ErrorCode::invalid_argument, "the application {} has the port {}", other.name, record.port);
  return {};
}

Status Registry::count_renewal(NodeId node, Changes& changes) const {
  TRY(const uint64_t before, renewals(node));
  changes.push_back({registry_key::renewals(node), RenewalCount{before + 1}.encode()});
  return {};
}

Status Registry::delete_range(const registry_key::Range& range, Changes& changes) const {
  return map_.scan(range.from, range.to, [&](BytesView key, BytesView) {
    changes.push_back({Bytes(key), std::nullopt});
    return true;
  });
}

/// Stores the record in a new epoch, which counts as a renewal of its holder's lease.
Result<Term> Registry::begin_epoch(uint64_t index, Record record) {
  record.epoch = index;
  record.ready = 0;
  Changes changes;
  if (record.holder) TRY_STATUS(count_renewal(record.holder, changes));
  return store(record, std::move(changes));
}

/// Stores the record and the other changes atomically, and returns the record as an outcome.
Result<Term> Registry::store(const Record& record, Changes changes) {
  changes.push_back({registry_key::record(record.name), record.encode()});
  TRY_STATUS(map_.apply(changes));
  return record.to_term();
}

Result<Term> Registry::take(uint64_t index, const command::Deploy& deploy) {
  Result<Record> found = find(deploy.name);
  if (!found && found.error().code == ErrorCode::not_found) found = Record{.name = deploy.name, .epoch = index};
  TRY(Record record, std::move(found));
  const bool is_new = record.versions.empty();
  if (is_new) {
    TRY(const auto all, records());
    if (all.size() >= applications_max)
      return fail(ErrorCode::too_large, "the cluster has {} applications: remove one", applications_max);
  }
  ++record.newest;
  record.versions.push_back(record.newest);
  Changes changes;
  changes.push_back({registry_key::release(record.name, record.newest), deploy.release.encode()});
  if (record.versions.size() > versions_max) {
    changes.push_back({registry_key::release(record.name, record.versions.front()), std::nullopt});
    record.versions.erase(record.versions.begin());
  }
  ASSERT(record.version() == record.newest);
  record.home = deploy.release.moves_back() ? deploy.node : NodeId();
  if (deploy.node) record.target = deploy.node;
  TRY_STATUS(take_port(deploy.release, record));
  record.user = deploy.user;
  if (record.objects_id == 0) record.objects_id = deploy.objects_id;
  set_wish(record, Record::Wish::run);
  return store(record, std::move(changes));
}

Result<Term> Registry::take(uint64_t, const command::RollBack& roll_back) {
  TRY(Record record, find(roll_back.name));
  if (record.versions.size() < 2)
    return fail(ErrorCode::invalid_argument, "{} has no earlier version to go back to", record.name);
  Changes changes{{registry_key::release(record.name, record.version()), std::nullopt}};
  record.versions.pop_back();
  TRY(const auto earlier, find_release(record.name, record.version()));
  TRY_STATUS(take_port(earlier.value_or(StoredRelease()), record));
  record.user = roll_back.user;
  set_wish(record, Record::Wish::run);
  return store(record, std::move(changes));
}

Result<Term> Registry::take(uint64_t, const command::Start& start) {
  TRY(Record record, find(start.name));
  set_wish(record, Record::Wish::run);
  return store(record);
}

Result<Term> Registry::take(uint64_t, const command::Stop& stop) {
  TRY(Record record, find(stop.name));
  set_wish(record, Record::Wish::stop);
  return store(record);
}

Result<Term> Registry::take(uint64_t, const command::Remove& remove) {
  TRY(const Record record, find(remove.name));
  if (record.wish == Record::Wish::run || record.holder)
    return fail(ErrorCode::invalid_argument, "{0} runs: stop it first, with asterism app stop {0}", record.name);
  Changes changes{{registry_key::record(record.name), std::nullopt}};
  if (record.objects_id != 0) changes.push_back({registry_key::dropped(record.objects_id), Bytes()});
  TRY_STATUS(delete_range(registry_key::releases(record.name), changes));
  if (!defects_.has(defect::keep_removed_state)) TRY_STATUS(delete_range(registry_key::states(record.name), changes));
  TRY_STATUS(map_.apply(changes));
  return record.to_term();
}

Result<Term> Registry::take(uint64_t, const command::Move& move) {
  TRY(Record record, find(move.name));
  record.target = move.target;
  // With its old home, the application would move back at once.
  if (record.home && !move.keeps_home) record.home = move.target;
  return store(record);
}

Result<Term> Registry::take(uint64_t index, const command::Assign& assign) {
  TRY(Record record, find(assign.name));
  TRY(const uint64_t count, renewals(record.holder));
  const bool was_renewed = record.holder && assign.renewals != count;
  if (record.epoch != assign.epoch || was_renewed)
    return fail(ErrorCode::wrong_epoch, "the lease of {} was renewed", record.name);
  // An application that should not run only loses its expired holder.
  record.holder = record.wish == Record::Wish::run ? assign.node : NodeId();
  if (record.holder) record.target = {};
  // The restarts on the earlier node are over.
  if (record.holder) record.error.clear();
  return begin_epoch(index, std::move(record));
}

Result<Term> Registry::take(uint64_t index, const command::Renew& renew) {
  TRY(const auto all, records());
  Renewal renewal{.index = index};
  for (const Record& record : all)
    if (record.holder == renew.node)
      renewal.leases.push_back(
          {.name = record.name, .epoch = record.epoch, .version = record.version(), .must_leave = record.must_leave()});
  Changes changes;
  TRY_STATUS(count_renewal(renew.node, changes));
  TRY_STATUS(map_.apply(changes));
  return renewal.to_term();
}

Result<Term> Registry::take(uint64_t index, const command::Claim& claim) {
  TRY(Record record, find(claim.name));
  if (record.holder != claim.node || record.must_leave())
    return fail(ErrorCode::wrong_epoch, "{} is not to run on this node", record.name);
  record.target = {};
  return begin_epoch(index, std::move(record));
}

Result<Term> Registry::take(uint64_t, const command::Ready& ready) {
  TRY(Record record, find_in_epoch(ready.name, ready.epoch));
  record.ready = ready.version;
  return store(record);
}

Result<Term> Registry::take(uint64_t index, const command::Release& release) {
  TRY(Record record, find_in_epoch(release.name, release.epoch));
  record.holder = {};
  // The failure of an earlier version does not stop a later one.
  const bool has_failed = !release.failure.empty() && release.failed_version == record.version();
  if (has_failed && record.wish == Record::Wish::run) {
    record.wish = Record::Wish::failed;
    record.error = release.failure;
  }
  return begin_epoch(index, std::move(record));
}

Result<Term> Registry::take(uint64_t, const command::Write& write) {
  TRY(Record record, find_in_epoch(write.name, write.epoch));
  Changes changes;
  for (const auto& [key, value] : write.changes) {
    Bytes stored_key = registry_key::state(record.name, key);
    TRY(const auto before, map_.get(stored_key));
    if (before) {
      record.state_bytes -= std::min(record.state_bytes, key.size() + before->size());
      record.state_keys -= std::min<uint64_t>(record.state_keys, 1);
    }
    if (value) {
      record.state_bytes += key.size() + value->size();
      ++record.state_keys;
    }
    changes.push_back({std::move(stored_key), value});
  }
  if (record.state_bytes > state_bytes_max || record.state_keys > state_keys_max)
    return fail(ErrorCode::too_large, "an application's state has at most {} keys and {} MiB", state_keys_max,
                state_bytes_max >> 20);
  TRY_STATUS(store(record, std::move(changes)));
  return Term();
}

Result<Term> Registry::take(uint64_t, const command::Trouble& trouble) {
  TRY(Record record, find_in_epoch(trouble.name, trouble.epoch));
  if (trouble.has_ended) record.ready = 0;
  if (trouble.version == record.version() && record.wish == Record::Wish::run) record.error = trouble.error;
  return store(record);
}

Result<Term> Registry::take(uint64_t, const command::Forget& forget) {
  TRY_STATUS(map_.apply(Changes{{registry_key::dropped(forget.objects_id), std::nullopt}}));
  return Record().to_term();
}

Result<Term> Registry::take(uint64_t, const command::Unknown& unknown) {
  // Replicas store errors too, so not_found must come first, as it does in earlier versions.
  TRY_STATUS(find(unknown.name));
  return fail(ErrorCode::unsupported, "an unknown command about applications");
}

Result<Term> Registry::look_up(const query::List&) const {
  TRY(auto all, records());
  return RecordList{std::move(all)}.to_term();
}

Result<Term> Registry::look_up(const query::Find& wanted) const {
  TRY(const Record record, find(wanted.name));
  return record.to_term();
}

Result<Term> Registry::look_up(const query::Code& code) const {
  TRY_STATUS(find(code.name));
  TRY(const auto release, find_release(code.name, code.version));
  if (!release) return fail(ErrorCode::not_found, "{} has no version {}", code.name, code.version);
  return release->map;
}

Result<Term> Registry::look_up(const query::Read& read) const {
  TRY_STATUS(find_in_epoch(read.name, read.epoch));
  TRY(auto stored, map_.get(registry_key::state(read.name, read.key)));
  return StateValue{std::move(stored)}.to_term();
}

/// Visits the keys with the prefix in order; if `after` is a binary, only those after it.
Status Registry::scan_state(const std::string& name, const Bytes& prefix, const Term& after,
                            const std::function<bool(BytesView key, BytesView value)>& goes_on) const {
  Bytes first = prefix;
  if (after.is(Term::Kind::binary)) {
    const Bytes successor = Bytes(after.text()) + '\0';
    first = std::max(first, successor);
  }
  const registry_key::Range range = registry_key::states(name);
  return map_.scan(registry_key::state(name, first), range.to, [&](BytesView stored_key, BytesView value) {
    ASSERT(stored_key.starts_with(range.from));
    const BytesView key = stored_key.substr(range.from.size());
    // Keys are sorted, so no later key has the prefix.
    return key.starts_with(prefix) && goes_on(key, value);
  });
}

Result<Term> Registry::look_up(const query::Keys& keys) const {
  TRY_STATUS(find_in_epoch(keys.name, keys.epoch));
  StateKeys listed;
  TRY_STATUS(scan_state(keys.name, keys.prefix, keys.after, [&](BytesView key, BytesView) {
    listed.keys.emplace_back(key);
    return listed.keys.size() < listed_keys_max;
  }));
  return listed.to_term();
}

Result<Term> Registry::look_up(const query::Entries& wanted) const {
  TRY_STATUS(find(wanted.name));
  StateEntries listed;
  size_t bytes = 0;
  TRY_STATUS(scan_state(wanted.name, wanted.prefix, wanted.after, [&](BytesView key, BytesView value) {
    listed.entries.emplace_back(key, value);
    bytes += key.size() + value.size();
    return listed.entries.size() < listed_keys_max && bytes < listed_bytes_wanted;
  }));
  return listed.to_term();
}

Result<Term> Registry::look_up(const query::Unknown& unknown) const {
  TRY_STATUS(find_in_epoch(unknown.name, unknown.epoch));
  return fail(ErrorCode::unsupported, "an unknown question about applications");
}

}  // namespace asterism::applications
