#include "services/ledgers/simulation/workload.h"

#include "front/http/http_client.h"
#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/evm/keccak.h"
#include "services/ledgers/simulation/simulated_payment.h"

namespace asterism::simulation {

namespace json = ledgers::json;

namespace {

constexpr Duration payments_check_limit = 60s, payment_pause_most = 200ms;
constexpr size_t receivers = 3;
/// That nodes sign for; payers have those before it.
constexpr size_t shared_account = 9;

ledgers::Address address_of(size_t receiver) { return ledgers::to_address(0xabc000 + receiver); }

}  // namespace

PaymentPlan PaymentPlan::from(Random& random) {
  PaymentPlan plan;
  plan.payers = static_cast<uint32_t>(random.between(1, 3));
  plan.readers = static_cast<uint32_t>(random.between(1, 2));
  plan.think_most = sim::random_between(random, 50ms, 300ms);
  plan.patience = sim::random_between(random, 500ms, 3s);
  return plan;
}

std::string PaymentPlan::describe() const { return fmt::format("a chain with {} payers, {} readers", payers, readers); }

/// A client on one machine, which asks another node each time.
class PaymentLoad::Session {
 public:
  Session(PaymentLoad& load, size_t client)
      : random(load.random_.next()), load_(load), machine_(load.cluster_.client_machine(client)) {}

  struct Answer {
    std::optional<Json> result;
    std::string refusal;  // by the chain, which nothing can change
  };
  /// Without result and refusal where no answer came.
  Task<Answer> ask(const char* method, json::array parameters) {
    const json::object request{{"jsonrpc", "2.0"}, {"id", 1}, {"method", method}, {"params", std::move(parameters)}};
    const size_t node = load_.cluster_.some_node(random);
    const auto response = co_await http_call(machine_.network(), {.to = load_.cluster_.address(node, "ethereum"),
                                                                  .method = HttpMethod::post,
                                                                  .body = json::serialize(request),
                                                                  .limit = load_.plan_.patience});
    Answer answer;
    if (!response || response->status != 200) co_return answer;
    json::error_code error;
    const json::value parsed = json::parse(response->body, error);
    const json::object* members = parsed.if_object();
    if (members == nullptr) co_return answer;
    ++load_.operations_;
    if (const json::value* result = members->if_contains("result")) answer.result = *result;
    const json::value* error_said = members->if_contains("error");
    if (error_said == nullptr || error_said->at("code") != ledgers::RpcError::refused) co_return answer;
    answer.refusal = json::value_to<std::string>(error_said->at("message"));
    if (answer.refusal.starts_with("the chain does not answer")) answer.refusal.clear();
    co_return answer;
  }
  Task<void> pause() { co_await sleep_for(sim::random_between(random, 10ms, payment_pause_most)); }

  sim::SeededRandom random;

