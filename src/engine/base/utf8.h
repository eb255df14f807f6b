// Text as the protocols mean it.
#pragma once

#include "engine/base/bytes.h"

namespace asterism {

/// Well-formed UTF-8 (RFC 3629): no overlong forms, no surrogates, nothing above U+10FFFF.
bool is_utf8(BytesView text);

/// The same text where it is UTF-8; else with U+FFFD in the place of each byte that belongs to no character.
Bytes to_utf8(BytesView text);

/// The most whole characters of `text`, which is UTF-8, that fit into `bytes`.
BytesView cut_utf8(BytesView text, size_t bytes);

}  // namespace asterism
