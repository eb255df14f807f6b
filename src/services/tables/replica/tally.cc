#include "services/tables/replica/tally.h"

namespace asterism::tables {

void Tally::count_error(NodeId node, const Error& error) {
  wrong_epoch |= error.code == ErrorCode::wrong_epoch;
  overloaded |= error.code == ErrorCode::overloaded;
  gone |= error.code == ErrorCode::not_found;
  if (error.code == ErrorCode::no_space) full.push_back(node);
  // A connection that broke says as little as silence.
  const bool unknown = error.code == ErrorCode::timeout || error.code == ErrorCode::closed ||
                       error.code == ErrorCode::unavailable || error.code == ErrorCode::wrong_epoch;
  if (unknown)
    ++timeouts;
  else
    failed.push_back(node);
}

RequestFailure Tally::describe(Consistency consistency, const ClusterState& cluster) const {
  RequestFailure out;
  const uint32_t received = missed().received, required = missed().required;
  const auto failures = static_cast<uint32_t>(failed.size());
  out.kind = gone                                              ? RequestFailure::Kind::invalid
             : overloaded && received == 0                     ? RequestFailure::Kind::overloaded
             : failures > 0 && failures + received >= required ? RequestFailure::Kind::failure
                                                               : RequestFailure::Kind::timeout;
  out.consistency = consistency;
  out.required = required;
  out.received = received;
  for (NodeId node : failed) {
    const NodeInfo* known = cluster.node(node);
    out.failed.push_back(known != nullptr ? known->host : "");
  }
  out.message = gone ? "the table was dropped" : "too few replicas answered";
  if (!gone && !full.empty()) out.message = "too few replicas took the write: " + full_disks(full, cluster);
  return out;
}

RequestFailure failure(RequestFailure::Kind kind, std::string message) {
  RequestFailure out;
  out.kind = kind;
  out.message = std::move(message);
  return out;
}

RequestFailure failure_of(const Error& error) {
  switch (error.code) {
    case ErrorCode::overloaded:
      return failure(RequestFailure::Kind::overloaded, error.message);
    case ErrorCode::timeout:
      return failure(RequestFailure::Kind::timeout, error.message);
    case ErrorCode::invalid_argument:
    case ErrorCode::not_found:
    case ErrorCode::too_large:
    case ErrorCode::unsupported:
      return failure(RequestFailure::Kind::invalid, error.message);
    default:
      // What went wrong inside may name files of this node: that is for its log.
      return failure(RequestFailure::Kind::failure, to_string(error.code));
  }
}

RequestFailure too_large(size_t mutation_bytes, size_t limit) {
  return failure(RequestFailure::Kind::invalid,
                 fmt::format("Mutation of {} bytes is too large for the maximum size of {}", mutation_bytes, limit));
}

RequestFailure too_many_requests() {
  return failure(RequestFailure::Kind::overloaded, "too many requests are under way");
}

std::string full_disks(std::vector<NodeId> nodes, const ClusterState& cluster) {
  std::ranges::sort(nodes);
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (NodeId node : nodes) names.push_back(cluster.name_of(node));
  return fmt::format("on {} {}", fmt::join(names, ", "), disk_is_full);
}

void something_done(RequestFailure& failed) {
  if (failed.kind == RequestFailure::Kind::unavailable) failed.kind = RequestFailure::Kind::timeout;
  if (failed.kind == RequestFailure::Kind::overloaded) failed.kind = RequestFailure::Kind::failure;
}

std::optional<RequestFailure> too_few_up(const Requirement& requirement, Consistency consistency,
                                         const Liveness& liveness) {
  for (const Quorum& quorum : requirement.quorums) {
    const uint32_t alive = count_up(quorum.nodes, liveness);
    if (alive >= quorum.required) continue;
    RequestFailure out = failure(RequestFailure::Kind::unavailable, "too few replicas are up");
    out.consistency = consistency;
    out.required = quorum.required;
    out.received = alive;
    return out;
  }
  return std::nullopt;
}

}  // namespace asterism::tables
