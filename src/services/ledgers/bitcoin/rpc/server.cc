#include "services/ledgers/bitcoin/rpc/server.h"

#include "engine/base/utf8.h"
#include "engine/runtime/io.h"
#include "engine/runtime/slices.h"
#include "front/access/scram.h"
#include "front/service/json_body.h"
#include "front/service/service.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::object;

constexpr std::string_view wallet_path = "/wallet/";
constexpr const char* cookie_file = ".cookie";
constexpr size_t cookie_bytes_max = 256;
constexpr size_t connections_max = 256;

/// They undo blocks, set the clock, or decide which branches the node hears of.
constexpr std::string_view rewriting_methods[] = {"invalidateblock",  "reconsiderblock", "submitblock",   "setmocktime",
                                                  "setnetworkactive", "addnode",         "disconnectnode"};

/// A wallet's payments go by the permissions on the wallet.
bool changes_chain(std::string_view method) {
  return method.starts_with("generate") || method == "sendrawtransaction" || method == "prioritisetransaction" ||
         method == "submitheader";
}

int status_of(Code code) { return code == Code::request ? 400 : code == Code::method ? 404 : 500; }

object error_json(const RpcError& error) {
  return {{"code", static_cast<int>(error.code)}, {"message", to_utf8(error.message)}};
}

Json answer_to(const Json& request, Outcome<Json> outcome) {
  const Json* id = request.is_object() ? request.get_object().if_contains("id") : nullptr;
  object answer;
  answer["result"] = outcome ? std::move(*outcome) : Json();
  answer["error"] = outcome ? Json() : Json(error_json(outcome.error()));
  answer["id"] = id != nullptr ? *id : Json();
  return answer;
}

/// `bytes`: of the answers, with one separator for each. A text that grew with them would be moved as a whole.
Task<std::string> join_answers(std::vector<std::string> answers, size_t bytes) {
  std::string text = "[";
  text.reserve(bytes + 2);
  Slicer slicer;
  for (std::string& answer : answers) {
    co_await slicer.after(work_of_copy(answer.size()));
    if (text.size() > 1) text += ',';
    text += std::exchange(answer, {});
  }
  text += "]\n";
  co_return text;
}

}  // namespace

Server::Server(BitcoinNode& node, const Publisher& publisher, Executor& executor, Network& network, Disk& disk,
               Random& random, Log log)
    : node_(node),
      publisher_(publisher),
      executor_(executor),
      network_(network),
      disk_(disk),
      random_(random),
      log_(std::move(log)),
      tasks_(executor) {}

Status Server::listen(const Address& address, const ServiceContext* context) {
  TRY(auto listener, network_.listen(address));
  HttpServerOptions options;
  options.limits.body_bytes_max = body_bytes_max;
  options.connections_max = connections_max;
  if (context != nullptr) options.large_requests = context->large_requests;
  if (context != nullptr && !limits_) limits_.emplace(context->access);
  HttpRouter router;
  const auto handler = [this, context](HttpRequest request) -> Task<HttpResponse> {
    std::expected<ledgers::Caller, HttpResponse> caller =
        ledgers::Caller{.context = context, .chain = bitcoin_chain, .from = request.from};
    if (context != nullptr && !knows_cookie(request))
      caller = co_await ledgers::identify_caller(*context, bitcoin_chain, request, limits_ ? &*limits_ : nullptr);
    if (!caller) co_return std::move(caller.error());
    co_return co_await answer(std::move(request), std::move(*caller));
  };
  router.add(HttpMethod::post, "/", handler);
  router.add(HttpMethod::post, std::string(wallet_path), handler);
  log_.info("Bitcoin's JSON-RPC is served at {}", listener->local_address().to_string());
  servers_.push_back(std::make_unique<HttpServer>(executor_, std::move(listener), std::move(router), log_, options));
  tasks_.spawn(keep_cookie());
  return {};
}

void Server::stop() {
  tasks_.cancel();
  servers_.clear();
}

/// Keeps the cookie file, which bitcoin-cli reads when it is given no password.
Task<void> Server::keep_cookie() {
  if (const auto kept = co_await open(disk_, cookie_file, OpenMode::read)) {
    cookie_ = (co_await read_at(**kept, 0, cookie_bytes_max)).value_or(Bytes());
    if (!cookie_.empty()) co_return;
    (void)co_await remove(disk_, cookie_file);
  }
  Bytes secret;
  for (int i = 0; i < 4; ++i) ByteWriter(secret).u64_le(random_.next());
  const Bytes made = "__cookie__:" + to_hex(secret);
  const auto file = co_await open(disk_, cookie_file, OpenMode::create);
  if (file && co_await append_synced(**file, made)) cookie_ = made;
}

