// Payments on the developers' chain in the simulator. Clients send them by JSON-RPC through any node: each one that
// was acknowledged is in the chain once, and everybody who asks later sees it.
#pragma once

#include "front/simulation/workload.h"
#include "services/ledgers/ethereum/rpc_call.h"

namespace asterism::simulation {

/// How busy the chain of a run is.
struct PaymentPlan {
  uint32_t payers = 1;
  uint32_t readers = 1;
  double unsigned_share = 0.2;  // of payments that a node signs, and that nobody can repeat
  Duration think_most = 200ms;
  Duration patience = 2s;  // for one request

  static PaymentPlan from(Random& random);
  std::string describe() const;
};

class PaymentLoad : public Workload {
 public:
  PaymentLoad(ClientView& cluster, Verdict& verdict, Random& plan);
  std::string describe() const override { return plan_.describe(); }

  /// Has the chain made. Fails the verdict where that takes more than the limit.
  Task<void> set_up() override;
  void start() override;
  /// On a cluster that is whole again: the blocks link, and the payments in them and the balances are those that were
  /// sent.
  Task<void> final_check() override;

 private:
  class Session;
  using Json = ledgers::json::value;

  struct Payment {
    size_t receiver = 0;
    bool acknowledged = false;
    bool in_chain = false;
  };

  Task<void> pay(uint32_t payer);
  Task<void> send_signed(Session& session, uint32_t payer, uint64_t nonce);
  Task<void> send_unsigned(Session& session);
  uint64_t begin_payment(Random& random);
  Task<void> check_receipt(Session& session, Json hash);
  Task<void> read(uint32_t reader);
  uint64_t sum(size_t receiver, bool acknowledged) const;
  Task<std::optional<Json>> ask_until_answered(Session& session, const char* method, ledgers::json::array parameters);
  void see_block(const ledgers::json::object& block, uint64_t number, Json& parent);

  PaymentPlan plan_;
  std::vector<Payment> payments_;  // the n-th is of n + 1 wei
};

}  // namespace asterism::simulation
