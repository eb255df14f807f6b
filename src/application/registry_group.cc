#include "application/registry_group.h"

#include "application/defects.h"
#include "application/erlang/external.h"
#include "application/settings.h"

namespace asterism::application {

constexpr Duration look_every = 100ms, offer_limit = 500ms, decision_limit = 2s;
/// A node that answers pings may only have been kept from renewing by an election or a slow disk.
constexpr Duration live_holder_patience = 3 * lease_time;
constexpr Duration home_settling_time = 3s;

class RegistryGroup::Machine final : public raft::StoredMachine {
 public:
  Machine(StateStore& store, ShardId id, Defects defects)
      : StoredMachine(store, id), registry(map_, std::move(defects)) {}
  Registry registry;

 private:
  Result<Bytes> take(const raft::Entry& entry, BytesView bytes) override {
    TRY(const Request command, Request::decode(bytes));
    TRY(const Term outcome, registry.apply(entry.index.value, command));
    return encode_term(outcome);
  }
};

RegistryGroup::RegistryGroup(Member& member)
    : member_(member),
      group_(
          member,
          {.section = "applications",
           .scope = "applications/",
           .folder = "applications",
           .level = applications_feature_level},
          [this](StateStore& store, ShardId id) { return open(store, id); },
          [this](Bytes bytes) -> Task<Result<Bytes>> {
            CO_TRY(const Request question, Request::decode(bytes));
            CO_TRY(const Term answer, group_.machine<Machine>()->registry.answer(question));
            co_return encode_term(answer);
          }),
      tasks_(member.ports.executor) {}

std::shared_ptr<raft::StoredMachine> RegistryGroup::open(StateStore& store, ShardId id) {
  if (!std::exchange(watching_, true)) tasks_.spawn(watch());
  return std::make_shared<Machine>(store, id, member_.options.defects);
}

void RegistryGroup::stop() {
  watching_ = true;
  tasks_.cancel();
}

Task<Result<bool>> RegistryGroup::exists(Instant deadline) {
  if (!group_.id()) CO_TRY_STATUS(co_await member_.metadata.barrier(deadline));
  co_return static_cast<bool>(group_.id());
}

Task<Result<Term>> RegistryGroup::propose(Request command, Instant deadline, std::optional<raft::CommandId> id) {
  if (command.kind != Request::Kind::deploy) {
    CO_TRY(const bool there, co_await exists(deadline));
    if (!there) co_return fail(ErrorCode::not_found, "there is no application {}", command.name);
  }
  CO_TRY(const Bytes outcome, co_await group_.propose(command.encode(), deadline, id));
  co_return decode_term(outcome);
}

Task<Result<Term>> RegistryGroup::ask(Request question, Instant deadline) {
  CO_TRY(const bool there, co_await exists(deadline));
  if (!there) {
    InMemoryMap empty;
    co_return Registry(empty).answer(question);
  }
  CO_TRY(const Bytes answer, co_await group_.query(question.encode(), deadline));
  co_return decode_term(answer);
}

/// Followers watch too, so that a new leader knows how long a node has been silent.
Task<void> RegistryGroup::watch() {
  do {
    co_await sleep_for(look_every);
    if (const auto machine = group_.machine<Machine>())
      if (const auto records = machine->registry.records()) look(machine->registry, *records);
  } while (group_.machine<Machine>());
  watching_ = false;
}

void RegistryGroup::look(const Registry& registry, const std::vector<Record>& records) {
  std::map<NodeId, Seen> seen;
  for (const Record& record : records) {
    if (!record.holder || seen.contains(record.holder)) continue;
    const auto renewals = registry.renewals(record.holder);
    if (!renewals) return;
    const auto before = seen_.find(record.holder);
    const bool same = before != seen_.end() && before->second.renewals == *renewals;
    seen[record.holder] = same ? before->second : Seen{*renewals, member_.ports.executor.now()};
  }
  seen_ = std::move(seen);
  std::erase_if(up_since_, [&](const auto& each) { return !member_.liveness.up(each.first); });
  if (!group_.is_leader()) return;
  for (const auto& [holder, last] : seen_)
    if (member_.ports.executor.now() - last.since > 2 * renew_every) member_.rpc.send(holder, method::offer, {});
  for (const Record& record : records)
    if (!deciding_.contains(record.name)) judge(record, records);
}

void RegistryGroup::judge(const Record& record, const std::vector<Record>& records) {
  const Instant now = member_.ports.executor.now();
  const bool wanted = record.wish == Record::Wish::run;
  const Seen last = record.holder ? seen_.at(record.holder) : Seen();
  const Duration patience = member_.options.defects.has(defect::take_over_early) ? renew_every
                            : member_.liveness.up(record.holder)                 ? live_holder_patience
                                                                                 : lease_time;
  if (record.holder ? now - last.since >= patience : wanted) {
    deciding_.insert(record.name);
    tasks_.spawn(assign(record, last.renewals, candidates(record, records)));
  } else if (wanted && record.home && record.home != record.holder && !record.target &&
             member_.liveness.up(record.home) &&
             now - up_since_.try_emplace(record.home, now).first->second >= home_settling_time) {
    up_since_.erase(record.home);
    deciding_.insert(record.name);
    tasks_.spawn(move_home(record));
  }
}

/// The target, the home, then nodes by their count of applications; last the holder that has failed to renew.
std::vector<NodeId> RegistryGroup::candidates(const Record& record, const std::vector<Record>& records) const {
  std::vector<NodeId> nodes;
  for (const auto& [id, info] : member_.cluster.nodes())
    if (member_.liveness.up(id)) nodes.push_back(id);
  std::ranges::sort(nodes, {}, [&](NodeId id) {
    return std::tuple(id == record.holder, id != record.target, id != record.home,
                      std::ranges::count(records, id, &Record::holder), id);
  });
  return nodes;
}

Task<void> RegistryGroup::assign(Record record, uint64_t renewals, std::vector<NodeId> candidates) {
  Executor& executor = member_.ports.executor;
  for (const NodeId node : candidates) {
    if (!co_await member_.rpc.call(node, method::offer, {}, executor.now() + offer_limit)) continue;
    const Term count = Term::integer(static_cast<int64_t>(renewals));
    if (!co_await propose({Request::Kind::assign, record.name, node, record.epoch, "", count},
                          executor.now() + decision_limit))
      break;
    member_.rpc.send(node, method::offer, {});
    if (!record.holder || record.wish != Record::Wish::run) break;
    ++takeovers_;
    member_.options.log.info("{} takes over the application {}: the lease of {} has expired",
                             member_.cluster.name_of(node), record.name, member_.cluster.name_of(record.holder));
    break;
  }
  deciding_.erase(record.name);
}

Task<void> RegistryGroup::move_home(Record record) {
  Executor& executor = member_.ports.executor;
  if (co_await member_.rpc.call(record.home, method::offer, {}, executor.now() + offer_limit))
    (void)co_await propose({Request::Kind::move, record.name, record.home, 1}, executor.now() + decision_limit);
  deciding_.erase(record.name);
}

}  // namespace asterism::application
