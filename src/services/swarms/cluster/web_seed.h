// The node as a web seed (BEP 19), for machines that have only an HTTP client: GET /seed/HASH/PATH.
#pragma once

#include "front/http/http_exchange.h"
#include "services/swarms/peer/session.h"

namespace asterism::swarms {

inline constexpr std::string_view web_seed_prefix = "/seed/";

/// Answers a GET or HEAD below web_seed_prefix with the bytes that peers get, of a public torrent that the session
/// seeds. The session must outlive the task. Errors: those of the exchange; unavailable if the body is cut off.
Task<Status> serve_web_seed(Session& session, HttpExchange& exchange);

}  // namespace asterism::swarms
