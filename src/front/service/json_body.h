// The JSON of a request that may have megabytes.
#pragma once

#include <boost/json/value.hpp>

#include "engine/base/bytes.h"
#include "engine/runtime/task.h"

namespace asterism {

/// As boost::json::parse(), and a long text in slices. Its values then lie in one arena, which is freed with
/// the last of them and of their copies: keep none beyond the request.
Task<boost::json::value> parse_json_body(BytesView text, boost::json::error_code& error);

}  // namespace asterism
