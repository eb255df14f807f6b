// A connected peer, and which of the addresses that it tells are dialled.
#pragma once

#include "engine/runtime/task_group.h"
#include "services/content/libp2p/identify.h"
#include "services/content/libp2p/muxer.h"

namespace asterism::content {

/// How a peer came to be connected.
enum class Standing : uint8_t {
  stranger,    // it has connected to us, or a stranger has told of it
  introduced,  // a peer that is no stranger has told of it
  chosen,      // by the user
};

struct DialTarget {
  std::optional<PeerId> id{};
  std::vector<Multiaddr> addresses{};  // tried in turn
  Standing standing = Standing::stranger;
};

/// The addresses that may be dialled or passed on when a peer at `teller` tells them: private ones, and loopback if the
/// teller is there. Names are left out, and all beyond the first few.
std::vector<Multiaddr> lan_addresses(const std::vector<Multiaddr>& told, const Multiaddr& teller);

/// The PeerHost changes it. It may outlive its connections, and is not used for later ones.
struct RemotePeer {
  RemotePeer(Executor& executor, PeerId peer_id) : id(std::move(peer_id)), tasks(executor) {}

  bool is_connected() const;
  Instant used_at() const;
  /// Opens a stream on the newest connection. Errors: unsupported, timeout, closed, corrupt.
  Task<Result<std::unique_ptr<MuxStream>>> open(std::vector<std::string> protocols);
  /// See Muxer::check_alive().
  void check_alive();
  void close(const Error& reason);

  /// Where a peer may be dialled of which this one tells. A stranger leads to no other host than its own.
  DialTarget follow(const PeerAddress& told) const;
  /// Where this peer may be dialled again.
  DialTarget redial_target() const;

  const PeerId id;
  /// Of the newest connection.
  Multiaddr remote;
  bool is_inbound = false;
  std::optional<Multiaddr> dialled_at;
  Standing standing = Standing::stranger;
  bool is_dismissed = false;  // we have closed its connections and do not want it back
  Identify identify;
  /// `identified` is also set if identify has failed.
  Event identified, gone;
  BlockCounts sent, received;
  std::vector<std::shared_ptr<Muxer>> connections;  // the newest last
  /// Cancelled when the last connection has ended.
  TaskGroup tasks;
};

}  // namespace asterism::content
