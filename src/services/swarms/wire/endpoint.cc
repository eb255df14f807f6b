#include "services/swarms/wire/endpoint.h"

#include <boost/url/ipv4_address.hpp>
#include <boost/url/ipv6_address.hpp>
#include <ranges>

#include "engine/base/parse_as.h"
#include "services/swarms/wire/bencode.h"

namespace asterism::swarms {

Bytes compact(const Address& address) {
  Bytes out;
  if (const auto v4 = boost::urls::parse_ipv4_address(address.host)) {
    ByteWriter(out).u32_be(v4->to_uint());
  } else if (const auto v6 = boost::urls::parse_ipv6_address(address.host)) {
    const auto bytes = v6->to_bytes();
    out.assign(bytes.begin() + (v6->is_v4_mapped() ? 12 : 0), bytes.end());
  } else {
    return out;
  }
  ByteWriter(out).u16_be(address.port);
  return out;
}

std::optional<Address> expand(BytesView endpoint) {
  if (endpoint.size() != endpoint_v4_bytes && endpoint.size() != endpoint_v6_bytes) return std::nullopt;
  const auto port = load_big_endian<uint16_t>(endpoint.data() + endpoint.size() - 2);
  const auto first = static_cast<uint8_t>(endpoint[0]);
  if (port == 0) return std::nullopt;
  if (endpoint.size() == endpoint_v4_bytes) {
    if (first == 0 || first >= 224) return std::nullopt;
    return Address{boost::urls::ipv4_address(load_big_endian<uint32_t>(endpoint.data())).to_string(), port};
  }
  boost::urls::ipv6_address::bytes_type bytes;
  std::memcpy(bytes.data(), endpoint.data(), bytes.size());
  const boost::urls::ipv6_address v6(bytes);
  if (first == 0xff || v6.is_unspecified() || v6.is_v4_mapped()) return std::nullopt;
  return Address{v6.to_string(), port};
}

void expand_all(BytesView endpoints, size_t size, std::vector<Address>& out) {
  for (; endpoints.size() >= size; endpoints.remove_prefix(size))
    if (auto address = expand(endpoints.substr(0, size))) out.push_back(std::move(*address));
}

std::optional<Address> parse_host_and_port(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0) return std::nullopt;
  const auto port = parse_as<uint64_t>(text.substr(colon + 1));
  if (!port || *port > UINT16_MAX) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return Address{std::string(host), static_cast<uint16_t>(*port)};
}

Result<std::vector<Address>> parse_addresses(std::string_view text) {
  std::vector<Address> all;
  for (const auto part : std::views::split(text, ',')) {
    const auto address = parse_host_and_port(std::string_view(part.begin(), part.end()));
    if (!address || !expand(compact(*address)))
      return fail(ErrorCode::invalid_argument, "must be IP addresses with ports, as in 192.0.2.1:6881,192.0.2.2:6881");
    all.push_back(*address);
  }
  return all;
}

}  // namespace asterism::swarms
