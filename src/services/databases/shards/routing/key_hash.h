// The shard of a key, as PostgreSQL's hash partitions choose it. Pure.
#pragma once

#include <optional>

#include "engine/base/bytes.h"

namespace asterism::databases::shards {

enum class KeyKind : uint8_t { integer, text, uuid };

/// The hash of NULL is 0.
using KeyHash = uint64_t;

// Both functions return none if the bytes are not a value of that kind, or have an unusual spelling.
std::optional<KeyHash> hash_of_text(KeyKind kind, std::string_view text);
std::optional<KeyHash> hash_of_binary(KeyKind kind, BytesView value);
/// Formats a binary value for display. hash_of_binary() must accept the value.
std::string text_of_binary(KeyKind kind, BytesView value);

/// Whether values of the type with this OID or name compare as keys of that kind do.
bool is_of_kind(KeyKind kind, uint32_t type);
bool is_of_kind(KeyKind kind, std::string_view type);

}  // namespace asterism::databases::shards
