#include "services/streams/postgres/messages.h"

#include <algorithm>

#include "engine/base/utf8.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::postgres {

namespace {

/// Of each text in an error.
constexpr size_t report_bytes_max = 8 << 10;

/// Spaces separate the words, unless a backslash precedes them.
std::vector<std::string> option_words(std::string_view options) {
  std::vector<std::string> words(1);
  for (size_t i = 0; i < options.size(); ++i) {
    if (options[i] == '\\' && i + 1 < options.size())
      words.back() += options[++i];
    else if (options[i] != ' ')
      words.back() += options[i];
    else if (!words.back().empty())
      words.emplace_back();
  }
  return words;
}

}  // namespace

SqlResult<std::optional<Message>> first_message(BytesView bytes, size_t body_bytes_max) {
  const auto message = first_frame(bytes, 1, body_bytes_max);
  if (!message) return sql_error(sqlstate::protocol_violation, "{}", message.error().message);
  return *message;
}

SqlResult<std::vector<std::pair<std::string, std::string>>> decode_options(std::string_view options) {
  std::vector<std::pair<std::string, std::string>> settings;
  for (std::string_view word : option_words(options)) {
    if (word.starts_with("-c") || word.starts_with("--")) word.remove_prefix(2);
    if (word.empty()) continue;
    const size_t equals = word.find('=');
    if (equals == std::string_view::npos)
      return sql_error(sqlstate::protocol_violation, "invalid command-line argument for server process: {}", word);
    settings.emplace_back(word.substr(0, equals), word.substr(equals + 1));
    std::ranges::replace(settings.back().first, '-', '_');
  }
  return settings;
}

SqlResult<std::string_view> decode_text(BytesView body) {
  ByteReader in(body);
  const std::string_view text = read_text(in);
  if (in.failed() || !in.at_end()) return sql_error(sqlstate::protocol_violation, "invalid text message");
  return text;
}

SqlResult<bool> is_binary_format(uint16_t format) {
  if (format > 1) return sql_error(sqlstate::protocol_violation, "unsupported format code: {}", format);
  return format == 1;
}

SqlResult<std::vector<bool>> formats_for(const BindRequest& bind, size_t count) {
  ByteReader in(bind.result_formats);
  std::vector<bool> sent;
  for (size_t left = in.u16_be(); left > 0; --left) {
    TRY(const bool is_binary, is_binary_format(in.u16_be()));
    sent.push_back(is_binary);
  }
  if (sent.size() <= 1) return std::vector<bool>(count, !sent.empty() && sent[0]);
  if (sent.size() == count) return sent;
  return sql_error(sqlstate::protocol_violation, "bind message has {} formats for {} values", sent.size(), count);
}

void append_report(Bytes& out, Severity severity, const SqlError& error) {
  static constexpr std::string_view names[] = {"NOTICE", "WARNING", "ERROR", "FATAL"};
  MessageWriter message(out, severity >= Severity::error ? backend::error : backend::notice);
  const auto field = [&](char code, std::string_view value) {
    message.u8(code);
    message.text(to_utf8(value.substr(0, report_bytes_max)));
  };
  field('S', names[static_cast<size_t>(severity)]);
  field('V', names[static_cast<size_t>(severity)]);
  field('C', error.state);
  field('M', error.message);
  if (!error.hint.empty()) field('H', error.hint);
  if (error.position > 0) field('P', std::to_string(error.position));
  // Drivers prepare a statement again if its error names this routine of PostgreSQL.
  if (error.message.starts_with("cached plan must not change")) field('R', "RevalidateCachedQuery");
  message.u8(0);
}

void append_row_description(Bytes& out, const Columns& columns, const std::vector<bool>& is_binary) {
  constexpr uint32_t no_table = 0, no_modifier = 0xFFFFFFFF;
  MessageWriter message(out, backend::row_description);
  message.u16_be(static_cast<uint16_t>(columns.size()));
  for (size_t i = 0; i < columns.size(); ++i) {
    message.text(columns[i].name);
    message.u32_be(no_table);
    message.u16_be(no_table);
    message.u32_be(oid_of(columns[i].type));
    message.u16_be(static_cast<uint16_t>(size_of(columns[i].type)));
    message.u32_be(no_modifier);
    message.u16_be(!is_binary.empty() && is_binary[i] ? 1 : 0);
  }
}

void append_data_row(Bytes& out, const Columns& columns, const std::vector<bool>& is_binary, const Row& row,
                     const Zone* zone) {
  MessageWriter message(out, backend::data_row);
  message.u16_be(static_cast<uint16_t>(columns.size()));
  for (size_t i = 0; i < columns.size(); ++i) {
    message.u32_be(null_length);
    if (is_null(row[i])) continue;
    const size_t value_at = out.size();
    if (!is_binary.empty() && is_binary[i])
      append_binary(columns[i].type, row[i], out);
    else
      append_text_in(zone, columns[i].type, row[i], out);
    store_big_endian(out.data() + value_at - length_bytes, static_cast<uint32_t>(out.size() - value_at));
  }
}

void append_parameter_description(Bytes& out, std::span<const uint32_t> oids) {
  MessageWriter message(out, backend::parameter_description);
  message.u16_be(static_cast<uint16_t>(oids.size()));
  for (const uint32_t oid : oids) message.u32_be(oid);
}

void append_copy_response(Bytes& out, char type, bool is_binary, size_t columns) {
  MessageWriter message(out, type);
  message.u8(is_binary ? 1 : 0);
  message.u16_be(static_cast<uint16_t>(columns));
  for (size_t i = 0; i < columns; ++i) message.u16_be(is_binary ? 1 : 0);
}

}  // namespace asterism::streams::postgres
