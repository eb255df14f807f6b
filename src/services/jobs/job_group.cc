#include "services/jobs/job_group.h"

#include <fmt/ranges.h>

#include "services/jobs/tasks/methods.h"

namespace asterism::jobs {

static constexpr Duration group_limit = 10s, first_query_limit = 2s;

class JobGroup::Machine final : public group::StoredMachine {
 public:
  Machine(StateStore& store, ShardId group, const Defects& defects, std::function<void()> changed)
      : StoredMachine(store, group), table(map_, defects), changed_(std::move(changed)) {
    changed_();
  }
  JobTable table;

 private:
  Result<Bytes> take(const group::Entry&, BytesView command) override {
    proto::Change change;
    if (!change.ParseFromArray(command.data(), static_cast<int>(command.size())))
      return fail(ErrorCode::invalid_argument, "a change of jobs is malformed");
    changed_();
    TRY(const uint64_t number, table.apply(change));
    Bytes outcome;
    ByteWriter(outcome).varint(number);
    return outcome;
  }
  Status load() override {
    table.reload();
    changed_();
    return {};
  }

  std::function<void()> changed_;
};

JobGroup::JobGroup(ServiceContext& context, Answer answer, std::function<void()> changed)
    : context_(context),
      answer_(std::move(answer)),
      changed_(std::move(changed)),
      group_(
          context.member, {.section = "jobs", .scope = "jobs/", .folder = "jobs"},
          [this](StateStore& store, ShardId id) {
            return std::make_shared<Machine>(store, id, context_.defects, changed_);
          },
          [this](Bytes question) {
            ByteReader in(question);
            const auto kind = static_cast<Question>(in.u8());
            return finished(answer_(*table(), kind, in.varint()));
          }) {}

JobTable* JobGroup::table() const {
  const auto machine = group_.machine<Machine>();
  return machine ? &machine->table : nullptr;
}

Status JobGroup::check_majority() const {
  const Member& member = context_.member;
  const GroupInfo* group = member.cluster.groups().find(group_.id());
  // The voters of a moving group are known only to its leader.
  if (group != nullptr && group->moving()) return {};
  std::vector<NodeId> voters;
  for (const auto& [node, info] : member.cluster.nodes())
    if (group == nullptr || group->has_replica(node)) voters.push_back(node);
  std::vector<std::string> down;
  for (const NodeId node : voters)
    if (!member.liveness.up(node)) down.push_back(member.cluster.name_of(node));
  if (down.empty() || 2 * down.size() < voters.size()) return {};
  return fail(ErrorCode::unavailable, "jobs need a majority of {} nodes, and these are down: {}", voters.size(),
              fmt::join(down, ", "));
}

Task<Result<uint64_t>> JobGroup::change(proto::Change::Kind kind, uint64_t job, proto::Change details) {
  details.set_format(table_format);
  details.set_kind(kind);
  details.set_job(job);
  details.set_now_us(context_.clock.wall_now().us);
  CO_TRY(const Bytes outcome,
         co_await group_.propose(details.SerializeAsString(), context_.executor.now() + group_limit));
  co_return ByteReader(outcome).varint();
}

Task<Result<Bytes>> JobGroup::ask(Question question, uint64_t id) {
  Bytes bytes(1, static_cast<char>(question));
  ByteWriter(bytes).varint(id);
  // A majority that is lost meanwhile is reported before the whole limit has passed.
  auto answer = co_await group_.query(bytes, context_.executor.now() + first_query_limit);
  if (answer || answer.error().code != ErrorCode::timeout) co_return answer;
  CO_TRY_STATUS(check_majority());
  co_return co_await group_.query(std::move(bytes), context_.executor.now() + group_limit - first_query_limit);
}

template <class Message>
static Result<std::vector<Message>> parse_list(BytesView answer) {
  std::vector<Message> all;
  for (ByteReader in(answer); !in.at_end();)
    if (!all.emplace_back().ParseFromString(Bytes(in.sized())))
      return fail(ErrorCode::corrupt, "a list from the table of jobs is malformed");
  return all;
}

Task<Result<std::vector<proto::Job>>> JobGroup::jobs() {
  CO_TRY(const Bytes answer, co_await ask(Question::list));
  co_return parse_list<proto::Job>(answer);
}

Task<Result<std::vector<proto::Schedule>>> JobGroup::schedules() {
  if (!exists()) co_return std::vector<proto::Schedule>();
  CO_TRY(const Bytes answer, co_await ask(Question::schedules));
  co_return parse_list<proto::Schedule>(answer);
}

}  // namespace asterism::jobs
