#include "front/groups/split_room.h"

#include "engine/runtime/timeout.h"

namespace asterism::group_set {

/// The copy passes the write-ahead log, and may reach the store as a part of the outbox too.
constexpr uint64_t room_per_copied_byte = 2;
constexpr Duration room_checked_every = 250ms, room_answer_limit = 2s;
/// While a split waits for room, reading the parent again and again takes a small part of the time.
constexpr Duration measured_again_after_least = 10s;
constexpr int pause_per_measuring_time = 50;

uint64_t room_bytes(Member& member) {
  constexpr uint64_t compaction_bytes_max = 1 << 30;
  const uint64_t spare = member.log_files.reserve().spare_bytes();
  const auto spare_beside = [spare](uint64_t bytes) { return spare - std::min(spare, bytes); };
  return std::max(spare_beside(compaction_bytes_max), spare_beside(member.state().map().file_bytes()) / 2);
}

SplitRoom::SplitRoom(Member& member, const DirectorySection& directory, RpcMethod method, const GroupMachine& parent)
    : member_(member), directory_(directory), method_(method), parent_(parent), tasks_(member.ports.executor) {}

bool SplitRoom::allows_copy() {
  const bool is_checking = tasks_.size() > 0;
  if (depth_ != parent_.depth()) {
    if (is_checking) return false;  // for the split before
    depth_ = parent_.depth();
    known_ = {};
  }
  if (!is_checking && member_.ports.executor.now() >= known_.check_at) tasks_.spawn(check());
  return known_.has_room;
}

/// A copy that has begun pauses only for a node that has no room left at all.
Task<void> SplitRoom::check() {
  const Executor& executor = member_.ports.executor;
  if (!known_.is_admitted && executor.now() >= known_.measure_at && !co_await measure()) co_return;
  const Result<std::string> lack = co_await find_lack(known_.is_admitted ? 0 : room_per_copied_byte * known_.bytes);
  known_.lack = lack.value_or("");
  known_.has_room = lack && lack->empty();
  known_.is_admitted |= known_.has_room;
  known_.check_at = executor.now() + room_checked_every;
}

/// Reads the records, since the store does not know whose its large values are.
Task<Status> SplitRoom::measure() {
  const Executor& executor = member_.ports.executor;
  const Instant began = executor.now();
  StoredSplit::Measured measured;
  while (!measured.is_complete) {
    Status read;
    const auto read_some = [&] { read = parent_.split_.measure_some(measured); };
    CO_TRY_STATUS(co_await member_.local_groups.read(parent_.context_.id, std::ref(read_some)));
    CO_TRY_STATUS(read);
    co_await long_turn();
  }
  known_.bytes = measured.bytes;
  const Duration pause = (executor.now() - began) * pause_per_measuring_time;
  known_.measure_at = executor.now() + std::max(measured_again_after_least, pause);
  co_return Status();
}

/// A node that is down is not waited for. Errors: those of Rpc::call.
Task<Result<std::string>> SplitRoom::find_lack(uint64_t needed_bytes) {
  const Splits& splits = directory_.splits();
  const uint32_t child = splits.number_of(splits.child_of(*parent_.split_.index(), depth_));
  std::set<NodeId> nodes;
  for (const uint32_t number : {parent_.number(), child}) {
    const GroupInfo* group = member_.cluster.groups().find(directory_.find(number));
    if (group == nullptr) co_return fail(ErrorCode::unavailable, "this node does not know group {} yet", number);
    nodes.insert(group->replicas.begin(), group->replicas.end());
    nodes.insert(group->target.begin(), group->target.end());
  }
  Request request;
  request.set_room(true);
  for (const NodeId node : nodes) {
    if (node != member_.options.self && !member_.liveness.up(node)) continue;
    const Instant deadline = member_.ports.executor.now() + room_answer_limit;
    CO_TRY(const Bytes answer, co_await member_.rpc.call(node, method_, request.SerializeAsString(), deadline));
    Reply reply;
    CO_TRY_STATUS(parse_into(answer, reply));
    if (reply.room_bytes() > needed_bytes) continue;
    co_return fmt::format("it needs {} MiB on the disk of {}, which can spare {} MiB: make room there",
                          (needed_bytes >> 20) + 1, member_.cluster.name_of(node), reply.room_bytes() >> 20);
  }
  co_return std::string();
}

}  // namespace asterism::group_set
