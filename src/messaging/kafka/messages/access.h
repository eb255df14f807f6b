// Requests about logins and permissions.
#pragma once

#include "messaging/kafka/messages/common.h"

namespace asterism::kafka {

struct SaslHandshakeRequest {
  static constexpr ApiKey api = ApiKey::sasl_handshake;
  std::string mechanism;
  void fields(auto& io) { io(mechanism); }
};

struct SaslHandshakeResponse {
  static constexpr ApiKey api = ApiKey::sasl_handshake;
  Error error = Error::none;
  std::vector<std::string> mechanisms;
  void fields(auto& io) { io(error, mechanisms); }
};

struct SaslAuthenticateRequest {
  static constexpr ApiKey api = ApiKey::sasl_authenticate;
  Blob auth;
  void fields(auto& io) { io(auth); }
};

struct SaslAuthenticateResponse {
  static constexpr ApiKey api = ApiKey::sasl_authenticate;
  Error error = Error::none;
  std::optional<std::string> error_message;
  Blob auth;
  int64_t session_lifetime_ms = 0;
  void fields(auto& io) {
    io(error, error_message, auth);
    if (io.version >= 1) io(session_lifetime_ms);
  }
};

struct DescribeAclsRequest {
  static constexpr ApiKey api = ApiKey::describe_acls;
  int8_t resource_type = 0, pattern_type = 0, operation = 0, permission_type = 0;
  std::optional<std::string> resource_name, principal, host;
  void fields(auto& io) {
    io(resource_type, resource_name);
    if (io.version >= 1) io(pattern_type);
    io(principal, host, operation, permission_type);
  }
};

struct DescribeAclsResponse {
  static constexpr ApiKey api = ApiKey::describe_acls;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::optional<std::string> error_message;
  std::vector<int8_t> resources;  // always empty
  void fields(auto& io) { io(throttle_time_ms, error, error_message, resources); }
};

#define KAFKA_LOGIN_APIS(X)              \
  X(SaslHandshake, 0, 1, never_flexible) \
  X(SaslAuthenticate, 0, 2, 2)

#define KAFKA_ACCESS_APIS(X) X(DescribeAcls, 0, 3, 2)

}  // namespace asterism::kafka
