// Finds CREATE DATABASE and DROP DATABASE in a client's requests. Pure.
#pragma once

#include "services/databases/protocol/messages.h"

namespace asterism::databases {

struct DatabaseStatement {
  bool drops = false;  // DROP DATABASE; otherwise CREATE DATABASE
  std::string database;
  std::string text;

  /// Returns none for other statements, and for a name that the server would truncate or that has escapes.
  static std::optional<DatabaseStatement> parse(std::string_view text);
  /// Returns the statement of the first message, if that is a whole Query or Parse and no other statement follows.
  static std::optional<DatabaseStatement> find(BytesView requests);
};

/// Returns `requests` with `text` in place of the statement that find() has found in them.
Bytes with_statement_text(BytesView requests, std::string_view text);

/// Tracks the boundaries of a client's messages, whose bytes may arrive split anywhere.
class RequestFrames {
 public:
  /// Whether a message begins with the first of these bytes.
  bool scan(BytesView requests);

 private:
  Bytes header_;  // the beginning of a message's type and length
  size_t body_left_ = 0;
};

}  // namespace asterism::databases
