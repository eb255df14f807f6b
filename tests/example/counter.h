// An example service: one replicated counter. POST /add adds a step to it and answers its value; GET /value reads it.
#pragma once

#include "cluster/service_group.h"
#include "gateway/http_client.h"
#include "gateway/service.h"
#include "gateway/workload.h"

namespace asterism::counter {

inline constexpr ServiceSetting step{.name = "counter_step",
                                     .type = ServiceSetting::Type::number,
                                     .standard = "1",
                                     .least = 1,
                                     .most = 1000,
                                     .option = "--counter-step",
                                     .help = "The amount that a request adds (1)"};
inline constexpr Defect bugs[] = {{"count_twice"}};

struct Sum final : raft::StoredMachine {
  using StoredMachine::StoredMachine;
  Result<Bytes> value() const {
    TRY(const auto stored, map_.get("sum"));
    return stored.value_or("0");
  }
  Result<Bytes> take(const raft::Entry&, BytesView amount) override {
    TRY(const Bytes before, value());
    Bytes after = std::to_string(std::stoull(before) + std::stoull(Bytes(amount)));
    TRY_STATUS(map_.apply(std::vector<OrderedMap::Change>{{"sum", after}}));
    return after;
  }
};

class Counter final : public Service {
 public:
  explicit Counter(ServiceContext context) : context_(std::move(context)) {}
  Status listen(std::string_view, const Address& address) override {
    TRY(auto listener, context_.clients.listen(address));
    HttpRouter router;
    router.add(HttpMethod::post, "/add", [this](HttpRequest request) { return answer(std::move(request), true); });
    router.add(HttpMethod::get, "/value", [this](HttpRequest request) { return answer(std::move(request), false); });
    server_.emplace(context_.executor, std::move(listener), std::move(router), context_.log);
    return {};
  }
  void stop() override { server_.reset(); }
  void report(MetricsPage& page) const override {
    page.gauge("counter_leader", "1 on its leader.", group_.is_leader());
  }
  Task<std::vector<std::string>> verify(Instant deadline) override { return group_.verify(deadline); }

 private:
  Task<HttpResponse> answer(HttpRequest request, bool adds) {
    if (auto refused = co_await context_.http_guard.refusal(request, false)) co_return std::move(*refused);
    const Instant deadline = context_.executor.now() + 10s;
    const Bytes amount(context_.settings.text(step));
    if (adds && context_.defects.has(bugs[0])) (void)co_await group_.propose(amount, deadline);
    const auto value = co_await (adds ? group_.propose(amount, deadline) : group_.query("", deadline));
    co_return value ? HttpResponse::text(200, *value) : HttpResponse::text(503, value.error().message);
  }

  ServiceContext context_;
  ServiceGroup group_{context_.member,
                      {.section = "counter", .scope = "counter/", .folder = "counter"},
                      [](StateStore& store, ShardId id) { return std::make_shared<Sum>(store, id); },
                      [this](Bytes) -> Task<Result<Bytes>> { co_return group_.machine<Sum>()->value(); }};
  std::optional<HttpServer> server_;
};

/// The value must lie between the additions that were acknowledged and those that were sent.
struct Additions final : simulation::Workload {
  uint64_t sent = 0;

  Additions(simulation::ClientView& cluster, simulation::Verdict& verdict, Random&) : Workload(cluster, verdict, 99) {}
  std::string describe() const override { return "a counter"; }
  Task<void> set_up() override { return add_until(true); }
  void start() override { add_client(0, add_until(false)); }
  Task<void> final_check() override { return add_until(true); }
  Task<void> add_until(bool first_answer) {
    for (const uint64_t before = operations_; first_answer ? operations_ == before : goes_on();
         co_await sleep_for(50ms)) {
      ++sent;
      const Address node = cluster_.address(cluster_.some_node(random_), "counter");
      const auto got = co_await http_call(cluster_.client_machine(0).network(),
                                          {.to = node, .method = HttpMethod::post, .target = "/add"});
      if (!got || got->status != 200) continue;
      if (const uint64_t value = std::stoull(got->body); value < ++operations_ || value > sent)
        verdict_.fail(fmt::format("the counter is {} after {} to {} additions", value, operations_, sent));
    }
  }
};

inline ServiceDescriptor describe_counter() {
  return {.name = "counter",
          .ports = {{.name = "counter", .standard = 7100, .clients = "clients of the counter"}},
          .settings = {&step},
          .resources = {"counters"},
          .data_folder = "counter",
          .defects = bugs,
          .make = make_service<Counter>,
          .make_workload = simulation::make_workload<Additions>};
}

}  // namespace asterism::counter
