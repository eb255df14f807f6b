// The audit trail over HTTP: the lines that routes write, and GET /audit, which gathers the lines of all nodes.
#pragma once

#include "front/service/node_environment.h"
#include "front/service/service.h"

namespace asterism {

class Node;

/// Writes a line for each request but those whose login fails. The guard must outlive the handler.
HttpHandler audited(HttpHandler handler, RouteAct act, Audit audit, HttpGuard& guard);

/// Takes the parameters `lines`, `since_us` and `text`, as in TrailQuery. Answers `lines`, oldest first, and `silent`:
/// the names of the nodes that have not answered.
Task<HttpResponse> audit_trail_page(Node& node, Executor& executor, HttpRequest request);
/// This node's part of that page. `environment` may be null.
Task<Result<Bytes>> serve_audit_trail(const NodeEnvironment* environment, Disk& disk, Bytes query);

}  // namespace asterism
