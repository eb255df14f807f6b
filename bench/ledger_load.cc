// A load on chains that speak Ethereum's JSON-RPC, from one thread, for bench/ledgers. Prints a line of JSON.
//   ledger_load pay ADDRESS SECONDS CLIENTS      each pays and polls for its receipt, one payment after the other
//   ledger_load balance|call ADDRESS SECONDS CLIENTS
//   ledger_load gas ADDRESS SECONDS              millions of gas a second for loops that eth_call runs
#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "engine/base/metrics.h"
#include "engine/runtime/io.h"
#include "evm_loops.h"
#include "front/command/run_task.h"
#include "front/http/http_message.h"
#include "services/ledgers/ethereum/rpc_call.h"
#include "services/ledgers/evm/transaction.h"

using namespace asterism;
namespace json = boost::json;

namespace {

constexpr Duration receipt_poll = 1ms, indexing_limit = 60s;
constexpr uint64_t gas_of_payment = 21'000, gas_price = 20'000'000'000, gas_of_call = 25'000'000;

[[noreturn]] void give_up(const std::string& why) {
  std::fprintf(stderr, "ledger_load: %s\n", why.c_str());
  std::exit(1);
}

template <class T>
T must(Result<T> result) {
  if (!result) give_up(result.error().message);
  return std::move(*result);
}

/// One connection that stays open.
class Client {
 public:
  Client(RealCore& core, Address to) : core_(core), to_(std::move(to)) {}

  Task<json::object> ask(std::string_view method, json::array parameters) {
    if (!stream_) stream_ = must(co_await connect(core_.network(), to_));
    const std::string body = json::serialize(
        json::object{{"jsonrpc", "2.0"}, {"id", 1}, {"method", method}, {"params", std::move(parameters)}});
    Buffers request;
    request.push_back(
        fmt::format("POST / HTTP/1.1\r\nHost: {}\r\nContent-Type: application/json\r\n"
                    "Content-Length: {}\r\n\r\n{}",
                    to_.to_string(), body.size(), body));
    if (!co_await write(*stream_, std::move(request))) give_up("the connection broke");
    HttpResponseDecoder decoder({.body_bytes_max = 64 << 20});
    while (!decoder.done()) {
      in_ += must(co_await read(*stream_, 64 << 10));
      if (!decoder.feed(in_)) give_up("the answer is no HTTP");
    }
    co_return json::parse(decoder.take().body).as_object();
  }
  Task<json::value> result(std::string_view method, json::array parameters) {
    json::object answer = co_await ask(method, parameters);
    const Instant until = core_.executor().now() + indexing_limit;
    while (says_later(answer) && core_.executor().now() < until) {
      co_await sleep_for(receipt_poll);
      answer = co_await ask(method, parameters);
    }
    if (const json::value* error = answer.if_contains("error"); error != nullptr && !error->is_null())
      give_up(fmt::format("{}: {}", method, json::serialize(*error)));
    co_return std::move(answer.at("result"));
  }

 private:
  /// geth, for a moment after its start.
  static bool says_later(const json::object& answer) {
    const json::value* error = answer.if_contains("error");
    return error != nullptr && json::serialize(*error).contains("indexing is in progress");
  }

  RealCore& core_;
  const Address to_;
  std::unique_ptr<Stream> stream_;
  Bytes in_;
};

struct Run {
  RealCore core;
  Address to;
  Duration time{};
  LatencyHistogram latency;
  Instant begun;

