#include "services/streams/parquet/folders.h"

#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/contains.h"
#include "front/http/http_message.h"
#include "services/streams/functions/key_bits.h"
#include "services/streams/parquet/translation.h"
#include "services/streams/sql/terms.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::parquet {

namespace {

struct FolderName {
  std::string column;                // in lower case
  std::optional<std::string> value;  // none: null
};

/// Of the folders below the table's own. Writers escape names and values as in a URL.
std::vector<FolderName> folder_names(std::string_view table_path, std::string_view file_path) {
  std::vector<FolderName> names;
  const std::string_view folders = file_path.substr(0, file_path.rfind('/'));
  for (const auto part : std::views::split(folders.substr(std::min(table_path.size(), folders.size())), '/')) {
    const std::string_view folder(part);
    const size_t equals = folder.find('=');
    if (equals == std::string_view::npos || equals == 0) continue;
    const auto unescaped = [](std::string_view text) {
      return percent_decode(text, false).value_or(std::string(text));
    };
    names.push_back(
        {.column = folded(unescaped(folder.substr(0, equals))), .value = unescaped(folder.substr(equals + 1))});
    if (names.back().value == "__HIVE_DEFAULT_PARTITION__") names.back().value.reset();
  }
  return names;
}

/// Whether it prints as it is written, so that 007 stays a text.
bool is_written_as(Type type, std::string_view text) {
  const SqlResult<Value> value = parse_text(type, text);
  std::string printed;
  if (value) append_text(type, *value, printed);
  return value && printed == text;
}

}  // namespace

Columns folder_columns(std::string_view table_path, const FileListing& listing) {
  std::map<std::string, std::set<std::string>> values;
  for (const FileListing::File& file : listing.files)
    for (const FolderName& name : folder_names(table_path, file.path))
      if (name.value) values[name.column].insert(*name.value);
  Columns columns;
  for (const FolderName& name : folder_names(table_path, listing.files.front().path)) {
    const std::set<std::string>& all = values[name.column];
    columns.push_back({.name = name.column, .type = Type::text});
    for (const Type type : {Type::int8, Type::date})
      if (!all.empty() && std::ranges::all_of(all, [&](const std::string& text) { return is_written_as(type, text); }))
        columns.back().type = type;
  }
  return columns;
}

SqlResult<FolderValues> folder_values(std::string_view table_path, std::string_view file_path, const Columns& columns) {
  FolderValues values{.columns = {}, .row = Row(columns.size())};
  for (const FolderName& name : folder_names(table_path, file_path)) {
    const auto column = std::ranges::find(columns, name.column, [](const Column& each) { return folded(each.name); });
    if (column == columns.end()) continue;
    const auto place = static_cast<uint32_t>(column - columns.begin());
    values.columns.push_back(place);
    if (!name.value) continue;
    TRY(values.row[place], parse_text(column->type, *name.value));
    if (!column->limit) continue;
    TRY(values.row[place], fit(column->type, *column->limit, false, std::move(values.row[place])));
  }
  return values;
}

bool excludes(const Plan& plan, const FolderValues& values) {
  const auto* map = plan.operators.size() > 1 ? std::get_if<op::Map>(&plan.operators[1].does) : nullptr;
  if (map == nullptr || values.columns.empty()) return false;
  // This runs on the core, so a slow condition is left to the workers.
  constexpr uint64_t folder_work_max = 100'000;
  WorkMeter meter(folder_work_max);
  // The filters of joins come last, and must not hide the errors of the query's own conditions.
  const auto filters = std::ranges::find(map->conditions, &key_bit_function(), &Expression::function);
  const auto end = std::any_of(map->conditions.begin(), filters, can_raise_error) ? filters : map->conditions.end();
  return std::any_of(map->conditions.begin(), end, [&](const Expression& condition) {
    const bool needs_file =
        sql::any_column(condition, [&](uint32_t place) { return !contains(values.columns, place); });
    return !needs_file && !holds(condition, values.row).value_or(true) && !meter.has_stopped();
  });
}

}  // namespace asterism::streams::parquet
