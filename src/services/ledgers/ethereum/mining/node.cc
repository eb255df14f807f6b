#include "services/ledgers/ethereum/mining/node.h"

#include "engine/runtime/timeout.h"
#include "services/ledgers/ethereum/mining/work.h"

namespace asterism::ledgers::mining {
namespace {

constexpr Duration news_patience = 2s;
constexpr Duration candidate_lasts = 2s;  // then it lacks what came meanwhile, and its time is over
constexpr Duration clock_pause = 10s;     // while the chain is too far ahead of the clock
constexpr size_t attempts_at_once = 2'000;

std::unexpected<Error> not_when_mined(std::string_view what) {
  return fail(ErrorCode::invalid_argument, "{}: that is for clusters started with --mining instant", what);
}

/// Whether it changes only a miner's own settings.
bool is_about_mining(const command::Configure& change) {
  const command::Configure allowed{.mines_at_once = change.mines_at_once, .coinbase = change.coinbase};
  return encode_record(command::Configure(allowed)) == encode_record(command::Configure(change));
}

}  // namespace

Node::Node(Parts parts, Address coinbase)
    : ServedChain(parts.disk, parts.log), PeerNode(std::move(parts), "ledgers/ethereum"), coinbase_(coinbase) {}

Result<PeerConversation*> Node::open_chain(DurableMap& map) {
  TRY(chain_, Blockchain::open(map, parts_.clock, coinbase_, parts_.defects));
  chain_->on_steps([this](const Blockchain::Steps&) { changed(); });
  chain_->on_transaction([this](const Pool::Entry&) { changed(); });
  peers_ = std::make_unique<Peers>(*chain_, parts_.clock, parts_.random.next(),
                                   [this](Peers::Id id) { connections().wake(id); });
  tasks_.spawn(mine());
  return peers_.get();
}

void Node::changed() {
  for (const std::string& line : chain_->take_printed()) parts_.log.info("console.log: {}", line);
  changed_.wake_all();
}

// Mining.

/// As long as transactions wait or a client may wait for confirmations.
Task<void> Node::mine() {
  while (true) {
    auto candidate = chain_->assemble();
    if (!candidate) {
      co_await sleep_for(clock_pause);
      continue;
    }
    if (!candidate->is_wanted || !chain_->reader().settings().mines_at_once) {
      co_await changed_.wait();
      continue;
    }
    BlockHeader& header = candidate->block.header;
    const uint64_t nonce = parts_.random.next();
    std::memcpy(header.nonce.bytes.data(), &nonce, sizeof nonce);
    const Instant end = parts_.clock.now() + candidate_lasts;
    while (parts_.clock.now() < end && chain_->tip().id == header.parent_hash) {
      const bool found = search(header, attempts);
      if (found && co_await room()) (void)chain_->add(candidate->block);
      co_await sleep_for(rest);
    }
  }
}

/// At full speed, for clients that ask for blocks.
Task<Result<Bytes>> Node::mine_now(command::Mine wanted) {
  if (wanted.interval_s > 0) co_return not_when_mined("blocks get the time at which they are mined");
  while (wanted.blocks > 0) {
    CO_TRY_STATUS(co_await room());
    CO_TRY(auto candidate, chain_->assemble());
    BlockHeader& header = candidate.block.header;
    bool found = false;
    while (!found && chain_->tip().id == header.parent_hash) {
      found = search(header, attempts_at_once);
      co_await long_turn();
    }
    if (!found || chain_->tip().id != header.parent_hash) continue;  // another block came first
    CO_TRY(std::ignore, chain_->add(std::move(candidate.block)));
    --wanted.blocks;
  }
  co_return Bytes{};
}

// JSON-RPC.

ServedChain::News Node::news() const {
  const ChainSettings& settings = chain_->reader().settings();
  return {settings.blocks_mined, settings.transactions_taken, settings.position.head};
}

Task<Result<ServedChain::News>> Node::news_since(News known) {
  CO_TRY_STATUS(co_await open());
  const Instant patience = parts_.clock.now() + news_patience;
  while (news() == known && parts_.clock.now() < patience) (void)co_await with_deadline(patience, woken(changed_));
  co_return news();
}

Task<Result<Bytes>> Node::ask(std::string method, Bytes parameters) {
  CO_TRY_STATUS(co_await open());
  CO_TRY(Attempt answered, co_await answer_question({std::move(method), std::move(parameters), chain_->now_s()}, map(),
                                                    [this] { return finished(map().freeze()); }));
  co_return std::get<Bytes>(std::move(answered));  // a mined chain has no source chain
}

/// A command's changes are on disk before it is answered.
Task<Result<Bytes>> Node::propose(CommandKind what) {
  CO_TRY_STATUS(co_await open());
  CO_TRY_STATUS(co_await room());
  Result<Bytes> outcome;
  if (const auto* mine = std::get_if<command::Mine>(&what)) {
    outcome = co_await mine_now(*mine);
  } else if (const auto* signed_one = std::get_if<command::SendSigned>(&what)) {
    CO_TRY(const Transaction transaction, decode_transaction(signed_one->transaction));
    CO_TRY(const Hash hash, chain_->accept(transaction));
    outcome = Bytes(hash.view());
  } else if (const auto* configure = std::get_if<command::Configure>(&what)) {
    if (!is_about_mining(*configure))
      co_return not_when_mined("neither time nor accounts of a mined chain can be changed");
    outcome = chain_->apply(*configure);
    changed_.wake_all();
  } else if (const auto* send = std::get_if<command::Submit>(&what)) {
    outcome = chain_->apply(*send);
  } else if (const auto* add = std::get_if<command::AddFilter>(&what)) {
    outcome = chain_->apply(*add);
  } else if (const auto* until = std::get_if<command::AddFilterUntil>(&what)) {
    outcome = chain_->apply(until->add);
  } else if (const auto* advance = std::get_if<command::AdvanceFilter>(&what)) {
    outcome = chain_->apply(*advance);
  } else if (const auto* remove = std::get_if<command::RemoveFilter>(&what)) {
    outcome = chain_->apply(*remove);
  } else {
    co_return not_when_mined("a mined chain does not support snapshots, reverts or changes of accounts");
  }
  if (outcome) CO_TRY_STATUS(co_await durable());
  co_return outcome;
}

Bytes Node::answer_here(RpcCall& call) {
  if (call.method() == "net_peerCount") return encode_result(quantity(connections().size()));
  if (call.method() != "asterism_setNetworkActive") return ServedChain::answer_here(call);
  call.expect_at_most(1);
  const bool is_active = call.yes_or_no(call.at(0));
  if (call.failure()) return encode_error(*call.failure());
  connections().cut_off(!is_active);
  return encode_result(json::value(is_active));
}

void Node::report(MetricsPage& page) const {
  if (!is_open()) return;
  const auto gauge = [&](std::string_view name, std::string_view help, uint64_t value) {
    page.gauge(name, help, static_cast<double>(value));
  };
  gauge("asterism_ethereum_height", "Blocks of Ethereum's mined chain after the first.", chain_->tip().height);
  gauge("asterism_ethereum_peers", "Connections to other nodes of Ethereum's mined chain.", connections().size());
  gauge("asterism_ethereum_pool_transactions", "Transactions that wait for a block of it.", chain_->pool().size());
}

}  // namespace asterism::ledgers::mining
