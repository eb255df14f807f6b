// JSON-RPC of a chain, replicated or mined.
#pragma once

#include "engine/base/log.h"
#include "engine/ports/disk.h"
#include "engine/runtime/channel.h"
#include "engine/storage/frozen_map.h"
#include "services/ledgers/ethereum/command_methods.h"
#include "services/ledgers/ethereum/query.h"
#include "services/ledgers/ledger_service_caller.h"

namespace asterism::ledgers {

/// The chain's name in grants and in the audit log.
inline constexpr std::string_view ethereum_chain = "ethereum";

/// Used by one core.
class ServedChain {
 public:
  static constexpr size_t batch_max = 1000;  // calls in one request
  static constexpr size_t asking_max = 16;   // long queries of this node's clients under way; the others wait here
  static constexpr size_t running_max = 2;   // of these at a time: the other threads of the disk are left to files

  /// The disk must outlive it.
  ServedChain(Disk& disk, Log log, Accounts accounts = development_accounts())
      : disk_(disk), log_(std::move(log)), accounts_(accounts.begin(), accounts.end()) {}
  virtual ~ServedChain() = default;

  /// Answers a call or a batch of JSON-RPC, whatever it is. Empty for notifications.
  Task<Bytes> answer(Bytes request, Caller caller);
  /// The members of one call's response (rpc_call.h). Checks no permission.
  Task<Bytes> call(std::string method, json::value parameters);

  /// How much has happened since the chain began, and where it is.
  struct News {
    uint64_t blocks = 0, transactions = 0, head = 0;
    bool operator==(const News&) const = default;
    void fields(auto& io) { io(blocks, transactions, head); }
  };
  /// Completes when the news differs from that, or after some seconds.
  virtual Task<Result<News>> news_since(News known) = 0;

  /// The number of the latest block. Errors: unavailable, timeout.
  Task<Result<uint64_t>> height();

  uint64_t calls() const { return calls_; }

 protected:
  /// Those whose keys this node holds.
  Accounts accounts() const { return accounts_; }
  struct Question {
    std::string method;
    Bytes parameters;  // JSON
    uint64_t now_s;
  };
  /// Of what the map holds, or of what `freeze` gives where that takes longer.
  using Freeze = std::function<Task<std::unique_ptr<FrozenMap>>()>;
  Task<Result<Attempt>> answer_question(Question question, const OrderedMap& map, Freeze freeze);
  /// The members of the response to a method of query.h. `parameters`: JSON.
  virtual Task<Result<Bytes>> ask(std::string method, Bytes parameters) = 0;
  /// The command's outcome.
  virtual Task<Result<Bytes>> propose(CommandKind what) = 0;
  /// Adds to a call's commands what its parameters alone do not say. Errors are the client's.
  virtual Task<Status> prepare(std::vector<CommandKind>& commands, RpcCall& call);
  /// Of a method that is neither a question nor a command.
  virtual Bytes answer_here(RpcCall& call);

 private:
  Task<Bytes> answer_one(json::value& request, const Caller& caller);
  Task<Bytes> call_as(const Caller& caller, std::string method, json::value parameters);
  Task<Bytes> run(const CommandMethod& method, RpcCall& call);
  Task<Bytes> ask_in_turn(const QueryMethod& method, const RpcCall& call);
  Task<Bytes> filter_changes(RpcCall& call);
  Task<Bytes> list_accounts(RpcCall& call);
  Task<Bytes> sign_transaction(RpcCall& call);
  Task<Bytes> send_and_wait(RpcCall& call);
  Task<Result<Bytes>> await_receipt(json::value hash);

  struct View;
  std::shared_ptr<View> take_view(uint64_t question, const OrderedMap& map);

  Disk& disk_;
  Log log_;
  const std::vector<DevelopmentAccount> accounts_;
  uint64_t calls_ = 0;
  size_t waiting_ = 0;  // questions that run away from the core, and those that wait for it
  uint64_t questions_ = 0;
  std::vector<std::shared_ptr<View>> views_;  // that no question reads now; none while none waits
  Semaphore running_{running_max};
  Semaphore asking_{asking_max};
};

}  // namespace asterism::ledgers
