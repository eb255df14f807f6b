#include "services/ledgers/ethereum/replicated_chain.h"

#include "engine/group/frozen_map.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "services/ledgers/defects.h"
#include "services/ledgers/ethereum/attempt_format.h"
#include "services/ledgers/settings.h"

namespace asterism::ledgers {
namespace {

constexpr Duration answer_limit = 30s, news_patience = 2s;
constexpr Duration interval_least = 10ms, poll_pause = 10ms;
constexpr Duration pay_again_after = 200ms;  // where that defect is planted
constexpr const char* news_method = "asterism_news";
constexpr const char* untouched_method = "asterism_untouched";

Error no_source() {
  return {ErrorCode::invalid_argument,
          "this chain begins from no other one: restart with asterism up --fork-url URL for that"};
}

/// The node's configuration has checked the mnemonic.
std::vector<DevelopmentAccount> chosen_accounts(const ServiceSettings& settings) {
  if (!settings.is_set(ethereum_mnemonic)) return {development_accounts().begin(), development_accounts().end()};
  return accounts_of_mnemonic(settings.text(ethereum_mnemonic)).value_or(std::vector<DevelopmentAccount>{});
}

/// The node's configuration has checked the text.
std::optional<ParsedGenesis> chosen_genesis_json(const ServiceSettings& settings) {
  auto parsed = parse_genesis(settings.text(ethereum_genesis_json));
  return parsed ? std::optional(std::move(*parsed)) : std::nullopt;
}

std::optional<Genesis> chosen_genesis(const ServiceSettings& settings, Accounts accounts,
                                      const std::optional<ParsedGenesis>& file) {
  if (file)
    return Genesis{.chain_id =
                       settings.is_set(ethereum_chain_id) ? settings.number(ethereum_chain_id) : file->chain_id};
  Genesis genesis{.chain_id = settings.number(ethereum_chain_id), .accounts = addresses_of(accounts)};
  if (const auto fee = settings.number(ethereum_base_fee)) genesis.base_fee = uint256{*fee};
  if (!genesis.chain_id && !genesis.base_fee && !settings.is_set(ethereum_mnemonic)) return std::nullopt;
  return genesis;
}

/// Splits into parts that each fit a command; only code is large.
std::vector<Learned> split(Learned learned) {
  constexpr size_t room = command_bytes_max - (16 << 10);
  std::vector<Learned> parts(1);
  std::swap(parts[0].slots, learned.slots);
  std::swap(parts[0].blocks, learned.blocks);
  size_t size = encode_record(parts[0]).size();
  for (Learned::Account& account : learned.accounts) {
    if (size > 0 && size + account.code.size() + 100 > room) {
      parts.emplace_back();
      size = 0;
    }
    size += account.code.size() + 100;
    parts.back().accounts.push_back(std::move(account));
  }
  return parts;
}

template <class T>
Result<T> in_time(Result<T> said) {
  if (said || said.error().code != ErrorCode::timeout) return said;
  return fail(ErrorCode::overloaded,
              "fetching state from the chain that this one began from took more than {} s: try again, the state "
              "fetched so far is kept",
              std::chrono::duration_cast<std::chrono::seconds>(answer_limit).count());
}

}  // namespace

class ReplicatedChain::Replica final : public group::StoredMachine {
 public:
  Replica(ReplicatedChain& owner, ShardId group)
      : StoredMachine(owner.context_.member.state(), group), owner_(owner), chain_(map_) {}

  const DeveloperChain& chain() const { return chain_; }
  DeveloperChain& chain() { return chain_; }
  const group::StoredMap& map() const { return map_; }
  bool gives_way() const override { return true; }

 private:
  Result<Bytes> take(const group::Entry&, BytesView command) override {
    Result<Bytes> outcome = encode_attempt(chain_.apply(command));
    owner_.changed(*this);
    return outcome;
  }
  Status load() override {
    TRY_STATUS(chain_.open());
    owner_.changed(*this);
    return {};
  }

