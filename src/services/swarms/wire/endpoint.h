// Compact addresses (BEP 23, BEP 7): 4 or 16 bytes of IP address, then the port. Pure.
#pragma once

#include <optional>

#include "engine/ports/network.h"

namespace asterism::swarms {

inline constexpr size_t endpoint_v4_bytes = 6, endpoint_v6_bytes = 18;

/// Empty if the host is no literal address.
Bytes compact(const Address& address);
/// Nothing for another size, port 0, and addresses that name no single host.
std::optional<Address> expand(BytesView endpoint);
/// Appends the addresses of endpoints of `size` bytes each.
void expand_all(BytesView endpoints, size_t size, std::vector<Address>& out);
/// "host:port" or "[host]:port". The host may be a name.
std::optional<Address> parse_host_and_port(std::string_view text);
/// Literal addresses with ports, separated by commas. Errors: invalid_argument.
Result<std::vector<Address>> parse_addresses(std::string_view text);

}  // namespace asterism::swarms
