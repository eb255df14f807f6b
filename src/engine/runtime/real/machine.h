// Names and addresses of machines, and this process's rights and resources on its own.
#pragma once

#include <string>
#include <vector>

#include "engine/base/result.h"

namespace asterism {

/// Empty if the machine has none.
std::string host_name();
/// The IPv4 addresses of the interfaces that are up, without loopback.
std::vector<std::string> interface_addresses();
/// The IP address of a host name, IPv4 if it has one; an IP address is returned as it is. Blocks. Errors: not_found.
Result<std::string> address_of_host(const std::string& host);
bool runs_as_root();
/// How many cores this process may use, by its affinity and the quota of its container. At least 1.
uint32_t usable_cores();
/// The machine's physical memory, or the limit of this process's container if that is less.
uint64_t usable_memory_bytes();

}  // namespace asterism
