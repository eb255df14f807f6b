// Names and addresses of machines, and this process's rights on its own.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace asterism {

/// Empty if the machine has none.
std::string host_name();
/// The IPv4 addresses of the interfaces that are up, without loopback.
std::vector<std::string> interface_addresses();
/// The IP address of a host name, IPv4 if it has one; an IP address is returned as it is. Blocks. Errors: not_found.
Result<std::string> address_of_host(const std::string& host);
bool runs_as_root();

}  // namespace asterism
