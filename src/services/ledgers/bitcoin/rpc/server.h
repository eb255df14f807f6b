// Bitcoin's JSON-RPC over HTTP, as bitcoin-cli and libraries speak it.
#pragma once

#include "front/access/request_limits.h"
#include "front/http/http.h"
#include "front/http/http_guard.h"
#include "services/ledgers/bitcoin/rpc/call.h"
#include "services/ledgers/ledger_service_caller.h"

namespace asterism::bitcoin::rpc {

/// The chain's name in grants and in the audit log.
inline constexpr std::string_view bitcoin_chain = "bitcoin";

/// Finds methods by their names and runs them.
class Methods {
 public:
  Methods();

  /// `params` by place or by name. The method's changes are on disk when this completes.
  Task<Outcome<Json>> run(std::string_view name, Json params, Call call, const ledgers::Caller& caller) const;

 private:
  struct Known {
    const Method* method;
    bool is_about_wallets;
  };
  Outcome<Json> help(const Params& params) const;

  std::map<std::string_view, Known> known_;
};

/// Pages of elsewhere are refused, since a browser lets them send whatever they like.
class Server {
 public:
  static constexpr size_t body_bytes_max = 9 << 20;  // a block in hexadecimal digits
  static constexpr size_t batch_max = 1'000;
  /// Once the answers of a batch are larger, its remaining calls are refused without being run.
  static constexpr size_t batch_answers_bytes_max = 64 << 20;

  /// What is passed outlives the server.
  Server(BitcoinNode& node, const Publisher& publisher, Executor& executor, Network& network, Disk& disk,
         Random& random, Log log);

  /// Where clients have to log in, as a role of `context` or with the cookie file; else any user and password do.
  /// Errors: those of Network::listen.
  Status listen(const Address& address, const ServiceContext* context = nullptr);
  void stop();
  /// Also without listen(), for other servers of the node. Asks for no login.
  Task<HttpResponse> answer(HttpRequest request, ledgers::Caller caller);

 private:
  Task<Json> answer_one(Json& request, const std::optional<std::string>& wallet_name, const ledgers::Caller& caller,
                        int& status);
  Task<Outcome<Json>> run_as(const ledgers::Caller& caller, std::string_view name, Json params, Call call);
  Task<void> keep_cookie();
  bool knows_cookie(const HttpRequest& request) const;

  BitcoinNode& node_;
  const Publisher& publisher_;
  Executor& executor_;
  Network& network_;
  Disk& disk_;
  Random& random_;
  Log log_;
  const Methods methods_;
  Bytes cookie_;
  std::optional<RequestLimits> limits_;  // where listen() has a context
  std::vector<std::unique_ptr<HttpServer>> servers_;
  TaskGroup tasks_;
};

}  // namespace asterism::bitcoin::rpc
