#include "services/ledgers/service/ledgers_service.h"

#include "front/access/all_chain_users.h"
#include "services/ledgers/defects.h"
#include "services/ledgers/ethereum/mining/node.h"
#include "services/ledgers/ethereum/replicated_chain.h"
#include "services/ledgers/ethereum/server.h"
#include "services/ledgers/ledger_service_peers.h"
#include "services/ledgers/ledger_service_routes.h"
#include "services/ledgers/service/bitcoin_backup.h"
#include "services/ledgers/service/bitcoin_service.h"
#include "services/ledgers/service/chain_heights.h"
#include "services/ledgers/service/ethereum_backup.h"
#include "services/ledgers/settings.h"
#include "services/ledgers/simulation/workload.h"

namespace asterism::ledgers {

namespace {

constexpr const char* miner_protocol = "ethereum_p2p";

/// By which people see in a block who mined it: "miner" in ASCII, and the node's number.
Address coinbase_of(NodeId node) {
  Bytes bytes = "miner";
  bytes.resize(sizeof(Address::bytes) - sizeof(uint32_t));
  ByteWriter(bytes).u32_be(node.value);
  return from_bytes<Address>(bytes);
}

/// Each mined chain gets the context's memory: Bitcoin, and Ethereum where nodes mine it.
ServiceContext with_memory_of_one_chain(ServiceContext context) {
  if (context.settings.text(ethereum_mining) == "work") context.memory_bytes /= 2;
  return context;
}

class LedgerService final : public Service, public NodeData {
 public:
  explicit LedgerService(ServiceContext context)
      : context_(with_memory_of_one_chain(std::move(context))),
        chain_(context_),
        miner_(context_.settings.text(ethereum_mining) == "work" ? make_miner() : nullptr),
        ethereum_(context_, served()),
        bitcoin_(bitcoin::make_bitcoin_service(context_)) {
    if (!miner_) return;
    mined_heights_.emplace(context_, ChainHeights::Chain{.name = "Ethereum",
                                                         .peer_port = miner_protocol,
                                                         .method = method::ethereum_height,
                                                         .own_height = [this] { return shared_height_of(*miner_); }});
    context_.member.liveness.on_change([this](NodeId, bool up) {
      if (up) miner_->connections().look_for_neighbours();
    });
  }

