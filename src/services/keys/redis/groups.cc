#include "services/keys/redis/groups.h"

#include "engine/base/proto_fields.h"
#include "engine/runtime/timeout.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {

namespace {

constexpr RpcMethod groups_rpc = 800;
constexpr size_t question_bytes_wanted = 512 << 10, question_reads_max = 256;

/// An eighth of the default budget, which all services must share, and half of what a node has beyond that.
uint64_t record_cache_bytes(uint64_t share_bytes) {
  constexpr uint64_t shares_of_a_budget = 64, default_budget_bytes = 256 << 20, bytes_min = 64 << 10;
  const uint64_t budget_bytes = share_bytes * shares_of_a_budget;
  const uint64_t shared_bytes = std::min(budget_bytes, default_budget_bytes);
  return std::max(bytes_min, shared_bytes / 8 + (budget_bytes - shared_bytes) / 2);
}

Task<void> without_outcome(Task<Result<Bytes>> proposal) { (void)co_await std::move(proposal); }

}  // namespace

Result<OutcomePtr> decode_outcome(BytesView bytes) {
  auto outcome = std::make_unique<Outcome>();
  TRY_STATUS(outcome->decode(bytes));
  return outcome;
}

KeyGroups::KeyGroups(const ServiceContext& context)
    : context_(context),
      cache_(record_cache_bytes(context.memory_bytes)),
      set_(context.member,
           {.name = "redis",
            .folder = "keys",
            .groups = 1 + root_groups,
            .rpc_method = groups_rpc,
            .splitting = root_groups,
            .groups_least = static_cast<uint32_t>(context.settings.number(redis_groups_setting).value_or(0))},
           [this](const GroupMachine::Context& of) {
             Machine::Shared shared{.clock = context_.clock,
                                    .room = room_,
                                    .cache = cache_,
                                    .uses_bytes = context_.memory_bytes,
                                    .on_nearly_full = [this](uint32_t group) { begin_evicting(group); },
                                    .on_discard = std::bind_front(&KeyGroups::note_discard, this, of.number)};
             if (of.number == standalone_group) shared.on_write = [this](BytesView key) { note_write(key); };
             return std::make_shared<Machine>(of, shared);
           }),
      tasks_(context.executor) {}

std::vector<ScanStep::Share> KeyGroups::shares(std::span<const uint32_t> groups) const {
  std::vector<ScanStep::Share> all;
  for (const uint32_t group : groups) all.push_back({.group = group, .slots = slots_of(group)});
  return all;
}

void KeyGroups::note_discard(uint32_t group, Discard what, uint64_t count) {
  // The sum over all nodes must count a key once.
  if (set_.is_leader(group)) discards_.note(what, count);
}

void KeyGroups::note_write(BytesView key) {
  if (watchers_.empty()) return;
  if (key.empty()) return watchers_.note_all();
  if (key[0] == layout::record_kind)
    watchers_.note(layout::rest_in(key, 2), FeedRange::of_key(layout::rest_in(key, 1)));
}

Task<Result<Bytes>> KeyGroups::propose(uint32_t group, const proto::Entry& entry) {
  return set_.propose(group, entry.SerializeAsString(), deadline());
}

Task<Result<Bytes>> KeyGroups::propose(Target target, const Calls& calls) {
  Bytes entry;
  calls.append_to(entry, proto::Entry::kCallsFieldNumber);
  return set_.propose(target, std::move(entry), deadline());
}

void KeyGroups::propose_in_background(uint32_t group, const proto::Entry& entry) {
  if (!is_stopped_) tasks_.spawn(without_outcome(propose(group, entry)));
}

Task<Result<OutcomePtr>> KeyGroups::write(Target target, const Calls& calls) {
  constexpr Duration room_poll = 5ms;
  for (std::optional<Instant> until;; co_await sleep_for(room_poll)) {
    const Result<Bytes> bytes = co_await propose(target, calls);
    if (bytes) co_return decode_outcome(*bytes);
    if (!until) until = deadline();
    if (bytes.error().code != ErrorCode::overloaded || context_.executor.now() >= *until) co_return fail(bytes.error());
  }
}

Task<Result<OutcomePtr>> KeyGroups::read(uint32_t group, const Calls& calls) {
  const Instant until = deadline();
  const uint32_t known_groups = slot_groups();
  Result<OutcomePtr> outcome;
  const auto read = [&](const GroupMachine& leader) {
    const auto& machine = static_cast<const Machine&>(leader);
    if (Status whole = machine.check_whole(); !whole)
      outcome = fail(whole.error());
    else
      outcome = machine.read(calls, Stage::Mode::read);
  };
  if (const auto turn = reads_[group].turn_here.try_acquire(); turn && set_.is_leader(group))
    if (co_await set_.read_here(group, std::ref(read), until)) co_return outcome;
  co_return co_await read_by_question(group, calls, known_groups, until);
}

Task<Result<OutcomePtr>> KeyGroups::read_by_question(uint32_t group, const Calls& calls, uint32_t known_groups,
                                                     Instant until) {
  OneShot<OutcomePtr> outcome;
  reads_[group].waiting.push_back({&calls, known_groups, outcome.sender()});
  if (!std::exchange(reads_[group].is_asking, true)) tasks_.spawn(ask_all(group));
  co_return co_await with_deadline(until, receive(outcome));
}

