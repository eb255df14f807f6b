// For doubles, glibc chooses code by the processor's features, and the last bit of a result can differ. Its functions
// of quadruple precision are the same software on every processor, so replicas agree on them.
#pragma once

namespace asterism::keys::script {

#ifdef __x86_64__
using Quadruple = __float128;
#else
using Quadruple = long double;
#endif

// The labels name glibc's functions, which <cmath> declares for some compilers only.
extern "C" Quadruple quadruple_asin(Quadruple) asm("asinf128");
extern "C" Quadruple quadruple_cos(Quadruple) asm("cosf128");
extern "C" Quadruple quadruple_sin(Quadruple) asm("sinf128");

}  // namespace asterism::keys::script
