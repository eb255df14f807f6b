// Reaching the developers' chain of a cluster, for the command `chain`.
#pragma once

#include <boost/json.hpp>
#include <memory>

#include "engine/runtime/real/core.h"
#include "engine/runtime/task.h"
#include "front/command/cluster_folder.h"
#include "front/http/http_message.h"
#include "services/ledgers/ethereum/abi.h"

namespace asterism {

/// Used by one core, which must outlive it, and so must the tasks of its calls.
class ChainAccess {
 public:
  /// Errors: not_found, unavailable, saying what to do.
  static Result<std::unique_ptr<ChainAccess>> open(RealCore& core, const std::string& data);

  /// The result of a method of Ethereum's JSON-RPC, from the first node that answers. Errors: unavailable;
  /// invalid_argument with what the chain says.
  Task<Result<boost::json::value>> call(std::string method, boost::json::array parameters = {});
  /// Sends the transaction and waits for its block: its receipt. Errors: likewise.
  Task<Result<boost::json::object>> send(boost::json::object transaction);

 private:
  ChainAccess(RealCore& core, std::unique_ptr<Network> tls) : core_(core), tls_(std::move(tls)) {}

  RealCore& core_;
  std::unique_ptr<Network> tls_;                        // null: plain bytes
  std::vector<std::pair<Address, HttpHeaders>> nodes_;  // with the headers of each request
};

/// "1.5ether", "20gwei" or wei. Errors: invalid_argument.
Result<ledgers::uint256> parse_amount(std::string_view text);
std::string ether_text(const ledgers::uint256& wei);
/// The number behind 0x; 0 for anything else.
ledgers::uint256 number_in(const boost::json::value& value);

}  // namespace asterism
