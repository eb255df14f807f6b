#include "services/streams/postgres/client_messages.h"

namespace asterism::streams::postgres {

namespace {

SqlError read_report(ByteReader& in) {
  SqlError report("", "");
  for (uint8_t code = in.u8(); code != 0; code = in.u8()) {
    const std::string_view value = read_text(in);
    if (code == 'C') report.state = value;
    if (code == 'M') report.message = value;
    if (code == 'H') report.hint = value;
  }
  return report;
}

}  // namespace

Bytes encode_query(std::string_view text) {
  Bytes bytes;
  append_query(bytes, text);
  return bytes;
}

Bytes encode_sync() {
  Bytes bytes;
  append_message(bytes, frontend::sync);
  return bytes;
}

Bytes encode_extended_query(std::string_view text, const TextRow& parameters) {
  BindRequest bind;
  for (const std::optional<std::string>& value : parameters) bind.parameters.push_back({.value = value});
  return encode(ParseRequest{.name = "", .text = text}) + encode(bind) +
         encode(Subject{.kind = Subject::portal, .name = ""}, frontend::describe) + encode(ExecuteRequest());
}

SqlStatus Reply::add(const Message& message) {
  constexpr size_t column_facts_bytes = 18;
  ByteReader in(message.body);
  types += message.type;
  if (message.type == backend::row_description) {
    columns.clear();
    for (size_t left = in.u16_be(); left > 0 && !in.failed(); --left) {
      columns.emplace_back(read_text(in));
      in.raw(column_facts_bytes);
    }
  } else if (message.type == backend::data_row) {
    TextRow& row = rows.emplace_back();
    for (size_t left = in.u16_be(); left > 0 && !in.failed(); --left) row.emplace_back(read_value(in));
  } else if (message.type == backend::parameter_status) {
    const std::string_view name = read_text(in);
    settings.emplace_back(name, read_text(in));
  }
  if (message.type == backend::command_complete) tags.emplace_back(read_text(in));
  if (message.type == backend::copy_data) copy_data += message.body;
  if (message.type == backend::error) error = read_report(in);
  if (message.type == backend::notice) notices.push_back(read_report(in));
  if (message.type == backend::key_data) key = {.process_id = in.u32_be(), .secret = in.u32_be()};
  if (message.type == backend::ready) status = static_cast<char>(in.u8());
  if (in.failed()) return sql_error(sqlstate::protocol_violation, "invalid message of type {:d}", message.type);
  return {};
}

}  // namespace asterism::streams::postgres
