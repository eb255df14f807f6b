// What a node tells of every service in the same form: its traffic, its groups without a leader, and what it holds.
#include <algorithm>

#include "engine/runtime/timeout.h"
#include "front/service/services.h"
#include "node/node_parts.h"

namespace asterism {

/// The name of the window for all services together.
constexpr std::string_view total_window = "";

std::vector<const ServiceDescriptor*> Node::Parts::services_on() const {
  std::vector<const ServiceDescriptor*> on;
  for (const ServiceDescriptor& service : all_services())
    if (service.required || !config.is_off(service)) on.push_back(&service);
  return on;
}

Traffic Node::Parts::traffic_of(const ServiceDescriptor& service) const {
  Traffic traffic = service.required ? shard_service->traffic() : meters.at(service.name).traffic;
  traffic.loop_time = ports.executor.meter().time_of(account_of(service));
  return traffic;
}

static std::string_view account_name(LoopAccount account) {
  return account == 0 ? "cluster" : all_services()[account - 1].name;
}

void Node::Parts::note_hold(const LoopMeter::Timed& hold) {
  constexpr Duration warned_least = 250ms;
  ++holds[{hold.account, hold.operation}];
  const std::string text = fmt::format("the event loop was held for {} ms of processor time by {}{}", hold.time / 1ms,
                                       account_name(hold.account), hold.operation.empty() ? "" : ": " + hold.operation);
  hold.time > warned_least ? log.warning("{}", text) : log.info("{}", text);
}

boost::json::array Node::Parts::slow_requests() const {
  boost::json::array all;
  for (const LoopMeter::Timed& request : ports.executor.meter().slow_requests())
    all.push_back({{"service", account_name(request.account)},
                   {"operation", request.operation},
                   {"ms", request.time / 1ms},
                   {"age_s", (ports.executor.now() - request.ended) / 1s}});
  return all;
}

void Node::Parts::visit_traffic(const TrafficVisitor& visit) {
  const auto window_of = [&](std::string_view name) -> TrafficWindow& {
    return traffic_windows.try_emplace(name, started).first->second;
  };
  Traffic total;
  for (const ServiceDescriptor* service : services_on()) {
    const Traffic traffic = traffic_of(*service);
    visit(service->name, window_of(service->name), traffic);
    total += traffic;
  }
  visit(total_window, window_of(total_window), total);
}

Task<void> Node::Parts::sample_traffic() {
  while (true) {
    co_await sleep_for(TrafficWindow::sample_every);
    const Instant now = ports.executor.now();
    visit_traffic(
        [&](std::string_view, TrafficWindow& window, const Traffic& traffic) { window.sample(now, traffic); });
  }
}

/// Of all services together in "traffic", and of each in "services".
static boost::json::value& traffic_place(boost::json::object& in, std::string_view name) {
  if (name == total_window) return in["traffic"];
  boost::json::value& services = in["services"];
  return (services.is_object() ? services.get_object() : services.emplace_object())[name];
}

void Node::Parts::add_traffic(boost::json::object& to) {
  visit_traffic([&](std::string_view name, TrafficWindow& window, const Traffic& traffic) {
    traffic_place(to, name) = window.rates(ports.executor.now(), traffic);
  });
  to["slow_requests"] = slow_requests();
}

boost::json::object Node::Parts::history_object() {
  boost::json::object history;
  visit_traffic([&](std::string_view name, TrafficWindow& window, const Traffic&) {
    traffic_place(history, name) = window.history(ports.executor.now());
  });
  return history;
}

std::map<std::string, uint64_t> Node::Parts::count_leaderless() const {
  std::map<std::string, uint64_t> counts;
  for (const ServiceDescriptor* service : services_on()) counts[std::string(service->name)] = 0;
  const Health names = health();
  const auto count = [&](const std::string& scope) {
    if (const auto found = counts.find(names.name_of(scope).service); found != counts.end()) ++found->second;
  };
  for (const auto& [id, shard] : member->cluster.shards())
    if (!member->majority_is_up(shard.replicas)) count(shard.scope);
  for (const auto& [id, group] : member->cluster.groups().all())
    if (!member->live_leader(group)) count(group.scope);
  return counts;
}

boost::json::object Node::leaderless() const { return boost::json::value_from(parts_->count_leaderless()).as_object(); }

/// By service.
static std::map<std::string, uint64_t> count_degraded(const Member& member, const Health& names) {
  std::map<std::string, uint64_t> counts;
  const auto count = [&](const auto& data) {
    if (!std::ranges::all_of(data.replicas, [&](NodeId node) { return member.liveness.up(node); }))
      ++counts[names.name_of(data.scope).service];
  };
  for (const auto& [id, shard] : member.cluster.shards()) count(shard);
  for (const auto& [id, group] : member.cluster.groups().all()) count(group);
  return counts;
}

void Node::Parts::report_services(MetricsPage& page) const {
  const std::map<std::string, uint64_t> leaderless = count_leaderless();
  std::map<std::string, uint64_t> degraded = count_degraded(*member, health());
  for (const ServiceDescriptor* service : services_on()) {
    const Traffic traffic = traffic_of(*service);
    const MetricLabels label{{"service", service->name}};
    page.counter("asterism_service_requests_total", "Requests that were answered.", traffic.requests, label);
    page.counter("asterism_service_errors_total", "Requests that were answered with an error.", traffic.errors, label);
    page.counter("asterism_service_received_bytes_total", "Bytes from clients.", traffic.received_bytes, label);
    page.counter("asterism_service_sent_bytes_total", "Bytes to clients.", traffic.sent_bytes, label);
    page.histogram("asterism_service_request_seconds", "From a request to its answer, without long polls.",
                   traffic.time, label);
    page.gauge("asterism_service_groups_leaderless", "Groups of the cluster without a leader or a majority.",
               static_cast<double>(leaderless.at(std::string(service->name))), label);
    page.gauge("asterism_service_groups_degraded", "Groups and shards of the cluster with a replica that is down.",
               static_cast<double>(degraded[std::string(service->name)]), label);
    page.counter("asterism_service_loop_seconds_total", "Time that the event loop worked for the service.",
                 traffic.loop_time, label);
  }
  for (const auto& [of, count] : holds)
    page.counter("asterism_loop_holds_total", "Turns of the event loop that took over 50 ms of processor time.", count,
                 {{"service", account_name(of.first)}, {"operation", of.second}});
}

static boost::json::object holdings_object(const Holdings& holdings) {
  boost::json::object counts;
  for (const Holdings::Count& count : holdings.counts) counts[count.things] = count.number;
  return {{"holds", std::move(counts)}, {"holds_more", holdings.is_partial}};
}

static Task<void> note_holdings(Service& service, std::string_view name, Instant deadline, boost::json::object& all) {
  const auto holdings = co_await with_deadline(deadline, service.holdings(deadline));
  if (holdings) all[name] = holdings_object(*holdings);
}

Task<boost::json::object> Node::holdings(Instant deadline) {
  Parts& parts = *parts_;
  boost::json::object all;
  if (parts.member->left.is_set()) co_return all;  // its services are stopped
  TaskGroup asking(parts.ports.executor);
  for (const ServiceDescriptor* service : parts.services_on())
    asking.spawn(note_holdings(*parts.services.find(service->name)->second, service->name, deadline, all));
  co_await asking.join();
  co_return all;
}

static HttpHandler counted_handler(ServiceRoute route, LoopAccount account, Executor& executor, Traffic& traffic) {
  return [route = std::move(route), account, &executor, &traffic](HttpRequest request) -> Task<HttpResponse> {
    const Instant begun = executor.now();
    executor.meter().charge(account);
    name_operation(route.path);
    traffic.received_bytes += request.body.size();
    HttpResponse response = co_await route.handler(std::move(request));
    traffic.sent_bytes += response.body.size();
    if (!route.counts_itself) {
      traffic.count_http(executor.now() - begun, response.status);
      executor.meter().note_request(route.path, executor.now() - begun);
    }
    executor.meter().charge(0);
    co_return response;
  };
}

std::vector<ServiceRoute> Node::service_routes() {
  Parts& parts = *parts_;
  std::vector<ServiceRoute> all;
  if (parts.member->left.is_set()) return all;  // its services are stopped
  for (const ServiceDescriptor* service : parts.services_on()) {
    Traffic& traffic = parts.meters.at(service->name).traffic;
    for (ServiceRoute& route : parts.services.find(service->name)->second->routes()) {
      route.handler = counted_handler(route, account_of(*service), parts.ports.executor, traffic);
      all.push_back(std::move(route));
    }
  }
  return all;
}

}  // namespace asterism
