// What a statement says behind WITH, for keyspaces and tables: the forms that values have.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "services/tables/language/ast.h"
#include "services/tables/protocol/answer.h"

namespace asterism::cql {

using StringMap = std::map<std::string, std::string>;

template <class... Args>
std::unexpected<wire::ErrorResponse> bad_config(fmt::format_string<Args...> format, Args&&... args) {
  return std::unexpected(
      wire::ErrorResponse{wire::CqlErrorCode::config_error, fmt::format(format, std::forward<Args>(args)...), {}});
}

template <class... Args>
std::unexpected<wire::ErrorResponse> bad_syntax(fmt::format_string<Args...> format, Args&&... args) {
  return std::unexpected(
      wire::ErrorResponse{wire::CqlErrorCode::syntax_error, fmt::format(format, std::forward<Args>(args)...), {}});
}

// Errors: syntax_error where the value does not have that form, as in Cassandra.
Answer<std::string> text_property(std::string_view name, const Term& value);
Answer<StringMap> map_property(std::string_view name, const Term& value);
Answer<bool> flag_property(std::string_view name, const Term& value);
Answer<int32_t> int_property(std::string_view name, const Term& value);
Answer<double> number_property(std::string_view name, const Term& value);

/// 'class' in full where it is one of `package`: by its name alone, or by both. Otherwise as it was given.
std::string class_in(std::string_view package, const std::string& given);

}  // namespace asterism::cql
