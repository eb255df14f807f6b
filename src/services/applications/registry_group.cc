#include "services/applications/registry_group.h"

#include "engine/base/assert.h"
#include "services/applications/defects.h"
#include "services/applications/erlang/external.h"
#include "services/applications/settings.h"

namespace asterism::applications {

constexpr Duration look_every = 100ms, offer_limit = 500ms, decision_limit = 2s;
/// A node that answers pings may only have been kept from renewing by an election or a slow disk.
constexpr Duration live_holder_patience = 3 * lease_time;
constexpr Duration home_settling_time = 3s;
constexpr Duration change_notice_limit = 1s, drop_limit = 30s;
/// A node that has not taken an offer comes last for so long, unless it is the target of a move.
constexpr Duration refusal_kept_for = 3s;

class RegistryGroup::Machine final : public group::StoredMachine {
 public:
  Machine(StateStore& store, ShardId id, Defects defects)
      : StoredMachine(store, id), registry(map_, std::move(defects)) {}
  Registry registry;

 private:
  Result<Bytes> take(const group::Entry& entry, BytesView bytes) override {
    TRY(const Command command, decode_command(bytes));
    TRY(const Term outcome, registry.apply(entry.index.value, command));
    return encode_term(outcome);
  }
};

RegistryGroup::RegistryGroup(Member& member, DropObjects drop_objects)
    : member_(member),
      drop_objects_(std::move(drop_objects)),
      group_(
          member, {.section = "applications", .scope = "applications/", .folder = "applications"},
          [this](StateStore& store, ShardId id) { return open(store, id); },
          [this](Bytes bytes) -> Task<Result<Bytes>> {
            CO_TRY(const Query query, decode_query(bytes));
            CO_TRY(const Term answer, group_.machine<Machine>()->registry.answer(query));
            co_return encode_term(answer);
          }),
      tasks_(member.ports.executor) {}

std::shared_ptr<group::StoredMachine> RegistryGroup::open(StateStore& store, ShardId id) {
  if (!std::exchange(watching_, true)) tasks_.spawn(watch());
  return std::make_shared<Machine>(store, id, member_.options.defects);
}

void RegistryGroup::stop() {
  watching_ = true;
  tasks_.cancel();
}

Task<Result<bool>> RegistryGroup::exists(Instant deadline) {
  // Another node may have created the group a moment ago.
  if (!group_.id()) CO_TRY_STATUS(co_await member_.metadata.barrier(deadline));
  co_return static_cast<bool>(group_.id());
}

Task<Result<Term>> RegistryGroup::send_command(Command command, Instant deadline, std::optional<group::CommandId> id) {
  if (!std::holds_alternative<command::Deploy>(command)) {
    CO_TRY(const bool there, co_await exists(deadline));
    if (!there) co_return fail(ErrorCode::not_found, "there is no application {}", name_in(command));
  }
  CO_TRY(const Bytes outcome, co_await group_.propose(encode_command(command), deadline, id));
  co_return decode_term(outcome);
}

Task<Result<Term>> RegistryGroup::send_query(Query query, Instant deadline) {
  CO_TRY(const bool there, co_await exists(deadline));
  if (!there) {
    // ServiceGroup::query would create the group.
    InMemoryMap empty;
    co_return Registry(empty).answer(query);
  }
  CO_TRY(const Bytes answer, co_await group_.query(encode_query(query), deadline));
  co_return decode_term(answer);
}

Task<Result<Record>> RegistryGroup::propose(Command command, Instant deadline, std::optional<group::CommandId> id) {
  ASSERT(!std::holds_alternative<command::Renew>(command) && !std::holds_alternative<command::Write>(command));
  const bool changes_definition = std::visit(
      []<class Kind>(const Kind&) {
        return std::is_same_v<Kind, command::Deploy> || std::is_same_v<Kind, command::RollBack> ||
               std::is_same_v<Kind, command::Start> || std::is_same_v<Kind, command::Stop>;
      },
      command);
  CO_TRY(const Term outcome, co_await send_command(std::move(command), deadline, id));
  const Record record = Record::from(outcome);
  if (!changes_definition || record.objects_id == 0) co_return record;
  // A node that does not answer finds the change by itself.
  co_await member_.rpc.call_all(member_.nodes_up(), method::changed, record.name, change_notice_limit);
  co_return record;
}

/// After a failure, the next look tries again.
Task<void> RegistryGroup::drop_objects(uint64_t objects_id) {
  const Instant deadline = member_.ports.executor.now() + drop_limit;
  if (co_await drop_objects_(objects_id, deadline)) (void)co_await propose(command::Forget{objects_id}, deadline);
  is_dropping_ = false;
}

Task<Result<Renewal>> RegistryGroup::propose(command::Renew renew, Instant deadline) {
  CO_TRY(const Term outcome, co_await send_command(renew, deadline));
  co_return Renewal::from(outcome);
}

Task<Status> RegistryGroup::propose(command::Write write, Instant deadline) {
  CO_TRY_STATUS(co_await send_command(std::move(write), deadline));
  co_return Status();
}

Task<Result<RecordList>> RegistryGroup::ask(query::List list, Instant deadline) {
  CO_TRY(const Term outcome, co_await send_query(list, deadline));
  co_return RecordList::from(outcome);
}

Task<Result<Record>> RegistryGroup::ask(query::Find find, Instant deadline) {
  CO_TRY(const Term outcome, co_await send_query(std::move(find), deadline));
  co_return Record::from(outcome);
}

Task<Result<StoredRelease>> RegistryGroup::ask(query::Code code, Instant deadline) {
  CO_TRY(const Term outcome, co_await send_query(std::move(code), deadline));
  co_return StoredRelease{outcome};
}

Task<Result<StateValue>> RegistryGroup::ask(query::Read read, Instant deadline) {
  CO_TRY(const Term outcome, co_await send_query(std::move(read), deadline));
  co_return StateValue::from(outcome);
}

Task<Result<StateKeys>> RegistryGroup::ask(query::Keys keys, Instant deadline) {
  CO_TRY(const Term outcome, co_await send_query(std::move(keys), deadline));
  co_return StateKeys::from(outcome);
}

Task<Result<StateEntries>> RegistryGroup::ask(query::Entries entries, Instant deadline) {
  CO_TRY(const Term outcome, co_await send_query(std::move(entries), deadline));
  co_return StateEntries::from(outcome);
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
    // Without the count, a live holder could be taken for expired.
    if (!renewals) return;
    const auto before = seen_.find(record.holder);
    const bool same = before != seen_.end() && before->second.renewals == *renewals;
    seen[record.holder] = same ? before->second : Seen{*renewals, member_.ports.executor.now()};
  }
  seen_ = std::move(seen);
  std::erase_if(up_since_, [&](const auto& each) { return !member_.liveness.up(each.first); });
  if (!group_.is_leader()) return;
  if (const auto dropped = registry.dropped_objects();
      dropped && !dropped->empty() && !std::exchange(is_dropping_, true))
    tasks_.spawn(drop_objects(dropped->front()));
  // A holder that has restarted does not renew until it is reminded.
  for (const auto& [holder, last] : seen_)
    if (member_.ports.executor.now() - last.since > 2 * renew_every) member_.rpc.send(holder, method::offer, {});
  for (const Record& record : records)
    if (!deciding_.contains(record.name)) judge(record, records);
}

