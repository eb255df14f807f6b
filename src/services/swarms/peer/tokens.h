// Tokens that prove that a sender of datagrams receives at the address that it claims. Pure.
#pragma once

#include "engine/base/time.h"
#include "services/swarms/wire/digest.h"

namespace asterism::swarms {

/// A token is valid for one to two periods.
class AddressTokens {
 public:
  AddressTokens(Bytes secret, Duration period) : secret_(std::move(secret)), period_(period) {}
  uint64_t issue(std::string_view host, Instant now) const {
    Bytes input = secret_;
    ByteWriter(input).u64_be(now.ns / period_.count());
    return load_big_endian<uint64_t>(sha1(input.append(host)).data());
  }
  bool is_valid(uint64_t token, std::string_view host, Instant now) const {
    return token == issue(host, now) || token == issue(host, now - period_);
  }

 private:
  Bytes secret_;
  Duration period_;
};

}  // namespace asterism::swarms
