// Requests about logins and permissions.
#pragma once

#include "services/log/kafka/messages/common.h"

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

enum class AclResource : int8_t { unknown = 0, any = 1, topic = 2, group = 3, cluster = 4, transactional_id = 5 };
enum class AclPattern : int8_t { unknown = 0, any = 1, match = 2, literal = 3, prefixed = 4 };
enum class AclPermission : int8_t { unknown = 0, any = 1, deny = 2, allow = 3 };
enum class AclOperation : int8_t {
  unknown = 0,
  any = 1,
  all = 2,
  read = 3,
  write = 4,
  create = 5,
  drop = 6,
  alter = 7,
  describe = 8,
  describe_configs = 10,
  alter_configs = 11,
  idempotent_write = 12
};

/// An ACL, and with optional texts a filter of ACLs, in which null matches everything.
template <class Text>
struct AclFields {
  AclResource resource_type = AclResource::any;
  Text resource_name{};
  AclPattern pattern_type = AclPattern::literal;
  Text principal{}, host{};
  AclOperation operation = AclOperation::any;
  AclPermission permission_type = AclPermission::allow;
  void fields(auto& io) {
    io(resource_type, resource_name);
    if (io.version >= 1) io(pattern_type);
    io(principal, host, operation, permission_type);
  }
  bool operator==(const AclFields&) const = default;
};
using Acl = AclFields<std::string>;
using AclFilter = AclFields<std::optional<std::string>>;

struct DescribeAclsRequest {
  static constexpr ApiKey api = ApiKey::describe_acls;
  AclFilter filter;
  void fields(auto& io) { filter.fields(io); }
};

struct DescribeAclsResponse {
  static constexpr ApiKey api = ApiKey::describe_acls;
  struct Entry {
    std::string principal, host;
    AclOperation operation = AclOperation::unknown;
    AclPermission permission_type = AclPermission::allow;
    void fields(auto& io) { io(principal, host, operation, permission_type); }
  };
  struct Resource {
    AclResource type = AclResource::unknown;
    std::string name;
    AclPattern pattern_type = AclPattern::literal;
    std::vector<Entry> acls;
    void fields(auto& io) {
      io(type, name);
      if (io.version >= 1) io(pattern_type);
      io(acls);
    }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::optional<std::string> error_message;
  std::vector<Resource> resources;
  void fields(auto& io) { io(throttle_time_ms, error, error_message, resources); }
};

struct CreateAclsRequest {
  static constexpr ApiKey api = ApiKey::create_acls;
  std::vector<Acl> creations;
  void fields(auto& io) { io(creations); }
};

struct CreateAclsResponse {
  static constexpr ApiKey api = ApiKey::create_acls;
  struct Creation {
    Error error = Error::none;
    std::optional<std::string> error_message;
    void fields(auto& io) { io(error, error_message); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Creation> results;
  void fields(auto& io) { io(throttle_time_ms, results); }
};

struct DeleteAclsRequest {
  static constexpr ApiKey api = ApiKey::delete_acls;
  std::vector<AclFilter> filters;
  void fields(auto& io) { io(filters); }
};

struct DeleteAclsResponse {
  static constexpr ApiKey api = ApiKey::delete_acls;
  struct Match {
    Error error = Error::none;
    std::optional<std::string> error_message;
    Acl acl;
    void fields(auto& io) {
      io(error, error_message);
      acl.fields(io);
    }
  };
  struct Filter {
    Error error = Error::none;
    std::optional<std::string> error_message;
    std::vector<Match> matches;
    void fields(auto& io) { io(error, error_message, matches); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Filter> filters;
  void fields(auto& io) { io(throttle_time_ms, filters); }
};

enum class ScramMechanism : int8_t { unknown = 0, sha256 = 1, sha512 = 2 };

struct DescribeUserScramCredentialsRequest {
  static constexpr ApiKey api = ApiKey::describe_user_scram_credentials;
  struct User {
    std::string name;
    void fields(auto& io) { io(name); }
  };
  std::optional<std::vector<User>> users;  // null or none: all
  void fields(auto& io) { io(users); }
};

struct DescribeUserScramCredentialsResponse {
  static constexpr ApiKey api = ApiKey::describe_user_scram_credentials;
  struct Credential {
    ScramMechanism mechanism = ScramMechanism::unknown;
    int32_t iterations = 0;
    void fields(auto& io) { io(mechanism, iterations); }
  };
  struct User {
    std::string name;
    Error error = Error::none;
    std::optional<std::string> error_message;
    std::vector<Credential> credentials;
    void fields(auto& io) { io(name, error, error_message, credentials); }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::optional<std::string> error_message;
  std::vector<User> users;
  void fields(auto& io) { io(throttle_time_ms, error, error_message, users); }
};

struct AlterUserScramCredentialsRequest {
  static constexpr ApiKey api = ApiKey::alter_user_scram_credentials;
  struct Deletion {
    std::string name;
    ScramMechanism mechanism = ScramMechanism::unknown;
    void fields(auto& io) { io(name, mechanism); }
  };
  struct Upsertion {
    std::string name;
    ScramMechanism mechanism = ScramMechanism::unknown;
    int32_t iterations = 0;
    Blob salt, salted_password;
    void fields(auto& io) { io(name, mechanism, iterations, salt, salted_password); }
  };
  std::vector<Deletion> deletions;
  std::vector<Upsertion> upsertions;
  void fields(auto& io) { io(deletions, upsertions); }
};

struct AlterUserScramCredentialsResponse {
  static constexpr ApiKey api = ApiKey::alter_user_scram_credentials;
  struct User {
    std::string name;
    Error error = Error::none;
    std::optional<std::string> error_message;
    void fields(auto& io) { io(name, error, error_message); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<User> users;
  void fields(auto& io) { io(throttle_time_ms, users); }
};

#define KAFKA_LOGIN_APIS(X)              \
  X(SaslHandshake, 0, 1, never_flexible) \
  X(SaslAuthenticate, 0, 2, 2)

#define KAFKA_ACCESS_APIS(X)               \
  X(DescribeAcls, 0, 3, 2)                 \
  X(CreateAcls, 0, 3, 2)                   \
  X(DeleteAcls, 0, 3, 2)                   \
  X(DescribeUserScramCredentials, 0, 0, 0) \
  X(AlterUserScramCredentials, 0, 0, 0)

}  // namespace asterism::kafka
