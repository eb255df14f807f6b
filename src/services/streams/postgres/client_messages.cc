#include "services/streams/postgres/client_messages.h"

namespace asterism::streams::postgres {

namespace {

template <class Write>
Bytes encoded(char type, const Write& write) {
  Bytes bytes;
  {
    MessageWriter message(bytes, type);
    write(message);
  }
  return bytes;
}

void write_formats(MessageWriter& message, const std::vector<bool>& is_binary) {
  message.u16_be(static_cast<uint16_t>(is_binary.size()));
  for (const bool each : is_binary) message.u16_be(each ? 1 : 0);
}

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
  return encoded(frontend::query, [&](MessageWriter& message) { message.text(text); });
}

Bytes encode(const Parse& parse) {
  return encoded(frontend::parse, [&](MessageWriter& message) {
    message.text(parse.statement);
    message.text(parse.text);
    message.u16_be(static_cast<uint16_t>(parse.parameter_oids.size()));
    for (const uint32_t oid : parse.parameter_oids) message.u32_be(oid);
  });
}

Bytes encode(const Bind& bind) {
  return encoded(frontend::bind, [&](MessageWriter& message) {
    message.text(bind.portal);
    message.text(bind.statement);
    write_formats(message, bind.binary_parameters);
    message.u16_be(static_cast<uint16_t>(bind.values.size()));
    for (const std::optional<BytesView>& value : bind.values) {
      message.u32_be(value ? static_cast<uint32_t>(value->size()) : null_length);
      message.raw(value.value_or(""));
    }
    write_formats(message, bind.binary_results);
  });
}

Bytes encode(const Execute& execute) {
  return encoded(frontend::execute, [&](MessageWriter& message) {
    message.text(execute.portal);
    message.u32_be(static_cast<uint32_t>(execute.rows_max.value_or(0)));
  });
}

Bytes encode(char type, const Target& target) {
  return encoded(type, [&](MessageWriter& message) {
    message.u8(target.is_portal ? 'P' : 'S');
    message.text(target.name);
  });
}

Bytes encode_sync() {
  return encoded(frontend::sync, [](MessageWriter&) {});
}

Bytes encode_extended_query(std::string_view text, const TextRow& parameters) {
  return encode(Parse{.statement = "", .text = text}) + encode(Bind{.values = {parameters.begin(), parameters.end()}}) +
         encode(frontend::describe, {.is_portal = true, .name = ""}) + encode(Execute());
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
