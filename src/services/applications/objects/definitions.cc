#include "services/applications/objects/definitions.h"

namespace asterism::applications::objects {

constexpr Duration definition_read_limit = 2s;

Task<Result<std::shared_ptr<const Definition>>> Definitions::find(std::string name) {
  Entry& entry = entries_[name];
  const auto is_younger = [&](Duration age) { return entry.asked && tasks_.executor().now() - *entry.asked < age; };
  // The second attempt is for a refresh that began before the latest change.
  for (int attempt = 0; attempt < 2; ++attempt) {
    if (!is_younger(refresh_after) && !std::exchange(entry.is_refreshing, true)) tasks_.spawn(refresh(name, entry));
    if (is_younger(stale_after)) co_return entry.found;
    co_await entry.refreshed.wait();
  }
  if (is_younger(stale_after)) co_return entry.found;
  co_return fail(ErrorCode::unavailable, "the registry of applications does not answer");
}

void Definitions::forget(const std::string& name) {
  const auto found = entries_.find(name);
  if (found == entries_.end()) return;
  found->second.asked.reset();
  ++found->second.changes;
}

Task<void> Definitions::refresh(std::string name, Entry& entry) {
  const Instant asked = tasks_.executor().now();
  const uint64_t changes = entry.changes;
  Found found = co_await read(std::move(name), entry.found.value_or(nullptr));
  const bool is_answer = found || found.error().code == ErrorCode::not_found;
  if (is_answer && changes == entry.changes) {
    entry.found = std::move(found);
    entry.asked = asked;
  }
  entry.is_refreshing = false;
  entry.refreshed.wake_all();
}

Task<Definitions::Found> Definitions::read(std::string name, std::shared_ptr<const Definition> known) {
  const Instant deadline = tasks_.executor().now() + definition_read_limit;
  CO_TRY(const Record record, co_await registry_.ask(query::Find{name}, deadline));
  if (record.wish != Record::Wish::run) co_return fail(ErrorCode::not_found, "{} does not run", name);
  if (known && known->id == record.objects_id && known->version == record.version() && known->user == record.user)
    co_return known;
  const auto stored = co_await registry_.ask(query::Code{.name = name, .version = record.version()}, deadline);
  // A rollback may have dropped the version meanwhile, which does not mean that the application is gone.
  if (!stored) co_return fail(ErrorCode::unavailable, "{}", stored.error().message);
  CO_TRY(Release release, Release::from(stored->map));
  if (!release.objects) co_return fail(ErrorCode::not_found, "{} has no objects", name);
  co_return std::make_shared<Definition>(name, record.user, record.objects_id, record.version(), std::move(release));
}

}  // namespace asterism::applications::objects
