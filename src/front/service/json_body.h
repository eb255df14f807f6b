// The JSON of a request that may have megabytes.
#pragma once

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/value.hpp>

#include "engine/base/bytes.h"
#include "engine/runtime/task.h"

namespace asterism {

using JsonArena = boost::json::monotonic_resource;

/// As boost::json::parse(), and a long text in slices. Its values then lie in the arena, and their destructors visit no
/// items. The arena must outlive them and all their copies, which lie there too.
Task<boost::json::value> parse_json_body(BytesView text, JsonArena& arena, boost::json::error_code& error);

}  // namespace asterism
