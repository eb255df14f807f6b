// asterism demo: fills a cluster with a small shop, and keeps it busy.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json.hpp>
#include <csignal>

#include "engine/runtime/real/process.h"
#include "front/command/ask_nodes.h"
#include "front/command/command.h"
#include "front/command/demo_part.h"
#include "front/command/node_tls.h"
#include "front/command/open_cluster.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "front/service/services.h"

namespace asterism {
namespace {

constexpr Duration order_every = 100ms;
constexpr size_t first_orders = 20;
/// Long enough for the elections after a node's death.
constexpr Duration set_up_patience = 30s, demo_retry_pause = 500ms;
/// A part that is further behind skips to the present order.
constexpr uint64_t orders_behind_max = 50;

struct DemoOptions {
  std::string data = default_data_folder;
  std::string user, password_file;
  std::string cluster_options;  // that name the cluster, as they were typed
  std::optional<double> seconds;
  bool json = false;
};

std::vector<ShopOrder> orders_from(uint64_t first, size_t count) {
  std::vector<ShopOrder> orders;
  for (size_t i = 0; i < count; ++i) orders.push_back(shop_order(first + i));
  return orders;
}

bool is_service_on(std::string_view name, const std::vector<NodeAnswer>& nodes) {
  const auto service = std::ranges::find(all_services(), name, &ServiceDescriptor::name);
  ASSERT(service != all_services().end());
  return std::ranges::any_of(nodes, [&](const NodeAnswer& node) {
    // A remote node's settings lack the ports that it keeps closed.
    const bool is_reported = node.status && find_member(*node.status, fmt::format("leaderless.{}", name)) != nullptr;
    return is_reported || !node.config.is_off(*service);
  });
}

/// Whether the cluster will not take this part, however often it is asked.
bool is_refusal(const Error& error) {
  constexpr ErrorCode refusals[] = {ErrorCode::already_exists, ErrorCode::unsupported, ErrorCode::invalid_argument};
  return std::ranges::count(refusals, error.code) > 0;
}

class Demo {
 public:
  explicit Demo(const DemoOptions& options) : options_(options) {}

  Status run(const DemoParts& parts) {
    TRY(const std::vector<NodeAnswer> nodes, ask_status(options_.data));
    const auto answering = std::ranges::find_if(nodes, [](const NodeAnswer& node) { return node.status.has_value(); });
    if (answering == nodes.end()) return fail(ErrorCode::unavailable, "{}", no_node_runs(options_.data));
    for (const auto describe : parts)
      if (const DemoPartKind kind = describe(); is_service_on(kind.service, nodes)) TRY_STATUS(add_part(kind));
    if (running_.empty()) return fail(ErrorCode::already_exists, "no part of the shop could be made");
    // Until here Ctrl-C ends the process, also at a password's prompt.
    core_.on_signals({SIGINT, SIGTERM}, [this](int) { interrupted_ = true; });
    tell_running(http_url(answering->config));
    const Instant begun = core_.clock().now();
    keep_busy();
    tell_stopped(core_.clock().now() - begun);
    return {};
  }

 private:
  struct Running {
    DemoPartKind kind;
    std::unique_ptr<DemoPart> part;
    uint64_t orders = 0, failures = 0;
    bool is_failing = false;
  };

  /// Follows the clock, so that a second run goes on with new orders.
  uint64_t present_order() { return static_cast<uint64_t>(core_.clock().wall_now().us / (order_every / 1us)); }

  /// A part that this cluster cannot have is left out, which is no error.
  Status add_part(const DemoPartKind& kind) {
    for (const std::string_view needed : kind.needs)
      if (std::ranges::none_of(running_, [&](const Running& other) { return other.kind.service == needed; }))
        return leave_out(kind, fmt::format("it needs the part of {}", needed));
    const std::string owner = server_login() ? server_login()->user : options_.user;
    auto part = kind.open({.core = core_,
                           .data = options_.data,
                           .user = options_.user,
                           .password_file = options_.password_file,
                           .owner = owner.empty() ? environment("USER").value_or("root") : owner});
    if (!part && part.error().code == ErrorCode::unavailable) return leave_out(kind, part.error().message);
    if (!part) return fail(part.error());
    const Status filled = *run_task(core_, fill_patiently(kind, **part));
    if (!filled && is_refusal(filled.error())) return leave_out(kind, filled.error().message);
    if (!filled) return fail(filled.error().code, "{}: {}", kind.service, filled.error().message);
    running_.push_back({.kind = kind, .part = std::move(*part), .orders = first_orders});
    tell_made(kind);
    return {};
  }

  Task<Status> fill(DemoPart& part) {
    CO_TRY_STATUS(co_await part.set_up());
    const std::vector<ShopOrder> orders = orders_from(opening_order_ - first_orders, first_orders);
    co_return co_await part.serve(orders);
  }

  Task<Status> fill_patiently(const DemoPartKind& kind, DemoPart& part) {
    const Instant until = core_.clock().now() + set_up_patience;
    for (bool told = false;; told = true) {
      const Status filled = co_await fill(part);
      if (filled || is_refusal(filled.error()) || filled.error().code == ErrorCode::unauthorized) co_return filled;
      if (core_.clock().now() >= until) co_return filled;
      if (!told) print_error(fmt::format("{}: {}; trying again", kind.service, filled.error().message));
      co_await sleep_for(demo_retry_pause);
    }
  }

