#include "services/ledgers/ethereum/served_chain.h"

#include "engine/runtime/io.h"
#include "engine/runtime/slices.h"
#include "engine/runtime/timeout.h"
#include "engine/storage/recent_map.h"
#include "front/service/json_body.h"
#include "services/ledgers/ethereum/local_methods.h"

namespace asterism::ledgers {
namespace {

constexpr Duration turn_patience = 2s;  // GroupClient asks again after three seconds
constexpr Duration asking_patience = 30s;
constexpr size_t waiting_max = 64;
constexpr uint64_t usual_receipt_wait_ms = 30'000, receipt_wait_ms_max = 300'000;
constexpr int not_mined_in_time = 4;  // EIP-7966
constexpr const char* batch_too_large =
    "the call was not run, since the batch's answers are too large: ask for less at a time";

Error too_many_calls() { return {ErrorCode::overloaded, "too many calls are under way: try again later"}; }

/// For a call of a batch that is refused. Nothing for a notification.
Bytes answer_unrun(const json::value& request, const RpcError& why) {
  const json::value* id = request.is_object() ? request.get_object().if_contains("id") : nullptr;
  return id == nullptr ? Bytes() : encode_response(*id, encode_error(why));
}

Status status_of_response(BytesView members) {
  json::error_code malformed;
  const json::value response = json::parse(fmt::format("{{{}}}", members), malformed);
  const json::string* message = member(member(response, "error"), "message").if_string();
  if (message == nullptr) return {};
  return fail(ErrorCode::invalid_argument, "{}", std::string_view(*message));
}

}  // namespace

Task<Bytes> ServedChain::answer(Bytes request, Caller caller) {
  json::error_code error;
  JsonArena arena;
  json::value parsed = co_await parse_json_body(request, arena, error);
  if (error) co_return encode_response(nullptr, encode_error({.code = RpcError::malformed, .message = "parse error"}));
  json::array* batch = parsed.if_array();
  if (batch == nullptr) co_return co_await answer_one(parsed, caller);
  if (batch->empty() || batch->size() > batch_max) {
    co_return encode_response(nullptr, encode_error({.code = RpcError::invalid_request,
                                                     .message = fmt::format("a batch has 1 to {} calls", batch_max)}));
  }
  Bytes answers;
  Slicer slicer;
  for (json::value& one : *batch) {
    co_await slicer.after_call();
    // The request itself was counted for the first call.
    const Status counted = &one == batch->begin() ? Status() : caller.count_request();
    Bytes answer;
    if (!counted) {
      answer = answer_unrun(one, {.code = RpcError::overloaded, .message = counted.error().message});
    } else if (answers.size() > answer_bytes_max) {
      answer = answer_unrun(one, {.code = RpcError::refused, .message = batch_too_large});
    } else {
      answer = co_await answer_one(one, caller);
    }
    if (answer.empty()) continue;
    answers += answers.empty() ? "[" : ",";
    answers += answer;
  }
  if (!answers.empty()) answers += ']';
  co_return answers;
}

Task<Bytes> ServedChain::answer_one(json::value& request, const Caller& caller) {
  json::object* object = request.if_object();
  const json::value* method = object != nullptr ? object->if_contains("method") : nullptr;
  const json::value* id = object != nullptr ? object->if_contains("id") : nullptr;
  if (method == nullptr || !method->is_string()) {
    co_return encode_response(id != nullptr ? *id : json::value(),
                              encode_error({.code = RpcError::invalid_request, .message = "invalid request"}));
  }
  json::value* parameters = object->if_contains("params");
  const CountedCall counted(caller);
  const Bytes members = co_await call_as(caller, std::string(method->get_string()),
                                         parameters != nullptr ? std::move(*parameters) : json::value());
  counted.end(members.starts_with(R"("error")"));
  co_return id == nullptr ? Bytes{} : encode_response(*id, members);
}

Task<Bytes> ServedChain::call_as(const Caller& caller, std::string method, json::value parameters) {
  // A batch or a WebSocket may outlast its login.
  if (const Status logged_in = caller.check_login(); !logged_in)
    co_return encode_error({.code = RpcError::refused, .message = logged_in.error().message});
  if (!rewrites_chain(method, parameters)) {
    if (const Status allowed = caller.user && changes_chain(method) ? caller.check_change(method) : Status(); !allowed)
      co_return encode_error({.code = RpcError::refused, .message = allowed.error().message});
    co_return co_await call(std::move(method), std::move(parameters));
  }
  AuditedAct act = caller.audit(method);
  if (const Status allowed = caller.check_rewrite(method); !allowed)
    co_return encode_error({.code = RpcError::refused, .message = act.end(allowed).error().message});
  Bytes members = co_await call(std::move(method), std::move(parameters));
  (void)act.end(status_of_response(members));
  co_return members;
}

Task<Bytes> ServedChain::call(std::string method, json::value parameters) {
  ++calls_;
  RpcCall read(method, std::move(parameters), accounts_);
  if (method == "eth_getFilterChanges") co_return co_await filter_changes(read);
  if (method == "eth_accounts" || method == "eth_requestAccounts") co_return co_await list_accounts(read);
  if (method == "eth_signTransaction") co_return co_await sign_transaction(read);
  if (method == "eth_sendRawTransactionSync" || method == "eth_sendTransactionSync")
    co_return co_await send_and_wait(read);
  if (const QueryMethod* query = find_query(method)) {
    read.expect_at_most(query->parameters_max);
    co_return co_await ask_in_turn(*query, read);
  }
  const CommandMethod* command = find_command_method(method);
  co_return command != nullptr ? co_await run(*command, read) : answer_here(read);
}

Task<Result<uint64_t>> ServedChain::height() {
  CO_TRY(const Bytes answered, co_await ask("eth_blockNumber", "[]"));
  const auto number = result_in(answered);
  if (!number) co_return fail(ErrorCode::unavailable, "the chain does not tell its height");
  const json::value no_parameters;
  RpcCall reader("eth_blockNumber", no_parameters);
  co_return reader.small_number(*number);
}

Task<Bytes> ServedChain::ask_in_turn(const QueryMethod& method, const RpcCall& call) {
  if (call.failure()) co_return encode_error(*call.failure());
  Bytes parameters = json::serialize(call.parameters());
  if (method.is_quick_with(parameters)) {
    auto answered = co_await ask(std::string(method.name), std::move(parameters));
    if (answered) co_return std::move(*answered);
    if (answered.error().code != ErrorCode::overloaded) co_return encode_error(RpcError::of(answered.error()));
    // Its answer is long after all, and the threads are busy.
    parameters = json::serialize(call.parameters());
  }
  const auto turn = co_await with_timeout(asking_patience, as_result(asking_.acquire()));
  if (!turn) co_return encode_error(RpcError::of(too_many_calls()));
  auto answered = co_await ask(std::string(method.name), std::move(parameters));
  co_return answered ? std::move(*answered) : encode_error(RpcError::of(answered.error()));
}

/// Those whose keys this node holds, and then the impersonated ones, as in anvil.
Task<Bytes> ServedChain::list_accounts(RpcCall& call) {
  call.expect_at_most(0);
  const QueryMethod& query = *find_query("asterism_impersonatedAccounts");
  const Bytes answered = co_await ask_in_turn(query, call);
  const std::optional<json::value> impersonated = result_in(answered);
  // A leader of the last release does not know the question.
  if (!impersonated && answered != unknown_method(query.name)) co_return answered;
  json::array addresses;
  for (const DevelopmentAccount& account : accounts_) addresses.push_back(hex(account.address));
  if (impersonated && impersonated->is_array())
    for (const json::value& address : impersonated->get_array())
      if (std::ranges::find(addresses, address) == addresses.end()) addresses.push_back(address);
  co_return encode_result(addresses);
}

/// The chain fills the transaction in, and this node has the key.
Task<Bytes> ServedChain::sign_transaction(RpcCall& call) {
  call.expect_at_most(1);
  const Bytes answered = co_await ask_in_turn(*find_query("asterism_fillTransaction"), call);
  const auto filled = result_in(answered);
  if (!filled) co_return answered;
  Result<Transaction> transaction = decode_transaction(call.data(*filled));
  if (!transaction) co_return encode_error(RpcError::of(transaction.error()));
  transaction->signature = sign_as(call, call.transaction(call.at(0)).from, signing_hash(*transaction));
  co_return call.failure() ? encode_error(*call.failure()) : encode_result(hex(encode_transaction(*transaction)));
}

/// Returns the members of the first response to eth_getTransactionReceipt that is not null.
Task<Result<Bytes>> ServedChain::await_receipt(json::value hash) {
  const Bytes parameters = json::serialize(json::array(1, hash));
  for (News news;;) {
    CO_TRY(Bytes answered, co_await ask("eth_getTransactionReceipt", parameters));
    if (answered != encode_result(nullptr)) co_return answered;
    CO_TRY(news, co_await news_since(news));
  }
}

/// The method without "Sync" sends the transaction, and the answer is its receipt (EIP-7966).
Task<Bytes> ServedChain::send_and_wait(RpcCall& call) {
  call.expect_at_most(2);
  const uint64_t wanted_ms = call.has(1) ? call.small_number(call.at(1)) : 0;
  const uint64_t wait_ms = wanted_ms == 0 ? usual_receipt_wait_ms : std::min(wanted_ms, receipt_wait_ms_max);
  if (call.failure()) co_return encode_error(*call.failure());
  const std::string method = call.method().substr(0, call.method().rfind("Sync"));
  RpcCall send(method, json::array(1, call.at(0)), accounts_);
  const Bytes sent = co_await run(*find_command_method(method), send);
  const auto hash = result_in(sent);
  if (!hash) co_return sent;
  const auto receipt = co_await with_timeout(std::chrono::milliseconds(wait_ms), await_receipt(*hash));
  if (receipt) co_return *receipt;
  RpcError waits{.code = not_mined_in_time, .data = hash};
  waits.message = fmt::format("the transaction was added to the pool, but no receipt came within {} ms", wait_ms);
  co_return encode_error(waits);
}

Bytes ServedChain::answer_here(RpcCall& call) {
  const LocalMethod* local = find_local_method(call.method());
  if (local == nullptr) return unknown_method(call.method());
  call.expect_at_most(local->parameters_max);
  const json::value result = call.failure() ? json::value() : local->answer(call);
  return call.failure() ? encode_error(*call.failure()) : encode_result(result);
}

Task<Status> ServedChain::prepare(std::vector<CommandKind>&, RpcCall&) { co_return Status(); }

Task<Bytes> ServedChain::run(const CommandMethod& method, RpcCall& call) {
  call.expect_at_most(method.parameters_max);
  std::vector<CommandKind> commands = method.commands(call);
  const Status prepared = co_await prepare(commands, call);
  if (call.failure()) co_return encode_error(*call.failure());
  if (!prepared) co_return encode_error(RpcError::of(prepared.error()));
  Bytes last;
  for (const CommandKind& command : commands) {
    auto outcome = co_await propose(command);
    if (!outcome) co_return encode_error(RpcError::of(outcome.error()));
    last = std::move(*outcome);
  }
  co_return encode_result(method.result(last));
}

/// The filter goes on when its owner is about to hear what there was.
Task<Bytes> ServedChain::filter_changes(RpcCall& call) {
  call.expect_at_most(1);
  const uint64_t filter = call.small_number(call.at(0));
  while (!call.failure()) {
    const Bytes answered = co_await ask_in_turn(*find_query("asterism_filterChanges"), call);
    const auto found = result_in(answered);
    if (!found) co_return answered;
    const uint64_t from = call.small_number(member(*found, "from")), to = call.small_number(member(*found, "to"));
    if (from == to) co_return encode_result(member(*found, "changes"));
    const auto advanced = co_await propose(command::AdvanceFilter{filter, from, to});
    if (!advanced) co_return encode_error(RpcError::of(advanced.error()));
    if (*advanced == Bytes(1, 1)) co_return encode_result(member(*found, "changes"));
  }
  co_return encode_error(*call.failure());
}

/// The chain at one moment, with what was read of it. It serves the questions that came before that moment.
struct ServedChain::View {
  const OrderedMap* of;
  uint64_t last_question;
  std::unique_ptr<FrozenMap> frozen;
  RecentMap recent{*frozen};
};

/// Null where there is none for this question.
std::shared_ptr<ServedChain::View> ServedChain::take_view(uint64_t question, const OrderedMap& map) {
  std::erase_if(views_, [&](const auto& view) { return view->of != &map || view->last_question < question; });
  if (views_.empty()) return nullptr;
  auto view = std::move(views_.back());
  views_.pop_back();
  return view;
}

/// Long ones run in threads that also serve files: contracts do not hold up the core.
Task<Result<Attempt>> ServedChain::answer_question(Question question, const OrderedMap& map, Freeze freeze) {
  const QueryMethod* method = find_query(question.method);
  if (method == nullptr || method->is_quick_with(question.parameters)) {
    std::vector<std::string> printed;
    Result<Attempt> members = ledgers::answer(question.method, question.parameters, map, question.now_s, printed, true);
    if (members || members.error().code != ErrorCode::too_large) co_return members;
  }
  if (waiting_ >= waiting_max) co_return fail(too_many_calls());
  struct Counted {
    explicit Counted(ServedChain& of) : chain(of) { ++chain.waiting_; }
    ~Counted() {
      if (--chain.waiting_ == 0) chain.views_.clear();
    }
    ServedChain& chain;
  } const counted(*this);
  const uint64_t number = ++questions_;
  const auto turn = co_await with_timeout(turn_patience, as_result(running_.acquire()));
  if (!turn) co_return fail(too_many_calls());

  struct Work {
    Question question;
    std::shared_ptr<View> view;
    Result<Attempt> members{};
    std::vector<std::string> printed{};
  };
  const auto work = std::make_shared<Work>(Work{std::move(question), take_view(number, map)});
  if (work->view == nullptr) {
    std::unique_ptr<FrozenMap> frozen = co_await freeze();
    work->view = std::make_shared<View>(&map, questions_, std::move(frozen));
  }
  CO_TRY_STATUS(co_await run_blocking(disk_, [work] {
    const Question& asked = work->question;
    work->members = ledgers::answer(asked.method, asked.parameters, work->view->recent, asked.now_s, work->printed);
    return Status();
  }));
  CO_TRY_STATUS(work->view->frozen->status());
  views_.push_back(std::move(work->view));
  if (work->members && std::holds_alternative<Bytes>(*work->members))
    for (const std::string& line : work->printed) log_.info("console.log: {}", line);
  co_return std::move(work->members);
}

}  // namespace asterism::ledgers
