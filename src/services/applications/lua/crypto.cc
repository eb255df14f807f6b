#include "services/applications/lua/crypto.h"

#include <openssl/crypto.h>

#include "engine/base/base64.h"
#include "front/access/scram.h"

namespace asterism::applications::lua {

namespace {

Result<Sandbox::Reply> bytes_reply(Bytes bytes) { return Sandbox::Reply{.values = {Term::binary(std::move(bytes))}}; }

Result<Sandbox::Reply> decode_base64(const Term& arguments) {
  const BytesView text = arguments[0].text();
  Bytes bytes;
  // The decoder passes over blanks and misplaced padding, which the comparison finds.
  if (text.empty() || (from_base64(text, bytes, string_bytes_max) && to_base64(bytes) == text))
    return bytes_reply(std::move(bytes));
  return fail(ErrorCode::invalid_argument, "the text is not base64 with padding");
}

Result<Sandbox::Reply> decode_hex(const Term& arguments) {
  Bytes bytes;
  if (from_hex(arguments[0].text(), bytes)) return bytes_reply(std::move(bytes));
  return fail(ErrorCode::invalid_argument, "the text is not pairs of hexadecimal digits");
}

Result<Sandbox::Reply> compare_secrets(const Term& arguments) {
  const BytesView a = arguments[0].text(), b = arguments[1].text();
  const bool equal = a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
  return Sandbox::Reply{.values = {Term::boolean(equal)}};
}

Result<Sandbox::Reply> sign(const Term& arguments) {
  // OpenSSL takes a null key for a missing one.
  const Bytes key(arguments[0].text());
  return bytes_reply(hmac_sha256(key, arguments[1].text()));
}

}  // namespace

std::vector<Sandbox::Function> crypto_functions() {
  return {{"sha256", [](const Term& given) { return bytes_reply(digest(ScramHash::sha256, given[0].text())); }},
          {"hmac_sha256", sign},
          {"equal", compare_secrets},
          {"to_hex", [](const Term& given) { return bytes_reply(to_hex(given[0].text())); }},
          {"from_hex", decode_hex},
          {"to_base64", [](const Term& given) { return bytes_reply(to_base64(given[0].text())); }},
          {"from_base64", decode_base64}};
}

}  // namespace asterism::applications::lua