bool Server::knows_cookie(const HttpRequest& request) const {
  const auto said = credentials_of(request);
  return said && !cookie_.empty() && equal_in_constant_time(said->name + ":" + said->password, cookie_);
}

Task<HttpResponse> Server::answer(HttpRequest request, ledgers::Caller caller) {
  if (request.header("Origin") != nullptr && !is_same_origin(request)) {
    co_return HttpResponse::text(403, "only pages of this server may do this\n");
  }
  std::optional<std::string> wallet_name;
  if (request.path.starts_with(wallet_path)) wallet_name = request.path.substr(wallet_path.size());
  boost::system::error_code parse_error;
  JsonArena arena;
  Json body = co_await parse_json_body(request.body, arena, parse_error);
  if (parse_error) {
    const object json{{"result", nullptr}, {"error", error_json({Code::parse, "Parse error"})}, {"id", nullptr}};
    co_return HttpResponse::json(500, to_text(json) + "\n");
  }
  int status = 200;
  auto* batch = body.if_array();
  if (batch == nullptr) {
    const Json answered = co_await answer_one(body, wallet_name, caller, status);
    co_return HttpResponse::json(status, to_text(answered) + "\n");
  }
  if (batch->size() > batch_max) co_return HttpResponse::text(413, "too many calls in one batch\n");
  std::vector<std::string> answers;
  size_t bytes = 1;
  for (Json& each : *batch) {
    std::string& text = answers.emplace_back();
    // The request itself was counted for the first call.
    const Status counted = &each == batch->begin() ? Status() : caller.count_request();
    if (!counted) {
      text = to_text(answer_to(each, refuse(Code::misc, "{}", counted.error().message)));
    } else if (bytes > batch_answers_bytes_max) {
      text = to_text(answer_to(each, refuse(Code::misc, "the answers of the batch are too large: ask for less")));
    } else {
      text = to_text(co_await answer_one(each, wallet_name, caller, status));
      co_await long_turn();  // most calls never wait
    }
    bytes += text.size() + 1;
  }
  co_return HttpResponse::json(200, co_await join_answers(std::move(answers), bytes));
}

/// Bitcoin Core 27 answers as JSON-RPC 1.0 does, whatever version the request names.
Task<Json> Server::answer_one(Json& request, const std::optional<std::string>& wallet_name,
                              const ledgers::Caller& caller, int& status) {
  auto* members = request.if_object();
  const auto member = [&](std::string_view name) { return members != nullptr ? members->if_contains(name) : nullptr; };
  const Json* name = member("method");
  Json* params = member("params");
  const ledgers::CountedCall counted(caller);
  Outcome<Json> outcome = refuse(Code::request, "Missing method");
  if (name != nullptr && name->is_string()) {
    if (const Status opened = co_await node_.open(); !opened) {
      outcome = fail(opened.error());
    } else if (const auto& failure = node_.chain().failure()) {
      outcome = fail(*failure);
    } else {
      Call call{.node = node_,
                .publisher = publisher_,
                .wallets = node_.wallets(),
                .random = random_,
                .wallet_name = wallet_name,
                .params = Params(boost::json::array(request.storage()))};  // so that they are moved there
      outcome =
          co_await run_as(caller, name->get_string(), params != nullptr ? std::move(*params) : Json(), std::move(call));
    }
  }
  counted.end(!outcome);
  if (!outcome) status = status_of(outcome.error().code);
  co_return answer_to(request, std::move(outcome));
}

Task<Outcome<Json>> Server::run_as(const ledgers::Caller& caller, std::string_view name, Json params, Call call) {
  if (const Status allowed = changes_chain(name) ? caller.check_change(name) : Status(); !allowed)
    co_return refuse(Code::misc, "{}", allowed.error().message);
  if (std::ranges::count(rewriting_methods, name) == 0)
    co_return co_await methods_.run(name, std::move(params), std::move(call), caller);
  AuditedAct act = caller.audit(name);
  if (const Status allowed = caller.check_rewrite(name); !allowed)
    co_return refuse(Code::misc, "{}", act.end(allowed).error().message);
  Outcome<Json> outcome = co_await methods_.run(name, std::move(params), std::move(call), caller);
  (void)act.end(outcome ? Status() : fail(ErrorCode::invalid_argument, "{}", outcome.error().message));
  co_return outcome;
}

}  // namespace asterism::bitcoin::rpc
