#include "services/streams/types/error.h"

namespace asterism::streams {

namespace {

sqlstate::Code nearest_state(ErrorCode code) {
  switch (code) {
    case ErrorCode::invalid_argument:
      return sqlstate::invalid_parameter_value;
    case ErrorCode::not_found:
      return sqlstate::undefined_object;
    case ErrorCode::already_exists:
      return sqlstate::duplicate_table;
    case ErrorCode::unsupported:
      return sqlstate::feature_not_supported;
    case ErrorCode::unauthorized:
      return sqlstate::insufficient_privilege;
    case ErrorCode::unavailable:
    case ErrorCode::timeout:
    case ErrorCode::closed:
    case ErrorCode::not_leader:
    case ErrorCode::wrong_epoch:
      return sqlstate::cannot_connect_now;
    case ErrorCode::overloaded:
      return sqlstate::configuration_limit_exceeded;
    case ErrorCode::too_large:
      return sqlstate::program_limit_exceeded;
    case ErrorCode::corrupt:
      return sqlstate::data_corrupted;
    case ErrorCode::no_space:
      return sqlstate::disk_full;
    case ErrorCode::io:
      return sqlstate::io_error;
    case ErrorCode::internal:
      break;
  }
  return sqlstate::internal_error;
}

}  // namespace

SqlError::SqlError(std::string_view error_state, std::string text) : state(error_state), message(std::move(text)) {}

SqlError::SqlError(const Error& error) : SqlError(nearest_state(error.code), error.message) {}

SqlError::SqlError(const SqlError& other) = default;
SqlError::SqlError(SqlError&& other) noexcept = default;
SqlError& SqlError::operator=(const SqlError& other) = default;
SqlError& SqlError::operator=(SqlError&& other) noexcept = default;
SqlError::~SqlError() = default;

std::unexpected<SqlError> sql_error_with(std::string_view state, fmt::string_view format, fmt::format_args args) {
  return std::unexpected(SqlError(state, fmt::vformat(format, args)));
}

}  // namespace asterism::streams
