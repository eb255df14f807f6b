// The replies to clients' reads, with the watches that they set.
#pragma once

#include "engine/base/defects.h"
#include "services/keys/zookeeper/records.h"

namespace asterism::keys::zookeeper {

/// Serves one question. Its arguments must outlive it. Errors of all calls: corrupt, io.
class Reader {
 public:
  Reader(const OrderedMap& map, const proto::Head& head, const Defects& defects)
      : map_(map), head_(head), defects_(defects) {}

  /// The caller's session must exist.
  Result<proto::Reply> read(const proto::Caller& caller, const Request& request);
  /// For the console. Errors also: not_found, unauthorized.
  Status browse(const proto::Question::Browse& wanted, proto::Answer& answer);
  /// About the bytes that were read so far.
  size_t work() const { return work_; }

 private:
  Result<proto::Reply> reply_to(const proto::Caller& caller, const Request& request);
  Result<proto::Reply> read_znode(const proto::Caller& caller, const Request& request);
  Result<proto::Reply> list_children(const Request& request, const proto::Znode& znode);
  Result<proto::Reply> count_descendants(BytesView path, const proto::Znode& znode);
  Result<proto::Reply> read_parts(const proto::Caller& caller, const Request& request);
  Result<proto::Reply> watch_again(const KeptWatches& kept);

  const OrderedMap& map_;
  const proto::Head& head_;
  const Defects& defects_;
  size_t work_ = 0;
};

}  // namespace asterism::keys::zookeeper
