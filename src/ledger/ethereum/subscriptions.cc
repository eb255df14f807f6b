#include "ledger/ethereum/subscriptions.h"

#include <algorithm>

#include "runtime/timeout.h"

namespace asterism::ledger {
namespace {

constexpr Duration try_again_after = 200ms, check_login_every = 1s;
constexpr uint64_t told_at_once_max = 1000;  // blocks or transactions; of more, the latest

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
  if (!known_) {
    const auto now = co_await chain_.news_since({});
    if (!now) co_return encode_error(RpcError::of(now.error()));
    known_ = *now;
    tasks_.spawn(follow());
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

Task<void> ClientSocket::follow() {
  while (true) {
    const auto news = co_await chain_.news_since(*known_);
    if (!news) {
      co_await sleep_for(try_again_after);
      continue;
    }
    const auto before = std::exchange(known_, *news);
    const bool went_back = news->head - before->head != news->blocks - before->blocks;
    if (went_back) co_await take_back(news->head);
    // After going back, blocks have numbers that others had before them.
    const uint64_t blocks = std::min({news->blocks - before->blocks, news->head + 1, told_at_once_max});
    co_await tell_transactions(before->transactions, news->transactions);
    co_await tell_blocks(news->head + 1 - blocks, news->head + 1);
  }
}

/// Logs of blocks that are no longer in the chain, the latest first.
Task<void> ClientSocket::take_back(uint64_t head) {
  while (!told_.empty()) {
    const json::value number = member(told_.back().log, "blockNumber");
    if (RpcCall("", {}).number(number) <= head) {
      const json::value block = co_await ask("eth_getBlockByNumber", json::array{number, false});
      if (block.is_null() || member(block, "hash") == member(told_.back().log, "blockHash")) co_return;
    }
    Told gone = std::move(told_.back());
    told_.pop_back();
    gone.log.get_object()["removed"] = true;
    if (subscriptions_.contains(gone.subscription)) co_await tell(gone.subscription, json::serialize(gone.log));
  }
}

Task<json::value> ClientSocket::ask(std::string method, json::value parameters) {
  const Bytes members = co_await chain_.call(std::move(method), std::move(parameters));
  co_return result_in(members).value_or(json::value());
}

Task<void> ClientSocket::tell(std::string id, Bytes result) {
  if (has_ended()) co_return;
  const Status sent = co_await socket_.send(fmt::format(
      R"({{"jsonrpc":"2.0","method":"eth_subscription","params":{{"subscription":"{}","result":{}}}}})", id, result));
  if (!sent) end({});
}

Task<void> ClientSocket::tell_blocks(uint64_t from, uint64_t to) {
  for (uint64_t number = from; number < to; ++number) {
    const json::value block = co_await ask("eth_getBlockByNumber", json::array{quantity(number), false});
    if (block.is_null()) continue;
    const std::map<std::string, Subscription> subscriptions = subscriptions_;
    for (const auto& [id, subscription] : subscriptions) {
      if (subscription.kind == FilterKind::blocks) co_await tell(id, json::serialize(block));
      if (subscription.kind != FilterKind::logs) continue;
      json::object criteria = subscription.criteria;
      for (const char* bound : {"fromBlock", "toBlock"}) criteria.erase(bound);
      criteria["blockHash"] = member(block, "hash");
      const json::value logs = co_await ask("eth_getLogs", json::array{criteria});
      for (const json::value& log : logs.is_array() ? logs.get_array() : json::array{}) {
        if (!log.is_object()) continue;
        co_await tell(id, json::serialize(log));
        told_.push_back({id, log});
        if (told_.size() > told_max) told_.pop_front();
      }
    }
  }
}

Task<void> ClientSocket::tell_transactions(uint64_t from, uint64_t to) {
  const auto wants = [](const auto& entry) { return entry.second.kind == FilterKind::transactions; };
  if (from >= to || std::ranges::none_of(subscriptions_, wants)) co_return;
  const json::value hashes =
      co_await ask("asterism_takenTransactions", json::array{std::max(from, to - std::min(to, told_at_once_max)), to});
  const std::map<std::string, Subscription> subscriptions = subscriptions_;
  for (const json::value& hash : hashes.is_array() ? hashes.get_array() : json::array{}) {
    for (const auto& [id, subscription] : subscriptions)
      if (subscription.kind == FilterKind::transactions) co_await tell(id, json::serialize(hash));
  }
}

}  // namespace asterism::ledger
