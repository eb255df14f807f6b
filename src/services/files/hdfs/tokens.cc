#include "services/files/hdfs/tokens.h"

#include <algorithm>

#include "engine/base/base64.h"

namespace asterism::hdfs {

namespace {

constexpr std::string_view kind = "HDFS_DELEGATION_TOKEN";
constexpr uint8_t identifier_version = 0;
constexpr size_t url_bytes_max = 4096;

// Java's WritableUtils: small numbers are one byte. Others have it in front, which says their sign and how many follow.
constexpr int one_byte_least = -112, negative_from = -120;

int64_t take_number(ByteReader& in) {
  const auto first = static_cast<int8_t>(in.u8());
  if (first >= one_byte_least) return first;
  const bool negative = first < negative_from;
  uint64_t value = 0;
  for (int left = (negative ? negative_from : one_byte_least) - first; left > 0; --left) value = value << 8 | in.u8();
  return static_cast<int64_t>(negative ? ~value : value);
}

BytesView take_text(ByteReader& in) {
  const int64_t size = take_number(in);
  return in.raw(size < 0 ? SIZE_MAX : static_cast<size_t>(size));
}

std::unexpected<Error> invalid_token(std::string_view why) {
  return fail(ErrorCode::unauthorized, "the delegation token {}", why);
}

Bytes describe(const proto::Block& block) {
  Bytes text;
  put_text(text, block.pool());
  ByteWriter(text).u64_be(block.id());
  ByteWriter(text).u64_be(block.generation());
  return text;
}

}  // namespace

void put_number(Bytes& out, int64_t value) {
  ByteWriter writer(out);
  if (value >= one_byte_least && value <= INT8_MAX) return writer.u8(static_cast<uint8_t>(value));
  const uint64_t bits = static_cast<uint64_t>(value < 0 ? ~value : value);
  int bytes = 1;
  while (bytes < 8 && bits >> (8 * bytes) != 0) ++bytes;
  writer.u8(static_cast<uint8_t>((value < 0 ? negative_from : one_byte_least) - bytes));
  while (bytes-- > 0) writer.u8(static_cast<uint8_t>(bits >> (8 * bytes)));
}

void put_text(Bytes& out, BytesView text) {
  put_number(out, static_cast<int64_t>(text.size()));
  out += text;
}

void put_token(Bytes& out, const proto::Token& token) {
  for (const std::string* part : {&token.identifier(), &token.password(), &token.kind(), &token.service()})
    put_text(out, *part);
}

// Base64 with '-' and '_', without padding.

std::string to_url(const proto::Token& token) {
  Bytes bytes;
  put_token(bytes, token);
  std::string text = to_base64(bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  text.erase(text.find_last_not_of('=') + 1);
  return text;
}

Result<Bytes> from_url(std::string_view text) {
  std::string padded(text);
  std::ranges::replace(padded, '-', '+');
  std::ranges::replace(padded, '_', '/');
  padded.append((4 - padded.size() % 4) % 4, '=');
  Bytes bytes;
  if (!from_base64(padded, bytes, url_bytes_max)) return invalid_token("is malformed");
  return bytes;
}

Result<Bytes> Tokens::derive(const std::string& role, BytesView purpose, BytesView content) const {
  const Role* known = access_.role(role);
  if (known == nullptr || !known->login || !known->password)
    return fail(ErrorCode::unauthorized, "{} cannot log in with a password, so it has no tokens", role);
  return hmac_sha256(hmac_sha256(known->password->stored_key, purpose), content);
}

Result<proto::Token> Tokens::issue(const std::string& role, const std::string& service) const {
  if (service.size() > service_bytes_max)
    return fail(ErrorCode::too_large, "a service's name has at most {} bytes", service_bytes_max);
  Bytes identifier;
  ByteWriter(identifier).u8(identifier_version);
  put_text(identifier, role);
  put_text(identifier, "");  // the renewer
  put_text(identifier, "");  // the real user behind a proxy
  put_number(identifier, now_ms());
  put_number(identifier, now_ms() + std::chrono::milliseconds(lifetime).count());
  put_number(identifier, 0);
  put_number(identifier, 0);
  proto::Token token;
  TRY(*token.mutable_password(), derive(role, kind, identifier));
  token.set_identifier(std::move(identifier));
  token.set_kind(std::string(kind));
  token.set_service(service);
  return token;
}

Result<Tokens::Holder> Tokens::holder_of(BytesView identifier) const {
  ByteReader in(identifier);
  const uint8_t version = in.u8();
  Holder holder{.role = std::string(take_text(in)), .password = {}};
  take_text(in);
  take_text(in);
  take_number(in);
  const int64_t ends = take_number(in);
  if (in.failed() || version != identifier_version) return invalid_token("is not valid in this cluster");
  TRY(holder.password, derive(holder.role, kind, identifier));
  if (ends < now_ms()) return invalid_token("is too old");
  return holder;
}

Result<std::string> Tokens::role_of(std::string_view url_text) const {
  TRY(const Bytes bytes, from_url(url_text));
  ByteReader in(bytes);
  const BytesView identifier = take_text(in), password = take_text(in);
  if (in.failed()) return invalid_token("is malformed");
  TRY(Holder holder, holder_of(identifier));
  if (!equal_in_constant_time(holder.password, password)) return invalid_token("is not valid in this cluster");
  return std::move(holder.role);
}

void Tokens::sign(const std::string& role, proto::LocatedBlock& located) const {
  Bytes identifier;
  put_text(identifier, role);
  put_number(identifier, now_ms() + std::chrono::milliseconds(block_lifetime).count());
  auto password = derive(role, "block", identifier + describe(located.block()));
  if (!password) return;
  located.mutable_token()->set_identifier(std::move(identifier));
  located.mutable_token()->set_password(std::move(*password));
}

bool Tokens::allow(const proto::Token& token, const proto::Block& block) const {
  ByteReader in(token.identifier());
  const std::string role(take_text(in));
  const int64_t ends = take_number(in);
  if (in.failed() || ends < now_ms()) return false;
  const auto password = derive(role, "block", token.identifier() + describe(block));
  return password && equal_in_constant_time(*password, token.password());
}

}  // namespace asterism::hdfs