  Instant now() { return core.executor().now(); }
  void report() {
    const auto ms = [&](double share) {
      return std::chrono::duration<double, std::milli>(latency.quantile(share)).count();
    };
    const double per_s = static_cast<double>(latency.count()) / std::chrono::duration<double>(now() - begun).count();
    std::printf("{\"per_s\":%.1f,\"p50_ms\":%.3f,\"p99_ms\":%.3f}\n", per_s, ms(0.5), ms(0.99));
  }
};

uint64_t number_of(const json::value& value) {
  return ledgers::parse_uint256(std::string_view(value.as_string())).value_or(0).saturated();
}

ledgers::Hash key_of(size_t client) {
  ledgers::Hash key;
  key.bytes.fill(static_cast<uint8_t>(client + 1));
  return key;
}

Task<void> await_receipt(Client& client, json::value hash) {
  while ((co_await client.result("eth_getTransactionReceipt", {hash})).is_null()) co_await sleep_for(receipt_poll);
}

/// From an account of its own.
Task<void> pay(Run& run, size_t number, uint64_t chain_id) {
  Client client(run.core, run.to);
  const ledgers::Hash key = key_of(number);
  const json::value sender = ledgers::hex(*ledgers::address_of_key(key));
  for (uint64_t nonce = number_of(co_await client.result("eth_getTransactionCount", {sender, "latest"}));
       run.now() < run.begun + run.time; ++nonce) {
    ledgers::Transaction transaction{.type = ledgers::TransactionType::dynamic_fee,
                                     .chain_id = chain_id,
                                     .nonce = nonce,
                                     .gas_limit = gas_of_payment,
                                     .max_fee_per_gas = gas_price,
                                     .max_priority_fee_per_gas = 1'000'000'000,
                                     .to = ledgers::to_address(0xabc),
                                     .value = 1};
    transaction.signature = *ledgers::sign(ledgers::signing_hash(transaction), key);
    const Instant begun = run.now();
    co_await await_receipt(client, co_await client.result("eth_sendRawTransaction",
                                                          {ledgers::hex(ledgers::encode_transaction(transaction))}));
    run.latency.record(run.now() - begun);
  }
}

Task<void> ask(Run& run, std::string method, json::array parameters) {
  Client client(run.core, run.to);
  while (run.now() < run.begun + run.time) {
    const Instant begun = run.now();
    co_await client.result(method, parameters);
    run.latency.record(run.now() - begun);
  }
}

/// Gives each client ether, from the account that the node signs for.
Task<uint64_t> fund(Run& run, size_t clients) {
  Client client(run.core, run.to);
  const json::value accounts = co_await client.result("eth_accounts", {});
  for (size_t i = 0; i < clients; ++i) {
    const json::object payment{{"from", accounts.as_array().at(0)},
                               {"to", ledgers::hex(*ledgers::address_of_key(key_of(i)))},
                               {"value", "0x56bc75e2d63100000"}};
    co_await await_receipt(client, co_await client.result("eth_sendTransaction", {payment}));
  }
  co_return number_of(co_await client.result("eth_chainId", {}));
}

/// The address of a contract that answers 42.
Task<json::value> deploy(Run& run) {
  Client client(run.core, run.to);
  const json::value accounts = co_await client.result("eth_accounts", {});
  // What it leaves is PUSH1 42 PUSH0 MSTORE PUSH1 32 PUSH0 RETURN.
  const json::object creation{{"from", accounts.as_array().at(0)}, {"data", "0x67602a5f5260205ff35f5260086018f3"}};
  const json::value hash = co_await client.result("eth_sendTransaction", {creation});
  co_await await_receipt(client, hash);
  co_return (co_await client.result("eth_getTransactionReceipt", {hash})).at("contractAddress");
}

Task<Result<bool>> run_clients(Run& run, std::string kind, size_t clients) {
  const uint64_t chain_id = kind == "pay" ? co_await fund(run, clients) : 0;
  const json::value contract = co_await deploy(run);
  run.begun = run.now();
  TaskGroup tasks(run.core.executor());
  for (size_t i = 0; i < clients; ++i) {
    if (kind == "pay") tasks.spawn(pay(run, i, chain_id));
    if (kind == "balance") tasks.spawn(ask(run, "eth_getBalance", {contract, "latest"}));
    if (kind == "call") tasks.spawn(ask(run, "eth_call", {json::object{{"to", contract}}, "latest"}));
  }
  co_await tasks.join();
  run.report();
  co_return true;
}

/// The call ends as its gas does, which every node reports as an error.
Task<Result<bool>> run_gas(Run& run) {
  Client client(run.core, run.to);
  const json::value contract = ledgers::hex(ledgers::to_address(0xabc));
  std::string found;
  for (const EvmLoop& loop : evm_loops) {
    const json::object code{{contract.as_string(), json::object{{"code", "0x" + code_of(loop)}}}};
    const json::object call{{"to", contract}, {"gas", ledgers::quantity(gas_of_call)}};
    Duration best = Duration::max();
    for (const Instant end = run.now() + run.time / std::size(evm_loops); run.now() < end;) {
      const Instant begun = run.now();
      const json::object answer = co_await client.ask("eth_call", {call, "latest", code});
      const std::string said = json::serialize(answer);
      if (!answer.contains("error") || !(said.contains("out of gas") || said.contains("OutOfGas")))
        give_up("the loop ended otherwise: " + said);
      best = std::min(best, run.now() - begun);
    }
    found += fmt::format("{}\"{}\":{:.0f}", found.empty() ? "" : ",", loop.name,
                         static_cast<double>(gas_of_call) * 1e3 / static_cast<double>(best.count()));
  }
  std::printf("{%s}\n", found.c_str());
  co_return true;
}

}  // namespace

int main(int count, char** arguments) {
  if (count < 4) give_up("see the head of bench/ledger_load.cc");
  Run run;
  const std::string kind = arguments[1], address = arguments[2];
  const size_t colon = address.rfind(':');
  run.to = {address.substr(0, colon), static_cast<uint16_t>(std::atoi(address.c_str() + colon + 1))};
  const long amount = std::atol(arguments[3]);
  run.time = std::chrono::seconds(amount);
  if (kind == "gas") {
    must(*run_task(run.core, run_gas(run)));
  } else if (count < 5) {
    give_up("see the head of bench/ledger_load.cc");
  } else {
    must(*run_task(run.core, run_clients(run, kind, static_cast<size_t>(std::atol(arguments[4])))));
  }
}
