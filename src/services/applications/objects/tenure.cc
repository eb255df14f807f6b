#include "services/applications/objects/tenure.h"

#include "engine/runtime/timeout.h"
#include "services/applications/defects.h"
#include "services/applications/settings.h"

namespace asterism::applications::objects {

namespace {

constexpr Duration claim_limit = 3s, give_up_limit = ObjectHost::drain_limit + 500ms;
/// A node sends a call again after this time, since the group may have another leader by then.
constexpr Duration host_wait_limit = 1s;
/// Objects that have been paused for so long are stopped, so that their callers get an error.
constexpr Duration objects_pause_max = 5s;
constexpr Duration cut_wait_limit = 1s, cut_poll = 10ms;
/// A host's epoch is the group's, followed by so many bits of a count.
constexpr int host_count_bits = 20;

}  // namespace

Tenure::Tenure(HostParts& parts, Definitions& definitions, uint32_t group)
    : parts_(parts), definitions_(definitions), group_(group), tasks_(parts.node.context.executor) {}

bool Tenure::keeps_claimed_objects() const { return parts_.node.context.defects.has(defect::keep_claimed_objects); }

size_t Tenure::loaded_objects() const {
  size_t loaded = 0;
  for (const auto& [name, host] : hosts_) loaded += host->loaded_objects();
  return loaded;
}

Task<Result<Term>> Tenure::call(Call call, Instant deadline) {
  OneShot<Term> outcome;
  const Status handed = co_await with_timeout(host_wait_limit, hand_to_host(call, outcome));
  if (!handed && handed.error().code == ErrorCode::timeout) co_return not_started("its group is being taken over");
  if (!handed) co_return not_started(handed.error().message);
  co_return co_await with_deadline(deadline, receive(outcome));
}

Task<Status> Tenure::hand_to_host(Call& call, OneShot<Term>& outcome) {
  while (true) {
    CO_TRY(const auto definition, co_await definitions_.find(call.application));
    if (!parts_.store.is_leader(group_)) co_return not_started("its group has no leader");
    want();
    const bool may_run = claim_ && !claim_->is_lost() && claim_->epoch() != leaving_epoch_ && now() < lease_end_;
    if (may_run) {
      if (!claim_->owns(call.key)) co_return not_started("its group has split");
      CO_TRY(ObjectHost * host, host_for(definition));
      if (host != nullptr) {
        host->add(std::move(call), outcome.sender());
        co_return Status();
      }
    }
    co_await news_.wait();
  }
}

/// Null while the host before is ending.
Result<ObjectHost*> Tenure::host_for(const std::shared_ptr<const Definition>& definition) {
  ASSERT(claim_);
  if (const auto found = hosts_.find(definition->name); found != hosts_.end()) {
    ObjectHost& host = *found->second;
    const bool is_current = host.definition() == definition;
    if (is_current && host.takes_calls()) return &host;
    // Code that has just failed is not loaded again for each call.
    if (is_current && host.has_just_failed()) return not_started(host.failure());
    host.drain(ObjectHost::replace_limit);
    if (!host.has_finished()) return nullptr;
    hosts_.erase(found);
  }
  // The count would run into the group's epoch: tidy() ends the claim.
  if (hosts_made_ >> host_count_bits != 0) return nullptr;
  const uint64_t epoch = claim_->epoch() << host_count_bits | hosts_made_++;
  auto& made = hosts_[definition->name] = std::make_unique<ObjectHost>(parts_, *claim_, definition, epoch, news_);
  made->extend_lease(lease_end_);
  if (!made->takes_calls()) return not_started(made->failure());
  return made.get();
}

void Tenure::want() {
  wanted_at_ = now();
  if (!std::exchange(is_kept_, true)) tasks_.spawn(keep());
}

void Tenure::make_way_for_split() {
  if (!parts_.store.is_leader(group_)) return;
  split_waits_ = true;
  want();
}

/// Runs while objects are loaded or wanted. The claim outlasts it, so that an idle group costs nothing.
Task<void> Tenure::keep() {
  while (!hosts_.empty() || now() - wanted_at_ < host_wait_limit) {
    if (!claim_ && parts_.store.is_leader(group_)) (void)co_await claim();
    if (claim_) co_await (split_waits_ ? release() : renew());
    tidy();
    news_.wake_all();
    if (!hosts_.empty() && !std::exchange(is_following_, true)) tasks_.spawn(follow_definitions());
    co_await sleep_for(claim_ ? renew_every : renew_every / 10);
  }
  is_kept_ = false;
}

Task<Status> Tenure::claim() {
  ASSERT(!claim_ && hosts_.empty());
  const ServiceContext& context = parts_.node.context;
  CO_TRY(const proto::Answer known, co_await parts_.store.ask(group_, proto::Question(), now() + claim_limit));
  const proto::Head& before = known.head();
  bool has_stopped = before.epoch() == 0;
  if (const NodeId holder{before.holder()}; holder && context.member.liveness.answers(holder)) {
    proto::GiveUp request;
    request.set_group(group_);
    request.set_epoch(before.epoch());
    const Instant deadline = now() + give_up_limit;
    has_stopped =
        (co_await context.member.rpc.call(holder, method::give_up, request.SerializeAsString(), deadline)).has_value();
  }
  proto::Command command;
  command.set_claim(context.self.value);
  CO_TRY(const proto::Head head, co_await parts_.store.propose(group_, std::move(command), now() + claim_limit));
  const bool is_free = has_stopped && head.epoch() == before.epoch() + 1;
  // No earlier holder can renew its lease any more, so all leases end within this time.
  if (!is_free) co_await sleep_for(lease_time);
  claim_.emplace(parts_.store, context.executor, group_, head);
  lease_end_ = {};
  hosts_made_ = 0;
  co_return Status();
}

Task<void> Tenure::renew() {
  const Instant sent = now();
  const uint64_t epoch = claim_->epoch();
  const auto answer = co_await parts_.store.ask(group_, proto::Question(), sent + own_lease_time);
  // give_up() may have ended the claim meanwhile.
  if (!answer || !claim_) co_return;
  if (answer->head().epoch() != epoch && !keeps_claimed_objects()) co_return end();
  lease_end_ = sent + own_lease_time;
  for (const auto& [name, host] : hosts_) host->extend_lease(lease_end_);
}

/// Only a holder knows that the objects of earlier ones have stopped too.
Task<void> Tenure::release() {
  proto::Command command;
  command.set_release(claim_->epoch());
  if (co_await give_up(command.release())) {
    const auto head = co_await parts_.store.propose(group_, std::move(command), now() + claim_limit);
    // A claim before the cut would hold it up again.
    const auto awaits_cut = [&] {
      const Table* table = parts_.store.replica(group_);
      return head && table != nullptr && table->head().modulus() == head->modulus();
    };
    for (const Instant until = now() + cut_wait_limit; awaits_cut() && now() < until;) co_await sleep_for(cut_poll);
  }
  split_waits_ = false;
}

/// Objects that get no calls must stop with their application too.
Task<void> Tenure::follow_definitions() {
  for (auto next = hosts_.begin(); next != hosts_.end();) {
    const std::string name = next->first;
    const auto definition = co_await definitions_.find(name);
    const bool is_answer = definition || definition.error().code == ErrorCode::not_found;
    const auto found = hosts_.find(name);
    if (is_answer && found != hosts_.end() && found->second->definition() != definition.value_or(nullptr))
      found->second->drain(definition ? ObjectHost::replace_limit : ObjectHost::drain_limit);
    next = hosts_.upper_bound(name);
  }
  is_following_ = false;
}

void Tenure::tidy() {
  if (!claim_) return;
  const bool paused_too_long = !hosts_.empty() && now() - lease_end_ > objects_pause_max;
  if (claim_->is_lost() || paused_too_long || hosts_made_ >> host_count_bits != 0) return end();
  const bool leads = parts_.store.is_leader(group_);
  for (const auto& [name, host] : hosts_) {
    if (!leads && !keeps_claimed_objects()) host->drain();
    host->tidy();
  }
  std::erase_if(hosts_,
                [](const auto& each) { return each.second->has_finished() && !each.second->has_just_failed(); });
}

void Tenure::end() {
  ASSERT(claim_);
  hosts_.clear();
  ended_epoch_ = claim_->epoch();
  claim_.reset();
  news_.wake_all();
}

Task<Status> Tenure::give_up(uint64_t epoch) {
  const auto holds = [&] { return claim_ && claim_->epoch() == epoch && !keeps_claimed_objects(); };
  if (holds()) {
    leaving_epoch_ = epoch;
    for (const auto& [name, host] : hosts_) host->drain();
    (void)co_await with_timeout(ObjectHost::drain_limit, wait_for_hosts());
  }
  if (holds()) end();
  // A node that has restarted, or still waits, does not know that the holders before it have stopped.
  if (ended_epoch_ != epoch) co_return fail(ErrorCode::wrong_epoch, "this node has not run that epoch");
  co_return Status();
}

Task<Status> Tenure::wait_for_hosts() {
  const auto has_finished = [](const auto& each) { return each.second->has_finished(); };
  while (!std::ranges::all_of(hosts_, has_finished)) co_await news_.wait();
  co_return Status();
}

}  // namespace asterism::applications::objects
