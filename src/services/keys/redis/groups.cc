#include "services/keys/redis/groups.h"

#include "engine/runtime/timeout.h"

namespace asterism::keys {

namespace {

constexpr RpcMethod groups_rpc = 800;
/// The cache of records has so many times the service's share of the memory: a sixteenth of a node's budget.
constexpr uint64_t cache_shares = 4, cache_bytes_min = 64 << 10;
constexpr size_t question_bytes_wanted = 512 << 10, question_reads_max = 256;

Task<Result<OutcomePtr>> receive(OneShot<OutcomePtr>& outcome) { co_return co_await outcome.receive(); }

}  // namespace

KeyGroups::KeyGroups(const ServiceContext& context)
    : context_(context),
      cache_(std::max(cache_bytes_min, cache_shares * context.memory_bytes)),
      set_(context.member,
           {.name = "redis",
            .folder = "keys",
            .groups = 1 + slot_groups,
            .rpc_method = groups_rpc,
            .level = keys_feature_level},
           [this](const GroupMachine::Context& of) {
             return std::make_shared<Machine>(of, context_.clock, room_, cache_);
           }),
      tasks_(context.executor) {}

Task<Result<Bytes>> KeyGroups::propose(uint32_t group, const proto::Entry& entry) {
  return set_.propose(group, entry.SerializeAsString(), deadline());
}

Task<Result<OutcomePtr>> KeyGroups::write(uint32_t group, proto::Calls& calls) {
  constexpr Duration room_poll = 5ms;
  Result<Bytes> bytes;
  for (const Instant until = deadline();; co_await sleep_for(room_poll)) {
    proto::Entry entry;
    entry.unsafe_arena_set_allocated_calls(&calls);  // lent, not copied
    Task<Result<Bytes>> proposal = propose(group, entry);
    entry.unsafe_arena_release_calls();
    bytes = co_await std::move(proposal);
    if (bytes || bytes.error().code != ErrorCode::overloaded || context_.executor.now() >= until) break;
  }
  CO_TRY_STATUS(bytes);
  auto outcome = std::make_unique<proto::Outcome>();
  if (!outcome->ParseFromString(*bytes)) co_return fail(ErrorCode::corrupt, "an outcome is malformed");
  co_return outcome;
}

Task<Result<OutcomePtr>> KeyGroups::read(uint32_t group, proto::Calls& calls) {
  OneShot<OutcomePtr> outcome;
  reads_[group].waiting.push_back({&calls, outcome.sender()});
  if (!std::exchange(reads_[group].is_asking, true)) tasks_.spawn(ask_all(group));
  co_return co_await with_deadline(deadline(), receive(outcome));
}

Task<void> KeyGroups::ask_all(uint32_t group) {
  std::deque<Read>& waiting = reads_[group].waiting;
  while (!waiting.empty()) {
    proto::Question question;
    auto& asked_calls = *question.mutable_reads()->mutable_calls();
    std::vector<Read> reads;
    for (size_t bytes = 0; !waiting.empty() && bytes < question_bytes_wanted && reads.size() < question_reads_max;
         waiting.pop_front()) {
      if (!waiting.front().outcome) continue;                      // its client has left
      asked_calls.UnsafeArenaAddAllocated(waiting.front().calls);  // lent, not copied
      bytes += waiting.front().calls->ByteSizeLong();
      reads.push_back(std::move(waiting.front()));
    }
    if (reads.empty()) break;
    Bytes encoded = question.SerializeAsString();
    asked_calls.UnsafeArenaExtractSubrange(0, asked_calls.size(), nullptr);
    if (const Status asked = co_await ask(group, reads, std::move(encoded)); !asked)
      for (Read& read : reads) read.outcome.send(fail(asked.error()));
  }
  reads_[group].is_asking = false;
}

Task<Status> KeyGroups::ask(uint32_t group, std::vector<Read>& reads, Bytes question) {
  CO_TRY(const std::optional<Bytes> bytes, co_await set_.query(group, std::move(question), deadline()));
  proto::Outcomes answer;
  if (!bytes || !answer.ParseFromString(*bytes) || answer.outcomes().empty())
    co_return fail(ErrorCode::corrupt, "an answer is malformed");
  for (; std::cmp_greater(reads.size(), answer.outcomes_size()); reads.pop_back())
    reads_[group].waiting.push_front(std::move(reads.back()));
  std::vector<proto::Outcome*> outcomes(reads.size());
  answer.mutable_outcomes()->ExtractSubrange(0, static_cast<int>(outcomes.size()), outcomes.data());
  for (size_t i = 0; i < reads.size(); ++i) reads[i].outcome.send(OutcomePtr(outcomes[i]));
  co_return Status();
}

Task<Result<bool>> KeyGroups::wait_until_ready(uint32_t group, proto::Calls calls, std::vector<Bytes> subjects,
                                               Instant until) {
  proto::Question question;
  *question.mutable_is_ready() = std::move(calls);
  CO_TRY(const auto answer, co_await set_.wait(group, question.SerializeAsString(), std::move(subjects), until));
  co_return answer.has_value();
}

Task<Result<Head>> KeyGroups::head(uint32_t group, Instant until) {
  proto::Question question;
  question.set_head(true);
  CO_TRY(const std::optional<Bytes> bytes, co_await set_.query(group, question.SerializeAsString(), until));
  co_return Head::decode(bytes.value_or(""));
}

const GroupInfo* KeyGroups::info(uint32_t group) const {
  const ShardId id = set_.id(group);
  return id == ShardId() ? nullptr : context_.member.cluster.groups().find(id);
}

NodeId KeyGroups::primary(uint32_t group) const {
  const GroupInfo* found = info(group);
  if (found == nullptr) return {};
  return found->has_replica(found->leader) ? found->leader : found->replicas.front();
}

Task<OutcomePtr> KeyGroups::read_replica(uint32_t group, const proto::Calls& calls) {
  OutcomePtr outcome;
  const auto read = [&] {
    if (const Machine* own = replica(group))
      outcome = std::make_unique<proto::Outcome>(own->read(calls, Stage::Mode::trial));
  };
  if (!co_await context_.member.local_groups.read(set_.id(group), std::ref(read))) co_return nullptr;
  co_return outcome;
}

const Machine* KeyGroups::replica(uint32_t group) const {
  const auto* machine = static_cast<const Machine*>(set_.machine(group).get());
  return machine != nullptr && machine->check_whole() ? machine : nullptr;
}

}  // namespace asterism::keys
