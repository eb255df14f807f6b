// A connection of a PostgreSQL client up to its login: TLS, the protocol's version, and SCRAM.
#pragma once

#include "front/clients/client_input.h"
#include "front/postgres/wire.h"
#include "front/service/service.h"

namespace asterism::postgres_wire {

inline constexpr Duration start_up_limit = 10s;

/// What the server behind the port knows of a role's password.
struct OwnPassword {
  std::string stored{};      // as pg_authid has it. Empty: the password is that of the cluster's user
  bool has_expired = false;  // no password logs in
};

struct Greeting {
  std::unique_ptr<Stream> stream;
  std::unique_ptr<ClientInput> input;  // of the stream; it may hold the first messages
  /// The connection only asks to cancel a statement, and the members below are empty. That needs neither a login nor
  /// TLS, which most clients do not use for it.
  std::optional<CancelKey> cancels{};
  std::string user{}, database{};
  std::optional<Principal> role{};  // none: the cluster has no logins, or the client has given `own_password`
  std::string own_password{};       // OwnPassword::stored
  /// The other start-up parameters. `replication` is among them unless it is off.
  std::vector<std::pair<std::string, std::string>> parameters{};
};

/// Gets the greeting before its login. An error refuses the client with 57P03.
using FindPassword = std::function<Task<Result<OwnPassword>>(const Greeting&)>;

/// Ends before AuthenticationOk. After an error the connection is closed; the client was told why, if it speaks the
/// protocol. It has no time limit of its own.
Task<Result<Greeting>> greet_client(const ServiceContext& context, std::unique_ptr<Stream> stream,
                                    FindPassword find_password = {});

/// 64 bits that a client cannot guess.
uint64_t secret_number(const ServiceContext& context);

}  // namespace asterism::postgres_wire
