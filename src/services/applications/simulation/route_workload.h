// The base of the simulator's workloads of applications: clients of the HTTP routes.
#pragma once

#include "front/http/http_client.h"
#include "front/simulation/workload.h"
#include "services/applications/erlang/term_json.h"

namespace asterism::applications {

class RouteWorkload : public simulation::Workload {
 protected:
  static constexpr uint64_t application_stream = 43;
  static constexpr uint16_t simulated_console_port = 7070;
  static constexpr size_t attempts_max = 200;

  RouteWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict)
      : Workload(cluster, verdict, application_stream) {}

  Address some_address(uint16_t port) { return {cluster_.address(cluster_.some_node(random_), "erlang").host, port}; }

  Task<Result<Term>> post(size_t client, std::string action, Term body) {
    HttpCall call{.to = some_address(simulated_console_port),
                  .method = HttpMethod::post,
                  .target = "/applications/" + action,
                  .body = term_to_json(body),
                  .limit = 3s};
    CO_TRY(const HttpResponse response, co_await http_call(cluster_.client_machine(client).network(), std::move(call)));
    CO_TRY(Term answer, term_from_json(response.body));
    if (response.status == 200) co_return answer;
    const Term* code = answer.find("code");
    const bool missing = code != nullptr && code->text() == asterism::to_string(ErrorCode::not_found);
    co_return fail(missing ? ErrorCode::not_found : ErrorCode::unavailable, "{}", response.body);
  }

  Task<std::optional<Term>> insist(std::string action, Term body) {
    for (attempts_ = 1;; ++attempts_) {
      auto answer = co_await post(0, action, body);
      if (answer) co_return std::move(*answer);
      if (attempts_ == attempts_max) {
        verdict_.fail(fmt::format("{} of an application fails: {}", action, answer.error().message));
        co_return std::nullopt;
      }
      co_await sleep_for(200ms);
    }
  }

  int64_t attempts_ = 0;  // of the latest insist()
};

}  // namespace asterism::applications
