#include "services/ledgers/ethereum/source_chain.h"

#include "engine/runtime/task_group.h"
#include "front/http/http_client.h"
#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/settings.h"
#include "services/ledgers/shown.h"

namespace asterism::ledgers {
namespace {

constexpr size_t attempts_max = 4;  // where the other chain has too much to do
constexpr Duration first_pause = 500ms;
constexpr size_t said_bytes_max = 200;  // of its words in an error

bool is_busy(int status) { return status == 429 || status == 502 || status == 503 || status == 504; }

/// What a server says went wrong, if it says so in JSON.
std::string message_in(const json::value& response) {
  const json::object* object = response.if_object();
  const json::value* error = object != nullptr ? object->if_contains("error") : nullptr;
  const json::value* message =
      error != nullptr && error->is_object() ? error->get_object().if_contains("message") : error;
  if (message == nullptr || !message->is_string()) return "";
  return shown(message->get_string(), said_bytes_max);
}

}  // namespace

/// `take` reads what was answered.
struct SourceChain::Question {
  std::string method;
  json::array parameters;
  std::function<void(RpcCall& reader, const json::value& answer)> take;
};

Result<std::unique_ptr<SourceChain>> SourceChain::make(const ServiceContext& context) {
  if (!context.settings.is_set(ethereum_fork_url)) return std::unique_ptr<SourceChain>();
  TRY(Url url, parse_url(context.settings.text(ethereum_fork_url)));
  Network* network = url.tls ? context.outside_tls : context.outside;
  if (network == nullptr) return fail(ErrorCode::unsupported, "there is no way to other chains here");
  return std::unique_ptr<SourceChain>(new SourceChain(context, *network, std::move(url)));
}

SourceChain::SourceChain(const ServiceContext& context, Network& network, Url url)
    : executor_(context.executor),
      network_(network),
      url_(std::move(url)),
      block_(context.settings.number(ethereum_fork_block)) {}

/// A response of JSON-RPC. Words about failures name the host alone: the rest of the URL often is a key.
Task<Result<json::object>> SourceChain::call(std::string method, json::array parameters) {
  const Bytes body = json::serialize(
      json::object{{"jsonrpc", "2.0"}, {"id", 1}, {"method", method}, {"params", std::move(parameters)}});
  const auto silent = [&](std::string_view why) {
    return fail(ErrorCode::internal, "the chain at {} does not answer {}: {}", url_.address.host, method, why);
  };
  Duration pause = first_pause;
  for (size_t attempt = 1;; ++attempt, pause *= 2) {
    Result<HttpResponse> response;
    {
      const auto permit = co_await running_.acquire();
      response = co_await http_call(network_, {.to = url_.address,
                                               .host = url_.host,
                                               .method = HttpMethod::post,
                                               .target = url_.target,
                                               .headers = {{"Content-Type", "application/json"}},
                                               .body = body,
                                               .limit = answer_limit,
                                               .response_bytes_max = answer_max});
    }
    if (!response) co_return silent(response.error().message);
    if (is_busy(response->status) && attempt < attempts_max) {
      co_await sleep_for(pause);
      continue;
    }
    json::error_code malformed;
    json::value answer = json::parse(response->body, malformed);
    json::object* object = answer.if_object();
    if (response->status == 200 && object != nullptr) {
      const json::value* error = object->if_contains("error");
      if (error != nullptr && error->is_null()) object->erase("error");  // some write it always
      if (object->contains("result") || object->contains("error")) co_return std::move(*object);
    }
    const std::string said = message_in(answer);
    if (response->status != 200)
      co_return silent(fmt::format("HTTP status {}{}{}", response->status, said.empty() ? "" : ", ", said));
    co_return silent("the response is not JSON-RPC");
  }
}

Task<Result<json::value>> SourceChain::ask(std::string method, json::array parameters) {
  CO_TRY(json::object response, co_await call(method, std::move(parameters)));
  if (!response.contains("error")) co_return std::move(response.at("result"));
  co_return fail(ErrorCode::invalid_argument, "the chain at {} refuses {}: {}", url_.address.host, method,
                 message_in(response));
}

Task<Status> SourceChain::ask_all(std::vector<Question> questions) {
  Status outcome;
  TaskGroup tasks(executor_);
  for (Question& question : questions) {
    tasks.spawn([](SourceChain& self, Question& asked, Status& first_error) -> Task<void> {
      auto answer = co_await self.ask(asked.method, std::move(asked.parameters));
      RpcCall reader(asked.method, {});
      if (answer) asked.take(reader, *answer);
      if (!first_error) co_return;
      if (!answer) first_error = std::unexpected(answer.error());
      if (reader.failure()) first_error = self.wrong(*reader.failure());
    }(*this, question, outcome));
  }
  co_await tasks.join();
  co_return outcome;
}

std::unexpected<Error> SourceChain::wrong(const RpcError& error) const {
  return fail(ErrorCode::internal, "the chain at {} answers wrongly: {}", url_.address.host, error.message);
}

/// The URL may have come to mean another chain since the fork, or that chain may have thrown its block away.
Task<Status> SourceChain::check(ForkPoint fork) {
  if (known_ == fork.hash) co_return Status();
  CO_TRY(const json::value block, co_await ask("eth_getBlockByNumber", {quantity(fork.block), false}));
  const json::object* fields = block.if_object();
  const json::value* hash = fields != nullptr ? fields->if_contains("hash") : nullptr;
  if (hash == nullptr || *hash != hex(fork.hash))
    co_return fail(ErrorCode::invalid_argument,
                   "the chain at {} is not the one that this chain began from: it has no block {} with the hash {}",
                   url_.address.host, fork.block, "0x" + to_hex(fork.hash.view()));
  known_ = fork.hash;
  co_return Status();
}

Task<Result<command::Fork>> SourceChain::fork(std::optional<uint64_t> block, std::vector<Address> funded) {
  command::Fork fork;
  CO_TRY(const json::value header,
         co_await ask("eth_getBlockByNumber", {block ? quantity(*block) : json::value("latest"), false}));
  const json::object* fields = header.if_object();
  if (fields == nullptr)
    co_return fail(ErrorCode::invalid_argument, "the chain at {} has no block {}", url_.address.host,
                   block ? std::to_string(*block) : "yet");
  RpcCall reader("eth_getBlockByNumber", {});
  const auto field = [&](const char* name) {
    const json::value* found = fields->if_contains(name);
    return found != nullptr ? *found : json::value();
  };
  fork.hash = known_ = reader.hash(field("hash"));
  BlockHeader& first = fork.block.header;
  first.parent_hash = reader.hash(field("parentHash"));
  first.number = reader.small_number(field("number"));
  first.gas_limit = reader.small_number(field("gasLimit"));
  first.gas_used = reader.small_number(field("gasUsed"));
  first.timestamp = reader.small_number(field("timestamp"));
  if (const json::value fee = field("baseFeePerGas"); !fee.is_null()) first.base_fee = reader.number(fee);

  CO_TRY(const json::value id, co_await ask("eth_chainId", {}));
  fork.chain_id = reader.small_number(id);
  if (reader.failure()) co_return wrong(*reader.failure());
  Unknown accounts{.fork = ForkPoint{fork.chain_id, first.number, fork.hash}, .accounts = {deployment_proxy()}};
  accounts.accounts.insert(accounts.accounts.end(), funded.begin(), funded.end());
  CO_TRY(fork.accounts, co_await learn(std::move(accounts)));
  co_return fork;
}

Task<Result<Learned>> SourceChain::learn(Unknown unknown) {
  const ForkPoint fork = unknown.fork.value_or(ForkPoint{});
  CO_TRY_STATUS(co_await check(fork));
  Learned learned;
  learned.accounts.resize(unknown.accounts.size());
  learned.slots.resize(unknown.slots.size());
  learned.blocks.resize(unknown.blocks.size());
  const json::value at = quantity(fork.block);
  std::vector<Question> questions;
  for (size_t i = 0; i < unknown.accounts.size(); ++i) {
    Learned::Account& account = learned.accounts[i];
    account.address = unknown.accounts[i];
    const json::array who{hex(account.address), at};
    questions.push_back({"eth_getBalance", who, [&account](RpcCall& reader, const json::value& answer) {
                           account.balance = reader.number(answer);
                         }});
    questions.push_back({"eth_getTransactionCount", who, [&account](RpcCall& reader, const json::value& answer) {
                           account.nonce = reader.small_number(answer);
                         }});
    questions.push_back({"eth_getCode", who, [&account](RpcCall& reader, const json::value& answer) {
                           account.code = reader.data(answer);
                         }});
  }
  for (size_t i = 0; i < unknown.slots.size(); ++i) {
    Learned::Slot& slot = learned.slots[i];
    std::tie(slot.account, slot.slot) = unknown.slots[i];
    questions.push_back({"eth_getStorageAt",
                         {hex(slot.account), hex(to_hash(slot.slot)), at},
                         [&slot](RpcCall& reader, const json::value& answer) { slot.value = reader.number(answer); }});
  }
  for (size_t i = 0; i < unknown.blocks.size(); ++i) {
    auto& [number, hash] = learned.blocks[i];
    number = unknown.blocks[i];
    questions.push_back(
        {"eth_getBlockByNumber", {quantity(number), false}, [&hash](RpcCall& reader, const json::value& answer) {
           const json::object* found = answer.if_object();
           const json::value* its = found != nullptr ? found->if_contains("hash") : nullptr;
           hash = reader.hash(its != nullptr ? *its : json::value());
         }});
  }
  CO_TRY_STATUS(co_await ask_all(std::move(questions)));
  co_return learned;
}

Task<Bytes> SourceChain::answer(EarlierQuestion question) {
  if (const Status same = co_await check(question.fork); !same) co_return encode_error(RpcError::of(same.error()));
  auto response = co_await call(question.method, std::move(question.parameters));
  if (!response) co_return encode_error(RpcError::of(response.error()));
  if (const json::value* error = response->if_contains("error")) co_return "\"error\":" + json::serialize(*error);
  json::value* result = &response->at("result");
  if (json::array* list = result->if_array(); list != nullptr && !question.later.empty())
    list->insert(list->end(), question.later.begin(), question.later.end());
  // Blocks and transactions that the other chain has had since are none of this one, nor are those that wait there.
  if (const json::object* found = result->if_object()) {
    const json::value* number = found->if_contains("blockNumber");
    if (number == nullptr) number = found->if_contains("number");
    RpcCall reader(question.method, {});
    if (number != nullptr && (number->is_null() || reader.small_number(*number) > question.fork.block))
      *result = nullptr;
  }
  co_return encode_result(*result);
}

}  // namespace asterism::ledgers
