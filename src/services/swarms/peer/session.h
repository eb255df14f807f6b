// A BitTorrent peer: its ports and its torrents. A node has one, and so has a command that serves local files.
#pragma once

#include "front/clients/connections.h"
#include "services/swarms/peer/dht.h"
#include "services/swarms/peer/torrent.h"
#include "services/swarms/peer/utp_socket.h"

namespace asterism::swarms {

/// Used by one core.
class Session {
 public:
  static constexpr size_t handshakes_max = 128;

  explicit Session(const PeerPorts& ports);

  /// On TCP and, for uTP, on UDP; the port is not 0. For `is_forwarded` see PeerContext. Errors: those of
  /// Network::listen and Datagrams::bind.
  Status listen(const Address& address, bool is_forwarded = false);
  /// Before the first torrent. Errors: those of Datagrams::bind.
  Status join_dht(const Address& address, Dht::Options options);

  /// Replaces a torrent with the same id.
  Torrent& add(TorrentOptions options);
  /// Tells its trackers in the background.
  void remove(const Bytes& id);
  /// Removes all torrents, and waits a moment for their trackers.
  Task<void> leave();
  Torrent* find(const Bytes& id) const;
  const PeerContext& context() const { return context_; }

 private:
  Task<void> greet(std::unique_ptr<Stream> stream, bool utp);
  Task<void> say_farewell(std::string url, Announce announce);

  PeerContext context_;
  std::unique_ptr<Dht> dht_;
  std::unique_ptr<UtpSocket> utp_;
  std::map<Bytes, std::unique_ptr<Torrent>> torrents_;
  Connections accepted_;
  TaskGroup utp_greetings_, farewells_;
};

}  // namespace asterism::swarms
