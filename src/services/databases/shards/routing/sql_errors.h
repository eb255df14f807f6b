// Errors that a client of a sharded database gets as an ErrorResponse, after which its session goes on. Pure.
#pragma once

#include "services/databases/protocol/messages.h"

namespace asterism::databases::shards {

namespace state {
inline constexpr std::string_view not_supported = "0A000", protocol_violation = "08P01", in_transaction = "25001",
                                  no_transaction = "25P01", failed_transaction = "25P02", no_statement = "26000",
                                  no_portal = "34000", no_savepoint = "3B001", deadlock = "40P01", syntax = "42601",
                                  duplicate_portal = "42P03", duplicate_statement = "42P05", over_limit = "54000",
                                  too_complex = "54001", cancelled = "57014", connection_failure = "08006",
                                  shard_unavailable = "58000";
}  // namespace state

/// The body of an ErrorResponse or a NoticeResponse.
inline Bytes report_body(std::string_view severity, std::string_view sql_state, std::string_view message,
                         std::string_view hint = {}) {
  Bytes body = fmt::format("S{1}{0}V{1}{0}C{2}{0}M{3}{0}", '\0', severity, sql_state, message);
  if (!hint.empty()) body += fmt::format("H{}{}", hint, '\0');
  return body + '\0';
}

/// Returns an SQL error whose message is the body of the ErrorResponse. An error with another code has such a message
/// too, but ends the session.
inline std::unexpected<Error> server_error(BytesView body) {
  return fail(Error(ErrorCode::invalid_argument, Bytes(body)));
}
inline bool is_sql_error(const Error& error) { return error.code == ErrorCode::invalid_argument; }

inline std::unexpected<Error> sql_error(std::string_view sql_state, std::string_view message,
                                        std::string_view hint = {}) {
  return server_error(report_body("ERROR", sql_state, message, hint));
}

inline std::unexpected<Error> session_end(std::string_view sql_state, std::string_view message,
                                          std::string_view hint = {}) {
  return fail(Error(ErrorCode::closed, report_body("FATAL", sql_state, message, hint)));
}

inline std::unexpected<Error> refusal(std::string_view what, std::string_view hint) {
  return sql_error(state::not_supported, fmt::format("{} is not supported in a database with shards", what), hint);
}

}  // namespace asterism::databases::shards
