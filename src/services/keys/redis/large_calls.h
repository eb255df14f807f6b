// Calls whose requests or replies exceed an entry of the log (docs/internals/keys.md#large-values).
#pragma once

#include "services/keys/redis/groups.h"

namespace asterism::keys {

/// Errors of its tasks: those of KeyGroups. Used by one core.
class LargeCalls {
 public:
  /// Both must outlive it.
  LargeCalls(const ServiceContext& context, KeyGroups& groups) : context_(context), groups_(groups) {}

  static bool have_large_requests(const Calls& calls) {
    size_t bytes = 0;
    for (const BytesView request : calls.requests) bytes += request.size() + sizeof(uint64_t);
    for (const proto::Watched& key : calls.watched) bytes += key.name().size() + watched_overhead_bytes;
    return bytes > request_bytes_max;
  }

  /// As KeyGroups::write(), for large requests. Errors also: invalid_argument, with the text of an error reply.
  Task<Result<OutcomePtr>> write(KeyGroups::Target target, const Calls& calls);
  /// As KeyGroups::propose(), for an entry with a Follow of any size.
  Task<Result<Bytes>> follow(uint32_t group, const proto::Entry& entry);
  /// For an outcome of these calls that lacks_replies(): the whole one.
  Task<Result<OutcomePtr>> complete(uint32_t group, const Calls& calls, OutcomePtr outcome);

 private:
  /// Returns the id of the pieces, and their number as the index.
  Task<Result<proto::Piece>> upload(uint32_t group, std::span<const BytesView> parts);
  Task<Status> send_pieces(uint32_t group, std::span<const BytesView> parts, proto::Piece& next);
  Task<Status> send_piece(uint32_t group, proto::Piece& piece);
  Task<OutcomePtr> read_here(uint32_t group, const Calls& calls, uint64_t version);
  Task<Result<Bytes>> download(uint32_t group, uint64_t id, uint64_t count);
  void drop(uint32_t group, uint64_t id, uint64_t count);

  const ServiceContext& context_;
  KeyGroups& groups_;
};

}  // namespace asterism::keys
