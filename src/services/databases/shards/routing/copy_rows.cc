#include "services/databases/shards/routing/copy_rows.h"

#include "engine/base/ascii.h"

namespace asterism::databases::shards {

namespace {

bool is_option_on(Node value) {
  if (value.kind() == "Integer") return value["ival"].integer() != 0;
  if (value.kind() == "Boolean") return static_cast<bool>(value["boolval"]);
  return folded(value.text()) != "false" && folded(value.text()) != "off";
}

}  // namespace

Result<CopyFormat> CopyFormat::of(const Statement& copy, const Table& table) {
  std::map<std::string_view, Node> options;
  for (const Node& option : copy.root["options"].items()) options[option["defname"].text()] = option["arg"];
  const auto text = [&](std::string_view name, std::string_view usual) {
    return options.contains(name) ? options[name].text() : usual;
  };
  const auto character = [&](std::string_view name, char usual) {
    return text(name, "").empty() ? usual : text(name, "")[0];
  };
  if (const std::string encoding = folded(text("encoding", "utf8")); encoding != "utf8" && encoding != "utf-8")
    return refusal("COPY into a distributed table in another encoding than UTF8", "Convert the data first.");
  CopyFormat format;
  format.key_kind = table.key_kind;
  const bool is_csv = text("format", "") == "csv";
  if (is_csv) format.kind = Kind::csv;
  if (text("format", "") == "binary") format.kind = Kind::binary;
  format.delimiter = character("delimiter", is_csv ? ',' : '\t');
  format.quote = character("quote", '"');
  format.escape = character("escape", format.quote);
  format.null = text("null", is_csv ? "" : "\\N");
  format.has_header = options.contains("header") && is_option_on(options["header"]);

  std::vector<std::string> columns;
  for (const Node& column : copy.root["attlist"].items()) columns.emplace_back(column.text());
  if (columns.empty()) columns = table.copied_columns;
  format.key_place = std::ranges::find(columns, table.key) - columns.begin();
  if (format.key_place == columns.size())
    return refusal("COPY without the distribution key",
                   fmt::format("Copy the column {} too, or use INSERT.", table.key));
  return format;
}

Status CopyRows::add(BytesView data) {
  reader_.add(data);
  pass_records();
  if (reader_.awaited_bytes() <= row_bytes_max) return {};
  return sql_error(state::over_limit,
                   fmt::format("a row of COPY has at most {} bytes in a distributed table", row_bytes_max));
}

void CopyRows::finish() {
  reader_.end_input();
  pass_records();
}

void CopyRows::pass_records() {
  const bool is_binary = format_.kind == CopyFormat::Kind::binary;
  while (const std::optional<postgres_sql::CopyRecord> record = reader_.next()) {
    if (record->kind == postgres_sql::CopyRecord::Kind::row)
      parts[map_.shard_of(is_binary ? hash_in_binary(record->content) : hash_in_line(record->content))] +=
          record->bytes;
    else
      for (Bytes& part : parts) part += record->bytes;
  }
}

std::optional<KeyHash> CopyRows::hash_in_line(std::string_view line) const {
  for (size_t place = 0; place < format_.key_place; ++place) {
    take_copy_field(format_, line);
    if (line.empty()) return std::nullopt;
    line.remove_prefix(1);
  }
  const std::optional<std::string> value = take_copy_field(format_, line);
  if (!value) return 0;
  return hash_of_text(format_.key_kind, *value);
}

std::optional<KeyHash> CopyRows::hash_in_binary(BytesView row) const {
  ByteReader in(row);
  in.u16_be();
  for (size_t place = 0; place < format_.key_place; ++place) wire::read_value(in);
  const std::optional<BytesView> value = wire::read_value(in);
  if (in.failed() || !value) return std::nullopt;
  return hash_of_binary(format_.key_kind, *value);
}

}  // namespace asterism::databases::shards
