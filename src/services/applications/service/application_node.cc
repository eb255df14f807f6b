#include "services/applications/service/application_node.h"

#include "services/applications/effects.h"
#include "services/applications/settings.h"

namespace asterism::applications {

/// Messages to an application wait for so long while it starts or is taken over.
constexpr Duration look_up_limit = 10s, look_up_again_after = 50ms, where_is_limit = 500ms;

ApplicationNode::ApplicationNode(const ServiceContext& context, RegistryGroup& registry, objects::Store& store,
                                 const NodeInfo& self, bool erlang, uint16_t mapper_port)
    : context_(context),
      registry_(registry),
      processes_(context.executor, node_name(self), context.random.between(4, UINT32_MAX), surroundings()),
      servers_(context.executor, processes_, [this](std::string name) { return look_up(std::move(name)); }),
      links_(context.member, processes_, method::signals),
      relays_(processes_),
      distribution_(context.executor, context.outside != nullptr ? *context.outside : context.plain_clients,
                    context.random, processes_, distribution_options(erlang, mapper_port), context.log),
      fronts_(context, registry, servers_, self.host),
      parts_{context,
             registry,
             processes_,
             links_,
             journal_,
             fronts_,
             [this](std::string name) { return look_up(std::move(name)); }},
      holder_(parts_),
      objects_(parts_, store) {}

Processes::Surroundings ApplicationNode::surroundings() {
  return {.forward = std::bind_front(&ApplicationNode::forward, this),
          .stand_in = [this](std::string_view name, bool create) -> Process* {
            const bool may_exist = create && check_application_name(application_of(name));
            return servers_.stand_in(name, may_exist);
          },
          .spawn = std::bind_front(&ApplicationNode::spawn, this)};
}

void ApplicationNode::forward(const Signal& signal, const Processes::From& account) {
  if (account && account->closed) return;
  const BytesView node = node_of(signal.to);
  if (const NodeId member = links_.member_named(node)) return links_.forward(member, signal, account);
  if (!distribution_.is_connected(node) && relays_.forward(signal, account)) return;
  distribution_.forward(signal);
  // The tie may be from before the node has connected to this one.
  if (signal.kind == Signal::Kind::unlink || signal.kind == Signal::Kind::demonitor) relays_.forward(signal, account);
}

void ApplicationNode::spawn(const Signal& request, const Processes::From& account) {
  if (!request.to.is_atom(Relays::gate_module) || !links_.member_named(node_of(request.from)))
    return servers_.spawn(request, account);
  const bool is_connected = distribution_.is_connected(Relays::node_asked_for(request));
  processes_.answer_spawn(request, is_connected ? relays_.open_gate(request) : nullptr, account);
}

void ApplicationNode::relay(const std::string& node, const std::vector<Signal>& signals) {
  const Member& member = context_.member;
  std::vector<std::string> others;
  for (const auto& [id, info] : member.cluster.nodes())
    if (id != context_.self && member.liveness.up(id)) others.push_back(node_name(info));
  relays_.open_route(node, std::move(others));
  for (const Signal& signal : signals) relays_.forward(signal, nullptr);
}

Distribution::Options ApplicationNode::distribution_options(bool erlang, uint16_t mapper_port) {
  using enum Distribution::Reach;
  return {.cookie = std::string(context_.settings.text(erlang_cookie)),
          .reach = !erlang                                   ? none
                   : context_.settings.is_set(erlang_cookie) ? all
                                                             : loopback,
          .mapper_port = mapper_port,
          .is_member = [this](std::string_view node) { return static_cast<bool>(links_.member_named(node)); },
          .relay = std::bind_front(&ApplicationNode::relay, this),
          .lost = [this](const std::string& node) { relays_.close_gates(node); }};
}

Task<Result<Term>> ApplicationNode::look_up(std::string name) {
  const std::string application(application_of(name));
  CO_TRY_STATUS(check_application_name(application));
  const Instant deadline = processes_.now() + look_up_limit;
  for (; processes_.now() < deadline; co_await sleep_for(look_up_again_after)) {
    const auto record = co_await registry_.ask(query::Find{application}, processes_.now() + lease_time);
    if (!record && record.error().code == ErrorCode::not_found) co_return fail(record.error());
    // The registry may be electing a leader.
    if (!record) continue;
    if (record->wish != Record::Wish::run) co_return fail(ErrorCode::not_found, "{} does not run", application);
    if (record->objects_id != 0) {
      auto router = co_await objects_.find_router(name);
      if (router) co_return router;
      // Otherwise the present version has no objects.
      if (router.error().code != ErrorCode::not_found) continue;
    }
    // The application is between two holders.
    if (!record->holder || record->must_leave()) continue;
    const auto pid =
        co_await context_.member.rpc.call(record->holder, method::where_is, name, processes_.now() + where_is_limit);
    if (pid && pid->empty()) co_return fail(ErrorCode::not_found, "no process has the name {}", name);
    if (pid) co_return decode_term(*pid);
  }
  co_return fail(ErrorCode::timeout, "{} runs on no node that answers", application);
}

/// Empty if the application runs here, and no process has the name.
Result<Bytes> ApplicationNode::where_is(std::string_view name) const {
  const Instance* instance = holder_.instance(application_of(name));
  if (instance == nullptr || instance->end() || processes_.now() >= instance->lease_end())
    return fail(ErrorCode::unavailable, "the application does not run here");
  if (const Process* process = processes_.find(name)) return encode_term(process->pid());
  if (instance->ready_version() == 0 || name == application_of(name))
    return fail(ErrorCode::unavailable, "the application is starting");
  return Bytes();
}

Inspection ApplicationNode::inspect(const std::string& name) const {
  Inspection inspection;
  for (const auto& [time, error, text] : journal_.lines(name))
    inspection.lines.push_back(named({{"time_us", Term::integer(time.us)},
                                      {"node", Term::binary(context_.member.cluster.name_of(context_.self))},
                                      {"error", Term::boolean(error)},
                                      {"text", Term::binary(text)}}));
  if (const Instance* instance = holder_.instance(name)) inspection.instance = instance->inspect();
  return inspection;
}

Result<Bytes> ApplicationNode::serve(RpcMethod method, const RpcRequest& request) {
  if (method == method::signals) return links_.receive(request);
  if (method == method::where_is) return where_is(request.payload);
  if (method == method::inspect) return encode_term(inspect(request.payload).to_term());
  if (method == method::front) {
    ByteReader in(request.payload);
    const uint16_t port = in.u16_be();
    const std::string name(in.rest());
    const Status open = fronts_.keep_open(port, name);
    if (open) return Bytes();
    journal_.add(name, context_.clock.wall_now(), true, fmt::format("this node cannot serve the port {}", port));
    return fail(ErrorCode::invalid_argument, "{}", open.error().message);
  }
  holder_.wake();
  if (holder_.is_departing())
    return fail(ErrorCode::unavailable, "this node is drained or sick, or leaves the cluster");
  return Bytes();
}

void ApplicationNode::report(MetricsPage& page) const {
  page.gauge("asterism_applications_held", "Applications that this node holds.", holder_.size());
  page.gauge("asterism_applications_processes", "Processes on this node.", processes_.size());
  page.gauge("asterism_applications_erlang_nodes", "Connected Erlang nodes.", erlang_nodes().size());
  page.counter("asterism_applications_messages_total", "Messages put into mailboxes.", processes_.delivered());
  page.counter("asterism_applications_failures_total", "Instances that have ended for an error.", holder_.failures());
  page.counter("asterism_applications_takeovers_total", "Expired leases that this node has given to another.",
               registry_.takeovers());
  objects_.report(page);
}

}  // namespace asterism::applications
