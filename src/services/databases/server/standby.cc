#include "services/databases/server/standby.h"

#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

/// No commit waits for a standby, so it gets the WAL of many at once.
static constexpr Duration sending_pause = 5ms;
static constexpr Duration catch_up_limit = 5s, resume_limit = 15s;

static Bytes ready_message() { return encode_message(wire::backend::ready, "I"); }

/// A rescue, which shuns nodes, may have dropped WAL that the folder has replayed.
std::string Standby::origin() const {
  const Instance& instance = group_.known();
  return fmt::format("ORIGIN={} {} {}", instance.origin().system_id(), instance.generation(),
                     server_.context.member.rpc.shunned().size());
}

Task<bool> Standby::try_to_resume() {
  const Result<Instance> latest = co_await group_.fetch(resume_limit);
  if (!latest || latest->bases().empty()) co_return false;
  // After a restart the replica applies again what the folder has already.
  const auto has_caught_up = [&] { return group_.has_wal_of(*latest); };
  if (!co_await with_timeout(resume_limit, server_.until(has_caught_up))) co_return false;
  generation_ = latest->generation();
  resumes_ = (co_await server_.run(script::resume, {origin()})).has_value();
  co_return resumes_;
}

Task<Status> Standby::start() {
  const Instance instance = group_.known();
  if (!resumes_) {
    generation_ = instance.generation();
    CO_TRY_STATUS(co_await unpack(*instance.bases().rbegin()));
  }
  CO_TRY_STATUS(check_source());
  CO_TRY(auto listener, server_.listen(sender_socket));
  sending_.spawn(accept_all(std::move(listener)));
  CO_TRY_STATUS(co_await server_.start());
  co_return co_await server_.until([&] { return has_replayed(instance); });
}

Task<Status> Standby::unpack(proto::Base base) {
  CO_TRY(const auto tar, server_.launch(script::unpack, {origin()}));
  CO_TRY_STATUS(co_await server_.feed_base(*tar, base));
  co_return co_await Postmaster::finish(*tar);
}

Status Standby::check_source() const {
  if (group_.known().generation() == generation_) return {};
  return fail(ErrorCode::wrong_epoch, "this node's replica has moved or was replaced");
}

bool Standby::has_replayed_all() const {
  return check_source() && is_behind_last_record(group_.map(), group_.known(), replayed_).value_or(false);
}

/// The WAL may end within a record for long, while a transaction is open.
bool Standby::has_replayed(const Instance& fetched) const {
  return replayed_ >= fetched.wal_end() || (group_.has_wal_of(fetched) && has_replayed_all());
}

Task<Status> Standby::catch_up(Duration max_lag) {
  const Instant asked_at = server_.context.executor.now();
  if (current_at_ && *current_at_ + max_lag > asked_at) co_return Status();
  CO_TRY(const Instance latest, co_await group_.fetch(catch_up_limit));
  if (latest.generation() != generation_) co_return fail(ErrorCode::wrong_epoch, "the databases were replaced");
  CO_TRY_STATUS(co_await with_deadline(asked_at + catch_up_limit, server_.until([&] { return has_replayed(latest); })));
  current_at_ = asked_at;
  co_return Status();
}

Task<void> Standby::accept_all(std::unique_ptr<Listener> listener) {
  while (true) {
    auto stream = co_await accept(*listener);
    if (!stream) co_return server_.end(stream.error());
    Link link(std::move(*stream));
    const Status ended = co_await converse(link);
    // The server connects again by itself.
    if (!ended && ended.error().code != ErrorCode::closed) co_return server_.end(ended.error());
  }
}

