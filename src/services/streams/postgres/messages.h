// The messages of PostgreSQL's protocol 3.0, as a server reads and writes them. Pure. Decoders take any bytes, their
// results point into those, and their errors are protocol_violation.
#pragma once

#include <span>

#include "front/postgres/requests.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/value.h"

namespace asterism::streams::postgres {

using namespace postgres_wire;

/// Of a message's body after the login.
inline constexpr size_t message_bytes_max = 32 << 20;
/// Of the name of a statement or portal.
inline constexpr size_t object_name_bytes_max = 255;

/// first_frame() of a message with a type.
SqlResult<std::optional<Message>> first_message(BytesView bytes, size_t body_bytes_max);

/// The settings in the start-up parameter `options`: "-c name=value --name=value".
SqlResult<std::vector<std::pair<std::string, std::string>>> decode_options(std::string_view options);

/// The body of Query and CopyFail.
SqlResult<std::string_view> decode_text(BytesView body);

template <class Request>
SqlResult<Request> decode_request(BytesView body) {
  Result<Request> request = Request::decode(body, object_name_bytes_max);
  if (!request) return sql_error(sqlstate::protocol_violation, "{}", request.error().message);
  return std::move(*request);
}

SqlResult<bool> is_binary_format(uint16_t format);
/// Whether each of `count` columns is binary. A Bind has no format (all text), one for all, or one for each.
SqlResult<std::vector<bool>> formats_for(const BindRequest& bind, size_t count);

enum class Severity : uint8_t { notice, warning, error, fatal };
/// An ErrorResponse or a NoticeResponse.
void append_report(Bytes& out, Severity severity, const SqlError& error);

/// `is_binary` has an entry for each column, or none if all are text.
void append_row_description(Bytes& out, const Columns& columns, const std::vector<bool>& is_binary);
void append_data_row(Bytes& out, const Columns& columns, const std::vector<bool>& is_binary, const Row& row,
                     const Zone* zone = nullptr);
void append_parameter_description(Bytes& out, std::span<const uint32_t> oids);
/// `type`: backend::copy_in or backend::copy_out.
void append_copy_response(Bytes& out, char type, bool is_binary, size_t columns);

}  // namespace asterism::streams::postgres
