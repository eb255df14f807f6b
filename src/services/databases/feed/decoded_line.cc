#include "services/databases/feed/decoded_line.h"

#include <algorithm>

#include "services/databases/protocol/messages.h"

namespace asterism::databases {

namespace {

/// Takes the text before the mark, and the mark. Marks between double quotes do not count. None if there is none.
std::optional<std::string_view> take_up_to(std::string_view& text, std::string_view mark) {
  bool is_quoted = false;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') is_quoted = !is_quoted;
    if (is_quoted || !text.substr(at).starts_with(mark)) continue;
    const std::string_view before = text.substr(0, at);
    text.remove_prefix(at + mark.size());
    return before;
  }
  return std::nullopt;
}

bool take_word(std::string_view& text, std::string_view word) {
  const bool has_it = text.starts_with(word);
  if (has_it) text.remove_prefix(word.size());
  return has_it;
}

/// As the type's output function prints it. None for a null, and for a value that the line leaves out.
std::optional<std::string> take_value(std::string_view& text, std::string_view type) {
  if (text.starts_with("B'")) text.remove_prefix(1);
  if (!take_word(text, "'")) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(word.size());
    if (word == "null" || word == "unchanged-toast-datum") return std::nullopt;
    return std::string(type == "boolean" ? word.substr(0, 1) : word);
  }
  std::string value;
  while (true) {
    const size_t quote = std::min(text.find('\''), text.size());
    value += text.substr(0, quote);
    text.remove_prefix(std::min(quote + 1, text.size()));
    if (!take_word(text, "'")) return value;
    value += '\'';
  }
}

std::vector<std::string_view> tables_in(std::string_view list) {
  std::vector<std::string_view> tables;
  while (const std::optional<std::string_view> table = take_up_to(list, ", ")) tables.push_back(*table);
  tables.push_back(list);
  return tables;
}

/// Takes the columns of one row.
std::optional<Bytes> take_key(std::string_view& text, std::span<const std::string> key, bool is_cut) {
  std::vector<std::optional<std::string>> values(key.size());
  while (!text.empty() && !take_word(text, "new-tuple: ")) {
    const std::optional<std::string_view> name = take_up_to(text, "[");
    const std::optional<std::string_view> type = take_up_to(text, "]:");
    if (!name || !type) {
      text = {};
      break;
    }
    std::optional<std::string> value = take_value(text, *type);
    const auto place = static_cast<size_t>(std::ranges::find(key, *name) - key.begin());
    if (place < key.size() && !(is_cut && text.empty())) values[place] = std::move(value);
    take_word(text, " ");
  }
  Bytes encoded;
  for (const std::optional<std::string>& value : values) {
    if (!value) return std::nullopt;
    ByteWriter(encoded).sized(*value);
  }
  return encoded;
}

}  // namespace

DecodedLine DecodedLine::of(std::string_view line) {
  if (take_word(line, "BEGIN ")) return {.begins = static_cast<uint32_t>(parse_unsigned(line).value_or(0))};
  if (!take_word(line, "table ")) return {};
  const std::optional<std::string_view> table = take_up_to(line, ": ");
  if (table && take_word(line, "TRUNCATE:")) return {.truncated = tables_in(*table)};
  const bool changes_row = take_word(line, "INSERT: ") || take_word(line, "UPDATE: ") || take_word(line, "DELETE: ");
  return table && changes_row ? DecodedLine{.table = *table, .columns = line} : DecodedLine();
}

std::optional<std::vector<Bytes>> keys_in(std::string_view columns, std::span<const std::string> key, bool is_cut) {
  std::vector<Bytes> keys;
  for (int rows = take_word(columns, "old-key: ") ? 2 : 1; rows > 0; --rows) {
    std::optional<Bytes> found = take_key(columns, key, is_cut);
    if (!found) return std::nullopt;
    keys.push_back(std::move(*found));
  }
  return keys;
}

Snapshot::Snapshot(std::string_view text) {
  const auto take_number = [&text] {
    const std::string_view digits = text.substr(0, text.find_first_of(":,"));
    text.remove_prefix(std::min(text.size(), digits.size() + 1));
    return parse_unsigned(digits).value_or(0);
  };
  first_running_ = take_number();
  end_ = static_cast<uint32_t>(take_number());
  while (!text.empty()) running_.push_back(static_cast<uint32_t>(take_number()));
  std::ranges::sort(running_);
}

bool Snapshot::sees(uint32_t transaction) const {
  // Ids wrap around.
  return static_cast<int32_t>(transaction - end_) < 0 && !std::ranges::binary_search(running_, transaction);
}

}  // namespace asterism::databases
