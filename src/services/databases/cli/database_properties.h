// The locale and the settings of a database, as pg_dump --create prints them. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "engine/base/result.h"

namespace asterism::databases {

struct DatabaseProperties {
  /// By the option of CREATE DATABASE, in lower case: "icu_locale". Empty for the locale of a new database here.
  std::map<std::string, std::string> locale{};
  std::vector<std::string> settings{};  // each as it follows ALTER DATABASE NAME: "SET work_mem TO '8MB'"

  /// Errors: corrupt.
  static Result<DatabaseProperties> parse(std::string_view script);
};

}  // namespace asterism::databases
