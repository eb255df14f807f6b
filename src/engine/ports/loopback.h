// Which hosts only this machine can reach.
#pragma once

#include <string_view>

namespace asterism {

/// True for literal addresses alone: a name, even "localhost", may lead anywhere.
inline bool is_loopback(std::string_view host) {
  return host == "::1" || (host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string_view::npos);
}

}  // namespace asterism
