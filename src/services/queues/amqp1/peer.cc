#include "services/queues/amqp1/peer.h"

#include "engine/base/utf8.h"

namespace asterism::queues::amqp1 {

static BytesView condition_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::unauthorized:
      return "amqp:unauthorized-access";
    case ErrorCode::not_found:
      return "amqp:not-found";
    case ErrorCode::already_exists:
      return "amqp:resource-locked";
    case ErrorCode::invalid_argument:
      return "amqp:invalid-field";
    case ErrorCode::too_large:
      return "amqp:resource-limit-exceeded";
    case ErrorCode::corrupt:
      return "amqp:decode-error";
    case ErrorCode::unsupported:
      return "amqp:not-implemented";
    default:
      return "amqp:connection:forced";
  }
}

Bytes error_from(const Error& error, BytesView condition) {
  // So that it fits into the smallest frame.
  constexpr size_t description_bytes_max = 400;
  return make::list(Type::error, {make::symbol(condition.empty() ? condition_of(error.code) : condition),
                                  make::string(cut_utf8(to_utf8(words_for_client(error)), description_bytes_max))});
}

Destination::Kind kind_named_by(const Value& capabilities) {
  if (capabilities.has_symbol("topic") || capabilities.has_symbol("temporary-topic")) return Destination::Kind::topic;
  const bool is_queue = capabilities.has_symbol("queue") || capabilities.has_symbol("temporary-queue");
  return is_queue ? Destination::Kind::queue : Destination::Kind::either;
}

std::optional<Bytes> transaction_in(const Value& state) {
  if (state.type != Type::transactional_state) return std::nullopt;
  return Bytes(state.items()[0].bytes().value_or(""));
}

}  // namespace asterism::queues::amqp1
