// Any bytes in JSON, as the routes of Redis's keys take and give them (routes.h).
#pragma once

#include <boost/json/value.hpp>
#include <optional>

#include "services/keys/resp/value.h"

namespace asterism::keys {

/// A string for plain text, else {"base64": …}.
boost::json::value to_json_word(BytesView bytes);
/// None if the value has neither form.
std::optional<Bytes> from_json_word(const boost::json::value& word);
/// Of a reply in RESP2.
boost::json::value to_json_reply(const resp::Value& reply);
/// No word of this size is longer when it is serialized, with a comma.
inline constexpr size_t json_word_bytes_max(size_t size) { return 2 * size + 16; }

}  // namespace asterism::keys
