// PostgreSQL's settings for a client's TCP connection. The gateway applies them, since the server has a Unix socket.
#pragma once

#include <map>

#include "engine/ports/network.h"

namespace asterism::databases {

inline constexpr std::string_view tcp_setting_names[] = {"tcp_keepalives_idle", "tcp_keepalives_interval",
                                                         "tcp_keepalives_count", "tcp_user_timeout"};

struct TcpSettings {
  KeepAlive keep_alive{};
  Duration user_timeout{0};  // 0: the system's default

  /// Parses settings by name, as PostgreSQL does. 0 means the default, and so does a value that the server will refuse.
  static TcpSettings parse(const std::map<std::string, std::string>& values);
};

}  // namespace asterism::databases