  ReplicatedChain& owner_;
  DeveloperChain chain_;
};

/// What a node asks the leader.
struct ReplicatedChain::Question {
  uint8_t version = 1;
  std::string method{};
  Bytes parameters{};  // JSON; for news what is known
  uint64_t now_ms = 0;
  void fields(auto& io) { io(version, method, parameters, now_ms); }
};

ReplicatedChain::ReplicatedChain(ServiceContext& context)
    : ServedChain(context.disk, context.log, chosen_accounts(context.settings)),
      context_(context),
      group_(
          context.member, {.section = "ledger", .scope = chain_scope, .folder = ledgers_folder},
          [this](StateStore&, ShardId group) { return std::make_shared<Replica>(*this, group); },
          [this](Bytes question) { return answer_as_leader(std::move(question)); }),
      genesis_json_(chosen_genesis_json(context.settings)),
      genesis_file_hash_(genesis_json_ ? hash_of(genesis_json_->file) : std::nullopt),
      genesis_(chosen_genesis(context.settings, accounts(), genesis_json_)),
      rules_{.code_bytes_max = context.settings.number(ethereum_code_size_limit).value_or(usual_code_bytes_max)},
      tasks_(context.executor) {
  if (auto source = SourceChain::make(context)) {
    source_ = std::move(*source);
  } else {
    context_.log.error("the chain cannot begin from another one: {}", source.error().message);
  }
  begun_ = !source_ && !genesis_;
}

ReplicatedChain::~ReplicatedChain() = default;

// The way to the leader.

Task<Result<Bytes>> ReplicatedChain::propose(CommandKind what) {
  const auto* transaction = std::get_if<command::SendSigned>(&what);
  if (transaction == nullptr || !context_.defects.has(defect::answer_unreplicated))
    co_return co_await replicate(std::move(what));
  const Hash hash = keccak256(transaction->transaction);
  tasks_.spawn([](ReplicatedChain& self, CommandKind later) -> Task<void> {
    (void)co_await self.replicate(std::move(later));
  }(*this, std::move(what)));
  co_return Bytes(hash.view());
}

Task<Result<Bytes>> ReplicatedChain::replicate(CommandKind what) {
  // Asking has the chain begin as the settings say, which a command does not.
  if (!begun_) {
    CO_TRY(std::ignore, co_await ask("eth_blockNumber", "[]"));
  }
  const Instant deadline = context_.executor.now() + answer_limit;
  while (true) {
    CO_TRY(Attempt outcome, decode_attempt(co_await propose_once(what, deadline)));
    auto* unknown = std::get_if<Unknown>(&outcome);
    if (unknown == nullptr) co_return std::get<Bytes>(std::move(outcome));
    CO_TRY_STATUS(co_await learn(std::move(*unknown), deadline));
  }
}

Task<Result<Bytes>> ReplicatedChain::propose_once(const CommandKind& what, Instant deadline) {
  CO_TRY_STATUS(co_await group_.create(deadline));
  Command chosen = command_for(what);
  const Bytes command = encode_record(chosen);
  while (context_.defects.has(defect::pay_again) && context_.executor.now() + pay_again_after < deadline) {
    auto outcome = co_await group_.propose(command, context_.executor.now() + pay_again_after);
    if (outcome || outcome.error().code != ErrorCode::timeout) co_return outcome;
  }
  co_return co_await group_.propose(command, deadline);
}

Command ReplicatedChain::command_for(CommandKind what) const {
  Command made{.now_ms = now_ms(),
               .what = std::move(what),
               .keeps_names = true,
               .rules = rules_,
               .level = context_.member.cluster.level()};
  if (std::holds_alternative<command::Begin>(made.what) || std::holds_alternative<command::Reset>(made.what))
    made.genesis = genesis_;
  if (made.genesis && genesis_json_) made.genesis_file = genesis_json_->file;
  return made;
}

Task<Result<Bytes>> ReplicatedChain::ask(std::string method, Bytes parameters) {
  const Instant deadline = context_.executor.now() + answer_limit;
  const Bytes question =
      encode_record(Question{.method = std::move(method), .parameters = std::move(parameters), .now_ms = now_ms()});
  while (true) {
    auto encoded = group_.machine<Replica>() && context_.defects.has(defect::ask_own_replica)
                       ? co_await answer_as_leader(question)
                       : co_await group_.query(question, deadline);
    // The leader's queue is short, and shared by all nodes.
    if (!encoded && encoded.error().code == ErrorCode::overloaded && context_.executor.now() + 1s < deadline) {
      co_await sleep_for(poll_pause);
      continue;
    }
    CO_TRY(Attempt attempt, decode_attempt(std::move(encoded)));
    if (auto* unknown = std::get_if<Unknown>(&attempt)) {
      CO_TRY_STATUS(co_await learn(std::move(*unknown), deadline));
      continue;
    }
    begun_ = true;
    Bytes answered = std::get<Bytes>(std::move(attempt));
    if (!answered.starts_with(EarlierQuestion::member)) co_return answered;
    if (!source_) co_return fail(no_source());
    json::error_code malformed;
    const json::value earlier = json::parse(BytesView(answered).substr(EarlierQuestion::member.size()), malformed);
    co_return co_await source_->answer(EarlierQuestion::from_json(earlier));
  }
}

Task<Result<bool>> ReplicatedChain::is_untouched() {
  if (!group_.id()) co_return true;
  const Bytes question = encode_record(Question{.method = untouched_method});
  CO_TRY(const Bytes answer, co_await group_.query(question, context_.executor.now() + answer_limit));
  co_return answer == "yes";
}

bool ReplicatedChain::replica_is_untouched() const { return group_.machine<Replica>()->chain().untouched(); }

Task<Result<ReplicatedChain::News>> ReplicatedChain::news_since(News known) {
  CO_TRY(const Bytes answered, co_await ask(news_method, encode_record(known)));
  co_return decode_record<News>(answered);
}

// Where another chain is the beginning. The node that the client asked fetches missing data from it, has the data
// recorded, and retries: so all replicas know the same, and none waits for another chain.

Task<Status> ReplicatedChain::learn(Unknown unknown, Instant deadline) {
  if (!source_) co_return fail(no_source());
  if (!unknown.fork) {
    CO_TRY(command::Fork fork,
           in_time(co_await with_deadline(deadline, source_->fork(source_->block(), addresses_of(accounts())))));
    CO_TRY(std::ignore, co_await propose_once(command::Begin{std::move(fork)}, deadline));
    co_return Status();
  }
  const Hash fork = unknown.fork->hash;
  CO_TRY(Learned learned, in_time(co_await with_deadline(deadline, source_->learn(std::move(unknown)))));
  for (Learned& part : split(std::move(learned))) {
    CO_TRY(std::ignore, co_await propose_once(command::Learn{fork, std::move(part)}, deadline));
  }
  co_return Status();
}

Task<Status> ReplicatedChain::prepare(std::vector<CommandKind>& commands, RpcCall& call) {
  auto* reset = commands.empty() ? nullptr : std::get_if<command::Reset>(&commands.front());
  if (reset != nullptr) {
    CO_TRY(reset->fork, co_await fork_for(call));
  }
  co_return Status();
}

Task<Result<std::optional<command::Fork>>> ReplicatedChain::fork_for(RpcCall& reset) {
  const auto wanted = wanted_fork(reset);
  if (!wanted || reset.failure()) co_return std::nullopt;
  if (!source_) co_return fail(no_source());
  // Accepts only the configured URL: any web page may call this, and must not direct the node's requests.
  const Result<Url> url = wanted->url.empty() ? source_->url() : parse_url(wanted->url);
  if (!url || *url != source_->url())
    co_return fail(ErrorCode::invalid_argument,
                   "the chain begins only from the URL that it was started with: leave out jsonRpcUrl, or restart with "
                   "asterism up --fork-url URL");
  CO_TRY(command::Fork fork, co_await source_->fork(wanted->block, addresses_of(accounts())));
  co_return std::optional(std::move(fork));
}

// On the leader.

Task<Result<Bytes>> ReplicatedChain::answer_as_leader(Bytes bytes) {
  CO_TRY(Question question, decode_record<Question>(bytes));
  const std::shared_ptr<Replica> replica = group_.machine<Replica>();
  // Questions of other nodes arrive together, and a quick one may have a long answer.
  co_await yield_now();
  co_await context_.member.local_groups.between_entries(group_.id());
  if (group_.machine<Replica>() != replica) co_return fail(ErrorCode::not_leader, "its replica has ended");
  if (question.method == untouched_method) co_return Bytes(replica_is_untouched() ? "yes" : "no");
  if (source_ && replica->chain().untouched()) co_return encode_attempt(Unknown{});
  const ChainReader& reader = replica->chain().reader();
  // Calls and estimates read the stored rules, which any command updates.
  const bool has_other_rules = reader.settings().rules.value_or(DevelopmentRules{}) != rules_;
  const auto began_otherwise = [&] {
    return genesis_ != reader.settings().genesis || genesis_file_hash_ != reader.settings().genesis_file;
  };
  if (reader.empty() || has_other_rules || (genesis_ && began_otherwise() && replica->chain().untouched())) {
    CO_TRY(std::ignore, co_await propose_once(command::Begin{}, context_.executor.now() + answer_limit));
    co_await context_.member.local_groups.between_entries(group_.id());
  }
  if (source_ && !reader.settings().fork && !std::exchange(warned_, true))
    context_.log.warning(
        "the developers' chain began without ethereum_fork_url and goes on so: hardhat_reset with forking begins anew");
  if (began_otherwise() && !std::exchange(warned_, true))
    context_.log.warning(
        "the developers' chain keeps the chain id, base fee and funded accounts that it began with: "
        "hardhat_reset begins anew with those of the settings");
  if (question.method == news_method) {
    CO_TRY(const News known, decode_record<News>(question.parameters));
    co_return co_await wait_for_news(replica, known);
  }
  Result<Attempt> answered =
      co_await answer_question({std::move(question.method), std::move(question.parameters), question.now_ms / 1000},
                               replica->map(), [this, replica] { return freeze(replica); });
  co_return encode_attempt(std::move(answered));
}

Task<std::unique_ptr<FrozenMap>> ReplicatedChain::freeze(std::shared_ptr<Replica> replica) {
  co_await context_.member.local_groups.between_entries(group_.id());
  co_return std::make_unique<group::FrozenMap>(context_.member.state(), group_.id(), *replica->stored_map());
}

Task<Result<Bytes>> ReplicatedChain::wait_for_news(std::shared_ptr<Replica> replica, News known) {
  const Instant patience = context_.executor.now() + news_patience;
  const auto now = [&] {
    const ChainSettings& settings = replica->chain().reader().settings();
    return News{settings.blocks_mined, settings.transactions_taken, settings.position.head};
  };
  while (now() == known && context_.executor.now() < patience) {
    (void)co_await with_deadline(patience, woken(news_));
    co_await context_.member.local_groups.between_entries(group_.id());
  }
  co_return encode_record(now());
}

void ReplicatedChain::changed(Replica& replica) {
  news_.wake_all();
  const bool leads = group_.is_leader();
  for (const std::string& line : replica.chain().take_printed())
    if (leads) context_.log.info("console.log: {}", line);
  if (replica.chain().reader().settings().mining_interval_ms > 0 && !std::exchange(mining_, true))
    tasks_.spawn(mine_at_intervals());
}

/// Proposes a block at each interval while this node leads.
Task<void> ReplicatedChain::mine_at_intervals() {
  while (group_.machine<Replica>()) {
    const uint64_t interval = group_.machine<Replica>()->chain().reader().settings().mining_interval_ms;
    if (interval == 0) break;
    co_await sleep_for(std::max(Duration(std::chrono::milliseconds(interval)), interval_least));
    if (group_.is_leader()) (void)co_await propose(command::Mine{});
  }
  mining_ = false;
}

}  // namespace asterism::ledgers
