// Reads the tree of a running ZooKeeper as a client, znode by znode.
#pragma once

#include "services/keys/cli/server_url.h"
#include "services/keys/zookeeper/client.h"
#include "services/keys/zookeeper/zookeeper.pb.h"

namespace asterism {

class ZnodeReader {
 public:
  struct Counts {
    uint64_t znodes = 0, ephemeral = 0;
    /// Of the znodes that cannot be used. Those below them are not counted.
    uint64_t left_out = 0;
  };
  /// Gets parents before their children. Its error ends the reading.
  using Take = std::function<Status(keys::zookeeper::proto::WholeZnode)>;
  /// Is told what cannot be used, and why.
  using Report = std::function<void(const std::string&)>;

  /// The network must outlive it.
  ZnodeReader(Network& network, ServerUrl url, Take take, Report report);

  /// Once. Errors: unavailable, unauthorized, corrupt.
  Task<Status> read_all();
  const Counts& counts() const { return counts_; }
  /// Whether the source has taken a write, or opened or closed a session, while it was read.
  bool has_changed() const { return has_changed_; }

 private:
  using Reply = keys::zookeeper::SessionClient::Reply;

  Task<Status> log_in();
  Task<Result<Reply>> ask(keys::zookeeper::Op op, BytesView path);
  Task<Status> read(Bytes path);
  Task<Status> check_quotas();
  Status take(const Bytes& path, BytesView data_reply, BytesView acl_reply, BytesView children_reply);
  Status leave_out(BytesView path, std::string_view reason);

  const ServerUrl url_;
  const Take take_;
  const Report report_;
  keys::zookeeper::SessionClient client_;
  std::vector<Bytes> unread_;  // paths
  Counts counts_;
  bool has_changed_ = false;
};

}  // namespace asterism
