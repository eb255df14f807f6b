#include "services/ledgers/ethereum/subscriptions.h"

#include <algorithm>

#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "front/access/over_limit.h"
#include "services/ledgers/ethereum/filters.h"

namespace asterism::ledgers {
namespace {

constexpr Duration try_again_after = 200ms, check_login_every = 1s;
constexpr uint64_t transactions_asked_max = 1000;  // at a time
constexpr int question_attempts_max = 5;           // while the chain answers other questions

/// Zero if the member is malformed.
Hash hash_in(const json::value& object, std::string_view name) { return RpcCall("", {}).hash(member(object, name)); }
uint64_t number_in(const json::value& object, std::string_view name) {
  return RpcCall("", {}).small_number(member(object, name));
}

}  // namespace

Task<void> ClientSocket::run() {
  tasks_.spawn(answer_calls());
  while (!has_ended()) {
    if (caller_.user)
      (void)co_await with_timeout(check_login_every, woken(ending_));
    else
      co_await ending_.wait();
  }
  if (end_->has_value()) co_return;
  const RpcError reason{.code = RpcError::refused, .message = end_->error().message};
  (void)co_await socket_.send(encode_response(nullptr, encode_error(reason)));
}

void ClientSocket::end(Status reason) {
  if (!end_) end_ = std::move(reason);
  ending_.wake_all();
}

/// Also ends the WebSocket if its login is gone.
bool ClientSocket::has_ended() {
  if (Status logged_in = caller_.check_login(); !logged_in) end(std::move(logged_in));
  return end_.has_value();
}

Task<void> ClientSocket::answer_calls() {
  while (true) {
    const auto message = co_await socket_.receive();
    while (message && !caller_.count_request()) co_await sleep_for(request_limit_poll);
    if (!message || has_ended()) co_return end({});
    json::error_code error;
    const json::value request = json::parse(message->payload, error);
    const json::object* object = request.if_object();
    const json::value* method = object != nullptr ? object->if_contains("method") : nullptr;
    const json::value* id = object != nullptr ? object->if_contains("id") : nullptr;
    const json::value* parameters = object != nullptr ? object->if_contains("params") : nullptr;
    Bytes answer;
    if (method != nullptr && id != nullptr && parameters != nullptr && *method == "eth_subscribe") {
      answer = encode_response(*id, co_await subscribe(*parameters));
    } else if (method != nullptr && id != nullptr && parameters != nullptr && *method == "eth_unsubscribe") {
      answer = encode_response(*id, unsubscribe(*parameters));
    } else {
      answer = co_await chain_.answer(message->payload, caller_);
    }
    if (!answer.empty() && !co_await socket_.send(std::move(answer))) co_return end({});
  }
}

Task<Bytes> ClientSocket::subscribe(json::value parameters) {
  RpcCall call("eth_subscribe", parameters);
  Subscription made;
  call.expect_at_most(call.at(0) == "logs" || call.at(1) == false ? 2 : 1);
  if (call.at(0) == "logs") {
    made.kind = FilterKind::logs;
    made.criteria = call.map(call.at(1), "filter");
    (void)call.criteria(call.at(1));
    if (!member(call.at(1), "blockHash").is_null()) call.invalid("a subscription has no blockHash");
  } else if (call.at(0) == "newPendingTransactions") {
    made.kind = FilterKind::transactions;
  } else if (call.at(0) != "newHeads") {
    call.fail({.code = RpcError::invalid_parameters, .message = "there are newHeads, logs and newPendingTransactions"});
  }
  if (subscriptions_.size() >= subscriptions_max)
    call.fail({.code = RpcError::refused, .message = fmt::format("at most {} subscriptions", subscriptions_max)});
  if (call.failure()) co_return encode_error(*call.failure());
  if (!following_) {
    const Status begun = co_await begin_following();
    if (!begun) co_return encode_error(RpcError::of(begun.error()));
  }
  const std::string id = to_string(uint256{next_++});
  subscriptions_[id] = std::move(made);
  co_return encode_result(json::value(id));
}

Bytes ClientSocket::unsubscribe(const json::value& parameters) {
  const RpcCall call("eth_unsubscribe", parameters);
  const json::string* id = call.at(0).if_string();
  return encode_result(json::value(id != nullptr && subscriptions_.erase(std::string(*id)) > 0));
}

Task<Status> ClientSocket::begin_following() {
  CO_TRY(known_, co_await chain_.news_since({}));
  CO_TRY(const Tip tip, co_await ask_tip());
  instance_ = tip.instance;
  first_block_ = tip.first;
  next_block_ = tip.head + 1;
  recent_.assign(1, tip.hash);
  told_.clear();
  following_ = true;
  tasks_.spawn(follow());
  co_return Status();
}

Task<void> ClientSocket::follow() {
  Status told;
  while (told && !end_ && !subscriptions_.empty()) told = co_await tell_news();
  following_ = false;
  if (!told && !subscriptions_.empty())
    end(fail(told.error().code, "the subscriptions have ended: {}", told.error().message));
}

Task<Status> ClientSocket::tell_news() {
  CO_TRY(const News news, co_await news_since(known_));
  CO_TRY(const Tip tip, co_await ask_tip());
  CO_TRY(bool is_on_chain, co_await go_back_to_chain(tip, news.head));
  // The chain has changed again, so the next news comes at once.
  if (!is_on_chain) co_return Status();
  co_await take_back_logs();
  const News before = std::exchange(known_, news);
  CO_TRY_STATUS(co_await tell_transactions(before.transactions, news.transactions));
  while (is_on_chain && next_block_ <= tip.head && !end_ && !subscriptions_.empty()) {
    CO_TRY(is_on_chain, co_await tell_next_block());
    co_await yield_now();
  }
  co_return Status();
}

/// Lowers `next_block_` until the chain has all blocks before it. Those above `head` count as gone, even if they have
/// been mined again. Returns false if the chain has changed meanwhile.
Task<Result<bool>> ClientSocket::go_back_to_chain(Tip tip, uint64_t head) {
  if (tip.instance != instance_) {
    instance_ = tip.instance;
    first_block_ = tip.first;
    recent_.clear();
    next_block_ = 0;
    co_await take_back_logs();
    next_block_ = tip.first;
  }
  for (; !recent_.empty(); recent_.pop_back(), --next_block_) {
    if (next_block_ - 1 > head) continue;
    CO_TRY(const bool has_stayed, co_await is_in_chain(next_block_ - 1, recent_.back()));
    if (has_stayed) co_return true;
  }
  if (next_block_ <= first_block_) co_return true;
  co_return co_await go_back_to_unchanged_block();
}

/// For a chain that has none of the recent blocks. Of its blocks, no more are new than were mined since `known_`.
Task<Result<bool>> ClientSocket::go_back_to_unchanged_block() {
  while (true) {
    CO_TRY(const News now, co_await news_since({}));
    const uint64_t mined = std::min(now.blocks - known_.blocks, now.head);
    const uint64_t unchanged = std::max(first_block_, std::min(next_block_ - 1, now.head - mined));
    // The hash that the turn before has read is that of an unchanged block.
    if (!recent_.empty() && unchanged == next_block_ - 1) co_return true;
    recent_.clear();
    next_block_ = unchanged + 1;
    CO_TRY(const json::value block, co_await ask_block(unchanged));
    if (block.is_null()) co_return false;
    recent_.push_back(hash_in(block, "hash"));
  }
}

/// The logs of the blocks from `next_block_` on, the latest first.
Task<void> ClientSocket::take_back_logs() {
  while (!told_.empty() && told_.back().block >= next_block_) {
    Told gone = std::move(told_.back());
    told_.pop_back();
    gone.log["removed"] = true;
    co_await tell(gone.subscription, json::serialize(gone.log));
  }
}

/// Returns false if the chain has gone back meanwhile.
Task<Result<bool>> ClientSocket::tell_next_block() {
  CO_TRY(const json::value block, co_await ask_block(next_block_));
  if (block.is_null()) co_return false;
  if (!recent_.empty() && hash_in(block, "parentHash") != recent_.back()) {
    CO_TRY(const bool has_stayed, co_await is_in_chain(next_block_ - 1, recent_.back()));
    if (!has_stayed) co_return false;
    co_return fail(ErrorCode::corrupt, "block {} is no child of the block before it", next_block_);
  }
  const Hash hash = hash_in(block, "hash");
  for (const std::string& id : subscribers(FilterKind::blocks)) co_await tell(id, json::serialize(block));
  const json::array* transactions = member(block, "transactions").if_array();
  const bool may_have_logs = transactions != nullptr && !transactions->empty();
  for (const std::string& id : subscribers(FilterKind::logs)) {
    if (!may_have_logs || !subscriptions_.contains(id)) continue;
    CO_TRY(const bool has_stayed, co_await tell_logs(id, subscriptions_.at(id).criteria, hash));
    if (!has_stayed) co_return false;
  }
  ++next_block_;
  recent_.push_back(hash);
  if (recent_.size() > recent_blocks_max) recent_.pop_front();
  co_return true;
}

/// `block` is the hash of `next_block_`. Returns false if that block has left the chain.
Task<Result<bool>> ClientSocket::tell_logs(std::string id, json::object criteria, Hash block) {
  for (const char* bound : {"fromBlock", "toBlock"}) criteria.erase(bound);
  criteria["blockHash"] = hex(block);
  const json::array parameters(1, criteria);
  std::optional<json::value> logs = result_in(co_await chain_.call("eth_getLogs", parameters));
  if (!logs) {
    CO_TRY(const bool has_stayed, co_await is_in_chain(next_block_, block));
    if (!has_stayed) co_return false;
    CO_TRY(logs, co_await ask("eth_getLogs", parameters));
  }
  if (!logs->is_array()) co_return fail(ErrorCode::corrupt, "the logs of block {} are malformed", next_block_);
  for (const json::value& log : logs->get_array()) {
    if (!log.is_object()) continue;
    co_await tell(id, json::serialize(log));
    told_.push_back({.subscription = id, .block = next_block_, .log = log.get_object()});
    if (told_.size() > told_max) told_.pop_front();
  }
  co_return true;
}

Task<Status> ClientSocket::tell_transactions(uint64_t from, uint64_t to) {
  while (from < to && !subscribers(FilterKind::transactions).empty()) {
    const uint64_t count = std::min(to - from, transactions_asked_max);
    CO_TRY(const json::value hashes, co_await ask("asterism_takenTransactions", json::array{from, from + count}));
    if (!hashes.is_array() || hashes.get_array().size() != count)
      co_return fail(ErrorCode::overloaded, "the client is more than {} transactions behind", taken_kept);
    for (const json::value& hash : hashes.get_array())
      for (const std::string& id : subscribers(FilterKind::transactions)) co_await tell(id, json::serialize(hash));
    from += count;
  }
  co_return Status();
}

Task<void> ClientSocket::tell(std::string id, Bytes result) {
  if (has_ended() || !subscriptions_.contains(id)) co_return;
  const Status sent = co_await socket_.send(fmt::format(
      R"({{"jsonrpc":"2.0","method":"eth_subscription","params":{{"subscription":"{}","result":{}}}}})", id, result));
  if (!sent) end({});
}

std::vector<std::string> ClientSocket::subscribers(FilterKind kind) const {
  std::vector<std::string> ids;
  for (const auto& [id, subscription] : subscriptions_)
    if (subscription.kind == kind) ids.push_back(id);
  return ids;
}

Task<Result<ClientSocket::News>> ClientSocket::news_since(News known) {
  Result<News> news = co_await chain_.news_since(known);
  while (!news) {
    co_await sleep_for(try_again_after);
    news = co_await chain_.news_since({});
  }
  // These counts survive reverts and resets.
  if (news->blocks < known_.blocks || news->transactions < known_.transactions)
    co_return fail(ErrorCode::unavailable, "an earlier state of the chain has been restored");
  co_return news;
}

Task<Result<json::value>> ClientSocket::ask(std::string method, json::value parameters) {
  for (int attempt = 1;; ++attempt) {
    const Bytes members = co_await chain_.call(method, parameters);
    if (auto result = result_in(members)) co_return std::move(*result);
    if (attempt == question_attempts_max) co_return fail(ErrorCode::unavailable, "{} answers {}", method, members);
    co_await sleep_for(try_again_after);
    CO_TRY(std::ignore, co_await news_since({}));
  }
}

Task<Result<ClientSocket::Tip>> ClientSocket::ask_tip() {
  CO_TRY(const json::value metadata, co_await ask("hardhat_metadata", json::array{}));
  const json::value& fork = member(metadata, "forkedNetwork");
  co_return Tip{.instance = hash_in(metadata, "instanceId"),
                .first = fork.is_null() ? 0 : number_in(fork, "forkBlockNumber"),
                .head = number_in(metadata, "latestBlockNumber"),
                .hash = hash_in(metadata, "latestBlockHash")};
}

/// Null above the head.
Task<Result<json::value>> ClientSocket::ask_block(uint64_t number) {
  CO_TRY(json::value block, co_await ask("eth_getBlockByNumber", json::array{quantity(number), false}));
  if (!block.is_null() && !block.is_object()) co_return fail(ErrorCode::corrupt, "block {} is malformed", number);
  co_return block;
}

Task<Result<bool>> ClientSocket::is_in_chain(uint64_t number, Hash hash) {
  // A fork would ask the other chain for its first block.
  if (number == first_block_) {
    CO_TRY(const Tip tip, co_await ask_tip());
    co_return tip.instance == instance_;
  }
  CO_TRY(const json::value block, co_await ask_block(number));
  co_return hash_in(block, "hash") == hash;
}

}  // namespace asterism::ledgers
