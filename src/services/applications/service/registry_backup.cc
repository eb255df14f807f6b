#include "services/applications/service/registry_backup.h"

#include "services/applications/settings.h"

namespace asterism::applications {

namespace {

constexpr Duration restore_step_limit = 30s, stopped_poll = 50ms;
constexpr BytesView object_key = "o";
/// The error of an application that is restored whole, and runs when the restore ends.
constexpr const char* resting_error = "it starts when its restore has ended: see asterism status";

bool is_resting(const Record& record) { return record.wish == Record::Wish::failed && record.error == resting_error; }

bool is_in(const registry_key::Range& range, BytesView key) { return range.from <= key && key < range.to; }

/// As of an application that no node has run yet.
Record without_nodes(Record record) {
  if (is_resting(record)) {
    record.wish = Record::Wish::run;
    record.error.clear();
  }
  record.holder = record.target = record.home = {};
  record.epoch = record.ready = 0;
  record.objects_id = std::min<uint64_t>(record.objects_id, 1);
  return record;
}

}  // namespace

Instant RegistryBackup::deadline() const { return member_.ports.executor.now() + restore_step_limit; }

Task<BackupPlan> RegistryBackup::plan(Instant deadline) {
  BackupPlan plan;
  co_await plan_at_leader(member_, registry_.group().id(), "applications", "all applications", deadline, plan);
  co_return plan;
}

Task<Status> RegistryBackup::save(std::string, BackupWriter& out) {
  CO_TRY(const std::unique_ptr<FrozenMap> map, co_await registry_.group().freeze());
  CO_TRY(const std::vector<Record> records, Registry(*map).records());
  CO_TRY_STATUS(map->status());
  for (const Record& record : records) {
    CO_TRY_STATUS(co_await out.add(record.name, without_nodes(record).encode()));
    for (const auto& range : {registry_key::releases(record.name), registry_key::states(record.name)})
      CO_TRY_STATUS(co_await save_pairs(*map, range.from, range.to, out));
    if (record.objects_id == 0) continue;
    const auto save_object = [&out](const objects::proto::Object& object) -> Task<Status> {
      const Bytes content = BackupPair{.key = object_key, .value = object.SerializeAsString()}.encode();
      co_return co_await out.add({}, content);
    };
    CO_TRY_STATUS(co_await objects_.visit(record.objects_id, save_object));
    // Its objects may have been dropped meanwhile.
    const auto later = co_await registry_.ask(query::Find{record.name}, deadline());
    if (!later || later->objects_id != record.objects_id)
      co_return fail(ErrorCode::unavailable, "application {} may have been removed while it was saved", record.name);
  }
  co_return Status();
}

Task<Status> RegistryBackup::check(RestoreOrder, BackupReader& heads) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    CO_TRY(Record saved, Record::decode(head->value));
    CO_TRY_STATUS(co_await make_room(std::move(saved), false));
  }
}

Task<Status> RegistryBackup::restore(RestoreOrder order, BackupReader& in) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return Status();
    CO_TRY(const Record saved, Record::decode(head->value));
    CO_TRY_STATUS(co_await make_room(saved, order.replace));
    CO_TRY_STATUS(co_await put(without_nodes(saved), order, in));
  }
}

/// Checks what a deployment would. Without `replace` it changes nothing.
Task<Status> RegistryBackup::make_room(Record saved, bool replace) {
  CO_TRY(const RecordList all, co_await registry_.ask(query::List(), deadline()));
  for (const Record& other : all.records)
    if (saved.port != 0 && other.port == saved.port && other.name != saved.name)
      co_return fail(ErrorCode::invalid_argument, "application {} needs port {}, which {} has", saved.name, saved.port,
                     other.name);
  const bool exists = std::ranges::count(all.records, saved.name, &Record::name) > 0;
  if (exists && !replace) co_return exists_already("application " + saved.name);
  if (exists) co_return co_await stop_and_remove(saved.name);
  if (all.records.size() >= Registry::applications_max)
    co_return fail(ErrorCode::too_large, "the cluster has {} applications: remove one", Registry::applications_max);
  co_return Status();
}

Task<Status> RegistryBackup::stop_and_remove(std::string name) {
  const Instant until = deadline();
  CO_TRY(Record record, co_await registry_.propose(command::Stop{.name = name}, until));
  while (record.holder) {
    if (member_.ports.executor.now() >= until) co_return fail(ErrorCode::timeout, "application {} does not stop", name);
    co_await sleep_for(stopped_poll);
    CO_TRY(record, co_await registry_.ask(query::Find{.name = name}, deadline()));
  }
  CO_TRY_STATUS(co_await registry_.propose(command::Remove{.name = name}, deadline()));
  co_return Status();
}

Task<Status> RegistryBackup::put(Record saved, const RestoreOrder& order, BackupReader& in) {
  if (saved.objects_id != 0) saved.objects_id = member_.ports.random.between(1, INT64_MAX);
  // An interrupted restore leaves an application that says so, and that can be removed with its keys.
  Record unfinished = saved;
  unfinished.wish = Record::Wish::failed;
  unfinished.error = "its restore has not ended: if that was interrupted, run asterism restore again with --replace";
  const Bytes record_key = registry_key::record(saved.name);
  CO_TRY_STATUS(co_await registry_.group().put({std::pair(record_key, unfinished.encode())}));
  while (true) {
    CO_TRY(ServiceGroup::Pairs pairs, co_await read_pairs(in));
    if (pairs.empty()) break;
    CO_TRY_STATUS(co_await put_content(saved, std::move(pairs)));
  }
  if (order.put_to_rest && saved.wish == Record::Wish::run) {
    CO_TRY_STATUS(co_await order.put_to_rest(saved.name));
    saved.wish = Record::Wish::failed;
    saved.error = resting_error;
  }
  co_return co_await registry_.group().put({std::pair(record_key, saved.encode())});
}

/// After an abandoned restore the application may lack its data in other services, so it stays stopped.
Task<Status> RegistryBackup::wake(std::string name, RestoreEnd end) {
  const auto record = co_await registry_.ask(query::Find{name}, deadline());
  if (!record) co_return record.error().code == ErrorCode::not_found ? Status() : fail(record.error());
  if (!is_resting(*record)) co_return Status();  // an operator has started, stopped or replaced it
  if (end == RestoreEnd::completed)
    CO_TRY_STATUS(co_await registry_.propose(command::Start{.name = name}, deadline()));
  else
    CO_TRY_STATUS(co_await registry_.propose(command::Stop{.name = name}, deadline()));
  co_return Status();
}

Task<Status> RegistryBackup::put_content(const Record& record, ServiceGroup::Pairs pairs) {
  ServiceGroup::Pairs own;
  std::vector<objects::proto::Object> its_objects;
  for (auto& [key, value] : pairs) {
    if (key == object_key && record.objects_id != 0) {
      CO_TRY_STATUS(parse_into(value, its_objects.emplace_back()));
    } else if (is_in(registry_key::releases(record.name), key) || is_in(registry_key::states(record.name), key)) {
      own.emplace_back(std::move(key), std::move(value));
    } else {
      co_return fail(ErrorCode::corrupt, "application {} in the backup has a key of another", record.name);
    }
  }
  if (!own.empty()) CO_TRY_STATUS(co_await registry_.group().put(std::move(own)));
  co_return co_await objects_.restore(record.objects_id, record.name, std::move(its_objects), deadline());
}

}  // namespace asterism::applications
