#include "services/tables/cli/row_encoder.h"

#include <bit>
#include <boost/json/object.hpp>
#include <charconv>

#include "engine/base/hash.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "front/command/output.h"
#include "services/tables/cli/cql_json.h"
#include "services/tables/cli/cqlsh_value.h"
#include "services/tables/language/parser.h"

namespace asterism {
namespace {

using tables::TypeKind;

constexpr uint32_t unset_value = static_cast<uint32_t>(-2);
constexpr size_t key_bytes_max = 65'535;

template <class Int>
bool append_int(BytesView text, Bytes& out) {
  const auto value = parse_as<Int>(text);
  if (!value) return false;
  ByteWriter writer(out);
  writer.u32_be(sizeof(Int));
  if constexpr (sizeof(Int) == 8)
    writer.u64_be(static_cast<uint64_t>(*value));
  else if constexpr (sizeof(Int) == 4)
    writer.u32_be(static_cast<uint32_t>(*value));
  else if constexpr (sizeof(Int) == 2)
    writer.u16_be(static_cast<uint16_t>(*value));
  else
    writer.u8(static_cast<uint8_t>(*value));
  return true;
}

bool append_double(BytesView text, Bytes& out) {
  double value = 0;
  // Words such as "inf" and numbers that do not fit are left to the slow way.
  if (text.empty() || (text.back() < '0' || text.back() > '9')) return false;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), value);
  if (read.ec != std::errc() || read.ptr != text.data() + text.size()) return false;
  ByteWriter writer(out);
  writer.u32_be(8);
  writer.u64_be(std::bit_cast<uint64_t>(value));
  return true;
}

bool is_ascii(BytesView text) {
  while (text.size() >= 8) {
    if ((load_little_endian<uint64_t>(text.data()) & 0x8080808080808080ULL) != 0) return false;
    text.remove_prefix(8);
  }
  for (char c : text)
    if (static_cast<uint8_t>(c) >= 0x80) return false;
  return true;
}

/// The types that files are full of. False: the slow way decides.
bool append_fast(TypeKind kind, BytesView text, Bytes& out) {
  switch (kind) {
    case TypeKind::bigint:
      return append_int<int64_t>(text, out);
    case TypeKind::int_:
      return append_int<int32_t>(text, out);
    case TypeKind::smallint:
      return append_int<int16_t>(text, out);
    case TypeKind::tinyint:
      return append_int<int8_t>(text, out);
    case TypeKind::double_:
      return append_double(text, out);
    case TypeKind::text:
    case TypeKind::ascii:
      if (!is_ascii(text)) return false;
      ByteWriter(out).u32_be(static_cast<uint32_t>(text.size()));
      out += text;
      return true;
    default:
      return false;
  }
}

}  // namespace

Result<std::vector<TableColumn>> match_columns(const TableInfo& table, const std::vector<std::string>& names,
                                               RowEncoderOptions& options) {
  std::vector<std::string> known;
  options.skipped.clear();
  for (size_t i = 0; i < names.size(); ++i) {
    const bool blank = trimmed(names[i]).empty();
    if (find_column(table, names[i]) != nullptr) {
      known.push_back(names[i]);
    } else if (blank || options.skip_unknown) {
      options.skipped.push_back({i, blank});
    } else {
      return fail(ErrorCode::invalid_argument, "{}; {}", choose_columns(table, {names[i]}).error().message,
                  names.size() == 1
                      ? "--delimiter says what separates fields"
                      : "--skip-unknown leaves out what the table lacks, --columns names the fields in their order");
    }
  }
  if (known.empty() && !names.empty())
    return fail(ErrorCode::invalid_argument, "no field has the name of a column of {}", table.quoted_name());
  return choose_columns(table, known);
}

Result<RowEncoder> RowEncoder::create(const TableInfo& table, std::vector<TableColumn> columns,
                                      RowEncoderOptions options) {
  RowEncoder encoder;
  encoder.options_ = std::move(options);
  encoder.table_ = table;
  std::string names, marks;
  for (TableColumn& column : columns) {
    names += (names.empty() ? "" : ", ") + cql::quote_identifier(column.name);
    marks += marks.empty() ? "?" : ", ?";
    const bool key = column.kind != TableColumn::Kind::plain;
    encoder.columns_.push_back({std::move(column), key});
  }
  for (const TableColumn& column : table.columns) {
    if (column.kind == TableColumn::Kind::plain) continue;
    const auto at = std::ranges::find(encoder.columns_, column.name, [](const Column& c) { return c.column.name; });
    if (at == encoder.columns_.end())
      return fail(
          ErrorCode::invalid_argument,
          "column {} is missing, which is part of the primary key of {}: --columns names the fields in their order",
          column.name, table.quoted_name());
    if (column.kind == TableColumn::Kind::partition)
      encoder.partition_.push_back(static_cast<size_t>(at - encoder.columns_.begin()));
  }
  encoder.statement_ = fmt::format("INSERT INTO {} ({}) VALUES ({})", table.quoted_name(), names, marks);
  if (table.has_counters()) {
    TRY(encoder.statement_, encoder.counter_statement());
  }
  return encoder;
}

