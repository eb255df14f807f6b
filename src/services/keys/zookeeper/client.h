// A client of ZooKeeper's protocol for the simulator and for imports: one session, and one request at a time.
#pragma once

#include "front/clients/client_input.h"
#include "services/keys/zookeeper/wire.h"

namespace asterism::keys::zookeeper {

class SessionClient {
 public:
  struct Reply {
    Code code = Code::ok;
    Bytes body{};
  };

  /// The network must outlive it.
  SessionClient(Network& network, Duration timeout) : network_(network), timeout_(timeout) {}

  /// Opens a session, or moves it to this node and sets its watch again. Errors: not_found (the session has expired;
  /// the next call opens another); any other: try again.
  Task<Status> connect(Address node);
  bool is_connected() const { return stream_ != nullptr; }
  /// It must be connected. After an error it is not, and the request may or may not take effect.
  Task<Result<Reply>> call(const Request& request);
  /// Leaves the session to expire.
  void abandon();

  int64_t session() const { return session_; }
  /// The highest that a reply has carried.
  int64_t seen_zxid() const { return seen_zxid_; }
  /// Whether the latest getData that set a watch has had no event yet.
  bool is_watching() const { return !watched_.empty(); }

 private:
  Task<Status> shake_hands(Address node);
  Task<Result<Reply>> exchange(Request request);
  Task<Result<BytesView>> next_frame();
  void disconnect();

  Network& network_;
  const Duration timeout_;
  std::unique_ptr<Stream> stream_;
  std::optional<ClientInput> input_;
  int64_t session_ = 0, seen_zxid_ = 0;
  Bytes password_;
  int32_t xid_ = 0;
  Bytes watched_;
};

}  // namespace asterism::keys::zookeeper
