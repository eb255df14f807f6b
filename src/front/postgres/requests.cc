#include "front/postgres/requests.h"

namespace asterism::postgres_wire {

namespace {

template <class Request>
Result<Request> if_whole(const ByteReader& in, Request request) {
  if (in.failed() || !in.at_end()) return fail(ErrorCode::invalid_argument, "invalid message format");
  return request;
}

std::string_view read_name(ByteReader& in, size_t bytes_max) {
  const std::string_view name = read_text(in);
  if (name.size() > bytes_max) in.fail();
  return name;
}

std::vector<uint32_t> read_types(ByteReader& in) {
  std::vector<uint32_t> types;
  for (size_t left = in.u16_be(); left > 0 && !in.failed(); --left) types.push_back(in.u32_be());
  return types;
}

}  // namespace

Result<ParseRequest> ParseRequest::decode(BytesView body, size_t name_bytes_max) {
  ByteReader in(body);
  ParseRequest request{.name = read_name(in, name_bytes_max), .text = read_text(in), .types = read_types(in)};
  return if_whole(in, std::move(request));
}

void ParseRequest::append_to(Bytes& out) const {
  MessageWriter message(out, frontend::parse);
  message.text(name);
  message.text(text);
  message.u16_be(static_cast<uint16_t>(types.size()));
  for (const uint32_t type : types) message.u32_be(type);
}

Result<BindRequest> BindRequest::decode(BytesView body, size_t name_bytes_max) {
  ByteReader in(body);
  BindRequest request{.portal = read_name(in, name_bytes_max), .statement = read_name(in, name_bytes_max)};
  std::vector<uint16_t> formats;
  for (size_t left = in.u16_be(); left > 0 && !in.failed(); --left) formats.push_back(in.u16_be());
  const size_t count = in.u16_be();
  if (formats.size() > 1 && formats.size() != count)
    return fail(ErrorCode::invalid_argument, "bind message has {} parameter formats but {} parameters", formats.size(),
                count);
  formats.resize(count, formats.empty() ? uint16_t{0} : formats[0]);
  for (size_t i = 0; i < count && !in.failed(); ++i)
    request.parameters.push_back({.value = read_value(in), .format = formats[i]});
  request.result_formats = in.rest();
  in.raw(size_t{2} * in.u16_be());
  return if_whole(in, std::move(request));
}

void BindRequest::append_to(Bytes& out) const {
  MessageWriter message(out, frontend::bind);
  message.text(portal);
  message.text(statement);
  message.u16_be(static_cast<uint16_t>(parameters.size()));
  for (const Parameter& parameter : parameters) message.u16_be(parameter.format);
  message.u16_be(static_cast<uint16_t>(parameters.size()));
  for (const Parameter& parameter : parameters) {
    message.u32_be(parameter.value ? static_cast<uint32_t>(parameter.value->size()) : null_length);
    message.raw(parameter.value.value_or(""));
  }
  message.raw(result_formats);
}

Result<Subject> Subject::decode(BytesView body, size_t name_bytes_max) {
  ByteReader in(body);
  const Subject subject{.kind = static_cast<char>(in.u8()), .name = read_name(in, name_bytes_max)};
  if (subject.kind != statement && subject.kind != portal)
    return fail(ErrorCode::invalid_argument, "invalid message subtype");
  return if_whole(in, subject);
}

void Subject::append_to(Bytes& out, char type) const {
  MessageWriter message(out, type);
  message.u8(kind);
  message.text(name);
}

Result<ExecuteRequest> ExecuteRequest::decode(BytesView body, size_t name_bytes_max) {
  ByteReader in(body);
  const ExecuteRequest request{.portal = read_name(in, name_bytes_max), .rows_max = in.u32_be()};
  return if_whole(in, request);
}

void ExecuteRequest::append_to(Bytes& out) const {
  MessageWriter message(out, frontend::execute);
  message.text(portal);
  message.u32_be(rows_max);
}

void append_query(Bytes& out, std::string_view text) { MessageWriter(out, frontend::query).text(text); }

std::vector<uint32_t> described_types(BytesView body) {
  ByteReader in(body);
  return read_types(in);
}

}  // namespace asterism::postgres_wire
