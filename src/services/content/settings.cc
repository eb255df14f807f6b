#include "services/content/settings.h"

#include "engine/base/ascii.h"

namespace asterism::content {

std::vector<std::string> items_of(std::string_view list) {
  const auto items = list_items(list, ",", " ");
  return {items.begin(), items.end()};
}

Result<std::vector<Multiaddr>> parse_peers(std::string_view list) {
  std::vector<Multiaddr> peers;
  for (const std::string& item : items_of(list)) {
    const Result<Multiaddr> peer = Multiaddr::parse(item);
    if (!peer) return fail(ErrorCode::invalid_argument, "{}", peer.error().message);
    peers.push_back(*peer);
  }
  return peers;
}

Result<std::map<std::string, std::string>> parse_dnslinks(std::string_view list) {
  std::map<std::string, std::string> links;
  for (const std::string& item : items_of(list)) {
    const size_t colon = std::min(item.find(':'), item.size() - 1);
    const std::string path = item.substr(colon + 1);
    if (colon == 0 || !(path.starts_with("/ipfs/") || path.starts_with("/ipns/")))
      return fail(ErrorCode::invalid_argument, "{} is not NAME:/ipfs/CID or NAME:/ipns/NAME", item);
    links[folded(item.substr(0, colon))] = path;
  }
  return links;
}

}  // namespace asterism::content
