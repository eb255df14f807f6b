// A connection up to its login: the session's identity and settings, and requests to cancel.
#pragma once

#include "front/clients/client_input.h"
#include "front/postgres/greeting.h"
#include "services/streams/postgres/shared.h"
#include "services/streams/session/session.h"

namespace asterism::streams::postgres {

struct Greeted {
  std::unique_ptr<Stream> stream;
  std::unique_ptr<ClientInput> input;  // of the stream; it may hold the first messages
  session::Identity identity{};
  std::vector<std::pair<std::string, std::string>> settings{};
};

/// Ends before AuthenticationOk. After an error the connection is closed; the client was told why, if it speaks the
/// protocol. It has no time limit of its own.
Task<Result<Greeted>> start_up(Shared& shared, std::unique_ptr<Stream> stream);

}  // namespace asterism::streams::postgres
