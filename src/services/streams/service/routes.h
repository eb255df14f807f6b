// The JSON routes of streams, for `asterism sql` and the console.
//
// POST /streams/query {"sql", "rows", "seconds"} runs a text in a session of its own, keeps `rows` rows of each
// statement (1,000), and gives each so many seconds (20, and 60 at most). It answers
//   {"results": [{"columns": [{"name", "type"}], "rows": [[text or null]], "tag", "truncated"}], "notices": [REPORT],
//    "error": REPORT or null}, where a REPORT is {"state", "message", "hint", "position"}.
// The text is cancelled when the client closes its connection.
// POST /streams/progress {"digest"} answers {"done", "splits"} for the sender's text that runs on this node and has
// that XXH3 as a decimal number: the splits of its scans so far. Both are 0 if there is none. POST /streams/relations
// answers {"relations": [{"name", "kind", "columns", "reads": [name], "options", "definition"}]} with those that the
// sender may read. Tables and materialized views also have the columns of `asterism_views`.
#pragma once

#include "front/service/service.h"
#include "services/streams/session/context.h"

namespace asterism::streams {

/// The arguments must outlive the routes.
std::vector<ServiceRoute> stream_routes(HttpGuard& guard, session::Context& sessions);

}  // namespace asterism::streams
