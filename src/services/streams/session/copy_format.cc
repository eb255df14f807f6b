#include "services/streams/session/copy_format.h"

#include "front/postgres/wire.h"
#include "services/streams/session/limits.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::session {

namespace {

using postgres_sql::binary_copy_signature;
using postgres_sql::CopyRecord;
using CopyFields = std::vector<std::optional<std::string>>;

std::unexpected<SqlError> bad_copy(std::string_view why) {
  return sql_error(sqlstate::bad_copy_file_format, "{}", why);
}

SqlStatus check_binary_header(const CopyRecord& header) {
  constexpr uint32_t critical_flags = 0xFFFF0000;
  ByteReader in(header.content);
  if (header.is_cut || in.raw(binary_copy_signature.size()) != binary_copy_signature)
    return bad_copy("COPY file signature not recognized");
  if ((in.u32_be() & critical_flags) != 0) return bad_copy("unrecognized critical flags in COPY file header");
  return {};
}

SqlResult<CopyFields> fields_of_tuple(const CopyRecord& tuple, size_t columns) {
  ByteReader in(tuple.content);
  const uint16_t count = in.u16_be();
  if (!in.failed() && count != columns)
    return bad_copy(fmt::format("row field count is {}, expected {}", count, columns));
  if (tuple.is_cut) return bad_copy("unexpected EOF in COPY data");
  CopyFields fields;
  fields.reserve(count);
  while (fields.size() < count) {
    const uint32_t size = in.u32_be();
    fields.emplace_back(size == postgres_wire::null_length ? std::nullopt : std::optional(in.raw(size)));
  }
  return fields;
}

SqlResult<CopyFields> fields_of_line(const CopyFormat& format, std::string_view line, size_t columns) {
  CopyFields fields;
  if (columns == 0 && line.empty()) return fields;
  fields.reserve(columns);
  while (true) {
    if (fields.size() == columns) return bad_copy("extra data after last expected column");
    fields.push_back(take_copy_field(format, line));
    if (line.empty()) return fields;
    line.remove_prefix(1);
  }
}

}  // namespace

Bytes copy_header(const CopyFormat& format, const Columns& columns) {
  if (format.kind == CopyFormat::Kind::binary) return Bytes(binary_copy_signature) + Bytes(2 * sizeof(uint32_t), '\0');
  if (!format.has_header) return {};
  Bytes line;
  for (const Column& column : columns) {
    if (&column != columns.data()) line += format.delimiter;
    append_copy_field(format, column.name, line);
  }
  return line + '\n';
}

Bytes copy_trailer(const CopyFormat& format) {
  return Bytes(format.kind == CopyFormat::Kind::binary ? postgres_sql::binary_copy_end_mark : "");
}

void append_copy_row(const CopyFormat& format, const Columns& columns, const Row& row, Bytes& out) {
  const bool is_binary = format.kind == CopyFormat::Kind::binary;
  ByteWriter writer(out);
  if (is_binary) writer.u16_be(static_cast<uint16_t>(columns.size()));
  Bytes field;
  for (size_t i = 0; i < columns.size(); ++i) {
    field.clear();
    if (is_binary) {
      if (!is_null(row[i])) append_binary(columns[i].type, row[i], field);
      writer.u32_be(is_null(row[i]) ? postgres_wire::null_length : static_cast<uint32_t>(field.size()));
      out += field;
      continue;
    }
    if (i > 0) out += format.delimiter;
    if (is_null(row[i])) {
      out += format.null;
      continue;
    }
    append_text_in(&format.zone, columns[i].type, row[i], field);
    append_copy_field(format, field, out);
  }
  if (!is_binary) out += '\n';
}

SqlResult<std::optional<Row>> CopyDecoder::next() {
  const auto located = [&](SqlError error) {
    error.hint = fmt::format("COPY {}, line {}{}", copy_.table->name, line_, error.hint);
    return std::unexpected(std::move(error));
  };
  const bool is_binary = copy_.format.kind == CopyFormat::Kind::binary;
  while (const std::optional<CopyRecord> record = reader_.next()) {
    if (record->kind == CopyRecord::Kind::end_mark) break;
    if (record->is_cut && !is_binary) return located(bad_copy("unterminated CSV quoted field").error());
    if (record->kind == CopyRecord::Kind::row) {
      SqlResult<Row> row = row_of(*record);
      if (!row) return located(row.error());
      ++line_;
      return std::move(*row);
    }
    if (!is_binary)
      ++line_;
    else if (const SqlStatus checked = check_binary_header(*record); !checked)
      return located(checked.error());
  }
  // The size that a binary record announces may be garbage, which is reported at the end of the input.
  if (std::min(reader_.awaited_bytes(), reader_.unread_bytes()) > copy_line_bytes_max)
    return located(
        {sqlstate::program_limit_exceeded, fmt::format("a row has more than {} bytes", copy_line_bytes_max)});
  return std::nullopt;
}

SqlResult<Row> CopyDecoder::row_of(const CopyRecord& record) {
  const bool is_binary = copy_.format.kind == CopyFormat::Kind::binary;
  const size_t count = copy_.columns.size();
  TRY(const CopyFields fields,
      is_binary ? fields_of_tuple(record, count) : fields_of_line(copy_.format, record.content, count));
  Row row = copy_.defaults;
  for (size_t i = 0; i < copy_.columns.size(); ++i) {
    const Column& column = copy_.table->columns[copy_.columns[i]];
    if (i == fields.size()) return bad_copy(fmt::format("missing data for column \"{}\"", column.name));
    SqlResult<Value> value = Value();
    if (fields[i])
      value = is_binary ? parse_binary(column.type, *fields[i])
                        : parse_text_in(&copy_.format.zone, column.type, *fields[i]);
    if (fields[i] && value && column.limit) value = fit(column.type, *column.limit, false, std::move(*value));
    if (!value) value.error().hint = ", column " + column.name;
    TRY(row[copy_.columns[i]], std::move(value));
  }
  return row;
}

}  // namespace asterism::streams::session
