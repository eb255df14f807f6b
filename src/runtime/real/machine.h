// How other machines can name this one.
#pragma once

#include <string>
#include <vector>

namespace asterism {

/// Empty if the machine has none.
std::string host_name();
/// The IPv4 addresses of the interfaces that are up, without loopback.
std::vector<std::string> interface_addresses();

}  // namespace asterism
