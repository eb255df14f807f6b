#include "front/access/scram_exchange.h"

#include "engine/base/base64.h"

namespace asterism {

namespace {

std::unexpected<Error> malformed() { return fail(ErrorCode::invalid_argument, "a malformed message of SCRAM"); }

/// The value of the attribute that `text` begins with, which is cut off.
std::optional<std::string_view> take(std::string_view& text, char name) {
  if (text.size() < 2 || text[0] != name || text[1] != '=') return std::nullopt;
  const std::string_view value = text.substr(2, text.find(',') - 2);
  text.remove_prefix(std::min(text.size(), value.size() + 3));
  return value;
}

/// Names have '=2C' for a comma and '=3D' for an equals sign.
std::optional<std::string> decode_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    const bool comma = text.starts_with("=2C");
    if (text[0] == '=' && !comma && !text.starts_with("=3D")) return std::nullopt;
    name += comma ? ',' : text[0];
    text.remove_prefix(text[0] == '=' ? 3 : 1);
  }
  return name;
}

}  // namespace

Result<ScramExchange> ScramExchange::begin(BytesView client_first) {
  // "n,," or "y,,": no channel binding, and no authorization identity.
  if (!client_first.starts_with("n,,") && !client_first.starts_with("y,,")) return malformed();
  ScramExchange exchange;
  exchange.header_ = client_first.substr(0, 3);
  exchange.client_first_ = client_first.substr(3);
  std::string_view rest = exchange.client_first_;
  const auto name = take(rest, 'n');
  const auto nonce = take(rest, 'r');
  if (!name || !nonce || nonce->empty()) return malformed();
  auto user = decode_name(*name);
  if (!user) return malformed();
  exchange.user_ = std::move(*user);
  exchange.nonce_ = *nonce;
  return exchange;
}

Bytes ScramExchange::challenge(PasswordVerifier verifier, std::string_view nonce) {
  verifier_ = std::move(verifier);
  nonce_ += nonce;
  server_first_ = fmt::format("r={},s={},i={}", nonce_, to_base64(verifier_.salt), verifier_.iterations);
  return server_first_;
}

Result<Bytes> ScramExchange::finish(BytesView client_final) const {
  std::string_view rest = client_final;
  Bytes binding, proof;
  const auto bound = take(rest, 'c');
  const auto nonce = take(rest, 'r');
  const size_t proof_at = client_final.rfind(",p=");
  if (!bound || !nonce || proof_at == BytesView::npos || !from_base64(*bound, binding) ||
      !from_base64(client_final.substr(proof_at + 3), proof))
    return malformed();
  const Bytes message = fmt::format("{},{},{}", client_first_, server_first_, client_final.substr(0, proof_at));
  // Librdkafka before 2.6.1 has its own part of the nonce there twice; Kafka's brokers take that, too.
  if (binding != header_ || !nonce->ends_with(nonce_) || proof.size() != digest_bytes(verifier_.hash))
    return fail(ErrorCode::unauthorized, "the login does not belong together");
  const auto proves = [&](BytesView stored_key) {
    Bytes key = hmac(verifier_.hash, stored_key, message);
    for (size_t i = 0; i < key.size(); ++i) key[i] = static_cast<char>(key[i] ^ proof[i]);
    return equal_in_constant_time(digest(verifier_.hash, key), stored_key);
  };
  const auto signed_with = [&](BytesView server_key) {
    return "v=" + to_base64(hmac(verifier_.hash, server_key, message));
  };
  if (proves(verifier_.stored_key)) return signed_with(verifier_.server_key);
  if (!verifier_.prepared_stored_key.empty() && proves(verifier_.prepared_stored_key))
    return signed_with(verifier_.prepared_server_key);
  return fail(ErrorCode::unauthorized, "Provided username {} and/or password are incorrect", user_);
}

}  // namespace asterism
