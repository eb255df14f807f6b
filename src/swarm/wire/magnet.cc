#include "swarm/wire/magnet.h"

#include <ranges>

#include "base/ascii.h"
#include "base/utf8.h"
#include "gateway/http_message.h"
#include "swarm/wire/digest.h"
#include "swarm/wire/endpoint.h"

namespace asterism::swarm {

static Bytes from_base32(std::string_view text) {
  Bytes out;
  uint32_t bits = 0, count = 0;
  for (const char letter : text) {
    const size_t value = std::string_view("abcdefghijklmnopqrstuvwxyz234567").find(letter);
    if (value == std::string_view::npos) return {};
    bits = bits << 5 | static_cast<uint32_t>(value);
    count += 5;
    if (count < 8) continue;
    count -= 8;
    out.push_back(static_cast<char>(bits >> count));
  }
  return out;
}

static bool take_urn(std::string_view urn, Magnet& link) {
  if (urn.starts_with("urn:btmh:1220")) return from_hex(urn.substr(13), link.hash_v2) && urn.size() == 13 + 64;
  if (!urn.starts_with("urn:btih:")) return false;
  urn.remove_prefix(9);
  if (urn.size() == 32)
    link.hash_v1 = from_base32(urn);
  else if (!from_hex(urn, link.hash_v1))
    return false;
  return link.hash_v1.size() == sha1_bytes;
}

static bool take_magnet_parameter(std::string_view name, std::string value, Magnet& link) {
  if (name == "xt") return take_urn(folded(value), link);
  if (name == "dn") {
    link.name = to_utf8(value);
  } else if (name == "tr" || name.starts_with("tr.")) {
    link.trackers.push_back(std::move(value));
  } else if (name == "ws") {
    link.web_seeds.push_back(std::move(value));
  } else if (name == "x.pe") {
    const auto peer = parse_host_and_port(value);
    if (!peer) return false;
    link.peers.push_back(*peer);
  } else {
    // The size, keywords and other places of the .torrent file change nothing in what is fetched.
    return name == "xl" || name == "kt" || name == "xs" || name == "as";
  }
  return true;
}

Result<Magnet> parse_magnet(std::string_view text) {
  const auto invalid = [](std::string_view why) {
    return fail(ErrorCode::invalid_argument, "the magnet link {}", why);
  };
  if (!text.starts_with("magnet:?")) return invalid("must begin with magnet:?");
  if (text.size() > Magnet::bytes_max) return invalid("has more than 16 KiB");
  Magnet link;
  for (const auto range : std::views::split(text.substr(8), '&')) {
    const std::string_view part(range.begin(), range.end()), name = part.substr(0, part.find('='));
    if (part.empty()) continue;
    auto value = percent_decode(part.substr(std::min(part.size(), name.size() + 1)), name == "dn");
    if (!value || !take_magnet_parameter(name, std::move(*value), link))
      return invalid(fmt::format("has a parameter that is malformed or not supported: {}", percent_encode(name)));
  }
  if (link.hash_v1.empty() && link.hash_v2.empty()) return invalid("has no xt=urn:btih:HASH");
  if (std::max({link.trackers.size(), link.web_seeds.size(), link.peers.size()}) > Magnet::sources_max)
    return invalid("has more than 32 trackers, web seeds or peers");
  return link;
}

std::vector<Bytes> Magnet::swarms() const {
  std::vector<Bytes> all;
  if (!hash_v1.empty()) all.push_back(hash_v1);
  if (!hash_v2.empty()) all.push_back(hash_v2.substr(0, sha1_bytes));
  return all;
}

std::string Magnet::to_string() const {
  std::string text = "magnet:?";
  if (!hash_v1.empty()) text += "xt=urn:btih:" + to_hex(hash_v1) + "&";
  if (!hash_v2.empty()) text += "xt=urn:btmh:1220" + to_hex(hash_v2) + "&";
  if (!name.empty()) text += "dn=" + percent_encode(name) + "&";
  for (const std::string& tracker : trackers) text += "tr=" + percent_encode(tracker) + "&";
  for (const std::string& seed : web_seeds) text += "ws=" + percent_encode(seed) + "&";
  for (const Address& peer : peers) text += "x.pe=" + percent_encode(peer.to_string(), ":") + "&";
  text.pop_back();
  return text;
}

}  // namespace asterism::swarm