Result<std::string> RowEncoder::counter_statement() const {
  std::vector<std::string> counters, key;
  for (const Column& each : columns_)
    (each.key ? key : counters).push_back(cql::quote_identifier(each.column.name) + (each.key ? " = ?" : " += ?"));
  if (counters.empty()) return fail(ErrorCode::invalid_argument, "no field is a counter of {}", table_.quoted_name());
  return fmt::format("UPDATE {} SET {} WHERE {}", table_.quoted_name(), fmt::join(counters, ", "),
                     fmt::join(key, " AND "));
}

/// As the markers of an UPDATE are.
void RowEncoder::move_key_to_end() {
  const Bytes in_field_order = values_;
  values_.resize(sizeof(uint16_t));
  for (const bool key : {false, true}) {
    ByteReader in(BytesView(in_field_order).substr(sizeof(uint16_t)));
    for (size_t at = 0; at < columns_.size(); ++at) {
      const uint32_t size = in.u32_be();
      const BytesView value = in.raw(size == unset_value ? 0 : size);
      if (columns_[at].key != key) continue;
      size == unset_value ? put_null(at) : put(at, value);
    }
  }
}

bool RowEncoder::wrong(size_t at, std::string reason) {
  error_ = {columns_[at].column.name, at, std::move(reason)};
  return false;
}

bool RowEncoder::is_null(const CsvField& field) const {
  if (field.text.empty() && options_.null_text == "\"\"") return true;
  return !field.quoted && field.text == options_.null_text;
}

bool RowEncoder::put_null(size_t at) {
  if (columns_[at].key) return wrong(at, "a column of the primary key is null");
  ByteWriter(values_).u32_be(unset_value);
  return true;
}

bool RowEncoder::put(size_t at, BytesView bytes) {
  ByteWriter writer(values_);
  writer.u32_be(static_cast<uint32_t>(bytes.size()));
  columns_[at].begin = values_.size();
  columns_[at].size = bytes.size();
  writer.raw(bytes);
  return true;
}

/// Collections and tuples are written as in CQL, or as JSON.
Result<Bytes> RowEncoder::read_field(const tables::DataType& type, BytesView text) {
  auto bytes = read_value(type, text, options_.forms);
  if (bytes) return bytes;
  if (is_null_word(trimmed(text)))
    return fail(ErrorCode::invalid_argument, "{}; --null '{}' takes it for nothing", bytes.error().message, text);
  const boost::json::value* json = type.arguments().empty() ? nullptr : json_.parse(text);
  if (json != nullptr && json->is_structured()) return from_json(type, *json, options_.forms);
  if (options_.from_cqlsh && !type.arguments().empty()) return read_cqlsh_value(type, text);
  return bytes;
}

bool RowEncoder::put_text(size_t at, BytesView text) {
  Column& column = columns_[at];
  const TypeKind kind = column.column.type.kind();
  if ((kind == TypeKind::text || kind == TypeKind::ascii) && has_text_mark(text)) {
    saw_text_mark_ = true;
    if (options_.remove_text_marks) text.remove_prefix(1);
  }
  const size_t begin = values_.size();
  if (append_fast(kind, text, values_)) {
    column.begin = begin + 4;
    column.size = values_.size() - column.begin;
    return true;
  }
  values_.resize(begin);
  if (trimmed(text).empty() && kind != TypeKind::text && kind != TypeKind::ascii && kind != TypeKind::blob)
    return put_null(at);
  const auto bytes = read_field(column.column.type, text);
  if (!bytes) return wrong(at, seen_utf8_ && !is_utf8(text) ? no_utf8(text, true) : bytes.error().message);
  seen_utf8_ |= kind == TypeKind::text;  // ASCII took the fast path
  return put(at, *bytes);
}

