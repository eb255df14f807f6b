// Where a session sends its results, and gets the data of COPY.
#pragma once

#include "services/streams/session/portal.h"

namespace asterism::streams::session {

/// Any task may be destroyed where it waits. An error of a task ends the statement.
class Client {
 public:
  /// A NOTICE (sqlstate::notice), or a WARNING.
  virtual void notify(const SqlError& notice) = 0;
  /// Session::run() calls these before a statement's rows, and at its end. The tag of an empty text is empty.
  virtual void describe(const Columns& columns) = 0;
  virtual void complete(const std::string& tag) = 0;
  /// Session::run() calls it before each statement but the first.
  virtual Task<SqlStatus> admit() { return finished(SqlStatus()); }
  /// It waits while the client is behind. Rows of a feed must be sent without waiting for more.
  virtual Task<SqlStatus> take_rows(const Portal& portal, Rows rows) = 0;

  enum class Copy : uint8_t { in, out };
  virtual SqlStatus begin_copy(Copy direction, bool is_binary, size_t columns) = 0;
  /// One row, a header or a trailer. It must be sent without waiting for more.
  virtual Task<SqlStatus> take_copy_data(Bytes data) = 0;
  virtual void end_copy_out() = 0;
  /// None at the end of the data.
  virtual Task<SqlResult<std::optional<Bytes>>> next_copy_data() = 0;

 protected:
  ~Client() = default;
};

}  // namespace asterism::streams::session
