#include "services/swarms/wire/encryption.h"

#include <openssl/bn.h>

#include <memory>
#include <numeric>

#include "engine/base/assert.h"

namespace asterism::swarms {

constexpr std::string_view key_exchange_prime =
    "ffffffffffffffffc90fdaa22168c234c4c6628b80dc1cd129024e088a67cc74020bbea63b139b22514a08798e3404dd"
    "ef9519b3cd3a431b302b0a6df25f14374fe1356d6d51c245e485b576625e7ec6f44c42e9a63a36210000000000090563";

Bytes raise_key(BytesView base, BytesView secret) {
  const auto number = [](BytesView bytes) {
    return std::unique_ptr<BIGNUM, decltype(&BN_free)>(
        BN_bin2bn(reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size()), nullptr),
        BN_free);
  };
  Bytes prime, out(public_key_bytes, '\0');
  from_hex(key_exchange_prime, prime);
  const std::unique_ptr<BN_CTX, decltype(&BN_CTX_free)> context(BN_CTX_new(), BN_CTX_free);
  const auto power = number("");
  const int done =
      BN_mod_exp(power.get(), number(base).get(), number(secret).get(), number(prime).get(), context.get());
  ASSERT(done == 1);
  BN_bn2binpad(power.get(), reinterpret_cast<unsigned char*>(out.data()), public_key_bytes);
  return out;
}

Rc4::Rc4(BytesView key) {
  std::iota(state_.begin(), state_.end(), 0);
  uint8_t j = 0;
  for (size_t i = 0; i < state_.size(); ++i) {
    j += state_[i] + static_cast<uint8_t>(key[i % key.size()]);
    std::swap(state_[i], state_[j]);
  }
  applied(Bytes(1024, '\0'));
}

void Rc4::apply(std::span<char> bytes) {
  uint8_t i = i_, j = j_;
  uint8_t* const state = state_.data();
  for (char& byte : bytes) {
    const uint8_t a = state[++i], b = state[j += a];
    state[i] = b;
    state[j] = a;
    byte = static_cast<char>(byte ^ state[static_cast<uint8_t>(a + b)]);
  }
  i_ = i;
  j_ = j;
}

}  // namespace asterism::swarms
