// What the errors of the broker mean to a client. Pure.
#pragma once

#include "engine/base/result.h"

namespace asterism::queues {

/// Nothing was done. After any other error the outcome is open, and the client must be disconnected.
inline bool is_refusal(const Error& error) {
  using enum ErrorCode;
  const ErrorCode code = error.code;
  return code == not_found || code == already_exists || code == unauthorized || code == invalid_argument ||
         code == too_large || code == wrong_epoch || code == unsupported || code == corrupt;
}

inline std::string words_for_client(const Error& error) {
  if (error.code != ErrorCode::timeout) return error.message;
  return fmt::format("this node reaches no majority in time ({})", error.message);
}

}  // namespace asterism::queues
