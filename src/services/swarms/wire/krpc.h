// The messages of the Mainline DHT (BEP 5, 32, 43). Pure.
#pragma once

#include <vector>

#include "engine/base/result.h"
#include "engine/overlay/contact.h"

namespace asterism::swarms {

struct Krpc {
  static constexpr size_t bytes_max = 2048, token_bytes_max = 64;
  enum class Kind : uint8_t { query, response, error };
  static constexpr uint16_t server_error = 202, protocol_error = 203, unknown_method = 204;

  Kind kind = Kind::query;
  Bytes transaction{};
  std::string method{};  // of a query; the message of an error
  uint16_t error = 0;
  Bytes sender{}, target{};  // 20 bytes; the target is the info hash too, and may be empty
  Bytes token{};
  uint16_t port = 0;
  bool implied_port = false, read_only = false;
  std::vector<overlay::Contact> nodes{};  // whose locators are compact addresses
  std::vector<Bytes> values{};
  Bytes seen_at{};  // in a response: the compact address of the asker

  /// `v6`: the family of the socket, which decides between `nodes` and `nodes6`.
  Bytes encode(bool v6) const;
  /// Errors: corrupt, too_large.
  static Result<Krpc> decode(BytesView datagram, bool v6);
};

}  // namespace asterism::swarms
