// The errors of AMQP, which close a channel or the connection. Pure.
#pragma once

#include "services/queues/amqp/wire.h"

namespace asterism::queues::amqp {

enum class ReplyCode : uint16_t {
  no_route = 312,
  connection_forced = 320,
  access_refused = 403,
  not_found = 404,
  resource_locked = 405,
  precondition_failed = 406,
  frame_error = 501,
  syntax_error = 502,
  command_invalid = 503,
  channel_error = 504,
  unexpected_frame = 505,
  resource_error = 506,
  not_allowed = 530,
  not_implemented = 540,
};

struct Refusal {
  Refusal(ReplyCode with, std::string why) : code(with), message(std::move(why)) {}
  /// From an error of Session. Implicit, for TRY.
  Refusal(Error error);

  bool closes_connection() const { return code == ReplyCode::connection_forced || code >= ReplyCode::frame_error; }
  /// As RabbitMQ begins it: "NOT_FOUND - no queue …". At most 255 bytes.
  std::string text() const;

  ReplyCode code;
  std::string message;
};

using Verdict = std::expected<void, Refusal>;

inline std::unexpected<Refusal> refuse(ReplyCode code, std::string message) {
  return std::unexpected(Refusal(code, std::move(message)));
}

}  // namespace asterism::queues::amqp
