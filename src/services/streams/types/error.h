// Errors with PostgreSQL's codes (SQLSTATE), on which clients act.
#pragma once

#include "engine/base/result.h"

namespace asterism::streams {

struct SqlError {
  SqlError(std::string_view error_state, std::string text);
  /// An error of the engine gets the nearest code, so TRY of a Result works where a SqlResult is returned.
  SqlError(const Error& error);  // NOLINT(google-explicit-constructor)
  // Not inline, because every TRY would have a copy of them.
  SqlError(const SqlError& other);
  SqlError(SqlError&& other) noexcept;
  SqlError& operator=(const SqlError& other);
  SqlError& operator=(SqlError&& other) noexcept;
  ~SqlError();

  std::string state;  // five characters: see sqlstate
  std::string message;
  std::string hint{};
  uint32_t position = 0;  // the byte in the statement's text, from 1; 0 if there is none
  bool operator==(const SqlError&) const = default;
};

template <class T>
using SqlResult = std::expected<T, SqlError>;
using SqlStatus = SqlResult<void>;

/// The part of sql_error() that is the same for all arguments.
std::unexpected<SqlError> sql_error_with(std::string_view state, fmt::string_view format, fmt::format_args args);

template <class... Args>
std::unexpected<SqlError> sql_error(std::string_view state, fmt::format_string<Args...> format, Args&&... args) {
  return sql_error_with(state, format, fmt::make_format_args(args...));
}

/// Named as in PostgreSQL's appendix A.
namespace sqlstate {
using Code = std::string_view;
inline constexpr Code notice = "00000";
inline constexpr Code warning = "01000";
inline constexpr Code protocol_violation = "08P01";
inline constexpr Code feature_not_supported = "0A000";
inline constexpr Code cardinality_violation = "21000";
inline constexpr Code string_data_right_truncation = "22001";
inline constexpr Code numeric_value_out_of_range = "22003";
inline constexpr Code null_value_not_allowed = "22004";
inline constexpr Code invalid_datetime_format = "22007";
inline constexpr Code datetime_field_overflow = "22008";
inline constexpr Code invalid_time_zone_displacement_value = "22009";
inline constexpr Code substring_error = "22011";
inline constexpr Code division_by_zero = "22012";
inline constexpr Code invalid_preceding_or_following_size = "22013";
inline constexpr Code invalid_argument_for_ntile_function = "22014";
inline constexpr Code interval_field_overflow = "22015";
inline constexpr Code invalid_argument_for_nth_value_function = "22016";
inline constexpr Code invalid_regular_expression = "2201B";
inline constexpr Code invalid_argument_for_logarithm = "2201E";
inline constexpr Code invalid_argument_for_power_function = "2201F";
inline constexpr Code invalid_argument_for_width_bucket_function = "2201G";
inline constexpr Code invalid_row_count_in_limit_clause = "2201W";
inline constexpr Code invalid_row_count_in_result_offset_clause = "2201X";
inline constexpr Code character_not_in_repertoire = "22021";
inline constexpr Code invalid_parameter_value = "22023";
inline constexpr Code invalid_escape_sequence = "22025";
inline constexpr Code invalid_text_representation = "22P02";
inline constexpr Code invalid_binary_representation = "22P03";
inline constexpr Code bad_copy_file_format = "22P04";
inline constexpr Code untranslatable_character = "22P05";
inline constexpr Code not_null_violation = "23502";
inline constexpr Code unique_violation = "23505";
inline constexpr Code active_sql_transaction = "25001";
inline constexpr Code read_only_sql_transaction = "25006";
inline constexpr Code no_active_sql_transaction = "25P01";
inline constexpr Code in_failed_sql_transaction = "25P02";
inline constexpr Code invalid_sql_statement_name = "26000";
inline constexpr Code invalid_authorization_specification = "28000";
inline constexpr Code invalid_password = "28P01";
inline constexpr Code dependent_objects_still_exist = "2BP01";
inline constexpr Code invalid_cursor_name = "34000";
inline constexpr Code invalid_savepoint_specification = "3B001";
inline constexpr Code invalid_schema_name = "3F000";
inline constexpr Code serialization_failure = "40001";
inline constexpr Code statement_completion_unknown = "40003";
inline constexpr Code insufficient_privilege = "42501";
inline constexpr Code syntax_error = "42601";
inline constexpr Code invalid_name = "42602";
inline constexpr Code duplicate_column = "42701";
inline constexpr Code ambiguous_column = "42702";
inline constexpr Code undefined_column = "42703";
inline constexpr Code undefined_object = "42704";
inline constexpr Code duplicate_alias = "42712";
inline constexpr Code ambiguous_function = "42725";
inline constexpr Code grouping_error = "42803";
inline constexpr Code datatype_mismatch = "42804";
inline constexpr Code wrong_object_type = "42809";
inline constexpr Code cannot_coerce = "42846";
inline constexpr Code undefined_function = "42883";
inline constexpr Code reserved_name = "42939";
inline constexpr Code undefined_table = "42P01";
inline constexpr Code undefined_parameter = "42P02";
inline constexpr Code duplicate_cursor = "42P03";
inline constexpr Code duplicate_prepared_statement = "42P05";
inline constexpr Code duplicate_schema = "42P06";
inline constexpr Code duplicate_table = "42P07";
inline constexpr Code invalid_column_reference = "42P10";
inline constexpr Code invalid_table_definition = "42P16";
inline constexpr Code indeterminate_datatype = "42P18";
inline constexpr Code invalid_recursion = "42P19";
inline constexpr Code windowing_error = "42P20";
inline constexpr Code disk_full = "53100";
inline constexpr Code out_of_memory = "53200";
inline constexpr Code configuration_limit_exceeded = "53400";
inline constexpr Code program_limit_exceeded = "54000";
inline constexpr Code statement_too_complex = "54001";
inline constexpr Code too_many_columns = "54011";
inline constexpr Code too_many_arguments = "54023";
inline constexpr Code object_not_in_prerequisite_state = "55000";
inline constexpr Code query_canceled = "57014";
inline constexpr Code cannot_connect_now = "57P03";
inline constexpr Code io_error = "58030";
inline constexpr Code internal_error = "XX000";
inline constexpr Code data_corrupted = "XX001";
}  // namespace sqlstate

}  // namespace asterism::streams
