// Clusters that serve the developers' chain on simulated machines, asked over HTTP.
#pragma once

#include <gtest/gtest.h>

#include "front/http/http_client.h"
#include "front/service/test_service_member.h"
#include "services/ledgers/ethereum/rpc_call.h"
#include "services/ledgers/service/ledgers_service.h"
#include "services/ledgers/settings.h"

namespace asterism::ledgers {

struct LedgerProcess final : TestServiceMember {
  static constexpr uint16_t client_port = 8545;

  std::unique_ptr<Service> service;

  struct Options {
    ServiceSettings settings{};
    bool waits_for_level = true;  // before it serves clients
  };

  LedgerProcess(sim::Machine& on, TestMachines founders, const Options& chosen) : TestServiceMember(on, founders) {
    context().settings = chosen.settings;
    boot(run(chosen.waits_for_level));
  }
  ~LedgerProcess() override {
    if (service) service->stop();
    halt();
  }
  Task<Status> run(bool waits_for_level) {
    CO_TRY_STATUS(co_await open());
    service = describe_ledgers().make(context());
    if (waits_for_level) {
      CO_TRY_STATUS(co_await start_and_join());
    } else {
      CO_TRY_STATUS(start(seeds()));
      CO_TRY_STATUS(co_await join());
    }
    co_return service->listen("ethereum", machine.address(client_port));
  }
};

class LedgerClusterTest : public testing::Test {
 protected:
  /// The machines follow those that are there.
  void add_cluster(size_t machines, const std::string& fork_url = "", LedgerProcess::Options options = {}) {
    options.settings.set(ethereum_fork_url, fork_url);
    const size_t first = machines_;
    machines_ += machines;
    for (size_t i = 0; i < machines; ++i) {
      simulation_.add_machine({}).set_process(
          [=](sim::Machine& m) { return std::make_unique<LedgerProcess>(m, TestMachines{first, machines}, options); });
    }
    start(first);
  }
  /// Those from `first` on, which do not run.
  void start(size_t first = 0) {
    for (size_t i = first; i < machines_; ++i) simulation_.machine(i).start();
    EXPECT_TRUE(simulation_.run_until(
        [&] {
          for (size_t i = first; i < machines_; ++i) {
            const auto* process = static_cast<LedgerProcess*>(simulation_.machine(i).process());
            if (process == nullptr || !process->ready) return false;
          }
          return true;
        },
        60s));
  }
  std::string url(size_t machine) {
    return "http://" + simulation_.machine(machine).address(LedgerProcess::client_port).to_string();
  }

  /// What the machine's port answers to this request.
  Bytes post(size_t machine, Bytes request) {
    std::optional<Result<HttpResponse>> response;
    sim::Machine& from = simulation_.machine((machine + 1) % machines_);
    from.spawn([](sim::Machine& m, HttpCall call, std::optional<Result<HttpResponse>>& out)
                   -> Task<void> { out = co_await http_call(m.network(), std::move(call)); }(
                       from,
                       {.to = simulation_.machine(machine).address(LedgerProcess::client_port),
                        .method = HttpMethod::post,
                        .body = std::move(request),
                        .limit = 40s},
                       response));
    EXPECT_TRUE(simulation_.run_until([&] { return response.has_value(); }, 60s));
    return response && *response ? (*response)->body : "{}";
  }
  /// The whole response.
  json::value respond(size_t machine, const std::string& method, json::array parameters = {}) {
    const json::object request{{"id", 1}, {"method", method}, {"params", std::move(parameters)}};
    return json::parse(post(machine, json::serialize(request)));
  }
  json::value ask(size_t machine, const std::string& method, json::array parameters = {}) {
    const json::value answer = respond(machine, method, std::move(parameters));
    const json::value* result = answer.as_object().if_contains("result");
    EXPECT_NE(result, nullptr) << method << ": " << json::serialize(answer);
    return result != nullptr ? *result : json::value();
  }
  std::string refusal(size_t machine, const std::string& method, json::array parameters = {}) {
    const json::value answer = respond(machine, method, std::move(parameters));
    const json::value* error = answer.as_object().if_contains("error");
    return error != nullptr ? std::string(error->at("message").as_string()) : "";
  }

  sim::Simulation simulation_{1};
  size_t machines_ = 0;
  const json::array accounts_ = {"0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266",
                                 "0x70997970c51812dc3a010c7d01b50e0d17dc79c8"};
};

}  // namespace asterism::ledgers
