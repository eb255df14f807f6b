#include "services/queues/amqp/refusal.h"

#include "engine/base/utf8.h"
#include "services/queues/errors.h"

namespace asterism::queues::amqp {

static ReplyCode reply_code_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::unauthorized:
      return ReplyCode::access_refused;
    case ErrorCode::not_found:
      return ReplyCode::not_found;
    case ErrorCode::already_exists:
      return ReplyCode::resource_locked;
    case ErrorCode::invalid_argument:
    case ErrorCode::too_large:
      return ReplyCode::precondition_failed;
    case ErrorCode::corrupt:
      return ReplyCode::syntax_error;
    case ErrorCode::unsupported:
      return ReplyCode::not_implemented;
    default:
      return ReplyCode::connection_forced;
  }
}

Refusal::Refusal(Error error) : code(reply_code_of(error.code)), message(words_for_client(error)) {}

std::string Refusal::text() const {
  using enum ReplyCode;
  constexpr std::pair<ReplyCode, std::string_view> names[] = {{connection_forced, "CONNECTION_FORCED"},
                                                              {access_refused, "ACCESS_REFUSED"},
                                                              {not_found, "NOT_FOUND"},
                                                              {resource_locked, "RESOURCE_LOCKED"},
                                                              {precondition_failed, "PRECONDITION_FAILED"},
                                                              {frame_error, "FRAME_ERROR"},
                                                              {syntax_error, "SYNTAX_ERROR"},
                                                              {command_invalid, "COMMAND_INVALID"},
                                                              {channel_error, "CHANNEL_ERROR"},
                                                              {unexpected_frame, "UNEXPECTED_FRAME"},
                                                              {resource_error, "RESOURCE_ERROR"},
                                                              {not_allowed, "NOT_ALLOWED"},
                                                              {not_implemented, "NOT_IMPLEMENTED"}};
  std::string whole = message;
  for (const auto& [each, name] : names)
    if (each == code) whole = fmt::format("{} - {}", name, message);
  return Bytes(cut_utf8(to_utf8(whole), UINT8_MAX));
}

}  // namespace asterism::queues::amqp
