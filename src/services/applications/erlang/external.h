// Erlang's external term format, without compression and atom caches. Pure.
#pragma once

#include "engine/base/result.h"
#include "services/applications/erlang/term.h"

namespace asterism::applications {

struct TermLimits {
  size_t depth = 0, weight = 0;
};
/// For terms from outside, and for terms that nodes make around those.
inline constexpr TermLimits message_limits{1000, 60 << 20}, envelope_limits{1100, 128 << 20};

/// Appends the version byte and the term.
void encode_term(const Term& term, Bytes& out);
Bytes encode_term(const Term& term);
/// Nothing as soon as the encoding exceeds `bytes_max`.
std::optional<Bytes> encode_term_within(const Term& term, size_t bytes_max);
/// Takes one term with its version byte. Errors: corrupt, too_large.
Result<Term> decode_term(ByteReader& in, TermLimits limits = envelope_limits);
/// As above, and nothing may follow the term.
Result<Term> decode_term(BytesView bytes, TermLimits limits = envelope_limits);

}  // namespace asterism::applications
