#include "engine/runtime/real/machine.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <limits.h>
#include <net/if.h>
#include <netdb.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "engine/runtime/real/files.h"

namespace asterism {

std::string host_name() {
  char name[HOST_NAME_MAX + 1] = {};
  return ::gethostname(name, HOST_NAME_MAX) == 0 ? name : "";
}

std::vector<std::string> interface_addresses() {
  std::vector<std::string> addresses;
  ifaddrs* interfaces = nullptr;
  if (::getifaddrs(&interfaces) != 0) return addresses;
  for (const ifaddrs* each = interfaces; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || each->ifa_addr->sa_family != AF_INET) continue;
    if ((each->ifa_flags & IFF_UP) == 0 || (each->ifa_flags & IFF_LOOPBACK) != 0) continue;
    char text[INET_ADDRSTRLEN];
    const in_addr& address = reinterpret_cast<const sockaddr_in*>(each->ifa_addr)->sin_addr;
    if (::inet_ntop(AF_INET, &address, text, sizeof text) != nullptr) addresses.emplace_back(text);
  }
  ::freeifaddrs(interfaces);
  return addresses;
}

Result<std::string> address_of_host(const std::string& host) {
  in6_addr literal;
  if (::inet_pton(AF_INET6, host.c_str(), &literal) == 1) return host;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), nullptr, nullptr, &found); error != 0)
    return fail(ErrorCode::not_found, "the name {} has no address: {}", host, ::gai_strerror(error));
  const addrinfo* chosen = found;
  while (chosen != nullptr && chosen->ai_family != AF_INET) chosen = chosen->ai_next;
  if (chosen == nullptr) chosen = found;
  char text[NI_MAXHOST];
  const int error = ::getnameinfo(chosen->ai_addr, chosen->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST);
  ::freeaddrinfo(found);
  if (error != 0) return fail(ErrorCode::not_found, "the name {} has no address: {}", host, ::gai_strerror(error));
  return std::string(text);
}

bool runs_as_root() { return ::geteuid() == 0; }

/// The numbers at the beginning of a file of the topmost visible control group. None for "max", which is no limit.
static std::vector<uint64_t> control_group_limit(const std::string& name) {
  const Bytes text = read_file("/sys/fs/cgroup/" + name).value_or("");
  std::vector<uint64_t> numbers;
  for (const char *at = text.data(), *end = at + text.size(); at < end;) {
    uint64_t number = 0;
    const auto read = std::from_chars(at, end, number);
    if (read.ec != std::errc()) break;
    numbers.push_back(number);
    at = read.ptr + 1;
  }
  return numbers;
}

uint32_t usable_cores() {
  cpu_set_t allowed;
  const long online =
      ::sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed) : ::sysconf(_SC_NPROCESSORS_ONLN);
  auto cores = static_cast<uint64_t>(std::max(online, 1L));
  if (const auto quota_and_period = control_group_limit("cpu.max"); quota_and_period.size() == 2)
    cores = std::clamp<uint64_t>(quota_and_period[0] / std::max<uint64_t>(quota_and_period[1], 1), 1, cores);
  return static_cast<uint32_t>(cores);
}

uint64_t usable_memory_bytes() {
  const auto physical = static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(::getpagesize());
  const auto limit = control_group_limit("memory.max");
  return limit.empty() ? physical : std::min(physical, limit.front());
}

}  // namespace asterism
