#include "services/databases/server/base_keeper.h"

#include <ranges>

#include "engine/base/fast_gzip.h"
#include "engine/runtime/compute.h"
#include "engine/runtime/programs.h"
#include "engine/runtime/timeout.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

/// Each attempt writes the databases into the group again.
static constexpr Duration retry_delay_least = 10s, retry_delay_most = 10min;
/// One that has not fitted is tried again as soon as there is more room, or less data.
static constexpr uint64_t gained_bytes_min = 8 << 20;
static constexpr Duration retry_look_pause = 1s, room_look_pause = 20ms;
static constexpr Duration ask_pause = 200ms, ask_limit = 2s;
/// A standby that is away for less, as in a restart, causes no warning.
static constexpr Duration unwitnessed_silently = 10s;

static bool is_much_more(uint64_t bytes, uint64_t than) { return bytes >= than + than / 4 + gained_bytes_min; }

Task<Status> BaseKeeper::run() {
  // A former primary may have left one, whose space would otherwise be missing for the next.
  CO_TRY_STATUS(co_await discard_upload());
  Duration delay = retry_delay_least;
  const auto is_due = [this] { return is_base_due(wal_.instance) || is_newest_refuted() || disks_.wants_base(); };
  while (true) {
    CO_TRY_STATUS(co_await server_.until(is_due));
    const uint64_t room_bytes = disks_.base_room_bytes();
    const Status stored = co_await store();
    if (stored) {
      trouble_.clear();
      delay = retry_delay_least;
      // The replica may still show the refuted one.
      const uint64_t id = wal_.instance.last_base_id();
      CO_TRY_STATUS(co_await server_.until([&] { return !is_newest_refuted() || witness_.on_newest().base() >= id; }));
      continue;
    }
    warn(stored.error().message);
    const uint64_t data_bytes = disks_.data_bytes();
    const auto lacks_room = [&] {
      return !is_much_more(disks_.base_room_bytes(), room_bytes) && !is_much_more(data_bytes, disks_.data_bytes());
    };
    const auto waits_on = [&] { return stored.error().code != ErrorCode::no_space || lacks_room(); };
    for (Duration waited = 0s; waited < delay && waits_on(); waited += retry_look_pause)
      co_await sleep_for(retry_look_pause);
    delay = std::min(2 * delay, retry_delay_most);
  }
}

void BaseKeeper::warn(std::string_view reason) {
  std::string trouble = fmt::format("the WAL grows, since no base backup is stored: {}", reason);
  if (trouble != trouble_) server_.context.log.warning("{}", trouble);
  trouble_ = std::move(trouble);
}

Error BaseKeeper::damage(std::string_view evidence) {
  is_damaged_ = true;
  return {ErrorCode::corrupt,
          fmt::format("this server is damaged: {}. Run asterism db rebuild {}", evidence, server_.in_command())};
}

Task<Status> BaseKeeper::store() {
  CO_TRY(const proto::BaseCheck check, co_await upload_within_room());
  if (!wal_.instance.bases().empty()) CO_TRY_STATUS(co_await confirm(check));
  Command end;
  end.mutable_end_base()->set_end(check.base().end());
  end.mutable_end_base()->set_data_bytes(check.base().data_bytes());
  co_return co_await wal_.propose(end);
}

Task<Result<proto::BaseCheck>> BaseKeeper::upload_within_room() {
  if (wal_.instance.bases().empty()) co_return co_await upload();
  CO_TRY_STATUS(co_await discard_upload());
  CO_TRY_STATUS(co_await disks_.check_room_for_base());
  bool has_room = true;
  const auto look = [&] { return has_room = disks_.base_room_bytes() > 0; };
  Result<proto::BaseCheck> check = co_await with_timeout_unless(room_look_pause, look, Instant::never(), upload());
  if (check || has_room) co_return check;
  const Error lack = disks_.lack_of_base_room();
  CO_TRY_STATUS(co_await discard_upload());
  co_return fail(lack);
}

/// The group deletes the pieces of an upload when the next one begins.
Task<Status> BaseKeeper::discard_upload() {
  if (wal_.instance.upload().pieces() == 0) return finished(Status());
  Command begin;
  begin.set_begin_base(true);
  return wal_.propose(begin);
}

