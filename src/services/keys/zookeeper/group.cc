#include "services/keys/zookeeper/group.h"

#include "engine/runtime/timeout.h"
#include "services/keys/zookeeper/defects.h"

namespace asterism::keys::zookeeper {

namespace {

constexpr RpcMethod group_rpc_method = 850;
constexpr BytesView change_subject = "znodes";
/// While there are sessions, each replica looks so often whether it leads and whether one is overdue.
constexpr Duration expiry_tick = 200ms;
constexpr Duration timekeeper_step_limit = 3s;
constexpr size_t expiries_at_once = 1024;

Task<Result<proto::Outcome>> parse_outcome(Task<Result<Bytes>> proposed) {
  CO_TRY(const Bytes outcome, co_await std::move(proposed));
  co_return parsed<proto::Outcome>(outcome);
}

Task<Result<proto::Answer>> parse_answer(Task<Result<std::optional<Bytes>>> asked) {
  CO_TRY(const std::optional<Bytes> answer, co_await std::move(asked));
  if (!answer) co_return fail(ErrorCode::unavailable, "the leader of the znodes is taking over");
  co_return parsed<proto::Answer>(*answer);
}

}  // namespace

class Group::Machine final : public GroupMachine {
 public:
  Machine(const Context& context, Group& group)
      : GroupMachine(context),
        group_(group),
        tree_(map(), std::bind_front(&Machine::set_reap_timer, this), context.defects) {}

  bool gives_way() const override { return true; }
  /// While an entry gives way, only its head and its sessions may be read.
  const Tree& tree() const { return tree_; }

 private:
  Status load() override {
    TRY_STATUS(tree_.load());
    if (!tree_.sessions().empty()) group_.start_keeping_time();
    return {};
  }

  Result<Bytes> take(BytesView bytes) override {
    TRY(const proto::Command command, parsed<proto::Command>(bytes));
    const int64_t change_before = tree_.latest_change();
    TRY(const proto::Outcome outcome, tree_.take(command, now().us / 1000));
    if (tree_.latest_change() != change_before) notify(change_subject);
    if (!tree_.sessions().empty()) group_.start_keeping_time();
    return outcome.SerializeAsString();
  }

  Result<std::optional<Bytes>> answer(BytesView bytes) const override {
    TRY(const proto::Question question, parsed<proto::Question>(bytes));
    // Until this leader has taken over, an earlier one's command may still expire a session that this one renews.
    if (!question.reads().empty() && !tree_.sessions().empty() && !group_.keeps_time()) {
      group_.takeover_wanted_.wake_all();
      return std::nullopt;
    }
    const auto renew = [this](int64_t session) {
      if (group_.member_.options.defects.has(defect::ignore_pings)) return true;
      return group_.expiry_.renew(session, group_.member_.ports.executor.now());
    };
    TRY(const std::optional<proto::Answer> found, tree_.answer(question, renew));
    if (!found) return std::nullopt;
    return found->SerializeAsString();
  }

  Status set_reap_timer(BytesView path, std::optional<int64_t> at_ms) {
    if (!at_ms) return cancel_timer(path);
    proto::Command command;
    command.set_reap(Bytes(path));
    return set_timer(path, {*at_ms * 1000}, command.SerializeAsString());
  }

  Group& group_;
  Tree tree_;
};

Group::Group(Member& member)
    : member_(member),
      set_(member, {.name = std::string(name), .folder = "keys", .groups = 1, .rpc_method = group_rpc_method},
           [this](const GroupMachine::Context& context) { return std::make_shared<Machine>(context, *this); }),
      tasks_(member.ports.executor) {}

Task<Result<bool>> Group::exists(Instant deadline) {
  if (!id()) CO_TRY_STATUS(co_await member_.metadata.barrier(deadline));
  co_return static_cast<bool>(id());
}

Task<Result<proto::Outcome>> Group::propose(const proto::Command& command, Instant deadline) {
  return parse_outcome(set_.propose(0, command.SerializeAsString(), deadline));
}

Task<Result<proto::Answer>> Group::ask(const proto::Question& question, Instant deadline) {
  return parse_answer(set_.query(0, question.SerializeAsString(), deadline));
}

Task<Result<bool>> Group::wait_for_change(int64_t zxid, Instant deadline) {
  proto::Question question;
  question.set_waits_for_change_after(zxid);
  std::vector<Bytes> subjects{Bytes(change_subject)};
  CO_TRY(const auto answer, co_await set_.wait(0, question.SerializeAsString(), std::move(subjects), deadline));
  co_return answer.has_value();
}

const Tree* Group::tree() const {
  const std::shared_ptr<GroupMachine> replica = machine();
  return replica ? &static_cast<const Machine&>(*replica).tree() : nullptr;
}

/// Whether no other node has renewed a session since this one's takeover, and no other can expire one.
bool Group::keeps_time() const {
  if (token_ == 0 || !is_leader()) return false;
  return member_.local_groups.known_leader(id()).term == term_ && tree()->head().timekeeper() == token_;
}

void Group::start_keeping_time() {
  if (tasks_.size() == 0) tasks_.spawn(keep_time());
}

Task<void> Group::keep_time() {
  while (tree() != nullptr && !tree()->sessions().empty()) {
    if (keeps_time())
      co_await expire_overdue();
    else if (is_leader())
      co_await take_over();
    (void)co_await with_timeout(expiry_tick, woken(takeover_wanted_));
  }
}

/// Starts all timeouts anew. After an error keeps_time() stays false, and the next tick tries again.
Task<void> Group::take_over() {
  token_ = member_.ports.random.next() | 1;
  term_ = member_.local_groups.known_leader(id()).term;
  expiry_ = {};
  proto::Command command;
  command.set_take_over(token_);
  (void)co_await propose(command, member_.ports.executor.now() + timekeeper_step_limit);
}

Task<void> Group::expire_overdue() {
  const Executor& executor = member_.ports.executor;
  if (expiry_.overdue(tree()->sessions(), executor.now()).empty()) co_return;
  // A leader that was cut off or frozen has heard no pings, and may have been replaced.
  const Status leads = co_await with_timeout(timekeeper_step_limit, member_.local_groups.read_barrier(id()));
  // Pings may wait behind a long entry or read.
  co_await member_.local_groups.between_entries(id());
  if (!leads || !keeps_time()) co_return;
  std::vector<Task<Result<proto::Outcome>>> proposals;
  for (const int64_t session : expiry_.overdue(tree()->sessions(), executor.now())) {
    if (proposals.size() == expiries_at_once) break;
    expiry_.condemn(session);
    proto::Command command;
    command.mutable_expire()->set_session(session);
    command.mutable_expire()->set_timekeeper(token_);
    proposals.push_back(propose(command, executor.now() + timekeeper_step_limit));
  }
  // A session whose expiry fails is overdue again at the next tick.
  for (auto& proposal : proposals) {
    if (!co_await std::move(proposal)) continue;
    expired_sessions_.add(1, member_.options.log, executor.now(),
                          [] { return "sessions of ZooKeeper have expired, with their ephemeral znodes"; });
  }
}

}  // namespace asterism::keys::zookeeper
