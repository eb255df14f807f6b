#include "application/holder.h"

#include "application/settings.h"
#include "base/assert.h"

namespace asterism::application {

/// A main process that exits more often than this within the window has failed for good.
constexpr size_t restarts_max = 3;
constexpr Duration restart_window = 10s;
/// An instance that has been paused for so long is ended, so that its callers get an error.
constexpr Duration pause_max = 5s;
constexpr Duration holder_request_limit = 2s, renewal_gap_least = 20ms;

Instant Holder::deadline() const { return parts_.processes.now() + holder_request_limit; }

Instance* Holder::instance(std::string_view name) const {
  const auto found = tenancies_.find(name);
  return found != tenancies_.end() ? found->second.instance.get() : nullptr;
}

void Holder::wake() {
  if (parts_.processes.now() - last_sent_ >= renewal_gap_least) tasks_.spawn(renew());
}

/// Renewals overlap, so that one that went to a frozen leader does not hold up the next.
Task<void> Holder::keep_renewing() {
  co_await sleep_for(renew_every);
  while (!tenancies_.empty()) {
    tasks_.spawn(renew());
    co_await sleep_for(renew_every);
  }
  renewing_ = false;
}

Task<void> Holder::renew() {
  const Instant sent = parts_.processes.now();
  last_sent_ = sent;
  const auto renewal = co_await parts_.registry.propose(command::Renew{parts_.context.self}, sent + own_lease_time);
  if (renewal) take_renewal(*renewal, sent);
  for (auto& [name, tenancy] : tenancies_) tenancy.news.wake_all();
}

void Holder::take_renewal(const Renewal& renewal, Instant sent) {
  // The outcome of a later renewal has arrived first.
  if (renewal.index < latest_index_) return;
  latest_index_ = renewal.index;
  // The renewal is out of date for a tenancy whose epoch began after it.
  for (auto& [name, tenancy] : tenancies_) tenancy.held = tenancy.epoch > renewal.index;
  for (const Renewal::Lease& lease : renewal.leases) {
    const auto [place, is_new] = tenancies_.try_emplace(lease.name);
    Tenancy& tenancy = place->second;
    if (is_new) tasks_.spawn(hold(place->first, tenancy));
    if (tenancy.epoch > renewal.index) continue;
    tenancy.held = true;
    tenancy.epoch = lease.epoch;
    tenancy.version = lease.version;
    tenancy.must_leave = lease.must_leave;
    if (tenancy.instance && tenancy.instance->epoch() == tenancy.epoch)
      tenancy.instance->extend_lease(sent + own_lease_time);
  }
  if (!tenancies_.empty() && !renewing_) {
    renewing_ = true;
    tasks_.spawn(keep_renewing());
  }
}

Task<void> Holder::hold(std::string name, Tenancy& tenancy) {
  while (tenancy.held) {
    const Status done = co_await step(name, tenancy);
    if (!done && tenancy.held) co_await tenancy.news.wait();
  }
  tenancies_.erase(name);
}

/// Does the next thing that is due. After an error, or where nothing is due, the next step waits for news.
Task<Status> Holder::step(const std::string& name, Tenancy& tenancy) {
  auto& instance = tenancy.instance;
  if (instance && instance->end()) note_end(name, tenancy);
  if (instance) {
    const bool is_superseded = instance->epoch() != tenancy.epoch;
    const bool paused_too_long = parts_.processes.now() - instance->lease_end() > pause_max;
    if (tenancy.must_leave || is_superseded || paused_too_long) instance.reset();
  }
  if (tenancy.must_leave || !tenancy.failure.empty()) co_return co_await give_up(name, tenancy);
  if (!instance) co_return co_await begin(name, tenancy);
  if (instance->version() != tenancy.version) co_return co_await upgrade(name, tenancy);
  if (instance->rejection() && instance->rejection()->version == instance->version())
    co_return co_await drop_rejected(name, tenancy);
  if (const uint64_t version = instance->ready_version(); version != tenancy.told_ready) {
    const command::Ready ready{.name = name, .epoch = instance->epoch(), .version = version};
    CO_TRY_STATUS(co_await parts_.registry.propose(ready, deadline()));
    tenancy.told_ready = version;
    co_return Status();
  }
  co_await tenancy.news.wait();
  co_return Status();
}

/// Releases the application, and reports its failure if it has one.
Task<Status> Holder::give_up(const std::string& name, Tenancy& tenancy) {
  // Another node may start the application as soon as the release is applied.
  ASSERT(!tenancy.instance);
  const command::Release release{
      .name = name, .epoch = tenancy.epoch, .failure = tenancy.failure, .failed_version = tenancy.failed_version};
  CO_TRY(const Record record, co_await parts_.registry.propose(release, deadline()));
  tenancy.failure.clear();
  tenancy.crashes.clear();
  // A renewal may have brought a new assignment meanwhile.
  tenancy.held = tenancy.epoch > record.epoch;
  co_return Status();
}

/// Drops an instance that has ended, and decides whether the application has failed for good.
void Holder::note_end(const std::string& name, Tenancy& tenancy) {
  ASSERT(tenancy.instance && tenancy.instance->end());
  const Instance::End end = *tenancy.instance->end();
  const Instant now = parts_.processes.now();
  if (end.own_fault) tenancy.crashes.push_back(now);
  std::erase_if(tenancy.crashes, [&](Instant at) { return now - at > restart_window; });
  const bool for_good = end.for_good || tenancy.crashes.size() > restarts_max;
  const std::string told = fmt::format("{} {}: {}", name, for_good ? "was stopped" : "is restarted", end.why);
  parts_.journal.add(name, parts_.context.clock.wall_now(), true, told);
  if (for_good) {
    ++failures_;
    parts_.context.log.warning("the application {0} was stopped: see asterism app logs {0}", name);
    tenancy.failure = told;
    tenancy.failed_version = tenancy.instance->version();
  }
  tenancy.instance.reset();
}

Task<Result<Release>> Holder::fetch(const Record& record) {
  const query::Code code{.name = record.name, .version = record.version()};
  CO_TRY(const StoredRelease stored, co_await parts_.registry.ask(code, deadline()));
  co_return Release::from(stored.map);
}

/// Each start has an epoch of its own, so that late writes of the previous instance are rejected.
Task<Status> Holder::begin(const std::string& name, Tenancy& tenancy) {
  ASSERT(!tenancy.instance);
  const Instant sent = parts_.processes.now();
  const command::Claim claim{.name = name, .node = parts_.context.self};
  CO_TRY(const Record record, co_await parts_.registry.propose(claim, deadline()));
  // The claim is out of date if the outcome of a later renewal has arrived first.
  if (record.epoch > latest_index_) {
    tenancy.epoch = record.epoch;
    tenancy.version = record.version();
  }
  CO_TRY(Release release, co_await fetch(record));
  tenancy.told_ready = 0;
  tenancy.instance = std::make_unique<Instance>(parts_, record, std::move(release), tenancy.news);
  tenancy.instance->extend_lease(sent + own_lease_time);
  co_return Status();
}

/// Loads the present version into the instance. If that needs a restart, the next step starts a new instance.
Task<Status> Holder::upgrade(const std::string& name, Tenancy& tenancy) {
  ASSERT(tenancy.instance);
  CO_TRY(const Record record, co_await parts_.registry.ask(query::Find{name}, deadline()));
  CO_TRY(Release release, co_await fetch(record));
  tenancy.version = record.version();
  if (!tenancy.instance->upgrade(record, std::move(release))) tenancy.instance.reset();
  co_return Status();
}

/// Rolls the registry back, so that a restart or a takeover does not start the rejected version.
Task<Status> Holder::drop_rejected(const std::string& name, Tenancy& tenancy) {
  ASSERT(tenancy.instance && tenancy.instance->rejection());
  const Instance::Rejection rejection = *tenancy.instance->rejection();
  CO_TRY(const Record record, co_await parts_.registry.ask(query::Find{name}, deadline()));
  // A rollback also starts the application, which would undo a stop.
  if (record.epoch != tenancy.instance->epoch() || record.must_leave())
    co_return fail(ErrorCode::wrong_epoch, "{} is not to run on this node", name);
  if (record.version() == rejection.version) {
    const command::RollBack command{.name = name, .user = record.user};
    CO_TRY_STATUS(co_await parts_.registry.propose(command, deadline(), rejection.roll_back));
  }
  co_return co_await upgrade(name, tenancy);
}

}  // namespace asterism::application
