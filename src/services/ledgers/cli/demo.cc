// The demo's part of ledgers: the last development account pays the shop for its orders, a gwei for a cent.
#include "front/command/demo_part.h"
#include "services/ledgers/cli/chain_access.h"
#include "services/ledgers/cli/commands.h"

namespace asterism {
namespace {

class LedgersDemo final : public DemoPart {
 public:
  explicit LedgersDemo(std::unique_ptr<ChainAccess> chain) : chain_(std::move(chain)) {}

  Task<Status> set_up() override {
    CO_TRY(const boost::json::value accounts, co_await chain_->call("eth_accounts"));
    if (!accounts.is_array() || accounts.get_array().empty())
      co_return fail(ErrorCode::unsupported, "the chain has no development account");
    payer_ = accounts.get_array().back();
    co_return Status();
  }

  Task<Status> serve(ShopOrders orders) override {
    CO_TRY_STATUS(co_await chain_->call("eth_getBalance", {shop_account, "latest"}));
    CO_TRY(const boost::json::value sent, co_await chain_->call("eth_getTransactionCount", {payer_, "pending"}));
    if (number_in(sent) >= payments_max) co_return Status();
    uint64_t cents = 0;
    for (const ShopOrder& order : orders) cents += order.cents;
    boost::json::array parameters;
    parameters.emplace_back(boost::json::object{
        {"from", payer_}, {"to", shop_account}, {"value", fmt::format("{:#x}", cents * wei_for_cent)}});
    CO_TRY_STATUS(co_await chain_->call("eth_sendTransaction", std::move(parameters)));
    co_return Status();
  }

 private:
  /// "asterism_demo" in ASCII.
  static constexpr const char* shop_account = "0x00000000000000617374657269736d5f64656d6f";
  static constexpr uint64_t wei_for_cent = 1'000'000'000;
  /// A chain forgets nothing. Once the payer has sent so many transactions, the shop only reads its balance.
  static constexpr uint64_t payments_max = 3600;

  const std::unique_ptr<ChainAccess> chain_;
  boost::json::value payer_;
};

Result<std::unique_ptr<DemoPart>> open_ledgers_demo(const DemoAccess& access) {
  TRY(auto chain, ChainAccess::open(access.core, access.data));
  return std::make_unique<LedgersDemo>(std::move(chain));
}

}  // namespace

DemoPartKind ledgers_demo() {
  return {.service = "ledgers",
          .makes = "up to 3,600 payments on Ethereum's chain, from its last development account",
          .look = "chain status",
          .orders_at_once = 10,
          .open = open_ledgers_demo};
}

}  // namespace asterism
