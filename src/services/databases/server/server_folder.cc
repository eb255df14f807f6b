#include "services/databases/server/server_folder.h"

#include "engine/runtime/timeout.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

static constexpr Duration folder_call_limit = 15s, majority_poll = 200ms;

/// A rescue, which shuns nodes, may have dropped WAL that the folder has replayed.
std::string ServerFolder::origin(const Instance& instance) const {
  return fmt::format("ORIGIN={} {} {}", instance.origin().system_id(), instance.generation(),
                     server_.context.member.rpc.shunned().size());
}

Task<Result<ServerFolder::Kept>> ServerFolder::reopen() {
  // After a power cut, the other machines may start much later.
  for (; group_.has_replica(); co_await sleep_for(majority_poll)) {
    const Result<Instance> latest = co_await group_.fetch(folder_call_limit);
    if (!latest) continue;
    if (latest->bases().empty()) break;
    // After a restart the replica applies again what the folder has already.
    const auto has_caught_up = [&] { return group_.has_wal_of(*latest); };
    if (co_await with_timeout(folder_call_limit, server_.until(has_caught_up))) co_return co_await sync();
  }
  co_return fail(ErrorCode::not_found, "this node has no data of the instance");
}

Task<Result<ServerFolder::Kept>> ServerFolder::sync() {
  const uint64_t generation = group_.known().generation();
  CO_TRY(const Bytes checked, co_await server_.output_of(script::resume, {origin(group_.known())}));
  co_return Kept{.generation = generation, .checked_base = parse_unsigned(checked).value_or(0)};
}

Task<Status> ServerFolder::mark(const Instance& instance, Lasts lasts) {
  return server_.run(script::mark, {origin(instance), fmt::format("IS_SYNCED={}", lasts == Lasts::always)});
}

Task<Status> ServerFolder::note_checked(uint64_t base) {
  return server_.run(script::note_checked, {fmt::format("BASE={}", base)});
}

Task<Status> ServerFolder::store_rest_of_wal(uint32_t timeline, uint64_t end) {
  const uint64_t generation = group_.known().generation();
  CO_TRY_STATUS(co_await with_timeout(folder_call_limit, server_.until([this] { return is_vacant(group_.known()); })));
  Instance instance = group_.known();
  if (!is_vacant(instance) || instance.generation() != generation || latest_timeline(instance) != timeline)
    co_return fail(ErrorCode::wrong_epoch, "the primary has changed");
  const uint64_t segment_bytes = instance.origin().segment_bytes();
  while (instance.wal_end() < end) {
    const std::string name = segment_name(timeline, instance.wal_end(), segment_bytes);
    CO_TRY(const Bytes segment, co_await server_.output_of(script::show_segment, {"SEGMENT=" + name}));
    if (segment.size() != segment_bytes) co_return fail(ErrorCode::corrupt, "the segment {} is cut short", name);
    Command command;
    command.mutable_append()->set_position(instance.wal_end());
    command.mutable_append()->set_wal(segment.substr(instance.wal_end() % segment_bytes, end - instance.wal_end()));
    CO_TRY(instance, co_await group_.propose(instance.epoch(), std::move(command), folder_call_limit));
  }
  co_return Status();
}

}  // namespace asterism::databases
