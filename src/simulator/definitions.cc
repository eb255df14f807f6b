#include "simulator/definitions.h"

#include "built.h"
#include "engine/runtime/io.h"
#include "simulator/node_call.h"

namespace asterism::simulation {

namespace {

constexpr const char* role_name = "reader";
constexpr size_t client_count = 3;  // the last one changes keyspaces, the others topics
constexpr int long_comments = 5;
constexpr double grant_share = 0.3, keep_share = 0.1;  // of steps
constexpr Duration think_most = 150ms, definitions_check_limit = 60s;

std::string describe_state(const Definition::State& state) {
  return fmt::format("(exists {}, granted {}, table {}, column {}, comment of {} bytes, values [{}])", state.exists,
                     state.granted, state.has_table, state.has_column, state.comment_bytes,
                     fmt::join(state.values, " "));
}

std::unique_ptr<Definition> make_definition(Definition::Client& client, std::string name, bool prefers_topic) {
  if (prefers_topic) {
    if constexpr (built::log) return make_topic_definition(client, std::move(name));
  }
  return make_keyspace_definition(client, std::move(name));
}

}  // namespace

DefinitionLoad::DefinitionLoad(SimulatedCluster& cluster, Verdict& verdict)
    : Workload(cluster, verdict, 90), nodes_(cluster) {
  // All on the machine that runs the final check.
  for (size_t i = 0; i < client_count; ++i)
    clients_.push_back({cluster, verdict, cluster.client_machine(0), add_session(cluster, 0, random_.next()),
                        sim::SeededRandom(random_.next()), long_comments});
}

void DefinitionLoad::start_early() {
  if (built::log) add_client(0, create_early());
}

Task<void> DefinitionLoad::create_early() {
  Definition::Client& client = clients_.front();
  const Address address = nodes_.config(client.session.node()).service_address("kafka");
  while (goes_on() && !co_await connect(client.machine.network(), address)) co_await sleep_for(1ms);
  co_await step(tracked_.emplace_back(client, make_definition(client, "early", true)));
}

Task<Result<Bytes>> DefinitionLoad::change_access(size_t node, Bytes command) {
  return call_node<Bytes>(nodes_, node, Definition::patience,
                          [command = std::move(command)](Node& on, NodeProcess&, Instant deadline) {
                            return on.metadata().propose(AccessState::section_name, command, deadline);
                          });
}

Task<void> DefinitionLoad::set_up() {
  Role role;
  role.name = role_name;
  while (true) {
    const auto made = co_await change_access(0, AccessState::create(role));
    if (made || made.error().code == ErrorCode::already_exists) co_return;
    co_await sleep_for(100ms);
  }
}

void DefinitionLoad::start() {
  for (Definition::Client& client : clients_) add_client(0, work(client, &client != &clients_.back()));
}

Task<void> DefinitionLoad::work(Definition::Client& client, bool topics) {
  Tracked* current = nullptr;
  while (goes_on()) {
    co_await sleep_for(sim::random_between(client.random, 1ms, think_most));
    client.session.move();
    if (!co_await catch_up(nodes_, client.session.node(), 300ms)) continue;
    if (current == nullptr)
      current = &tracked_.emplace_back(client, make_definition(client, fmt::format("d{}", tracked_.size()), topics));
    // A step without an answer may take effect at any later time, so no other follows it.
    if (!co_await step(*current) || current->attempted.comment_bytes > 0 || client.random.chance(keep_share))
      current = nullptr;
  }
}

Task<bool> DefinitionLoad::step(Tracked& tracked) {
  Definition::State& state = tracked.attempted;
  if (state.exists && tracked.client.random.chance(grant_share)) {
    state.granted = !state.granted;
    const auto command = state.granted ? AccessState::permit : AccessState::forbid;
    if (!co_await change_access(tracked.client.session.node(),
                                command(role_name, tracked.definition->resource(), {Permission::read})))
      co_return false;
  } else if (!co_await tracked.definition->step(state)) {
    co_return false;
  }
  tracked.acknowledged = state;
  ++operations_;
  co_return true;
}

/// False where a request failed.
Task<bool> DefinitionLoad::check(Tracked& tracked) {
  tracked.client.session.move();
  const size_t node = tracked.client.session.node();
  if (!co_await catch_up(nodes_, node, Definition::patience)) co_return false;
  auto found = co_await tracked.definition->observe();
  if (!found || nodes_.serving(node) == nullptr) co_return false;
  const std::string resource = tracked.definition->resource();
  found->granted = nodes_.serving(node)->access().rights(role_name)->allow(Permission::read, resource);
  if (*found != tracked.acknowledged && *found != tracked.attempted)
    verdict_.fail(fmt::format("{} is {}; acknowledged was {}, and attempted {}", resource, describe_state(*found),
                              describe_state(tracked.acknowledged), describe_state(tracked.attempted)));
  co_return true;
}

void DefinitionLoad::check_disk(size_t node) {
  auto& disk = nodes_.node_machine(node).disk().store();
  for (const DirectoryEntry& folder : disk.list("log").value_or(std::vector<DirectoryEntry>())) {
    const auto files = disk.list("log/" + folder.name);
    const ShardId group{std::stoull(folder.name)};
    if (files && !files->empty() && nodes_.serving(node)->cluster().groups().find(group) == nullptr)
      verdict_.fail(fmt::format("n{} keeps the files of group {}, whose topic was deleted", node + 1, group));
  }
}

Task<void> DefinitionLoad::final_check() {
  for (Tracked& tracked : tracked_) {
    const Instant until = nodes_.simulation().now() + definitions_check_limit;
    while (!co_await check(tracked)) {
      if (nodes_.simulation().now() >= until)
        co_return verdict_.fail(tracked.definition->resource() + " cannot be read");
      co_await sleep_for(200ms);
    }
  }
  for (size_t node = 0; node < nodes_.nodes(); ++node)
    if (nodes_.present(node) && nodes_.serving(node) != nullptr) check_disk(node);
}

}  // namespace asterism::simulation
