#include "ledger/ledger_service.h"

#include "ledger/bitcoin/service.h"
#include "ledger/ethereum/mining/node.h"
#include "ledger/ethereum/replicated_chain.h"
#include "ledger/ethereum/server.h"
#include "ledger/ledger_service_peers.h"
#include "ledger/ledger_service_routes.h"

namespace asterism::ledger {

namespace {

constexpr const char* miner_protocol = "ethereum_p2p";

/// By which people see in a block who mined it: "miner" in ASCII, and the node's number.
Address coinbase_of(NodeId node) {
  Bytes bytes = "miner";
  bytes.resize(sizeof(Address::bytes) - sizeof(uint32_t));
  ByteWriter(bytes).u32_be(node.value);
  return from_bytes<Address>(bytes);
}

class LedgerService final : public Service {
 public:
  explicit LedgerService(ServiceContext context)
      : context_(std::move(context)),
        chain_(context_),
        miner_(context_.ethereum_mined ? make_miner() : nullptr),
        ethereum_(context_, served()),
        bitcoin_(bitcoin::make_bitcoin_service(context_)) {
    if (!miner_) return;
    context_.member.liveness.on_change([this](NodeId, bool up) {
      if (up) miner_->connections().look_for_neighbours();
    });
  }

  Status listen(std::string_view port, const asterism::Address& address) override {
    if (port == "ethereum") return ethereum_.listen(address);
    if (port != miner_protocol) return bitcoin_->listen(port, address);
    return miner_ ? miner_->listen(address) : fail(ErrorCode::unsupported, "ethereum_mining is not \"work\"");
  }
  void stop() override {
    ethereum_.stop();
    if (miner_) miner_->stop();
    bitcoin_->stop();
  }
  void report(MetricsPage& page) const override {
    ethereum_.report(page);
    if (miner_) miner_->report(page);
    bitcoin_->report(page);
  }
  std::vector<ServiceRoute> routes() override {
    std::vector<ServiceRoute> all =
        rpc_routes("/ledgers/ethereum",
                   {"eth_accounts", "eth_blockNumber", "eth_getBalance", "eth_getBlockByHash", "eth_getBlockByNumber",
                    "eth_getCode", "eth_getTransactionByHash", "eth_getTransactionCount", "eth_getTransactionReceipt",
                    "debug_traceTransaction"},
                   {"evm_mine", "eth_sendTransaction"}, [this](HttpRequest request) -> Task<HttpResponse> {
                     co_return HttpResponse::json(200, co_await served().answer(std::move(request.body)));
                   });
    std::ranges::move(bitcoin_->routes(), std::back_inserter(all));
    return all;
  }
  Task<std::vector<std::string>> verify(Instant deadline) override { return chain_.verify(deadline); }

 private:
  std::unique_ptr<mining::Node> make_miner() {
    return std::make_unique<mining::Node>(
        mining::NodeParts{.executor = context_.executor,
                          .clock = context_.clock,
                          .random = context_.random,
                          .disk = context_.disk,
                          .network = context_.plain_clients,
                          .log = context_.log.child("miner"),
                          .neighbours = [this] { return neighbours(context_, miner_protocol); },
                          .coinbase = coinbase_of(context_.self),
                          .defects = context_.defects});
  }
  ServedChain& served() { return miner_ ? static_cast<ServedChain&>(*miner_) : chain_; }

  ServiceContext context_;
  ReplicatedChain chain_;
  std::unique_ptr<mining::Node> miner_;
  EthereumServer ethereum_;
  std::unique_ptr<Service> bitcoin_;
};

}  // namespace

std::unique_ptr<Service> make_ledger_service(ServiceContext context) {
  return std::make_unique<LedgerService>(std::move(context));
}

}  // namespace asterism::ledger