Task<Status> Standby::converse(Link& link) {
  CO_TRY_STATUS(co_await link.receive(0));
  Bytes welcome;
  wire::append_authentication(welcome, wire::Authentication::ok);
  CO_TRY_STATUS(co_await link.send(welcome + ready_message()));
  TaskGroup streaming(server_.context.executor);
  while (true) {
    CO_TRY(const wire::Message message, co_await link.receive());
    if (message.type == wire::frontend::terminate) co_return Status();
    if (message.type == wire::frontend::copy_data) {
      replayed_ = decode_replayed(message.body).value_or(replayed_);
      group_.changed.wake_all();
      continue;
    }
    co_await streaming.join();
    if (message.type == wire::frontend::copy_done) {
      // The server fetches the history up to the timeline in this answer, and finds the positions there.
      const Bytes complete = encode_message(wire::backend::command_complete, Bytes("START_REPLICATION") + '\0');
      CO_TRY_STATUS(co_await link.send(encode_result({std::to_string(latest_timeline(group_.known())), ""}) + complete +
                                       ready_message()));
      continue;
    }
    CO_TRY(const ReplicationCommand command, ReplicationCommand::decode(message.body));
    CO_TRY(Bytes reply, answer(command));
    CO_TRY_STATUS(co_await link.send(std::move(reply)));
    if (command.kind == ReplicationCommand::Kind::start_replication)
      streaming.spawn(send_timeline(link, static_cast<uint32_t>(command.timeline), command.position));
  }
}

Result<Bytes> Standby::answer(const ReplicationCommand& command) const {
  TRY_STATUS(check_source());
  const Instance& instance = group_.known();
  const uint32_t latest = latest_timeline(instance);
  if (command.timeline == 0 || command.timeline > latest)
    return fail(ErrorCode::not_found, "the standby asks for the unknown timeline {}", command.timeline);
  if (command.kind == ReplicationCommand::Kind::start_replication)
    return encode_message(wire::backend::copy_both, Bytes(3, '\0'));  // a format, and no columns
  TextRow row{instance.origin().system_id(), std::to_string(latest), position_text(instance.wal_end()), ""};
  if (command.kind == ReplicationCommand::Kind::timeline_history)
    row = {fmt::format("{:08X}.history", command.timeline),
           history_text({instance.switches().data(), command.timeline - 1})};
  return encode_result(row) + ready_message();
}

Task<void> Standby::send_timeline(Link& link, uint32_t timeline, uint64_t position) {
  while (true) {
    const Result<Bytes> wal = co_await next_wal(timeline, position);
    if (!wal) co_return server_.end(wal.error());
    if (wal->empty()) break;
    if (!co_await link.send(WalData{.position = position, .wal = *wal}.encode())) co_return;
    position += wal->size();
    if (position == group_.known().wal_end()) co_await sleep_for(sending_pause);
  }
  (void)co_await link.send(encode_message(wire::backend::copy_done));
}

/// The end of a whole record behind the position, or else of the last one. UINT64_MAX if that is unknown.
Task<uint64_t> Standby::find_whole_end(uint64_t position) {
  // Only the server can tell where a first record begins.
  if (replayed_ == 0) co_return UINT64_MAX;
  for (; check_source(); co_await yield_now()) {
    const Instance& instance = group_.known();
    const uint64_t timeline_start = instance.switches().empty() ? 0 : *instance.switches().rbegin();
    const uint64_t from = std::max({whole_end_, replayed_, timeline_start});
    if (from > position) co_return from;
    const Result<uint64_t> end = skip_whole_records(group_.map(), instance, from);
    if (!end) break;
    whole_end_ = *end;
    if (*end == from || *end > position) co_return *end;
  }
  co_return UINT64_MAX;
}

/// Empty at the end of a timeline that has a successor. It withholds the beginning of a record until the group has its
/// end: a failover would drop that part, and the server would wait for the rest for ever.
Task<Result<Bytes>> Standby::next_wal(uint32_t timeline, uint64_t position) {
  while (true) {
    const uint64_t whole_end = co_await find_whole_end(position);
    CO_TRY_STATUS(check_source());
    const Instance& instance = group_.known();
    if (timeline > latest_timeline(instance) || position > timeline_end(instance, timeline))
      co_return fail(ErrorCode::wrong_epoch, "the standby has a part of a record that a failover has dropped");
    if (position < std::min(whole_end, timeline_end(instance, timeline)))
      co_return read_wal_for_standby(group_.map(), instance, position, whole_end);
    if (timeline < latest_timeline(instance)) co_return Bytes();
    co_await group_.changed.wait();
  }
}

}  // namespace asterism::databases
