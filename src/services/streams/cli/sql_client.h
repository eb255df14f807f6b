// Runs SQL through the routes of any node (services/streams/service/routes.h).
#pragma once

#include <boost/json/array.hpp>

#include "front/command/route_client.h"

namespace asterism {

/// The longest time limit that the route accepts for a statement.
inline constexpr uint64_t sql_seconds_max = 60;
/// Of a text as a JSON string, since the body of a request has at most 1 MiB.
inline constexpr size_t sql_text_bytes_max = 1000 << 10;

struct SqlRequest {
  std::string text;
  uint64_t rows = 1000;                // kept of each result
  uint64_t seconds = sql_seconds_max;  // for each statement
  bool repeatable = false;             // see RouteCall
};

struct SqlAnswer {
  boost::json::array results{}, notices{};
  std::optional<boost::json::object> error{};

  /// The error's SQLSTATE, or "".
  std::string state() const;
  /// The same request may succeed later.
  bool has_transient_error() const;
  /// The statement's time limit has ended it.
  bool is_cancelled() const { return state() == "57014"; }
};

/// Takes one call at a time. Errors of its calls: those of RouteClient::call().
class SqlClient {
 public:
  /// The core must outlive it.
  static Result<SqlClient> open(RealCore& core, const std::string& data);

  /// An error of SQL is no error of the call. Errors: too_large.
  Task<Result<SqlAnswer>> run(SqlRequest request);
  Task<Result<boost::json::array>> relations();
  /// Of a text that another client runs.
  Task<Result<boost::json::object>> progress(std::string_view text);

 private:
  explicit SqlClient(RouteClient routes) : routes_(std::move(routes)) {}

  RouteClient routes_;
};

/// Null if none has the name.
const boost::json::object* find_relation(const boost::json::array& relations, std::string_view name);
Error sql_text_too_large();

}  // namespace asterism
