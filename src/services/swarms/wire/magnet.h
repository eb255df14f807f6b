// Magnet links (BEP 9): the name of a torrent, and where to look for it. Pure.
#pragma once

#include "engine/ports/network.h"

namespace asterism::swarms {

struct Magnet {
  /// Of a link; and of its trackers, web seeds and peers, each.
  static constexpr size_t bytes_max = 16 << 10, sources_max = 32;
  static constexpr size_t url_bytes_max = 400;

  Bytes hash_v1{}, hash_v2{};  // SHA-1 and SHA-256 of the info dictionary; one may be empty
  std::string name{};
  std::vector<std::string> trackers{}, web_seeds{};
  std::vector<Address> peers{};

  /// The 20 bytes that name the swarm: a hybrid torrent has two names, and v1's comes first.
  std::vector<Bytes> swarms() const;
  Bytes id() const { return swarms().front(); }
  std::string to_string() const;
};

/// Ignores unknown and malformed parameters, and sources beyond the limit. Errors: invalid_argument.
Result<Magnet> parse_magnet(std::string_view text);

}  // namespace asterism::swarms
