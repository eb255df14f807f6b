// Bodies that do not fit into a command. See docs/internals/queues.md#large-messages.
#include "engine/base/hash.h"
#include "services/queues/limits.h"
#include "services/queues/store/queues.h"
#include "services/queues/store/replay.h"

namespace asterism::queues {

Status Queues::add_piece(uint64_t holder, const proto::Command::Piece& piece) {
  const Bytes at = key::of(key::large_body, {piece.large_body()});
  TRY(const auto stored, records_.get(at));
  TRY(auto body, parsed<proto::LargeBody>(stored.value_or("")));
  if (!stored) records_.change_head().set_large_bodies(records_.head().large_bodies() + 1);
  TRY_STATUS(records_.add(key::body_piece(piece.large_body(), body.pieces()), piece.content()));
  body.set_pieces(body.pieces() + 1);
  body.set_holder(holder);
  return records_.put(at, body.SerializeAsString());
}

/// From now on the body ends with the message.
Status Queues::adopt_body(const Message& message) {
  const Bytes at = key::of(key::large_body, {message.large_body_id});
  TRY(const auto stored, records_.get(at));
  TRY(auto body, parsed<proto::LargeBody>(stored.value_or("")));
  if (body.has_message() || body.pieces() * body_piece_bytes < message.large_body_bytes)
    return fail(ErrorCode::invalid_argument, "a large message has come without its body");
  body.set_has_message(true);
  return records_.put(at, body.SerializeAsString());
}

Status Queues::erase_body(uint64_t id) {
  const Bytes at = key::of(key::large_body, {id});
  TRY(const auto body, records_.read<proto::LargeBody>(at));
  for (uint32_t index = 0; index < body.pieces(); ++index) TRY_STATUS(records_.erase(key::body_piece(id, index)));
  records_.change_head().set_large_bodies(records_.head().large_bodies() - 1);
  return records_.erase(at);
}

/// If it has a large one.
Status Queues::erase_body_of(uint64_t queue, const proto::Place& place) {
  const Bytes at = key::large_body_of(queue, place);
  TRY(const auto id, records_.get(at));
  if (!id) return {};
  TRY_STATUS(records_.erase(at));
  return erase_body(decode_number(*id));
}

/// Unless a message has it. 0 is no body.
Status Queues::discard_body(uint64_t id) {
  if (id == 0) return {};
  TRY(const auto stored, records_.get(key::of(key::large_body, {id})));
  if (!stored) return {};  // its message has left the queue already
  TRY(const auto body, parsed<proto::LargeBody>(*stored));
  return body.has_message() ? Status() : erase_body(id);
}

Status Queues::discard_bodies_of(uint64_t holder) {
  TRY(const auto all, records_.first_pairs(key::of(key::large_body), "", records_.head().large_bodies()));
  for (const auto& [at, value] : all) {
    TRY(const auto body, parsed<proto::LargeBody>(value));
    if (body.holder() == holder && !body.has_message()) TRY_STATUS(erase_body(key::last_number(at)));
  }
  return {};
}

/// Hands a copy over to the dead letter's target, and returns its id.
Result<uint64_t> Queues::send_body(uint64_t id, const proto::Command::Forward& step) {
  const uint64_t copy = xxh3(step.target().name(), id) | 1;
  TRY(const auto body, records_.read<proto::LargeBody>(key::of(key::large_body, {id})));
  proto::Command command;
  command.mutable_piece()->set_large_body(copy);
  // A group that has split passes the pieces on by it.
  if (replay::names_target_of_pieces(effects_.level())) *command.mutable_queue() = step.target();
  for (uint32_t index = 0; index < body.pieces(); ++index) {
    TRY(*command.mutable_piece()->mutable_content(), records_.get_existing(key::body_piece(id, index)));
    TRY_STATUS(send_or_park(command, step.group()));
  }
  return copy;
}

}  // namespace asterism::queues
