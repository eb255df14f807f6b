// One client's connection: turns its messages into calls of a session, and the results into messages.
#pragma once

#include "services/streams/postgres/shared.h"

namespace asterism::streams::postgres {

Task<void> serve_connection(Shared& shared, std::unique_ptr<Stream> stream);

}  // namespace asterism::streams::postgres
