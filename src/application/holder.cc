#include "application/holder.h"

#include "application/settings.h"

namespace asterism::application {

/// A main process that exits more often than this within the window has failed for good.
constexpr size_t restarts_max = 3;
constexpr Duration restart_window = 10s;
/// An instance that has been paused for so long is ended, which tells its callers.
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
  for (co_await sleep_for(renew_every); !tenancies_.empty(); co_await sleep_for(renew_every)) tasks_.spawn(renew());
  renewing_ = false;
}

Task<void> Holder::renew() {
  const Instant sent = last_sent_ = parts_.processes.now();
  const auto outcome =
      co_await parts_.registry.propose({Request::Kind::renew, "", parts_.context.self}, sent + own_lease_time);
  if (outcome) take_renewal((*outcome)[1], (*outcome)[0].number(), sent);
  for (auto& [name, tenancy] : tenancies_) tenancy.news.wake_all();
}

void Holder::take_renewal(const Term& held, uint64_t index, Instant sent) {
  if (index < latest_index_) return;
  latest_index_ = index;
  // A tenancy whose epoch began after the renewal knows better.
  for (auto& [name, tenancy] : tenancies_) tenancy.held = tenancy.epoch > index;
  for (const Term& each : held.items()) {
    const auto [place, is_new] = tenancies_.try_emplace(std::string(each[0].text()));
    Tenancy& tenancy = place->second;
    if (is_new) tasks_.spawn(hold(place->first, tenancy));
    if (tenancy.epoch > index) continue;
    tenancy.held = true;
    tenancy.epoch = each[1].number();
    tenancy.version = each[2].number();
    tenancy.must_leave = each[3].is_atom("true");
    if (tenancy.instance && tenancy.instance->epoch() == tenancy.epoch)
      tenancy.instance->extend_lease(sent + own_lease_time);
  }
  if (!tenancies_.empty() && !std::exchange(renewing_, true)) tasks_.spawn(keep_renewing());
}

Task<void> Holder::hold(std::string name, Tenancy& tenancy) {
  while (tenancy.held)
    if (!co_await step(name, tenancy) && tenancy.held) co_await tenancy.news.wait();
  tenancies_.erase(name);
}

/// Does the next thing that is due. After an error, or where nothing is due, the next step waits for news.
Task<Status> Holder::step(const std::string& name, Tenancy& tenancy) {
  using enum Request::Kind;
  auto& instance = tenancy.instance;
  if (instance && instance->end()) note_end(name, tenancy);
  if (instance && (tenancy.must_leave || instance->epoch() != tenancy.epoch ||
                   parts_.processes.now() - instance->lease_end() > pause_max))
    instance.reset();
  if (tenancy.must_leave || !tenancy.failure.empty()) {
    const Term version = Term::integer(static_cast<int64_t>(tenancy.failed_version));
    CO_TRY(const Term record,
           co_await parts_.registry.propose({release, name, {}, tenancy.epoch, tenancy.failure, version}, deadline()));
    tenancy.failure.clear();
    tenancy.crashes.clear();
    tenancy.held = tenancy.epoch > Record::from(record).epoch;
    co_return Status();
  }
  if (!instance) co_return co_await begin(name, tenancy);
  if (instance->version() != tenancy.version) co_return co_await upgrade(name, tenancy);
  if (instance->rejection() && instance->rejection()->version == instance->version())
    co_return co_await drop_rejected(name, tenancy);
  if (const uint64_t version = instance->ready_version(); version != tenancy.told_ready) {
    const Term number = Term::integer(static_cast<int64_t>(version));
    CO_TRY_STATUS(co_await parts_.registry.propose({ready, name, {}, instance->epoch(), "", number}, deadline()));
    tenancy.told_ready = version;
    co_return Status();
  }
  co_await tenancy.news.wait();
  co_return Status();
}

void Holder::note_end(const std::string& name, Tenancy& tenancy) {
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
  CO_TRY(const Term stored,
         co_await parts_.registry.ask({Request::Kind::code, record.name, {}, record.version()}, deadline()));
  co_return Release::from(stored);
}

/// Each start has an epoch of its own, so that late writes of the previous instance are rejected.
Task<Status> Holder::begin(const std::string& name, Tenancy& tenancy) {
  const Instant sent = parts_.processes.now();
  CO_TRY(const Term claimed,
         co_await parts_.registry.propose({Request::Kind::claim, name, parts_.context.self}, deadline()));
  const Record record = Record::from(claimed);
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

Task<Status> Holder::upgrade(const std::string& name, Tenancy& tenancy) {
  CO_TRY(const Term stored, co_await parts_.registry.ask({Request::Kind::record, name}, deadline()));
  const Record record = Record::from(stored);
  CO_TRY(Release release, co_await fetch(record));
  tenancy.version = record.version();
  if (!tenancy.instance->upgrade(record, std::move(release))) tenancy.instance.reset();
  co_return Status();
}

/// Rolls the registry back, so that a restart or a takeover does not start the rejected version.
Task<Status> Holder::drop_rejected(const std::string& name, Tenancy& tenancy) {
  const Instance::Rejection rejection = *tenancy.instance->rejection();
  CO_TRY(const Term stored, co_await parts_.registry.ask({Request::Kind::record, name}, deadline()));
  const Record record = Record::from(stored);
  if (record.epoch != tenancy.instance->epoch() || record.must_leave())
    co_return fail(ErrorCode::wrong_epoch, "{} is not to run on this node", name);
  if (record.version() == rejection.version) {
    const Request command{Request::Kind::roll_back, name, {}, 0, record.user};
    CO_TRY_STATUS(co_await parts_.registry.propose(command, deadline(), rejection.roll_back));
  }
  co_return co_await upgrade(name, tenancy);
}

}  // namespace asterism::application