  Status listen(std::string_view port, const asterism::Address& address) override {
    if (port == "ethereum" && miner_ && chain_.has_genesis())
      return fail(ErrorCode::unsupported,
                  "--genesis, --chain-id, --base-fee and --mnemonic are not supported with --mining work");
    const ServiceSettings& settings = context_.settings;
    if (port == "ethereum" && settings.is_set(ethereum_genesis_json) &&
        (settings.is_set(ethereum_fork_url) || settings.is_set(ethereum_base_fee)))
      return fail(ErrorCode::unsupported, "--fork-url and --base-fee are not supported with --genesis");
    if (port == "ethereum" && miner_ && settings.is_set(ethereum_code_size_limit))
      return fail(ErrorCode::unsupported, "--code-size-limit is not supported with --mining work");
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
  /// A chain that has not been used is left out, since asking would begin it.
  Task<Result<Holdings>> holdings(Instant deadline) override {
    CO_TRY(Holdings held, co_await bitcoin_->holdings(deadline));
    if (miner_ ? miner_->is_open() : bool(chain_.group().id())) {
      CO_TRY(const uint64_t height, co_await served().height());
      held.counts.push_back({"ethereum_blocks", height});
    }
    held.counts.insert(held.counts.begin(), {"chains", held.counts.size()});
    co_return held;
  }
  std::vector<ServiceRoute> routes() override {
    const NodeInfo* self = context_.member.cluster.node(context_.self);
    // A request would begin a chain that no other node learns of.
    if (self != nullptr && !has_mined_chains(*self)) return {};
    const auto answer = [this](HttpRequest request, Caller caller) -> Task<HttpResponse> {
      co_return HttpResponse::json(200, co_await served().answer(std::move(request.body), std::move(caller)));
    };
    std::vector<ServiceRoute> all =
        rpc_routes(context_, ethereum_chain,
                   {"eth_accounts", "eth_blockNumber", "eth_getBalance", "eth_getBlockByHash", "eth_getBlockByNumber",
                    "eth_getCode", "eth_getTransactionByHash", "eth_getTransactionCount", "eth_getTransactionReceipt",
                    "debug_traceTransaction"},
                   {"evm_mine", "eth_sendTransaction"}, answer);
    std::ranges::move(bitcoin_->routes(), std::back_inserter(all));
    return all;
  }
  ServiceBackup* backup() override { return &backup_; }
  std::map<std::string, std::string> scope_names() const override { return {{chain_scope, "the developers' chain"}}; }
  Task<std::vector<std::string>> verify(Instant deadline) override { return chain_.verify(deadline); }
  Task<Result<std::vector<Lack>>> lacks(bool has_lost_disk) override {
    CO_TRY(std::vector<Lack> found, co_await bitcoin_data().lacks(has_lost_disk));
    if (!found.empty() || !has_lost_disk || !mined_heights_) co_return found;
    co_return co_await mined_heights_->lacks();
  }
  Task<Result<std::vector<std::string>>> only_copies() override { return bitcoin_data().only_copies(); }
  Task<Result<std::vector<std::string>>> immovable_copies() override { return bitcoin_data().immovable_copies(); }

 private:
  std::unique_ptr<mining::Node> make_miner() {
    return std::make_unique<mining::Node>(
        PeerNode::Parts{.executor = context_.executor,
                        .clock = context_.clock,
                        .random = context_.random,
                        .disk = context_.disk,
                        .network = context_.plain_clients,
                        .log = context_.log.child("miner"),
                        .neighbours = [this] { return neighbours(context_, miner_protocol); },
                        .defects = context_.defects,
                        .memory_bytes = context_.memory_bytes / 2},
        coinbase_of(context_.self));
  }
  NodeData& bitcoin_data() { return dynamic_cast<NodeData&>(*bitcoin_); }
  ServedChain& served() { return miner_ ? static_cast<ServedChain&>(*miner_) : chain_; }

  ServiceContext context_;
  ReplicatedChain chain_;
  std::unique_ptr<mining::Node> miner_;
  EthereumServer ethereum_;
  std::unique_ptr<Service> bitcoin_;
  LedgerBackup backup_{context_, chain_, miner_.get(), *bitcoin_->backup()};
  std::optional<ChainHeights> mined_heights_;
};

}  // namespace

constexpr PortVariable ethereum_variables[] = {{"ETH_RPC_URL", "http{s}://{address}"}};

ServiceDescriptor describe_ledgers() {
  return {
      .name = "ledgers",
      .ports = {{.name = "ethereum",
                 .standard = 8545,
                 .clients = "Ethereum clients",
                 .example = "cast block-number --rpc-url http://{}",
                 .use = "asks the developers' chain; ethers, viem and hardhat work",
                 .variables = ethereum_variables},
                {.name = miner_protocol,
                 .clients = "peers in a chain of Ethereum that nodes mine",
                 .plain = true,
                 .setting = &ethereum_mining,
                 .standard_with_setting = 30303},
                {.name = "bitcoin", .standard = 18443, .clients = "Bitcoin clients"},
                {.name = "bitcoin_p2p", .standard = 18444, .clients = "peers in Bitcoin's network", .plain = true},
                {.name = "bitcoin_zmq", .clients = "subscribers by ZMQ to Bitcoin's blocks", .plain = true},
                {.name = "bitcoin_zmq_tx", .clients = "subscribers by ZMQ to Bitcoin's transactions", .plain = true}},
      .settings = {&ethereum_mining, &ethereum_fork_url, &ethereum_fork_block, &ethereum_chain_id, &ethereum_base_fee,
                   &ethereum_mnemonic, &ethereum_code_size_limit, &ethereum_genesis_json},
      .resources = {chain_resources, wallet_resources},
      .data_folder = ledgers_folder,
      .backup = {.item = "wallet", .item_prefix = bitcoin::wallet_item},
      .lost_with_machines = "the Bitcoin wallets of the machines that are gone",
      .memory_share = 8,
      .defects = defect::of_ledgers,
      .make = make_service<LedgerService>,
      .make_workload = simulation::make_workload<simulation::PaymentLoad>};
}

}  // namespace asterism::ledgers
