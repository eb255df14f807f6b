#include "services/applications/objects/object_node.h"

#include "engine/base/retry.h"
#include "engine/runtime/run_to_end.h"
#include "services/applications/defects.h"
#include "services/applications/erlang/external.h"
#include "services/applications/settings.h"

namespace asterism::applications::objects {

/// The pause before a call is sent again doubles from the first to the second.
constexpr Duration resend_after_least = 5ms, resend_after_most = 100ms;
/// The host ends a call that takes too long, and says so.
constexpr Duration answer_limit = run_limit + 2s;

ObjectNode::ObjectNode(const InstanceParts& parts, Store& store)
    : parts_{.node = parts, .store = store},
      definitions_(parts.context.executor, parts.registry),
      dispatcher_(parts.context.executor, [this](const Call& call) { return send(call); }),
      router_parts_{.dispatcher = dispatcher_,
                    .uncharged = std::make_shared<Account>(),
                    .log =
                        [&parts](const std::string& application, const Error& error) {
                          const std::string text = "a message to an object has failed: " + error.message;
                          parts.journal.add(application, parts.context.clock.wall_now(), true, text);
                        }},
      timers_(parts.context.executor, parts.context.clock, store,
              [this](uint32_t group, Call call) { return tenure(group).call(std::move(call), now() + answer_limit); }),
      tasks_(parts.context.executor) {
  store.on_split_waits = [this](uint32_t group) { tenure(group).make_way_for_split(); };
}

ObjectNode::~ObjectNode() { parts_.store.on_split_waits = nullptr; }

Tenure& ObjectNode::tenure(uint32_t group) {
  return tenures_.try_emplace(group, parts_, definitions_, group).first->second;
}

Task<Result<Term>> ObjectNode::find_router(std::string name) {
  return run_to_end(tasks_, start_router(std::move(name)));
}

Task<Result<Term>> ObjectNode::start_router(std::string name) {
  const std::string application(application_of(name));
  const bool serves_http = name == application + ".http";
  if (name != application && !serves_http) co_return fail(ErrorCode::not_found, "no process has the name {}", name);
  definitions_.forget(application);
  CO_TRY_STATUS(co_await definitions_.find(application));
  Processes& processes = parts_.node.processes;
  const Process* router = processes.find(routers_[name]);
  if (router == nullptr || router->exiting())
    router = &processes.spawn(std::make_unique<Router>(router_parts_, application, serves_http), processes.own());
  routers_[name] = router->number();
  co_return router->pid();
}

/// Their monitors are told, and the next message to the name looks it up again.
void ObjectNode::stop_routers(const std::string& application) {
  Processes& processes = parts_.node.processes;
  for (const std::string& name : {application, application + ".http"})
    if (const auto found = routers_.extract(name))
      if (Process* router = processes.find(found.mapped())) processes.exit(*router, Term::atom("shutdown"));
}

Task<Result<Term>> ObjectNode::send(const Call& call) {
  const Instant give_up_at = std::min(now() + start_limit, call.expiry);
  for (Backoff pauses(resend_after_least, resend_after_most);;) {
    Result<Term> outcome = co_await send_once(call);
    if (outcome) co_return outcome;
    using enum ErrorCode;
    const Error& error = outcome.error();
    if (error.code == not_found) stop_routers(call.application);
    if (error.code == closed && parts_.node.context.defects.has(defect::resend_object_calls)) continue;
    if (may_have_happened(error))
      co_return fail(error.code, "the call has no answer, and may have taken effect: {}", error.message);
    if (!was_turned_down(error)) co_return outcome;
    if (now() >= give_up_at) co_return fail(unavailable, "the call was not begun: {}", error.message);
    co_await sleep_for(pauses.next());
  }
}

Task<Result<Term>> ObjectNode::send_once(const Call& call) {
  CO_TRY_STATUS(co_await definitions_.find(call.application));
  Store& store = parts_.store;
  const uint32_t group = store.group_of(call.key);
  if (!store.exists(group)) {
    const auto created = co_await store.ask(group, proto::Question(), now() + start_limit);
    if (!created) co_return not_started(created.error().message);
  }
  if (store.is_leader(group)) co_return co_await tenure(group).call(call, now() + answer_limit);
  const NodeId leader = store.leader(group);
  if (!leader) co_return not_started("its group has no leader");
  proto::Call request;
  request.set_application(call.application);
  request.set_key(call.key);
  request.set_request(encode_term(call.request));
  if (call.expiry != Instant::never()) request.set_expires_in_ms((call.expiry - now() + 1ms) / 1ms);
  Rpc& rpc = parts_.node.context.member.rpc;
  const auto result = co_await rpc.call(leader, method::object_call, request.SerializeAsString(), now() + answer_limit);
  // The leader has just left the cluster.
  if (!result && result.error().code == ErrorCode::not_found) co_return not_started(result.error().message);
  if (!result) co_return fail(result.error());
  co_return decode_term(*result);
}

Task<Result<Bytes>> ObjectNode::serve(RpcMethod method, RpcRequest request) {
  if (method == method::object_call) return run_to_end(tasks_, serve_call(std::move(request)));
  if (method == method::give_up) return run_to_end(tasks_, serve_give_up(std::move(request)));
  return run_to_end(tasks_, serve_changed(std::move(request.payload)));
}

Task<Result<Bytes>> ObjectNode::serve_call(RpcRequest request) {
  CO_TRY(const proto::Call sent, parsed<proto::Call>(request.payload));
  Call call{.application = sent.application(), .key = sent.key()};
  CO_TRY(call.request, decode_term(sent.request()));
  if (sent.has_expires_in_ms())
    call.expiry = now() + std::clamp<int64_t>(sent.expires_in_ms(), 0, run_limit / 1ms) * 1ms;
  Tenure& holder = tenure(parts_.store.group_of(call.key));
  CO_TRY(const Term result, co_await holder.call(std::move(call), request.deadline));
  co_return encode_term(result);
}

Task<Result<Bytes>> ObjectNode::serve_give_up(RpcRequest request) {
  CO_TRY(const proto::GiveUp sent, parsed<proto::GiveUp>(request.payload));
  if (sent.group() >= parts_.store.count_max())
    co_return fail(ErrorCode::invalid_argument, "there is no group {}", sent.group());
  CO_TRY_STATUS(co_await tenure(sent.group()).give_up(sent.epoch()));
  co_return Bytes();
}

/// When it returns, no call begins with the old definition.
Task<Result<Bytes>> ObjectNode::serve_changed(std::string application) {
  definitions_.forget(application);
  const auto definition = co_await definitions_.find(application);
  if (!definition && definition.error().code == ErrorCode::not_found) stop_routers(application);
  co_return Bytes();
}

size_t ObjectNode::loaded_objects() const {
  size_t loaded = 0;
  for (const auto& [group, tenure] : tenures_) loaded += tenure.loaded_objects();
  return loaded;
}

void ObjectNode::report(MetricsPage& page) const {
  page.gauge("asterism_applications_objects_loaded", "Objects that are loaded on this node.", loaded_objects());
  page.counter("asterism_applications_object_loads_total", "Objects that this node has loaded.", parts_.loads);
  page.counter("asterism_applications_object_calls_total", "Calls that objects have begun here.", parts_.calls);
  page.counter("asterism_applications_object_timers_total", "Timers that have called objects here.", parts_.timers);
}

}  // namespace asterism::applications::objects
