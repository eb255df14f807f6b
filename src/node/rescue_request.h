// POST /rescue, the request of `asterism rescue`.
#pragma once

#include "front/http/http.h"
#include "node/node.h"

namespace asterism {

/// With {} it only plans, and answers {"stay": names, "gone": names, "ended": bool, "services": [{"service",
/// "may_be_missing": texts}]}. With {"gone": names} it begins that rescue too, unless other machines are gone by now.
/// Answers 409 with a sentence where it is refused, and 503 where another attempt may succeed. The arguments must
/// outlive the handler.
HttpHandler rescue_handler(Node& node, Executor& executor);

}  // namespace asterism
