#include "services/swarms/wire/magnet.h"

#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/radix.h"
#include "engine/base/utf8.h"
#include "front/http/http_message.h"
#include "services/swarms/wire/digest.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

/// Takes the first valid hash of each version. A link may also name the content in other networks.
static void take_urn(std::string_view urn, Magnet& link) {
  constexpr std::string_view v1 = "urn:btih:", v2 = "urn:btmh:1220";
  Bytes hash;
  if (urn.starts_with(v2) && link.hash_v2.empty()) {
    if (from_hex(urn.substr(v2.size()), hash) && hash.size() == sha256_bytes) link.hash_v2 = std::move(hash);
  } else if (urn.starts_with(v1) && link.hash_v1.empty()) {
    urn.remove_prefix(v1.size());
    if (!from_hex(urn, hash) || hash.size() != sha1_bytes)
      hash = regroup_bits(read_digits(urn, base32_digits).value_or(""), 5, 8, false);
    if (hash.size() == sha1_bytes) link.hash_v1 = std::move(hash);
  }
}

template <class Source>
static void take_source(Source source, std::vector<Source>& sources) {
  if (sources.size() < Magnet::sources_max && std::ranges::count(sources, source) == 0)
    sources.push_back(std::move(source));
}

static void take_magnet_parameter(std::string_view name, std::string value, Magnet& link) {
  // Parameters that repeat may be numbered, as in xt.1 and tr.2.
  const std::string_view kind = name.substr(0, name.find('.'));
  if (kind == "xt") {
    take_urn(folded(value), link);
  } else if (kind == "dn") {
    link.name = to_utf8(value);
  } else if (kind == "tr") {
    take_source(std::move(value), link.trackers);
  } else if (kind == "ws") {
    take_source(std::move(value), link.web_seeds);
  } else if (name == "x.pe") {
    if (auto peer = parse_host_and_port(value)) take_source(std::move(*peer), link.peers);
  }
}

Result<Magnet> parse_magnet(std::string_view text) {
  const auto invalid = [](std::string_view why) {
    return fail(ErrorCode::invalid_argument, "the magnet link {}", why);
  };
  if (!text.starts_with("magnet:?")) return invalid("must begin with magnet:?");
  if (text.size() > Magnet::bytes_max) return invalid("has more than 16 KiB");
  Magnet link;
  for (const auto range : std::views::split(text.substr(8), '&')) {
    const std::string_view part(range.begin(), range.end());
    const std::string_view name = part.substr(0, part.find('='));
    const std::string_view value = part.substr(std::min(part.size(), name.size() + 1));
    if (value.empty()) continue;
    // A percent sign that was not encoded stands for itself.
    take_magnet_parameter(name, percent_decode(value, name == "dn").value_or(std::string(value)), link);
  }
  if (link.hash_v1.empty() && link.hash_v2.empty()) return invalid("has no xt=urn:btih: with a hash of 40 digits");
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

}  // namespace asterism::swarms
