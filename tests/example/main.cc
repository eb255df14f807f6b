// The asterism command with the example service, and a command that reads its counter.
#include <CLI/CLI.hpp>

#include "cli/run_command.h"
#include "counter.h"
#include "front/command/cluster_folder.h"
#include "front/command/open_cluster.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "front/service/services.h"
#include "node/built_services.h"

namespace asterism::counter {

static Task<Status> print_value(RealCore& core, const OpenedService& service) {
  Network& network = service.tls ? *service.tls : core.network();
  CO_TRY(const auto got,
         co_await http_call(network, {.to = service.nodes[0].service_address("counter"), .target = "/value"}));
  if (got.status != 200) co_return fail(ErrorCode::unavailable, "{}", got.body);
  print_line(got.body);
  co_return Status();
}

static void add_counter_commands(CLI::App& app, Chosen& chosen) {
  const auto data = std::make_shared<std::string>(default_data_folder);
  CLI::App& command = *app.add_subcommand("counter", "Print the counter");
  add_data_option(command, *data);
  when_chosen(command, chosen, [data]() -> Status {
    RealCore core;
    TRY(const auto service, open_service(core, *data, "counter", "serve no counter"));
    return *run_task(core, print_value(core, service));
  });
}

}  // namespace asterism::counter

int main(int count, char** arguments) {
  using namespace asterism;
  add_built_services();
  all_services().push_back(counter::describe_counter());                // its line in node/built_services.cc
  return run_command(count, arguments, counter::add_counter_commands);  // its line in cli/commands.cc
}
