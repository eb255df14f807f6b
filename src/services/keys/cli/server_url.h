// The address and login of another server: SCHEME://[[user]:password@]host[:port], with %-escapes.
#pragma once

#include "engine/ports/network.h"

namespace asterism {

/// Errors: invalid_argument, without the password.
struct ServerUrl {
  Address address{};
  std::string user{}, password{};

  /// A missing password is taken from REDISCLI_AUTH.
  static Result<ServerUrl> of_redis(std::string_view text);
  /// The text must begin with zookeeper://. A missing password is taken from ZOOKEEPER_PASSWORD.
  static Result<ServerUrl> of_zookeeper(std::string_view text);
};

}  // namespace asterism
