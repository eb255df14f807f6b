// The chain that the developers' one begins from, over JSON-RPC.
#pragma once

#include "engine/runtime/channel.h"
#include "front/http/url.h"
#include "front/service/service.h"
#include "services/ledgers/ethereum/query.h"

namespace asterism::ledgers {

/// Used by one core. Errors of all tasks are words for clients: internal where the other chain does not answer, or not
/// as it should, and invalid_argument where it refuses.
class SourceChain {
 public:
  static constexpr size_t questions_max = 8;  // at a time
  static constexpr size_t answer_max = 16 << 20;
  static constexpr Duration answer_limit = 10s;

  /// Null where the settings name none. The context must outlive it. Errors: invalid_argument, unsupported.
  static Result<std::unique_ptr<SourceChain>> make(const ServiceContext& context);

  const Url& url() const { return url_; }
  /// As the operator wants it.
  std::optional<uint64_t> block() const { return block_; }

  /// A beginning after that block; none: the latest. `funded` get ether there.
  Task<Result<command::Fork>> fork(std::optional<uint64_t> block, std::vector<Address> funded);
  /// What is unknown at its fork.
  Task<Result<Learned>> learn(Unknown unknown);
  /// The members of the response (rpc_call.h).
  Task<Bytes> answer(EarlierQuestion question);

 private:
  struct Question;

  SourceChain(const ServiceContext& context, Network& network, Url url);
  Task<Result<json::object>> call(std::string method, json::array parameters);
  Task<Result<json::value>> ask(std::string method, json::array parameters);
  Task<Status> ask_all(std::vector<Question> questions);
  Task<Status> check(ForkPoint fork);
  std::unexpected<Error> wrong(const RpcError& error) const;

  Executor& executor_;
  Network& network_;
  const Url url_;
  const std::optional<uint64_t> block_;
  Semaphore running_{questions_max};
  Hash known_;  // the block of a fork that is this chain's
};

}  // namespace asterism::ledgers