Task<void> KeyGroups::ask_all(uint32_t group) {
  std::deque<Read>& waiting = reads_[group].waiting;
  while (!waiting.empty()) {
    Bytes asked;
    std::vector<Read> reads;
    for (; !waiting.empty() && asked.size() < question_bytes_wanted && reads.size() < question_reads_max;
         waiting.pop_front()) {
      if (group != standalone_group && waiting.front().known_groups != slot_groups())
        waiting.front().outcome.send(fail(ErrorCode::wrong_epoch, "a group has split"));
      if (!waiting.front().outcome) continue;  // its client has left
      waiting.front().calls->append_to(asked, proto::Reads::kCallsFieldNumber);
      reads.push_back(std::move(waiting.front()));
    }
    if (reads.empty()) break;
    Bytes question = encode_fields([&](auto& out) { out.item(proto::Question::kReadsFieldNumber, asked); });
    Bytes().swap(asked);
    if (const Status answered = co_await ask(group, reads, std::move(question)); !answered)
      for (Read& read : reads) read.outcome.send(fail(answered.error()));
  }
  reads_[group].is_asking = false;
}

Task<Status> KeyGroups::ask(uint32_t group, std::vector<Read>& reads, Bytes question) {
  const Target target = Target::unsplit(group, slot_groups());
  CO_TRY(const std::optional<Bytes> bytes, co_await set_.query(target, std::move(question), deadline()));
  size_t answered = 0;
  ProtoReader field(bytes ? *bytes : BytesView());
  while (answered < reads.size() && field.next()) reads[answered++].outcome.send(decode_outcome(field.bytes()));
  if (answered == 0 || field.failed()) co_return fail(ErrorCode::corrupt, "an answer is malformed");
  for (; reads.size() > answered; reads.pop_back()) reads_[group].waiting.push_front(std::move(reads.back()));
  co_return Status();
}

Task<Result<std::optional<KeyGroups::Readiness>>> KeyGroups::wait_until_ready(Target target, const Calls& calls,
                                                                              std::vector<Bytes> subjects,
                                                                              Instant until) {
  Bytes question;
  calls.append_to(question, proto::Question::kIsReadyFieldNumber);
  CO_TRY(const auto answer, co_await set_.wait(target, std::move(question), std::move(subjects), until));
  if (!answer) co_return std::nullopt;
  co_return Readiness{.is_ready = answer->empty(), .ahead = ByteReader(*answer).varint()};
}

void KeyGroups::leave_lines(uint32_t group, uint64_t ticket) {
  proto::Entry entry;
  entry.set_leave(ticket);
  // If that fails, other clients overtake the ticket.
  propose_in_background(group, entry);
}

void KeyGroups::begin_evicting(uint32_t group) {
  if (!is_stopped_ && set_.is_leader(group) && !std::exchange(is_evicting_[group], true)) tasks_.spawn(evict(group));
}

Task<void> KeyGroups::evict(uint32_t group) {
  proto::Question question;
  question.set_victims(true);
  for (co_await yield_now(); set_.is_leader(group);) {
    const Result<std::optional<Bytes>> victims = co_await set_.query(group, question.SerializeAsString(), deadline());
    proto::Entry entry;
    if (!victims || !*victims || (*victims)->empty() || !entry.mutable_evict()->ParseFromString(**victims)) break;
    if (!co_await propose(group, entry)) break;
  }
  is_evicting_[group] = false;
}

Task<Result<KeyGroups::Statistics>> KeyGroups::statistics(uint32_t group) {
  constexpr Duration limit = 1s;
  // Another node may have just created it.
  if (info(group) == nullptr) (void)co_await context_.member.metadata.barrier(context_.executor.now() + limit / 16);
  Statistics statistics;
  if (info(group) == nullptr) co_return statistics;
  const Instant until = context_.executor.now() + limit;
  proto::Question question;
  question.set_statistics(true);
  CO_TRY(const std::optional<Bytes> bytes, co_await set_.query(group, question.SerializeAsString(), until));
  proto::Statistics told;
  if (!told.ParseFromString(bytes.value_or(""))) co_return fail(ErrorCode::corrupt, "an answer is malformed");
  CO_TRY(statistics.head, Head::decode(told.head()));
  statistics.used_bytes = told.used_bytes();
  statistics.counts = {
      .hits = told.hits(), .misses = told.misses(), .expired = told.expired(), .evicted = told.evicted()};
  co_return statistics;
}

void KeyGroups::reset_counts() {
  for (const uint32_t group : set_.existing())
    if (const auto machine = set_.machine(group)) static_cast<Machine&>(*machine).reset_counts();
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

Task<OutcomePtr> KeyGroups::read_replica(uint32_t group, const Calls& calls, Stage::Mode mode, Stage::Room room) {
  OutcomePtr outcome;
  const auto read = [&] {
    if (const Machine* own = replica(group)) outcome = own->read(calls, mode, room);
  };
  if (!co_await context_.member.local_groups.read(set_.id(group), std::ref(read))) co_return nullptr;
  co_return outcome;
}

const Machine* KeyGroups::replica(uint32_t group) const {
  const auto* machine = static_cast<const Machine*>(set_.machine(group).get());
  return machine != nullptr && machine->depth() == set_.depth_of(group) && machine->check_whole() ? machine : nullptr;
}

}  // namespace asterism::keys
