#include "services/databases/protocol/database_statement.h"

#include <utility>

#include "engine/base/utf8.h"
#include "front/sql/tokens.h"

namespace asterism::databases {

namespace {

constexpr size_t database_name_bytes_max = 63, statement_message_bytes_max = 8 << 10;

std::optional<wire::Message> first_request(BytesView requests) {
  // A wrong length is for the server to refuse.
  if (requests.size() <= wire::length_bytes) return std::nullopt;
  const size_t length = load_big_endian<uint32_t>(requests.data() + 1);
  if (length < wire::length_bytes || length >= requests.size()) return std::nullopt;
  return wire::first_frame(requests, 1, requests.size()).value_or(std::nullopt);
}

/// Of a Query or a Parse.
std::string_view text_of_request(const wire::Message& message) {
  ByteReader in(message.body);
  if (message.type == wire::frontend::parse) wire::read_text(in);  // the statement's name
  const std::string_view text = wire::read_text(in);
  return in.failed() ? "" : text;
}

bool has_statement_text(char type) { return type == wire::frontend::query || type == wire::frontend::parse; }

}  // namespace

std::optional<DatabaseStatement> DatabaseStatement::parse(std::string_view text) {
  postgres_sql::Tokens tokens(text);
  const std::string_view verb = tokens.next();
  const bool drops = postgres_sql::is_keyword(verb, "drop");
  if (!(drops || postgres_sql::is_keyword(verb, "create")) || !tokens.skip({"database"})) return std::nullopt;
  if (drops) tokens.skip({"if", "exists"});
  std::string name = postgres_sql::name_in_token(tokens.next()).value_or("");
  if (tokens.peek() == "&") return std::nullopt;  // U&"…"
  if (name.empty() || name.size() > database_name_bytes_max || !is_utf8(name)) return std::nullopt;
  return DatabaseStatement{.drops = drops, .database = std::move(name), .text = std::string(text)};
}

std::optional<DatabaseStatement> DatabaseStatement::find(BytesView requests) {
  if (requests.empty() || !has_statement_text(requests[0])) return std::nullopt;
  const std::optional<wire::Message> first = first_request(requests);
  if (!first || first->size > statement_message_bytes_max) return std::nullopt;
  std::optional<DatabaseStatement> statement = parse(text_of_request(*first));
  for (requests.remove_prefix(first->size); statement && !requests.empty();) {
    const std::optional<wire::Message> next = first_request(requests);
    if (!next || has_statement_text(next->type)) return std::nullopt;
    requests.remove_prefix(next->size);
  }
  return statement;
}

Bytes with_statement_text(BytesView requests, std::string_view text) {
  const wire::Message first = *first_request(requests);
  const std::string_view old = text_of_request(first);
  Bytes body(first.body);
  body.replace(static_cast<size_t>(old.data() - first.body.data()), old.size(), text);
  return encode_message(first.type, body).append(requests.substr(first.size));
}

bool RequestFrames::scan(BytesView requests) {
  constexpr size_t header_bytes = 1 + wire::length_bytes;
  const bool begins_message = header_.empty() && body_left_ == 0;
  while (requests.size() > body_left_) {
    requests.remove_prefix(std::exchange(body_left_, 0));
    const BytesView part = requests.substr(0, header_bytes - header_.size());
    header_ += part;
    requests.remove_prefix(part.size());
    if (header_.size() < header_bytes) break;
    body_left_ = std::max<size_t>(load_big_endian<uint32_t>(&header_[1]), wire::length_bytes) - wire::length_bytes;
    header_.clear();
  }
  body_left_ -= requests.size();
  return begins_message;
}

}  // namespace asterism::databases
