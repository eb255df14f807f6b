#include "services/ledgers/service/bitcoin_service.h"

#include "services/ledgers/bitcoin/rpc/server.h"
#include "services/ledgers/ledger_service_peers.h"
#include "services/ledgers/ledger_service_routes.h"
#include "services/ledgers/service/bitcoin_backup.h"
#include "services/ledgers/service/chain_heights.h"

namespace asterism::bitcoin {
namespace {

constexpr const char* peer_protocol = "bitcoin_p2p";

class BitcoinService final : public Service, public NodeData {
 public:
  explicit BitcoinService(ServiceContext context)
      : context_(std::move(context)),
        node_({.executor = context_.executor,
               .clock = context_.clock,
               .random = context_.random,
               .disk = context_.disk,
               .network = context_.plain_clients,
               .log = context_.log,
               .neighbours = [this] { return ledgers::neighbours(context_, peer_protocol); },
               .defects = context_.defects,
               .memory_bytes = context_.memory_bytes / 2}),
        publisher_(node_, context_.executor, context_.plain_clients, context_.log),
        rpc_(node_, publisher_, context_.executor, context_.clients, context_.disk, context_.random, context_.log) {
    context_.member.liveness.on_change([this](NodeId, bool up) {
      if (up) node_.connections().look_for_neighbours();
    });
  }

  Status listen(std::string_view port, const Address& address) override {
    if (port == "bitcoin_zmq") return publisher_.listen(address);
    if (port == "bitcoin_zmq_tx") return publisher_.listen(address, Publisher::Port::transactions);
    return port == peer_protocol ? node_.listen(address) : rpc_.listen(address, &context_);
  }
  void stop() override {
    rpc_.stop();
    publisher_.stop();
    node_.stop();
  }
  void report(MetricsPage& page) const override { node_.report(page); }
  Task<Result<Holdings>> holdings(Instant) override {
    if (!node_.is_open()) co_return Holdings();
    co_return Holdings{.counts = {{"bitcoin_blocks", static_cast<uint64_t>(node_.chain().tip().height)}}};
  }
  std::vector<ServiceRoute> routes() override {
    return ledgers::rpc_routes(context_, rpc::bitcoin_chain,
                               {"getblock", "getblockchaininfo", "getblockhash", "getmempoolinfo", "getpeerinfo",
                                "getrawmempool", "listwallets"},
                               {"createwallet", "generatetoaddress", "getnewaddress"},
                               [this](HttpRequest request, ledgers::Caller caller) {
                                 return rpc_.answer(std::move(request), std::move(caller));
                               });
  }
  ServiceBackup* backup() override { return &backup_; }
  /// Untrusted peers have no replicas to compare.
  Task<std::vector<std::string>> verify(Instant) override { co_return std::vector<std::string>(); }
  Task<Result<std::vector<Lack>>> lacks(bool has_lost_disk) override {
    if (!has_lost_disk) co_return std::vector<Lack>();
    co_return co_await heights_.lacks();
  }
  Task<Result<std::vector<std::string>>> only_copies() override {
    std::vector<std::string> found;
    CO_TRY(const bool was_used, co_await node_.was_used());
    if (!was_used) co_return found;
    CO_TRY_STATUS(co_await node_.open());
    const size_t wallets = node_.wallets().stored().size();
    if (wallets > 0)
      found.push_back(wallets == 1 ? "its Bitcoin wallet" : fmt::format("its {} Bitcoin wallets", wallets));
    co_return found;
  }
  Task<Result<std::vector<std::string>>> immovable_copies() override { return only_copies(); }

 private:
  ServiceContext context_;
  BitcoinNode node_;
  Publisher publisher_;
  rpc::Server rpc_;
  BitcoinBackup backup_{context_, node_};
  ledgers::ChainHeights heights_{
      context_,
      {.name = "Bitcoin", .peer_port = peer_protocol, .method = ledgers::method::bitcoin_height, .own_height = [this] {
         return ledgers::shared_height_of(node_);
       }}};
};

}  // namespace

std::unique_ptr<Service> make_bitcoin_service(ServiceContext context) {
  return std::make_unique<BitcoinService>(std::move(context));
}

}  // namespace asterism::bitcoin
