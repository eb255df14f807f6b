// Runs Redis's commands through the routes of any node (services/keys/redis/routes.h).
#pragma once

#include <boost/json/array.hpp>
#include <span>

#include "front/command/route_client.h"

namespace asterism {

/// A command's name and arguments.
using KeysCommand = std::vector<Bytes>;

/// Takes one call at a time. Errors of its calls: those of RouteClient::call().
class KeysClient {
 public:
  /// The commands of one call must not cost more together, since the body of a request has at most 1 MiB.
  static constexpr size_t cost_max = 1000 << 10;
  static size_t cost_of(std::span<const Bytes> words);

  /// The core must outlive it.
  static Result<KeysClient> open(RealCore& core, const std::string& data);

  /// One reply for each command; an error reply is no error of the call.
  Task<Result<boost::json::array>> run(std::vector<KeysCommand> commands);
  /// The same, but the first error reply becomes the error invalid_argument.
  Task<Result<boost::json::array>> run_all(std::vector<KeysCommand> commands);
  Task<Result<boost::json::object>> overview();
  Task<Result<boost::json::object>> snapshot(boost::json::object wanted);

  uint64_t database = 0;  // SELECT changes it
  bool is_cluster = false;

 private:
  explicit KeysClient(RouteClient routes) : routes_(std::move(routes)) {}

  RouteClient routes_;
};

/// The text of an error reply; none for any other reply.
std::optional<std::string> error_of_reply(const boost::json::value& reply);

}  // namespace asterism
