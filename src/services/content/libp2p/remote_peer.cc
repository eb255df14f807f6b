#include "services/content/libp2p/remote_peer.h"

#include "engine/base/contains.h"
#include "engine/runtime/timeout.h"

namespace asterism::content {

constexpr size_t lan_addresses_max = 4;
constexpr Duration proposal_limit = 10s;

std::vector<Multiaddr> lan_addresses(const std::vector<Multiaddr>& told, const Multiaddr& teller) {
  std::vector<Multiaddr> kept;
  for (Multiaddr address : told) {
    address.peer.reset();
    const bool is_near = address.is_private() || (address.is_loopback() && teller.is_loopback());
    if (is_near && address.port != 0 && !contains(kept, address)) kept.push_back(std::move(address));
  }
  // Machines also announce the addresses of their containers' bridges, which lead nowhere from here.
  const auto same_host = std::ranges::find(kept, teller.host, &Multiaddr::host);
  if (same_host != kept.end()) std::rotate(kept.begin(), same_host, same_host + 1);
  if (kept.size() > lan_addresses_max) kept.resize(lan_addresses_max);
  return kept;
}

bool RemotePeer::is_connected() const { return !std::ranges::all_of(connections, &Muxer::is_closed); }

Instant RemotePeer::used_at() const {
  Instant latest;
  for (const auto& connection : connections) latest = std::max(latest, connection->used_at());
  return latest;
}

Task<Result<std::unique_ptr<MuxStream>>> RemotePeer::open(std::vector<std::string> protocols) {
  const auto is_open = [](const auto& connection) { return !connection->is_closed(); };
  const auto newest = std::find_if(connections.rbegin(), connections.rend(), is_open);
  if (newest == connections.rend()) co_return fail(ErrorCode::closed, "the peer is not connected");
  std::unique_ptr<MuxStream> stream = (*newest)->open();
  CO_TRY_STATUS(co_await with_timeout(proposal_limit, propose_protocols(*stream, std::move(protocols))));
  co_return stream;
}

void RemotePeer::check_alive() {
  for (const auto& connection : connections) connection->check_alive();
}

void RemotePeer::close(const Error& reason) {
  for (const auto& connection : connections) connection->close(reason);
}

DialTarget RemotePeer::follow(const PeerAddress& told) const {
  DialTarget target{.id = told.id,
                    .addresses = lan_addresses(told.addresses, remote),
                    .standing = std::min(standing, Standing::introduced)};
  if (standing == Standing::stranger) {
    std::erase_if(target.addresses,
                  [&](const Multiaddr& address) { return address.host != remote.host && !address.is_loopback(); });
  }
  return target;
}

DialTarget RemotePeer::redial_target() const {
  if (dialled_at) return {.id = id, .addresses = {*dialled_at}, .standing = standing};
  DialTarget target = follow({.id = id, .addresses = identify.listens_at});
  target.standing = standing;
  return target;
}

}  // namespace asterism::content
