// The address and login of another broker: SCHEME://[user[:password]@]host[:port], with %-escapes. Pure.
#pragma once

#include <string>

#include "engine/base/result.h"
#include "engine/ports/network.h"

namespace asterism::queues::moving {

enum class BrokerKind : uint8_t { rabbitmq, activemq, artemis };

struct BrokerUrl {
  /// Errors: invalid_argument, without the password.
  static Result<BrokerUrl> parse(std::string_view text);

  BrokerKind kind = BrokerKind::rabbitmq;
  bool tls = false;
  Address address{};
  std::string user{}, password{};
};

}  // namespace asterism::queues::moving