  void keep_busy() {
    if (options_.seconds == 0) return;
    TaskGroup tasks(core_.executor());
    for (Running& running : running_) tasks.spawn(keep_serving(running));
    const std::chrono::duration<double> seconds(options_.seconds.value_or(0));
    const Duration limit = options_.seconds ? std::chrono::duration_cast<Duration>(seconds) : 24h * 365;
    core_.run_until([this] { return interrupted_; }, limit);
  }

  Task<void> keep_serving(Running& running) {
    const size_t count = running.kind.orders_at_once;
    for (uint64_t next = opening_order_;; next += count) {
      while (present_order() < next + count) co_await sleep_for(order_every / 2);
      if (present_order() > next + count + orders_behind_max) next = present_order() - count;
      const std::vector<ShopOrder> orders = orders_from(next, count);
      const Status served = co_await running.part->serve(orders);
      if (!served && !running.is_failing)
        print_error(fmt::format("{}: {}; the shop goes on", running.kind.service, served.error().message));
      running.is_failing = !served;
      if (served) {
        running.orders += count;
        continue;
      }
      ++running.failures;
      co_await sleep_for(demo_retry_pause);
    }
  }

  std::string command_line(std::string_view arguments) const {
    return fmt::format("{} {}{}", environment("ASTERISM_COMMAND").value_or("asterism"), arguments,
                       options_.cluster_options);
  }

  void tell_made(const DemoPartKind& kind) const {
    const std::string look = command_line(kind.look);
    if (options_.json)
      print_line(JsonLine()
                     .text("event", "made")
                     .text("service", kind.service)
                     .text("what", kind.makes)
                     .text("look", look)
                     .str());
    else
      print_line(fmt::format("  {:14}{}\n  {:14}{}", kind.service, kind.makes, "", dim(look)));
  }

  Status leave_out(const DemoPartKind& kind, const std::string& reason) const {
    print_line(
        options_.json
            ? JsonLine().text("event", "left_out").text("service", kind.service).text("reason", reason).str()
            : fmt::format("  {:14}{}: {}", kind.service, coloured("left out", Colour::yellow), printable(reason)));
    return {};
  }

  void tell_running(const std::string& console) const {
    if (options_.json) return print_line(JsonLine().text("event", "running").text("console", console).str());
    if (options_.seconds == 0) return;
    const std::string until = options_.seconds ? fmt::format("for {} s", *options_.seconds) : "until Ctrl-C";
    print_line(fmt::format("The shop takes {} orders a second {}. Watch it at {} or with {}", 1s / order_every, until,
                           console, command_line("top")));
  }

  void tell_stopped(Duration lasted) const {
    boost::json::object services;
    uint64_t orders = 0, failures = 0;
    for (const Running& running : running_) {
      services[running.kind.service] = {{"orders", running.orders}, {"failures", running.failures}};
      orders = std::max(orders, running.orders);
      failures += running.failures;
    }
    const double seconds = std::chrono::duration<double>(lasted).count();
    const boost::json::object event{{"event", "stopped"}, {"seconds", seconds}, {"services", std::move(services)}};
    print_line(options_.json ? boost::json::serialize(event)
                             : fmt::format("The shop has closed after {} and {}. Its data stays.",
                                           plural(orders, "order"), plural(failures, "failure")));
  }

  const DemoOptions& options_;
  RealCore core_;
  const uint64_t opening_order_ = present_order();
  std::vector<Running> running_;
  bool interrupted_ = false;
};

std::string typed_cluster_options(const CLI::App& command) {
  std::string typed;
  for (const char* name : {"--data", "--server"})
    if (const CLI::Option* option = command.get_option(name); option->count() > 0)
      typed += fmt::format(" {} {}", name, printable(option->results().back()));
  return typed;
}

}  // namespace

void add_demo(CLI::App& app, Chosen& chosen, DemoParts parts) {
  constexpr double seconds_max = 365 * 86'400;
  auto options = std::make_shared<DemoOptions>();
  CLI::App& demo = *app.add_subcommand("demo", "Fill a cluster with a small shop that keeps every service busy");
  add_data_option(demo, options->data);
  demo.add_option("--for", options->seconds, "Stop after so many seconds instead of at Ctrl-C; 0 only fills")
      ->check(CLI::Range(0.0, seconds_max));
  demo.add_option("--user", options->user, "Log in as this role");
  demo.add_option("--password-file", options->password_file,
                  "File with the password in its first line; without it the terminal is asked");
  demo.add_flag("--json", options->json, "Print a line of JSON for each event");
  demo.footer(
      fmt::format("All that it makes is named {}, and stays.\n\nExample:\n  asterism demo --for 60", demo_name));
  when_chosen(demo, chosen, [options, parts = std::move(parts), &demo] {
    options->cluster_options = typed_cluster_options(demo);
    return Demo(*options).run(parts);
  });
}

}  // namespace asterism