/// How long a holder may fail to renew before it loses its applications.
Duration RegistryGroup::patience_with(NodeId holder) const {
  if (member_.options.defects.has(defect::take_over_early)) return renew_every;
  return member_.liveness.up(holder) ? live_holder_patience : lease_time;
}

/// Starts an assignment or a move home, if one is due.
void RegistryGroup::judge(const Record& record, const std::vector<Record>& records) {
  const Instant now = member_.ports.executor.now();
  const bool wanted = record.wish == Record::Wish::run;
  const Seen last = record.holder ? seen_.at(record.holder) : Seen();
  const bool has_expired = record.holder && now - last.since >= patience_with(record.holder);
  const bool lacks_holder = wanted && !record.holder;
  if (has_expired || lacks_holder) {
    std::vector<NodeId> best = candidates(record, records);
    deciding_[record.name] = best.empty() ? NodeId() : best.front();
    tasks_.spawn(assign(record, last.renewals, std::move(best)));
    return;
  }
  const bool is_away = wanted && record.home && record.home != record.holder;
  // A pending move ends first, and the home must be up.
  if (!is_away || record.target || !member_.liveness.up(record.home)) return;
  const Instant up_since = up_since_.try_emplace(record.home, now).first->second;
  // A home that has only just returned may fail again.
  if (now - up_since < home_settling_time) return;
  up_since_.erase(record.home);
  deciding_[record.name] = record.home;
  tasks_.spawn(move_home(record));
}

/// The nodes that are up, best first: the target, the home, then the nodes with the fewest applications, counting
/// those on their way. The holder that has failed to renew comes last.
std::vector<NodeId> RegistryGroup::candidates(const Record& record, const std::vector<Record>& records) const {
  std::vector<NodeId> nodes = member_.nodes_up();
  std::map<NodeId, size_t> load;
  for (const Record& each : records) {
    const auto planned = deciding_.find(each.name);
    ++load[planned != deciding_.end() ? planned->second : each.holder];
  }
  const auto refuses = [&](NodeId id) {
    const auto refused = refused_.find(id);
    return refused != refused_.end() && member_.ports.executor.now() - refused->second < refusal_kept_for;
  };
  std::ranges::sort(nodes, {}, [&](NodeId id) {
    return std::tuple(refuses(id) && id != record.target, id == record.holder, id != record.target, id != record.home,
                      load[id], id);
  });
  return nodes;
}

/// Assigns the application to the best candidate. After a failure, the next look decides again.
Task<void> RegistryGroup::assign(Record record, uint64_t renewals, std::vector<NodeId> candidates) {
  ASSERT(deciding_.contains(record.name));
  Executor& executor = member_.ports.executor;
  for (const NodeId node : candidates) {
    if (!co_await member_.rpc.call(node, method::offer, {}, executor.now() + offer_limit)) {
      refused_[node] = executor.now();
      // All that were planned for this node would go to the same second best, so the next look plans again.
      if (node != record.target && node != record.home) break;
      continue;
    }
    deciding_[record.name] = node;
    const command::Assign command{.name = record.name, .node = node, .epoch = record.epoch, .renewals = renewals};
    if (!co_await propose(command, executor.now() + decision_limit)) break;
    // The node learns of the assignment from its next renewal.
    member_.rpc.send(node, method::offer, {});
    const bool is_takeover = record.holder && record.wish == Record::Wish::run;
    if (!is_takeover) break;
    ++takeovers_;
    member_.options.log.info("{} takes over the application {}: the lease of {} has expired",
                             member_.cluster.name_of(node), record.name, member_.cluster.name_of(record.holder));
    break;
  }
  deciding_.erase(record.name);
}

Task<void> RegistryGroup::move_home(Record record) {
  ASSERT(deciding_.contains(record.name));
  Executor& executor = member_.ports.executor;
  const command::Move command{.name = record.name, .target = record.home, .keeps_home = true};
  if (co_await member_.rpc.call(record.home, method::offer, {}, executor.now() + offer_limit))
    (void)co_await propose(command, executor.now() + decision_limit);
  deciding_.erase(record.name);
}

}  // namespace asterism::applications
