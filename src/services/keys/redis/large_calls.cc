#include "services/keys/redis/large_calls.h"

#include "engine/runtime/slices.h"
#include "engine/runtime/timeout.h"
#include "services/keys/commands/command.h"
#include "services/keys/redis/pieces.h"

namespace asterism::keys {

Task<Result<OutcomePtr>> LargeCalls::write(KeyGroups::Target target, const Calls& calls) {
  if (calls.lacks_disk)
    co_return refuse("OOM command not allowed while the disk is nearly full; delete keys or add disk space");
  CO_TRY(const proto::Piece next, co_await upload(target.group, calls.requests));
  Calls last = calls;
  last.requests = {};
  last.upload = next.id();
  last.uploaded_pieces = next.index();
  co_return co_await groups_.write(target, last);
}

Task<Result<Bytes>> LargeCalls::follow(uint32_t group, const proto::Entry& entry) {
  if (entry.ByteSizeLong() <= request_bytes_max) co_return co_await groups_.propose(group, entry);
  co_await long_turn();
  const Bytes whole = entry.follow().SerializeAsString();
  const BytesView parts[] = {whole};
  proto::Entry last;
  CO_TRY(*last.mutable_uploaded_follow(), co_await upload(group, parts));
  co_return co_await groups_.propose(group, last);
}

Task<Result<proto::Piece>> LargeCalls::upload(uint32_t group, std::span<const BytesView> parts) {
  proto::Piece next;
  next.set_id(context_.random.next());
  const Status sent = co_await send_pieces(group, parts, next);
  if (sent) co_return next;
  drop(group, next.id(), next.index() + 1);
  co_return fail(sent.error());
}

/// The pieces together are the parts as resp::pack() joins them.
Task<Status> LargeCalls::send_pieces(uint32_t group, std::span<const BytesView> parts, proto::Piece& next) {
  Bytes& piece = *next.mutable_bytes();
  for (const BytesView request : parts) {
    Bytes size;
    ByteWriter(size).varint(request.size());
    for (BytesView rest : {BytesView(size), request}) {
      while (!rest.empty()) {
        if (piece.size() == pieces::bytes_each) CO_TRY_STATUS(co_await send_piece(group, next));
        const BytesView part = rest.substr(0, pieces::bytes_each - piece.size());
        piece += part;
        rest.remove_prefix(part.size());
      }
    }
  }
  co_return co_await send_piece(group, next);
}

/// Then it is the next piece, and empty. One at a time, so that the commands of other clients pass between them.
Task<Status> LargeCalls::send_piece(uint32_t group, proto::Piece& piece) {
  constexpr Duration room_poll = 5ms;
  proto::Entry entry;
  *entry.mutable_piece() = piece;
  for (const Instant until = groups_.deadline();; co_await sleep_for(room_poll)) {
    const Result<Bytes> stored = co_await groups_.propose(group, entry);
    if (stored) break;
    if (stored.error().code != ErrorCode::overloaded || context_.executor.now() >= until)
      co_return fail(stored.error());
  }
  piece.set_index(piece.index() + 1);
  piece.mutable_bytes()->clear();
  co_return Status();
}

Task<Result<OutcomePtr>> LargeCalls::complete(uint32_t group, const Calls& calls, OutcomePtr outcome) {
  if (outcome->needs_room) {
    const auto target = KeyGroups::Target::unsplit(group, outcome->known_groups);
    outcome = co_await read_here(group, calls, outcome->version);
    if (group != standalone_group && target.known != groups_.slot_groups()) outcome = nullptr;
    if (outcome != nullptr && (outcome->answered > 0 || !outcome->needs_log)) co_return outcome;
    CO_TRY(outcome, co_await groups_.write(target, calls));
  }
  if (outcome->stored_pieces == 0) co_return outcome;
  Result<Bytes> replies = co_await download(group, calls.seed, outcome->stored_pieces);
  drop(group, calls.seed, outcome->stored_pieces);
  if (!replies) co_return fail(replies.error().code, "the command has run, but {}", replies.error().message);
  outcome->replies = std::move(*replies);
  co_return outcome;
}

/// The leader had this version during the call, so a replica that has reached it is linearizable too. Null if the node
/// has none, or one that lags.
Task<OutcomePtr> LargeCalls::read_here(uint32_t group, const Calls& calls, uint64_t version) {
  constexpr Duration lag_limit = 2s, lag_poll = 2ms;
  // The primary may not have told it of the last commit yet.
  if (const Machine* own = groups_.replica(group); own != nullptr && own->head().version < version)
    (void)co_await with_timeout(lag_limit, context_.member.local_groups.read_barrier(groups_.set().id(group)));
  for (const Instant until = context_.executor.now() + lag_limit;; co_await sleep_for(lag_poll)) {
    const Machine* own = groups_.replica(group);
    if (own == nullptr || context_.executor.now() >= until) co_return nullptr;
    if (own->head().version >= version) break;
  }
  OutcomePtr outcome = co_await groups_.read_replica(group, calls, Stage::Mode::read, Stage::Room::large);
  // The replica may have been replaced by an empty one meanwhile.
  co_return outcome != nullptr && outcome->version >= version ? std::move(outcome) : nullptr;
}

Task<Result<Bytes>> LargeCalls::download(uint32_t group, uint64_t id, uint64_t count) {
  Bytes whole;
  whole.reserve(count * pieces::bytes_each);
  proto::Question question;
  question.mutable_piece()->set_id(id);
  Slicer slicer;
  for (uint64_t index = 0; index < count; ++index) {
    question.mutable_piece()->set_index(index);
    CO_TRY(const auto piece, co_await groups_.set().query(group, question.SerializeAsString(), groups_.deadline()));
    if (!piece) co_return fail(ErrorCode::corrupt, "an answer is malformed");
    whole += *piece;
    co_await slicer.after(work_of_copy(piece->size()));
  }
  co_return whole;
}

void LargeCalls::drop(uint32_t group, uint64_t id, uint64_t count) {
  proto::Entry entry;
  entry.mutable_drop_pieces()->set_id(id);
  entry.mutable_drop_pieces()->set_index(count);
  // If that fails, a timer removes them.
  groups_.propose_in_background(group, entry);
}

}  // namespace asterism::keys
