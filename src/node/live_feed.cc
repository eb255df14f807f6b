#include "node/live_feed.h"

#include <algorithm>
#include <boost/json.hpp>
#include "engine/cluster/verdict_watch.h"

#include "front/http/json_members.h"
#include "node/change_report.h"
#include "node/node_rpc.h"

namespace asterism {
namespace {

constexpr Duration load_ask_limit = 400ms;
/// A node that is thought to be up and has left so many questions in a row unanswered is suspect. Time alone would not
/// tell: nobody asks while no console is open, or while this node stands still.
constexpr uint32_t suspect_after_misses = 2;

/// Whether every node is a machine of its own. Takes constant time, unlike a search for a machine's nodes.
bool has_only_single_cores(const ClusterState& cluster) {
  return !cluster.change() && cluster.ring().machines() == cluster.ring().places().size();
}

/// The event for a node that went up or down, in terms of its machine. Empty where there is nothing to tell.
std::string describe_liveness(Node& observer, NodeId changed, bool up) {
  const ClusterState& cluster = observer.cluster();
  const std::string name = cluster.machine_name(changed);
  size_t others_up = 0, others_down = 0;
  if (!has_only_single_cores(cluster))
    for (const NodeId other : cluster.nodes_of_machine(changed))
      if (other != changed) ++(observer.liveness().up(other) ? others_up : others_down);
  if (up) return others_down == 0 ? name + " is up" : "";
  if (observer.liveness().answers(changed)) return cluster.name_of(changed) + " is sick, and counts as down";
  if (others_up == 0) return name + " went down";
  return others_down == 0 ? fmt::format("a core of {} went down", name) : "";
}

/// Empty where all members are alive.
std::string describe_dead_nodes(Node& observer) {
  constexpr size_t named_max = 10;
  std::vector<std::string_view> names;
  for (const auto& [id, node] : observer.cluster().nodes())
    if (!observer.verdict_watch().is_alive(id)) names.push_back(node.name);
  if (names.size() > named_max) return fmt::format("{} nodes are down", names.size());
  return names.empty() ? "" : fmt::format("{} {} down", fmt::join(names, ", "), names.size() == 1 ? "is" : "are");
}

}  // namespace

/// What one console has been told.
struct LiveFeed::Console {
  std::string keyspace;
  bool gone = false, chosen = false;
  uint64_t view = 0, events = 0;
  std::optional<uint64_t> schema;
  std::optional<uint64_t> shards;  // the metadata index
};

LiveFeed::LiveFeed(Node& node, Executor& executor, NodeEnvironment* environment)
    : node_(node),
      executor_(executor),
      environment_(environment),
      self_(std::make_shared<LiveFeed*>(this)),
      change_(node.cluster().change()),
      tasks_(executor) {
  node.liveness().on_change([weak = std::weak_ptr(self_)](NodeId id, bool up) {
    if (auto self = weak.lock()) (*self)->node_changed(id, up);
  });
  node.metadata().state().on_change([weak = std::weak_ptr(self_)] {
    if (auto self = weak.lock()) (*self)->metadata_changed();
  });
  for (const auto& [id, member] : node.cluster().nodes()) names_[id] = node.cluster().machine_name(id);
  tasks_.spawn(push_loop());
}

LiveFeed::~LiveFeed() { tasks_.cancel(); }

// Events.

void LiveFeed::note(std::string kind, std::string text) {
  if (events_.size() == events_max) events_.pop_front();
  events_.push_back({next_event_++, executor_.clock().wall_now().us, std::move(kind), std::move(text)});
}

void LiveFeed::node_changed(NodeId node, bool up) {
  std::string text = describe_liveness(node_, node, up);
  if (!text.empty()) note(up ? "up" : "down", std::move(text));
  if (consoles_ > 0) publish();
}

void LiveFeed::metadata_changed() {
  schema_changed();
  members_changed();
}

void LiveFeed::members_changed() {
  const ClusterState& cluster = node_.cluster();
  const auto& now = cluster.change();
  const bool same_course =
      now ? change_ && now->began == change_->began && now->cancelled == change_->cancelled : !change_;
  if (std::exchange(members_version_, cluster.members_version()) == cluster.members_version() && same_course) return;
  const auto before = std::exchange(change_, now);
  const bool same = now && before && now->began == before->began;
  if (before && !same) {
    const NodeInfo* joiner = before->comes.empty() ? nullptr : &before->comes.begin()->second;
    const NodeId subject = joiner ? machine_of(joiner->id, joiner->place) : before->subject();
    const bool adds_cores = subject != before->subject();
    const std::string name = joiner && !adds_cores ? joiner->name : names_[subject];
    const bool member = cluster.nodes().contains(subject);
    if (before->cancelled)
      note("member", fmt::format("{} is {}: the change was turned back", name, member ? "a member as before" : "gone"));
    else if (adds_cores)
      note("member", fmt::format("{} has more cores: {} shards moved", name, before->shards));
    else
      note("member", member ? fmt::format("{} is a member: {} shards moved", name, before->shards)
                            : fmt::format("{} has left the cluster: {} shards moved", name, before->shards));
  }
  names_.clear();
  for (const auto& [id, node] : cluster.nodes()) names_[id] = cluster.machine_name(id);
  if (now && !same) note("member", fmt::format("{}: {} shards move", describe_change(cluster, *now), now->shards));
  if (same && now->cancelled && !before->cancelled)
    note("member", fmt::format("{} goes back to what it was", cluster.machine_name(now->subject())));
  if (consoles_ > 0 && (!same || now->cancelled != before->cancelled)) publish();
}

void LiveFeed::schema_changed() {
  for (std::string& change : node_.shard_service().take_schema_changes()) note("schema", std::move(change));
}

/// Detects events that show only in counters, while a console is watching.
void LiveFeed::watch_counters() {
  if (const NodeId leader = node_.metadata().leader(); leader && leader != leader_) {
    if (leader_) note("leader", fmt::format("{} leads the metadata log", node_.cluster().machine_name(leader)));
    leader_ = leader;
  }
  const auto [hints, repaired] = node_.shard_service().repairs();
  if (hints == 0 && hints_ > 0) note("repair", fmt::format("{} handed over all hints", node_.config().name));
  hints_ = hints;
  if (repaired > repaired_)
    note("repair", fmt::format("{} found replicas that differ and repairs them", node_.config().name));
  repaired_ = repaired;
}

// Looking round.

Task<void> LiveFeed::push_loop() {
  while (true) {
    while (consoles_ == 0) co_await wanted_.wait();
    ask_others();
    watch_counters();
    publish();
    co_await sleep_for(push_every);
  }
}

void LiveFeed::ask_others() {
  std::vector<NodeId> others;
  for (const NodeInfo* node : node_.cluster().nodes_and_joiners()) others.push_back(node->id);
  for (const NodeId id : others) {
    if (id == node_.config().id || peers_[id].asking || !node_.liveness().answers(id)) continue;
    peers_[id].asking = true;
    tasks_.spawn(ask(id));
  }
  std::erase_if(
      peers_, [&](const auto& entry) { return node_.cluster().node(entry.first) == nullptr && !entry.second.asking; });
  if (environment_ == nullptr || !environment_->is_supervised() || asking_supervisor_) return;
  asking_supervisor_ = true;
  tasks_.spawn(ask_supervisor());
}

Task<void> LiveFeed::ask(NodeId node) {
  auto answer = co_await node_.rpc().call(node, rpc_method::node_load, {}, executor_.now() + load_ask_limit);
  Peer& peer = peers_[node];
  peer.asking = false;
  peer.misses = answer ? 0 : peer.misses + 1;
  if (!answer) co_return;
  auto load = parse_json_object(*answer);
  if (!load) co_return;
  peer.load = std::move(*load);
}

Task<void> LiveFeed::ask_supervisor() {
  auto answer = co_await environment_->ask_supervisor(R"({"action":"list"})");
  asking_supervisor_ = false;
  const boost::json::object list = parse_json_object(answer.value_or("")).value_or(boost::json::object());
  processes_ = object_member(list, "nodes");
  const std::string problem = exact_text_member(list, "problem");
  if (problem.empty() || problem == supervisor_problem_) co_return;
  supervisor_problem_ = problem;
  note("down", supervisor_problem_);
}

// Telling.

/// What it is at most; "joining" and "leaving" are part of the change.
std::string_view LiveFeed::state_of(const NodeInfo& node, Peer& peer) {
  const auto& change = node_.cluster().change();
  const bool comes = change && change->comes.contains(node.id);
  if (node_.liveness().verdict_of(node.id).standing == Standing::absent) return "sick";
  if (!node_.liveness().up(node.id)) return comes ? "joining" : "down";
  if (peer.load && peer.misses >= suspect_after_misses) return "suspect";
  if (comes) return "joining";
  if (peer.load)
    if (const auto* said = peer.load->if_contains("state"); said && said->is_string() && *said != "serving")
      return said->get_string();
  return change && change->departs(node.id) ? "leaving" : "up";
}

void LiveFeed::watch_state(const NodeInfo& node, std::string_view state) {
  std::string& before = peers_[node.id].state;
  if (before == state) return;
  before = state;
  if (state == "draining" && !node.place.machine)
    note("member", node.name + " is drained: it sends its clients elsewhere");
  const auto is_drained = [&](NodeId id) { return peers_[id].state == "drained"; };
  if (is_drained(node.id) && std::ranges::all_of(node_.cluster().nodes_of_machine(node.id), is_drained))
    note("member", node_.cluster().machine_name(node.id) + " is drained: it may be stopped");
}

boost::json::object LiveFeed::node_object(const NodeInfo& node) {
  const bool self = node.id == node_.config().id;
  boost::json::object out{{"id", node.id.value},     {"name", node.name},         {"address", node.host},
                          {"cql", node.port("cql")}, {"http", node.port("http")}, {"datacenter", node.place.datacenter},
                          {"rack", node.place.rack}};
  if (node.place.machine) out["machine"] = node.place.machine.value;
  Peer& peer = peers_[node.id];
  if (self) peer.load = node_.load();
  if (!node_.liveness().answers(node.id)) peer.load.reset();
  const std::string_view state = state_of(node, peer);
  watch_state(node, state);
  out["state"] = state;
  if (peer.load) out["load"] = *peer.load;
  if (const boost::json::value* process = processes_.if_contains(node.name)) out["process"] = *process;
  return out;
}

std::string LiveFeed::view_message() {
  boost::json::array nodes;
  for (const NodeInfo* node : node_.cluster().nodes_and_joiners()) nodes.push_back(node_object(*node));
  const NodeId leader = node_.metadata().leader();
  boost::json::object view{{"type", "view"},
                           {"self", node_.config().name},
                           {"cluster", node_.config().cluster_name},
                           {"leader", leader ? node_.cluster().name_of(leader) : std::string()},
                           {"local", environment_ != nullptr && environment_->is_supervised()},
                           {"shards", node_.cluster().shards().size()},
                           {"nodes", std::move(nodes)}};
  view["leaderless"] = node_.leaderless();
  boost::json::object& datacenters = view["datacenters"].emplace_object() = node_.datacenters();
  if (const NodeInfo* witness = node_.cluster().witness()) {
    datacenters["witness_place"] = witness->place.datacenter;
    datacenters["witness_is_up"] = node_.liveness().answers(witness->id);
  }
  const Health health = node_.health();
  boost::json::array& warnings = view["warnings"].emplace_array();
  if (const std::string dead = describe_dead_nodes(node_); !dead.empty()) warnings.emplace_back(dead);
  for (const std::string& sentence : node_.describe_sick_nodes()) warnings.emplace_back(sentence);
  for (const Problem& problem : health.lost_majorities()) warnings.emplace_back(problem.service + ": " + problem.what);
  if (auto report = change_report(node_.cluster(), health)) {
    view["change"] = std::move(*report);
    view["moves"] = moves_between_nodes(node_.cluster());
  }
  return boost::json::serialize(view);
}

std::string LiveFeed::schema_message() const {
  return boost::json::serialize(
      boost::json::object{{"type", "schema"}, {"keyspaces", node_.shard_service().describe_schema()}});
}

std::string LiveFeed::shards_message(const std::string& keyspace) const {
  boost::json::array shards;
  for (const Shard* shard : node_.cluster().shards_of(keyspace)) {
    boost::json::array replicas;
    for (NodeId replica : shard->replicas) replicas.emplace_back(replica.value);
    // Tokens as text: a number of JavaScript holds 53 bits.
    boost::json::object out{{"after", std::to_string(shard->range.after)},
                            {"to", std::to_string(shard->range.to)},
                            {"replicas", std::move(replicas)}};
    if (shard->moving()) {
      boost::json::array target;
      for (NodeId replica : shard->target) target.emplace_back(replica.value);
      out["target"] = std::move(target);
      out["settling"] = shard->settling;
    }
    shards.push_back(std::move(out));
  }
  return boost::json::serialize(
      boost::json::object{{"type", "shards"}, {"keyspace", keyspace}, {"shards", std::move(shards)}});
}

std::string LiveFeed::events_message(uint64_t after) const {
  boost::json::array events;
  for (const Happened& event : events_)
    if (event.number > after)
      events.push_back(
          {{"number", event.number}, {"at_ms", event.at_us / 1000}, {"kind", event.kind}, {"text", event.text}});
  return boost::json::serialize(boost::json::object{{"type", "events"}, {"events", std::move(events)}});
}

void LiveFeed::publish() {
  view_ = std::make_shared<const std::string>(view_message());
  ++view_number_;
  changed_.wake_all();
}

Task<Status> LiveFeed::send_news(WebSocketConnection& socket, Console& console) {
  const uint64_t schema = node_.shard_service().schema_version();
  if (console.schema != schema) {
    console.schema = schema;
    CO_TRY_STATUS(co_await socket.send(schema_message()));
  }
  const uint64_t metadata = node_.metadata().applied_index();
  if (console.chosen && console.shards != metadata) {
    console.shards = metadata;
    CO_TRY_STATUS(co_await socket.send(shards_message(console.keyspace)));
  }
  if (console.view != view_number_) {
    console.view = view_number_;
    CO_TRY_STATUS(co_await socket.send(*std::shared_ptr(view_)));
  }
  if (console.events + 1 < next_event_) {
    const uint64_t after = std::exchange(console.events, next_event_ - 1);
    CO_TRY_STATUS(co_await socket.send(events_message(after)));
  }
  co_return Status();
}

Task<void> LiveFeed::read_choices(WebSocketConnection& socket, std::shared_ptr<Console> console) {
  while (auto message = co_await socket.receive()) {
    const std::optional<boost::json::object> choice = parse_json_object(message->payload);
    if (!choice || !choice->contains("keyspace")) continue;
    console->keyspace = exact_text_member(*choice, "keyspace");
    console->chosen = true;
    console->shards.reset();
    changed_.wake_all();
  }
  console->gone = true;
  changed_.wake_all();
}

Task<void> LiveFeed::serve(WebSocketConnection& socket) {
  // Counted however the frame ends.
  struct Count {
    explicit Count(size_t& of) : count(++of) {}
    ~Count() { --count; }
    size_t& count;
  } one(consoles_);
  auto console = std::make_shared<Console>();
  TaskGroup reading(executor_);
  reading.spawn(read_choices(socket, console));
  watch_counters();
  publish();
  wanted_.wake_one();
  while (!console->gone && co_await send_news(socket, *console)) {
    const bool up_to_date = console->view == view_number_ && (!console->chosen || console->shards);
    if (!console->gone && up_to_date) co_await changed_.wait();
  }
}

}  // namespace asterism
