// The messages of PostgreSQL's protocol as a client writes and reads them, for tests and the simulator. Pure.
#pragma once

#include "services/streams/postgres/messages.h"

namespace asterism::streams::postgres {

using TextRow = std::vector<std::optional<std::string>>;

Bytes encode_query(std::string_view text);
/// A Subject needs the `type` frontend::describe or frontend::close.
template <class Request>
Bytes encode(const Request& request, auto... type) {
  Bytes bytes;
  request.append_to(bytes, type...);
  return bytes;
}
Bytes encode_sync();
/// Parse, Bind, Describe and Execute of the unnamed statement, as libpq sends them; without Sync.
Bytes encode_extended_query(std::string_view text, const TextRow& parameters);

/// What a server has sent, up to ReadyForQuery.
struct Reply {
  std::string types{};                 // the first byte of each message
  std::vector<std::string> columns{};  // of the last RowDescription
  std::vector<TextRow> rows{};
  std::vector<std::string> tags{};
  Bytes copy_data{};
  std::optional<SqlError> error{};
  std::vector<SqlError> notices{};
  std::vector<std::pair<std::string, std::string>> settings{};
  CancelKey key{};
  char status = 0;  // of ReadyForQuery: 'I', 'T' or 'E'; 0 before it

  /// Takes any bytes. Errors: protocol_violation.
  SqlStatus add(const Message& message);
};

}  // namespace asterism::streams::postgres