bool RowEncoder::finish_row() {
  size_t size = 0;
  for (size_t at : partition_) size += columns_[at].size;
  if (partition_.size() == 1 && size == 0) return wrong(partition_[0], "the partition key is empty");
  for (size_t at = 0; at < columns_.size(); ++at)
    if (columns_[at].key && (columns_[at].size > key_bytes_max || size > key_bytes_max))
      return wrong(at, "keys have 65,535 bytes at most");
  if (adds_to_counters()) move_key_to_end();
  return true;
}

bool RowEncoder::encode_csv(const std::vector<CsvField>& fields) {
  const size_t expected = columns_.size() + options_.skipped.size();
  if (fields.size() != expected) {
    error_ = {
        "", 0,
        fmt::format("{}, and there {} {}{}", plural(fields.size(), "field"), expected == 1 ? "is" : "are",
                    plural(expected, "column"), fields.size() == 1 ? ": --delimiter says what separates them" : "")};
    return false;
  }
  if (options_.skipped.empty()) return encode_fields(fields);
  kept_.clear();
  auto next = options_.skipped.begin();
  for (size_t i = 0; i < fields.size(); ++i) {
    if (next == options_.skipped.end() || next->field != i) {
      kept_.push_back(fields[i]);
      continue;
    }
    if ((next++)->blank && !trimmed(fields[i].text).empty()) {
      error_ = {"", 0, fmt::format("field {} is '{}', and its column has no name", i + 1, fields[i].text)};
      return false;
    }
  }
  return encode_fields(kept_);
}

bool RowEncoder::encode_fields(const std::vector<CsvField>& fields) {
  values_.clear();
  ByteWriter(values_).u16_be(static_cast<uint16_t>(columns_.size()));
  for (size_t at = 0; at < fields.size(); ++at) {
    if (!(is_null(fields[at]) ? put_null(at) : put_text(at, fields[at].text))) return false;
  }
  return finish_row();
}

/// Finds the member of each column, first by the same name. False: one is no column's, or the second of one.
bool RowEncoder::match_members(const boost::json::object& object) {
  members_.clear();
  size_t used = 0;
  for (const Column& column : columns_) {
    members_.push_back(object.if_contains(column.column.name));
    if (members_.back() != nullptr) ++used;
  }
  if (used == object.size()) return true;
  for (const auto& member : object) {
    const std::string_view name(member.key().data(), member.key().size());
    const TableColumn* column = find_column(table_, name);
    const auto at = column ? std::ranges::find(columns_, column->name, [](const Column& c) { return c.column.name; })
                           : columns_.end();
    if (at == columns_.end()) {
      if (options_.skip_unknown) continue;
      error_ = {std::string(name), 0, "there is no such column: --skip-unknown leaves it out"};
      return false;
    }
    const boost::json::value*& place = members_[static_cast<size_t>(at - columns_.begin())];
    if (place != nullptr && place != &member.value()) {
      error_ = {std::string(name), 0, fmt::format("column {} is there twice", column->name)};
      return false;
    }
    place = &member.value();
  }
  return true;
}

bool RowEncoder::encode_json(BytesView text) {
  const boost::json::value* value = json_.parse(text);
  const boost::json::object* object = value ? value->if_object() : nullptr;
  if (!object) {
    error_ = {"", 0,
              !is_utf8(text) ? no_utf8(text)
              : value        ? "no JSON object"
                             : fmt::format("no JSON: {}", json_.error())};
    return false;
  }
  if (!match_members(*object)) return false;
  values_.clear();
  ByteWriter(values_).u16_be(static_cast<uint16_t>(columns_.size()));
  for (size_t at = 0; at < columns_.size(); ++at) {
    if (members_[at] == nullptr || members_[at]->is_null()) {
      if (!put_null(at)) return false;
      continue;
    }
    const auto bytes = from_json(columns_[at].column.type, *members_[at], options_.forms);
    if (!bytes) return wrong(at, bytes.error().message);
    put(at, *bytes);
  }
  return finish_row();
}

int64_t RowEncoder::token() const {
  const auto part = [&](size_t at) { return BytesView(values_).substr(columns_[at].begin, columns_[at].size); };
  if (partition_.size() == 1) return murmur3_token(part(partition_[0]));
  Bytes key;
  ByteWriter writer(key);
  for (size_t at : partition_) {
    writer.u16_be(static_cast<uint16_t>(columns_[at].size));
    writer.raw(part(at));
    writer.u8(0);
  }
  return murmur3_token(key);
}

}  // namespace asterism