 private:
  PaymentLoad& load_;
  sim::Machine& machine_;
};

PaymentLoad::PaymentLoad(ClientView& cluster, Verdict& verdict, Random& plan)
    : Workload(cluster, verdict, 85), plan_(PaymentPlan::from(plan)) {}

/// Nothing where the limit passed, or the run has failed.
Task<std::optional<PaymentLoad::Json>> PaymentLoad::ask_until_answered(Session& session, const char* method,
                                                                       json::array parameters) {
  const Instant until = cluster_.simulation().now() + payments_check_limit;
  while (!verdict_.failed()) {
    auto answer = co_await session.ask(method, parameters);
    if (answer.result) co_return std::move(answer.result);
    if (cluster_.simulation().now() >= until)
      verdict_.fail(fmt::format("{} is not answered: {}", method, answer.refusal));
    co_await session.pause();
  }
  co_return std::nullopt;
}

Task<void> PaymentLoad::set_up() {
  Session session(*this, 0);
  (void)co_await ask_until_answered(session, "eth_blockNumber", {});
}

void PaymentLoad::start() {
  for (uint32_t i = 0; i < plan_.payers; ++i) add_client(i, pay(i));
  for (uint32_t i = 0; i < plan_.readers; ++i) add_client(i, read(i));
}

// Payers.

uint64_t PaymentLoad::begin_payment(Random& random) {
  payments_.push_back({.receiver = random.below(receivers)});
  return payments_.size();
}

Task<void> PaymentLoad::pay(uint32_t payer) {
  Session session(*this, payer % cluster_.clients());
  for (uint64_t nonce = 0; goes_on();) {
    if (session.random.chance(plan_.unsigned_share))
      co_await send_unsigned(session);
    else
      co_await send_signed(session, payer, nonce++);
    co_await sleep_for(sim::random_between(session.random, 0ns, plan_.think_most));
  }
}

/// Again and again until somebody says that the chain has it.
Task<void> PaymentLoad::send_signed(Session& session, uint32_t payer, uint64_t nonce) {
  const uint64_t wei = begin_payment(session.random);
  const Bytes transaction =
      sign_payment(ledgers::development_accounts()[payer], nonce, address_of(payments_[wei - 1].receiver), wei);
  while (!verdict_.failed()) {
    const auto answer = co_await session.ask("eth_sendRawTransaction", {ledgers::hex(transaction)});
    if (answer.result || answer.refusal == "already known") break;
    if (!answer.refusal.empty())
      verdict_.fail(fmt::format("payment {} of payer {} was refused: {}", nonce, payer, answer.refusal));
    co_await session.pause();
  }
  payments_[wei - 1].acknowledged = true;
  if (session.random.chance(0.3)) co_await check_receipt(session, ledgers::hex(ledgers::keccak256(transaction)));
}

/// Once: who repeats it pays twice.
Task<void> PaymentLoad::send_unsigned(Session& session) {
  const uint64_t wei = begin_payment(session.random);
  const auto answer = co_await session.ask(
      "eth_sendTransaction",
      {json::object{{"from", ledgers::hex(ledgers::development_accounts()[shared_account].address)},
                    {"to", ledgers::hex(address_of(payments_[wei - 1].receiver))},
                    {"value", ledgers::quantity(wei)}}});
  if (!answer.result) co_return;
  payments_[wei - 1].acknowledged = true;
}

Task<void> PaymentLoad::check_receipt(Session& session, Json hash) {
  const auto answer = co_await session.ask("eth_getTransactionReceipt", {hash});
  if (!answer.result) co_return;
  const json::object* receipt = answer.result->if_object();
  if (receipt == nullptr || receipt->at("status") != "0x1")
    verdict_.fail(fmt::format("transaction {} was acknowledged and has no receipt of success", json::serialize(hash)));
}

// Readers.

/// What a receiver got, or may have got.
uint64_t PaymentLoad::sum(size_t receiver, bool acknowledged) const {
  uint64_t wei = 0;
  for (size_t i = 0; i < payments_.size(); ++i)
    if (payments_[i].receiver == receiver && (payments_[i].acknowledged || !acknowledged)) wei += i + 1;
  return wei;
}

Task<void> PaymentLoad::read(uint32_t reader) {
  Session session(*this, reader % cluster_.clients());
  while (goes_on()) {
    const size_t receiver = session.random.below(receivers);
    const uint64_t least = sum(receiver, true);
    const auto answer = co_await session.ask("eth_getBalance", {ledgers::hex(address_of(receiver)), "latest"});
    if (answer.result) {
      const uint64_t balance = number_of(*answer.result), most = sum(receiver, false);
      if (balance < least || balance > most)
        verdict_.fail(fmt::format("receiver {} has {} wei, and got {} to {}", receiver, balance, least, most));
    }
    co_await sleep_for(sim::random_between(session.random, 0ns, plan_.think_most));
  }
}

// In the end.

void PaymentLoad::see_block(const json::object& block, uint64_t number, Json& parent) {
  if (number_of(block.at("number")) != number || (number > 0 && block.at("parentHash") != parent))
    verdict_.fail(fmt::format("block {} does not follow the one before it", number));
  parent = block.at("hash");
  for (const json::value& transaction : block.at("transactions").as_array()) {
    const uint64_t wei = number_of(transaction.at("value"));
    if (wei == 0 || wei > payments_.size())
      return verdict_.fail(fmt::format("block {} has a payment of {} wei that nobody sent", number, wei));
    if (std::exchange(payments_[wei - 1].in_chain, true))
      return verdict_.fail(fmt::format("the payment of {} wei is in the chain twice", wei));
  }
}

Task<void> PaymentLoad::final_check() {
  Session session(*this, 0);
  const auto head = co_await ask_until_answered(session, "eth_blockNumber", {});
  Json parent;
  for (uint64_t number = 0; head && number <= number_of(*head); ++number) {
    const auto block = co_await ask_until_answered(session, "eth_getBlockByNumber", {ledgers::quantity(number), true});
    if (!block) co_return;
    if (!block->is_object()) co_return verdict_.fail(fmt::format("there is no block {}", number));
    see_block(block->get_object(), number, parent);
  }
  for (size_t i = 0; i < payments_.size(); ++i)
    if (payments_[i].acknowledged && !payments_[i].in_chain)
      co_return verdict_.fail(fmt::format("the payment of {} wei was acknowledged and is not in the chain", i + 1));
  for (size_t receiver = 0; receiver < receivers; ++receiver) {
    uint64_t expected = 0;
    for (size_t i = 0; i < payments_.size(); ++i)
      if (payments_[i].receiver == receiver && payments_[i].in_chain) expected += i + 1;
    const auto balance =
        co_await ask_until_answered(session, "eth_getBalance", {ledgers::hex(address_of(receiver)), "latest"});
    if (!balance) co_return;
    if (number_of(*balance) != expected)
      verdict_.fail(
          fmt::format("receiver {} has {} wei, and the blocks pay {}", receiver, number_of(*balance), expected));
  }
}

}  // namespace asterism::simulation