Task<Result<proto::BaseCheck>> BaseKeeper::upload() {
  proto::BaseCheck check;
  check.set_instance(server_.group.number);
  CO_TRY(auto link, co_await server_.log_in(Postmaster::Use::sql));
  CO_TRY(const TextRow oids, co_await link->query("SELECT string_agg(oid::text, ' ') FROM pg_database", 1));
  for (const auto digits : std::views::split(oids[0], ' ')) {
    CO_TRY(const uint64_t oid, parse_unsigned(std::string_view(digits)));
    check.add_databases(static_cast<uint32_t>(oid));
  }
  link.reset();

  Command begin;
  begin.set_begin_base(true);
  CO_TRY_STATUS(co_await wal_.propose(begin));
  proto::Base& base = *check.mutable_base();
  base.set_id(wal_.instance.upload().id());
  witness_.note_own(base.id());
  CO_TRY(const auto packer, server_.launch(script::pack));
  CO_TRY(const uint64_t pieces, co_await store_pieces(*packer));
  const Status packed = co_await Postmaster::finish(*packer);
  if (!packed && packed.error().message.contains("checksum"))
    co_return fail(damage("a page has a wrong checksum, and the node's log names its file"));
  CO_TRY_STATUS(packed);

  CO_TRY(link, co_await server_.log_in(Postmaster::Use::sql));
  CO_TRY(const TextRow size, co_await link->query("SELECT sum(pg_database_size(oid)) FROM pg_database", 1));
  CO_TRY(const uint64_t data_bytes, parse_unsigned(size[0]));
  CO_TRY(const uint64_t consistent_at, co_await await_group_());
  base.set_pieces(pieces);
  base.set_end(consistent_at);
  base.set_data_bytes(data_bytes);
  co_return check;
}

/// The next part of the tar, compressed. Empty at its end.
static Task<Result<Bytes>> read_member(Program& packer, Compute& compute) {
  constexpr Duration deflate_cost = 1ms;
  Bytes tar;
  tar.reserve(2 * piece_bytes);  // the last read may exceed a piece
  while (tar.size() < piece_bytes) {
    CO_TRY(const Bytes more, co_await read(packer, ProgramOutput::standard));
    if (more.empty()) break;
    tar += more;
  }
  if (tar.empty()) co_return Bytes();
  auto deflate = [plain = std::move(tar)] { return Result<Bytes>(gzip_member(plain)); };
  co_return co_await run_computation(compute, deflate_cost, std::move(deflate));
}

/// Yields their number.
Task<Result<uint64_t>> BaseKeeper::store_pieces(Program& packer) {
  uint64_t pieces = 0;
  for (bool has_ended = false; !has_ended;) {
    Command command;
    while (!has_ended && command.base_piece().size() < piece_bytes) {
      CO_TRY(const Bytes more, co_await read_member(packer, server_.context.compute));
      command.mutable_base_piece()->append(more);
      has_ended = more.empty();
    }
    if (command.base_piece().empty()) break;
    CO_TRY_STATUS(co_await wal_.propose(std::move(command)));
    ++pieces;
  }
  co_return pieces;
}

/// Of each other replica. A node that is down or runs no standby gives an empty one.
Task<std::map<NodeId, Testimony>> BaseKeeper::ask_witnesses(const proto::BaseCheck& check) {
  Member& member = server_.context.member;
  std::vector<NodeId> nodes = server_.group.replicas();
  std::erase(nodes, server_.context.self);
  std::map<NodeId, Testimony> testimonies;
  for (const NodeId node : nodes) testimonies[node] = {};
  std::erase_if(nodes, [&](NodeId node) { return !member.liveness.up(node); });
  const auto answers = co_await member.rpc.call_all(nodes, method::check_base, check.SerializeAsString(), ask_limit);
  for (size_t i = 0; i < nodes.size(); ++i)
    if (answers[i]) testimonies[nodes[i]] = parse_message<Testimony>(*answers[i]).value_or(Testimony());
  co_return testimonies;
}

Task<Status> BaseKeeper::confirm(proto::BaseCheck check) {
  const Instant began = server_.context.executor.now();
  for (;; co_await sleep_for(ask_pause)) {
    const std::map<NodeId, Testimony> testimonies = co_await ask_witnesses(check);
    const Duration waited = server_.context.executor.now() - began;
    Hearing hearing{.is_patient = waited < check_patience(check.base()),
                    .may_go_unconfirmed = !is_damaged_ && (is_base_overdue(wal_.instance) || is_newest_refuted())};
    std::map<Testimony::Verdict, std::pair<std::string, std::string>> said;  // by whom, and the words
    for (const auto& [node, testimony] : testimonies) {
      hearing.verdicts.push_back(testimony.verdict());
      said[testimony.verdict()] = {std::string(server_.context.member.cluster.name_of(node)), testimony.words()};
    }
    switch (rule_on(hearing)) {
      case Ruling::confirmed:
        is_damaged_ = false;
        co_return Status();
      case Ruling::unconfirmed:
        if (!testimonies.empty()) server_.context.log.warning("a base backup counts that no standby has confirmed");
        co_return Status();
      case Ruling::refuted: {
        const auto& [name, words] = said.at(Testimony::OBJECTS);
        co_return fail(damage(fmt::format("it lacks {}, which {} has", words, name)));
      }
      case Ruling::failed: {
        const auto& [name, words] = said.at(Testimony::FAILED);
        co_return fail(ErrorCode::unavailable, "{} could not check it: {}", name, words);
      }
      case Ruling::wait:
        break;
    }
    const bool is_late = said.contains(Testimony::CHECKING) ? !hearing.is_patient : waited > unwitnessed_silently;
    // The warning of damage stays.
    if (is_late && !is_damaged_) warn("no standby has confirmed the new one: see asterism db status");
  }
}

}  // namespace asterism::databases
