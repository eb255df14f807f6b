// Lua's mathematical functions (rename_lua.cmake), in quadruple precision.
#include <cmath>

#include "services/keys/script/quadruple.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

constexpr uint64_t math_instructions = 200;

}  // namespace

#define ASTERISM_UNARY_HOOK(name)                                     \
  extern "C" Quadruple quadruple_##name(Quadruple) asm(#name "f128"); \
  extern "C" double lua51_hook_##name(double x) {                     \
    charge(math_instructions);                                        \
    return static_cast<double>(quadruple_##name(x));                  \
  }
#define ASTERISM_BINARY_HOOK(name)                                               \
  extern "C" Quadruple quadruple_##name(Quadruple, Quadruple) asm(#name "f128"); \
  extern "C" double lua51_hook_##name(double x, double y) {                      \
    charge(math_instructions);                                                   \
    return static_cast<double>(quadruple_##name(x, y));                          \
  }

ASTERISM_UNARY_HOOK(acos)
ASTERISM_UNARY_HOOK(asin)
ASTERISM_UNARY_HOOK(atan)
ASTERISM_UNARY_HOOK(cos)
ASTERISM_UNARY_HOOK(cosh)
ASTERISM_UNARY_HOOK(exp)
ASTERISM_UNARY_HOOK(log)
ASTERISM_UNARY_HOOK(log10)
ASTERISM_UNARY_HOOK(sin)
ASTERISM_UNARY_HOOK(sinh)
ASTERISM_UNARY_HOOK(tan)
ASTERISM_UNARY_HOOK(tanh)
ASTERISM_BINARY_HOOK(atan2)
ASTERISM_BINARY_HOOK(pow)

#undef ASTERISM_UNARY_HOOK
#undef ASTERISM_BINARY_HOOK

/// The remainder is exact everywhere, but takes a step for each bit of the quotient.
extern "C" double lua51_hook_fmod(double x, double y) {
  const bool has_long_quotient = std::abs(x) > std::abs(y) * 0x1p64;
  charge(has_long_quotient ? 10 * math_instructions : math_instructions / 10);
  return std::fmod(x, y);
}

}  // namespace asterism::keys::script
