#include "services/applications/holder.h"

#include "engine/base/assert.h"
#include "engine/runtime/timeout.h"
#include "services/applications/settings.h"

namespace asterism::applications {

/// The first restart is at once. The pauses before further ones double, until an instance has run for `steady_time`.
constexpr Duration first_restart_pause = 100ms, longest_restart_pause = 10s, steady_time = 15s;
/// An instance that has been paused for so long is ended, so that its callers get an error.
constexpr Duration pause_max = 5s;
constexpr Duration holder_request_limit = 2s, renewal_gap_least = 20ms;

Instant Holder::deadline() const { return parts_.processes.now() + holder_request_limit; }

Instance* Holder::instance(std::string_view name) const {
  const auto found = tenancies_.find(name);
  return found != tenancies_.end() ? found->second.instance.get() : nullptr;
}

bool Holder::is_departing() const {
  const auto& change = parts_.context.member.cluster.change();
  const bool is_sick = parts_.context.member.liveness.verdict_of(parts_.context.self).steps_aside();
  return is_drained_ || is_sick || (change && change->departs(parts_.context.self));
}

void Holder::drain() {
  is_drained_ = true;
  for (auto& [name, tenancy] : tenancies_) tenancy.news.wake_all();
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
  const bool must_leave = tenancy.must_leave || is_departing();
  if (instance) {
    const bool is_superseded = instance->epoch() != tenancy.epoch;
    const bool paused_too_long = parts_.processes.now() - instance->lease_end() > pause_max;
    if (must_leave || is_superseded || paused_too_long) instance.reset();
  }
  if (must_leave) co_return co_await give_up(name, tenancy);
  if (instance) note_trouble(name, tenancy);
  if (tenancy.trouble) co_return co_await report_trouble(tenancy);
  // A new version does not wait for the pause of the one before.
  if (!instance && tenancy.version == tenancy.crashed_version && parts_.processes.now() < tenancy.paused_until) {
    (void)co_await with_deadline(tenancy.paused_until, woken(tenancy.news));
    co_return Status();
  }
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

Task<Status> Holder::give_up(const std::string& name, Tenancy& tenancy) {
  // Another node may start the application as soon as the release is applied.
  ASSERT(!tenancy.instance);
  const command::Release release{.name = name, .epoch = tenancy.epoch};
  CO_TRY(const Record record, co_await parts_.registry.propose(release, deadline()));
  tenancy.crashes = 0;
  tenancy.paused_until = {};
  tenancy.trouble.reset();
  // A renewal may have brought a new assignment meanwhile.
  tenancy.held = tenancy.epoch > record.epoch;
  co_return Status();
}

/// Drops an instance that has ended, and decides when the next one starts.
void Holder::note_end(const std::string& name, Tenancy& tenancy) {
  ASSERT(tenancy.instance && tenancy.instance->end());
  const std::unique_ptr<Instance> instance = std::move(tenancy.instance);
  const Instance::End& end = *instance->end();
  const Instant now = parts_.processes.now();
  std::string told = fmt::format("{} is restarted: {}", name, end.why);
  parts_.journal.add(name, parts_.context.clock.wall_now(), true, told);
  if (!end.own_fault) return;
  ++failures_;
  const bool is_new_version = std::exchange(tenancy.crashed_version, instance->version()) != instance->version();
  if (is_new_version || now - tenancy.started > steady_time) tenancy.crashes = 0;
  ++tenancy.crashes;
  if (tenancy.crashes == 1)
    parts_.context.log.warning("the application {0} has ended: see asterism app logs {0}", name);
  Duration pause{};
  for (size_t i = 1; i < tenancy.crashes && pause < longest_restart_pause; ++i)
    pause = std::clamp(2 * pause, first_restart_pause, longest_restart_pause);
  tenancy.paused_until = now + pause;
  tenancy.trouble = {.name = name,
                     .epoch = instance->epoch(),
                     .version = instance->version(),
                     .error = std::move(told),
                     .has_ended = true};
}

/// Notes for the registry that a supervisor restarts a process, or that nothing was restarted for a while.
void Holder::note_trouble(const std::string& name, Tenancy& tenancy) {
  std::string error = tenancy.instance->take_trouble();
  const bool has_passed = tenancy.troubled_at && parts_.processes.now() - *tenancy.troubled_at > steady_time;
  if (error.empty() && !has_passed) return;
  tenancy.trouble = {.name = name,
                     .epoch = tenancy.instance->epoch(),
                     .version = tenancy.instance->version(),
                     .error = std::move(error)};
}

/// A report that fails is not repeated, so that it holds up no restart. Trouble that lasts is reported again.
Task<Status> Holder::report_trouble(Tenancy& tenancy) {
  const command::Trouble trouble = *std::exchange(tenancy.trouble, std::nullopt);
  tenancy.troubled_at = parts_.processes.now();
  const auto told = co_await parts_.registry.propose(trouble, deadline());
  if (told && trouble.error.empty()) tenancy.troubled_at.reset();
  co_return Status();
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
  tenancy.started = parts_.processes.now();
  // The error of an earlier run of this node is cleared like one of this run.
  if (!record.error.empty()) tenancy.troubled_at = tenancy.started;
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

}  // namespace asterism::applications
