// A connection up to its login: TLS, the protocol's version, SCRAM, and requests to cancel.
#pragma once

#include "front/clients/client_input.h"
#include "services/streams/postgres/shared.h"
#include "services/streams/session/session.h"

namespace asterism::streams::postgres {

inline constexpr Duration start_up_limit = 10s;

struct Greeted {
  std::unique_ptr<Stream> stream;
  std::unique_ptr<ClientInput> input;  // of the stream; it may hold the first messages
  session::Identity identity{};
  std::vector<std::pair<std::string, std::string>> settings{};
};

/// Ends before AuthenticationOk. After an error the connection is closed; the client was told why, if it speaks the
/// protocol. It has no time limit of its own.
Task<Result<Greeted>> start_up(Shared& shared, std::unique_ptr<Stream> stream);

/// 64 bits that a client cannot guess.
uint64_t secret_number(const ServiceContext& context);

}  // namespace asterism::streams::postgres
