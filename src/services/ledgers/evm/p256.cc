#include "services/ledgers/evm/p256.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/obj_mac.h>

#include <memory>

namespace asterism::ledgers {
namespace {

constexpr size_t input_bytes = 160;

template <auto function>
struct Free {
  template <class T>
  void operator()(T* object) const {
    function(object);
  }
};
using BigNumber = std::unique_ptr<BIGNUM, Free<BN_free>>;
using Context = std::unique_ptr<BN_CTX, Free<BN_CTX_free>>;
using Group = std::unique_ptr<EC_GROUP, Free<EC_GROUP_free>>;
using Point = std::unique_ptr<EC_POINT, Free<EC_POINT_free>>;

BigNumber number(BytesView word) {
  return BigNumber(
      BN_bin2bn(reinterpret_cast<const unsigned char*>(word.data()), static_cast<int>(word.size()), nullptr));
}

/// SEC 1, 4.1.4: R = (e / s) G + (r / s) Q must have x = r modulo the order.
bool is_valid(BytesView digest, BytesView r_word, BytesView s_word, BytesView x_word, BytesView y_word) {
  const Context context(BN_CTX_new());
  const Group group(EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1));
  const BIGNUM* order = EC_GROUP_get0_order(group.get());
  const BigNumber r = number(r_word), s = number(s_word), x = number(x_word), y = number(y_word), e = number(digest);
  const auto in_range = [&](const BigNumber& value) {
    return !BN_is_zero(value.get()) && BN_cmp(value.get(), order) < 0;
  };
  if (!in_range(r) || !in_range(s)) return false;
  const BigNumber field(BN_new());
  if (EC_GROUP_get_curve(group.get(), field.get(), nullptr, nullptr, context.get()) != 1) return false;
  if (BN_cmp(x.get(), field.get()) >= 0 || BN_cmp(y.get(), field.get()) >= 0) return false;
  const Point key(EC_POINT_new(group.get())), sum(EC_POINT_new(group.get()));
  if (EC_POINT_set_affine_coordinates(group.get(), key.get(), x.get(), y.get(), context.get()) != 1) return false;
  const BigNumber inverse(BN_mod_inverse(nullptr, s.get(), order, context.get()));
  const BigNumber u1(BN_new()), u2(BN_new()), found(BN_new());
  return inverse && BN_mod_mul(u1.get(), e.get(), inverse.get(), order, context.get()) == 1 &&
         BN_mod_mul(u2.get(), r.get(), inverse.get(), order, context.get()) == 1 &&
         EC_POINT_mul(group.get(), sum.get(), u1.get(), key.get(), u2.get(), context.get()) == 1 &&
         EC_POINT_get_affine_coordinates(group.get(), sum.get(), found.get(), nullptr, context.get()) == 1 &&
         BN_nnmod(found.get(), found.get(), order, context.get()) == 1 && BN_cmp(found.get(), r.get()) == 0;
}

}  // namespace

bool p256_verify(BytesView input, Revision, Bytes& output) {
  if (input.size() != input_bytes) return true;
  const auto word = [&](size_t i) { return input.substr(32 * i, 32); };
  ERR_set_mark();  // keeps errors about bad keys from other users of the library
  if (is_valid(word(0), word(1), word(2), word(3), word(4))) output.append(31, 0).push_back(1);
  ERR_pop_to_mark();
  return true;
}

}  // namespace asterism::ledgers
