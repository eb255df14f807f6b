#include "engine/cluster/cluster_state.h"

#include <algorithm>

#include "engine/cluster/metadata.pb.h"
#include "engine/cluster/node_sets.h"
#include "engine/cluster/tokens.h"

namespace asterism {

static void to_proto(const NodeInfo& node, meta::Node& out) {
  out.set_id(node.id.value);
  out.set_name(node.name);
  out.set_host(node.host);
  out.set_rpc_port(node.rpc_port);
  for (const auto& [protocol, port] : node.endpoints) (*out.mutable_endpoints())[protocol] = port;
  for (const auto& [protocol, address] : node.advertised) {
    meta::Advertised& advertised = (*out.mutable_advertised())[protocol];
    advertised.set_host(address.host);
    advertised.set_port(address.port);
  }
  out.set_datacenter(node.place.datacenter);
  out.set_rack(node.place.rack);
  out.set_machine(node.place.machine.value);
  out.set_is_witness(node.place.is_witness);
  out.set_host_id(node.host_id);
  for (int64_t token : node.tokens) out.add_tokens(token);
}

static NodeInfo from_proto(const meta::Node& in) {
  NodeInfo node;
  node.id = NodeId{in.id()};
  node.name = in.name();
  node.host = in.host();
  node.rpc_port = static_cast<uint16_t>(in.rpc_port());
  for (const auto& [protocol, port] : in.endpoints()) node.endpoints[protocol] = static_cast<uint16_t>(port);
  for (const auto& [protocol, advertised] : in.advertised())
    node.advertised[protocol] = {advertised.host(), static_cast<uint16_t>(advertised.port())};
  node.place = {
      .datacenter = in.datacenter(), .rack = in.rack(), .machine = NodeId{in.machine()}, .is_witness = in.is_witness()};
  node.host_id = in.host_id();
  node.tokens.assign(in.tokens().begin(), in.tokens().end());
  return node;
}

static MemberRequest read_member_request(const meta::ClusterCommand& command) {
  MemberRequest request{.dead = command.has_remove_dead() || command.change_members().dead()};
  const auto add = [&](const meta::ClusterCommand::AddNode& joiner) {
    request.comes.push_back({.node = from_proto(joiner.node()), .replaces = NodeId{joiner.replaces()}});
  };
  if (command.has_add_node()) add(command.add_node());
  if (command.has_remove_node()) request.leaves.push_back(NodeId{command.remove_node()});
  if (command.has_remove_dead()) request.leaves.push_back(NodeId{command.remove_dead()});
  for (const auto& joiner : command.change_members().comes()) add(joiner);
  for (const uint32_t node : command.change_members().leaves()) request.leaves.push_back(NodeId{node});
  return request;
}

static void to_proto(const MemberChange& change, meta::MemberChange& out) {
  for (const auto& [id, node] : change.comes)
    to_proto(node, out.has_comes() ? *out.add_more_come() : *out.mutable_comes());
  for (const NodeId node : change.leaves)
    out.leaves() != 0 ? out.add_more_leave(node.value) : out.set_leaves(node.value);
  out.set_cancelled(change.cancelled);
  out.set_ready(change.ready);
  out.set_shards(change.shards);
  out.set_began(change.began);
  out.set_dead(change.dead);
  out.set_loses_data(change.loses_data);
  out.set_late_votes(change.late_votes);
  for (const NodeId node : change.given_up) out.add_given_up(node.value);
  out.set_moves(change.moves.value);
  for (const int64_t token : change.tokens) out.add_tokens(token);
  for (const NodeId node : change.said_ready) out.add_said_ready(node.value);
  for (const NodeId node : change.withdrawn) out.add_withdrawn(node.value);
}

static MemberChange from_proto(const meta::MemberChange& in) {
  MemberChange change;
  if (in.has_comes()) change.comes[NodeId{in.comes().id()}] = from_proto(in.comes());
  for (const meta::Node& node : in.more_come()) change.comes[NodeId{node.id()}] = from_proto(node);
  if (in.leaves() != 0) change.leaves.insert(NodeId{in.leaves()});
  for (const uint32_t node : in.more_leave()) change.leaves.insert(NodeId{node});
  change.cancelled = in.cancelled();
  change.ready = in.ready();
  change.shards = in.shards();
  change.began = in.began();
  change.dead = in.dead();
  change.loses_data = in.loses_data();
  change.late_votes = in.late_votes();
  for (const uint32_t node : in.given_up()) change.given_up.insert(NodeId{node});
  change.moves = NodeId{in.moves()};
  change.tokens.assign(in.tokens().begin(), in.tokens().end());
  for (const uint32_t node : in.said_ready()) change.said_ready.insert(NodeId{node});
  for (const uint32_t node : in.withdrawn()) change.withdrawn.insert(NodeId{node});
  return change;
}

static StretchStep from_proto(const meta::ClusterCommand::StretchStep& in) {
  StretchStep step{.phase = static_cast<Stretch::Phase>(in.phase()),
                   .since = in.since(),
                   .side = in.side(),
                   .drops_down = in.drops_down()};
  for (const uint32_t node : in.down()) step.down.push_back(NodeId{node});
  return step;
}

static void to_proto(const std::string& key, const Home& home, meta::Home& out) {
  out.set_key(key);
  out.set_datacenter(home.datacenter);
  out.set_keeps_all(home.keeps_all);
}

static Home from_proto(const meta::Home& in) { return {.datacenter = in.datacenter(), .keeps_all = in.keeps_all()}; }

static void to_proto(const Stretch& stretch, meta::Stretch& out) {
  out.set_phase(static_cast<uint32_t>(stretch.phase));
  for (const std::string& side : stretch.sides) out.add_sides(side);
  out.set_behind(stretch.behind);
  out.set_since(stretch.since);
}

static Stretch from_proto(const meta::Stretch& in) {
  return {.phase = static_cast<Stretch::Phase>(in.phase()),
          .sides = {in.sides().begin(), in.sides().end()},
          .behind = in.behind(),
          .since = in.since()};
}

Result<Bytes> ClusterState::apply(uint64_t index, BytesView command) {
  meta::ClusterCommand parsed;
  if (!parsed.ParseFromArray(command.data(), static_cast<int>(command.size())))
    return fail(ErrorCode::invalid_argument, "malformed cluster command");
  TRY_STATUS(check_level());
  TRY_STATUS(cluster_replay::check_command(*this, parsed));
  switch (parsed.command_case()) {
    case meta::ClusterCommand::kBootstrap:
      return bootstrap(index, parsed);
    case meta::ClusterCommand::kUpdateNode:
      return update_node(from_proto(parsed.update_node()));
    case meta::ClusterCommand::kChangeMembers:
    case meta::ClusterCommand::kAddNode:  // only stored logs and the last release have these three
    case meta::ClusterCommand::kRemoveNode:
    case meta::ClusterCommand::kRemoveDead:
      TRY_STATUS(change_members(index, read_member_request(parsed)));
      return Bytes{};
    case meta::ClusterCommand::kCaughtUp: {
      const auto& told = parsed.caught_up();
      for (int i = 0; i < std::min(told.shards_size(), told.epochs_size()); ++i)
        note_caught_up(ShardId{told.shards(i)}, Epoch{told.epochs(i)}, NodeId{told.node()});
      finish_if_done();
      return Bytes{};
    }
    case meta::ClusterCommand::kReady:
      note_ready(NodeId{parsed.ready()});
      finish_if_done();
      return Bytes{};
    case meta::ClusterCommand::kCancel:
      TRY_STATUS(cancel_change(NodeId{parsed.cancel()}));
      return Bytes{};
    case meta::ClusterCommand::kRaiseLevel:
      level_ = std::max(level_, parsed.raise_level());
      ++members_version_;
      spread_groups();
      return Bytes{};
    case meta::ClusterCommand::kMoveTokens: {
      const auto& move = parsed.move_tokens();
      TRY_STATUS(move_tokens(index, NodeId{move.node()}, {move.now().begin(), move.now().end()},
                             {move.tokens().begin(), move.tokens().end()}));
      return Bytes{};
    }
    case meta::ClusterCommand::kSet:
      TRY_STATUS(settings_.set(parsed.set().name(), parsed.set().value()));
      return Bytes{};
    case meta::ClusterCommand::kLed:
    case meta::ClusterCommand::kMoved:
      TRY_STATUS(note_groups(parsed));
      return Bytes{};
    case meta::ClusterCommand::kGiveUp:
      TRY_STATUS(give_up(NodeId{parsed.give_up().node()}, parsed.give_up().lose_data()));
      return Bytes{};
    case meta::ClusterCommand::kPlaceGroups:
      TRY_STATUS(place_groups(parsed));
      return Bytes{};
    case meta::ClusterCommand::kSetStretch:
      TRY_STATUS(take_stretch_step(index, from_proto(parsed.set_stretch())));
      return Bytes{};
    case meta::ClusterCommand::kSetHome:
      TRY_STATUS(set_home(parsed.set_home().key(), from_proto(parsed.set_home())));
      return Bytes{};
    case meta::ClusterCommand::COMMAND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "unknown cluster command");
}

Status ClusterState::place_groups(const meta::ClusterCommand& command) {
  TRY_STATUS(check_no_change());
  for (const auto& each : command.place_groups().placements()) {
    GroupPlacement placement{.id = ShardId{each.group()}, .epoch = Epoch{each.epoch()}, .replicas = {}};
    for (const uint32_t node : each.replicas()) placement.replicas.push_back(NodeId{node});
    // A node may have left since the step was planned.
    if (std::ranges::all_of(placement.replicas, [this](NodeId node) { return nodes_.contains(node); }))
      groups_.place(placement);
  }
  return {};
}

Status ClusterState::note_groups(const meta::ClusterCommand& command) {
  const auto& led = command.led();
  for (int i = 0; i < std::min(led.groups_size(), led.terms_size()); ++i)
    groups_.led(ShardId{led.groups(i)}, led.terms(i), NodeId{led.node()});
  const auto& moved = command.moved();
  for (int i = 0; i < std::min(moved.groups_size(), moved.epochs_size()); ++i) {
    if (!moved.copied())
      groups_.moved(ShardId{moved.groups(i)}, Epoch{moved.epochs(i)});
    else if (change_ && change_->late_votes)
      groups_.copied(ShardId{moved.groups(i)}, Epoch{moved.epochs(i)});
  }
  if (command.has_moved()) finish_if_done();
  return {};
}

Result<Bytes> ClusterState::bootstrap(uint64_t index, const meta::ClusterCommand& command) {
  if (!nodes_.empty()) return fail(ErrorCode::already_exists, "the cluster has been made already");
  const auto& bootstrap = command.bootstrap();
  if (bootstrap.nodes().empty() || bootstrap.tokens_per_node() == 0)
    return fail(ErrorCode::invalid_argument, "a cluster needs nodes and tokens");
  const auto witnesses = std::ranges::count_if(bootstrap.nodes(), &meta::Node::is_witness);
  auto tokens = even_tokens(static_cast<size_t>(bootstrap.nodes_size() - witnesses), bootstrap.tokens_per_node());
  for (const meta::Node& founder : bootstrap.nodes()) {
    NodeInfo node = from_proto(founder);
    if (node.place.is_witness) {
      witness_ = std::move(node);
      continue;
    }
    if (node.tokens.empty()) node.tokens = std::move(tokens.at(nodes_.size()));
    add_node(std::move(node));
  }
  if (!bootstrap.stretched()) return Bytes{};
  level_ = cluster_replay::stretched_founding_level;
  TRY_STATUS(begin_stretch(index, Stretch::Phase::whole));
  return Bytes{};
}

Result<Bytes> ClusterState::update_node(NodeInfo update) {
  auto it = nodes_.find(update.id);
  const bool comes = change_ && change_->comes.contains(update.id);
  if (node(update.id) == nullptr) return fail(ErrorCode::not_found, "node {} is not a member", update.id);
  NodeInfo& known = comes ? change_->comes.at(update.id) : it != nodes_.end() ? it->second : *witness_;
  update.tokens = known.tokens;
  update.host_id = known.host_id;
  update.place = known.place;
  // Each joiner announces its ports for clients, which nobody needs before it is a member.
  if (!comes || update.rpc_address() != known.rpc_address()) ++members_version_;
  known = std::move(update);
  return Bytes{};
}

Bytes ClusterState::snapshot() const {
  meta::ClusterSnapshot out;
  for (const auto& [id, node] : nodes_) to_proto(node, *out.add_nodes());
  for (const auto& [id, shard] : shards_) {
    auto& entry = *out.add_shards();
    entry.set_id(id.value);
    entry.set_scope(shard.scope);
    entry.set_range_after(shard.range.after);
    entry.set_range_to(shard.range.to);
    for (NodeId replica : shard.replicas) entry.add_replicas(replica.value);
    entry.set_epoch(shard.epoch.value);
    entry.set_mode(1);
    for (NodeId node : shard.target) entry.add_target(node.value);
    for (NodeId node : shard.caught_up) entry.add_caught_up(node.value);
    entry.set_settling(shard.settling);
    for (NodeId node : shard.former) entry.add_former(node.value);
    for (NodeId node : shard.stand_ins) entry.add_stand_ins(node.value);
  }
  for (const auto& [id, group] : groups_.all()) GroupMap::to_proto(group, *out.add_groups());
  out.set_next_shard(next_shard_);
  for (NodeId node : removed_) out.add_removed(node.value);
  out.set_level(level_);
  std::map<std::string, std::string> stored = settings_.list();
  stored.emplace(ClusterSettings::strict_access_name, settings_.strict_access ? "on" : "off");
  for (const auto& [name, value] : stored) {
    if (!cluster_replay::lists_setting(name, level_)) continue;
    meta::Setting& setting = *out.add_settings();
    setting.set_name(name);
    setting.set_value(value);
  }
  if (change_) to_proto(*change_, *out.mutable_change());
  if (stretch().is_on()) to_proto(stretch(), *out.mutable_stretch());
  for (const auto& [key, home] : groups_.homes()) to_proto(key, home, *out.add_homes());
  if (witness_) to_proto(*witness_, *out.mutable_witness());
  return out.SerializeAsString();
}

Status ClusterState::restore(BytesView snapshot) {
  meta::ClusterSnapshot in;
  if (!in.ParseFromArray(snapshot.data(), static_cast<int>(snapshot.size())))
    return fail(ErrorCode::corrupt, "malformed snapshot of section cluster");
  Placement placement = std::move(placement_);
  const Defects defects = defects_;
  const FeatureLevel supported = supported_level_;
  const uint64_t version = members_version_;
  *this = ClusterState();
  members_version_ = version + 1;
  supported_level_ = supported;
  placement_ = std::move(placement);
  defects_ = defects;
  level_ = std::max(in.level(), cluster_replay::initial_level);
  TRY_STATUS(check_level());
  for (const auto& node : in.nodes()) add_node(from_proto(node));
  for (const auto& entry : in.shards()) {
    Shard shard{ShardId{entry.id()}, entry.scope(), {entry.range_after(), entry.range_to()}, {}, Epoch{entry.epoch()}};
    const auto read = [](const auto& from, std::vector<NodeId>& to) {
      for (uint32_t node : from) to.push_back(NodeId{node});
    };
    read(entry.replicas(), shard.replicas);
    read(entry.target(), shard.target);
    read(entry.caught_up(), shard.caught_up);
    read(entry.former(), shard.former);
    read(entry.stand_ins(), shard.stand_ins);
    shard.settling = entry.settling();
    insert_shard(std::move(shard));
  }
  for (const auto& group : in.groups()) groups_.add_from_proto(group);
  next_shard_ = in.next_shard();
  for (uint32_t node : in.removed()) removed_.insert(NodeId{node});
  for (const auto& setting : in.settings()) TRY_STATUS(settings_.set(setting.name(), setting.value()));
  if (in.has_change()) change_ = from_proto(in.change());
  groups_.set_stretch(from_proto(in.stretch()));
  for (const meta::Home& home : in.homes()) groups_.set_home(home.key(), from_proto(home));
  if (in.has_witness()) witness_ = from_proto(in.witness());
  return {};
}

Status ClusterState::check_level() const {
  if (level_ <= supported_level_) return {};
  return fail(ErrorCode::unsupported,
              "the cluster is at feature level {}, and this node supports no more than {}: it needs a newer version of "
              "asterism, or most_feature_level in its node.toml is too low",
              level_, supported_level_);
}

Status ClusterState::check_active(FeatureLevel level) const {
  if (level <= level_) return {};
  return fail(ErrorCode::unsupported,
              "this needs feature level {}, and the cluster is at {} until every node supports more", level, level_);
}

std::vector<const NodeInfo*> ClusterState::nodes_and_joiners() const {
  std::vector<const NodeInfo*> all;
  for (const auto& [id, node] : nodes_) all.push_back(&node);
  if (change_)
    for (const auto& [id, node] : change_->comes) all.push_back(&node);
  return all;
}

std::vector<const NodeInfo*> ClusterState::all_nodes() const {
  std::vector<const NodeInfo*> all = nodes_and_joiners();
  if (witness_) all.push_back(&*witness_);
  return all;
}

const NodeInfo* ClusterState::node(NodeId id) const {
  if (const auto member = nodes_.find(id); member != nodes_.end()) return &member->second;
  if (witness_ && witness_->id == id) return &*witness_;
  return change_ && change_->comes.contains(id) ? &change_->comes.at(id) : nullptr;
}

std::vector<NodeId> ClusterState::nodes_of_machine(NodeId id) const {
  std::vector<NodeId> found;
  const NodeInfo* named = node(id);
  if (named == nullptr) return found;
  for (const NodeInfo* each : all_nodes())
    if (machine_of(each->id, each->place) == machine_of(id, named->place)) found.push_back(each->id);
  std::ranges::sort(found);
  return found;
}

bool ClusterState::is_large() const {
  return nodes_.size() + (change_ ? change_->comes.size() : 0) > small_cluster_nodes;
}

const std::vector<ShardId>& ClusterState::shards_near(NodeId node) const {
  if (std::exchange(derived_.node, node) == node) return derived_.near;
  derived_.near.clear();
  for (const auto& [id, shard] : shards_)
    if (shard.holds(node) || contains(shard.former, node)) derived_.near.push_back(id);
  return derived_.near;
}

std::string ClusterState::name_of(NodeId id) const {
  const NodeInfo* known = node(id);
  return known != nullptr ? known->name : fmt::format("node {}", id);
}

std::string ClusterState::machine_name(NodeId id) const {
  const NodeInfo* known = node(id);
  return name_of(known != nullptr ? machine_of(id, known->place) : id);
}

const Shard* ClusterState::shard(ShardId id) const {
  auto it = shards_.find(id);
  return it == shards_.end() ? nullptr : &it->second;
}

bool ClusterState::has_reached(ShardId id, Epoch epoch) const {
  const Shard* known = shard(id);
  return known != nullptr ? known->epoch >= epoch : id.value < next_shard_;
}

const Shard* ClusterState::find(const std::string& scope, int64_t token) const {
  auto it = by_scope_.find(scope);
  if (it == by_scope_.end() || it->second.empty()) return nullptr;
  auto range = it->second.lower_bound(token);
  if (range == it->second.end()) range = it->second.begin();
  return range->second;
}

std::vector<const Shard*> ClusterState::shards_of(const std::string& scope) const {
  std::vector<const Shard*> found;
  if (auto it = by_scope_.find(scope); it != by_scope_.end())
    for (const auto& [to, shard] : it->second) found.push_back(shard);
  return found;
}

void ClusterState::drop_shards(const std::string& scope) {
  std::erase_if(shards_, [&](const auto& entry) { return entry.second.scope == scope; });
  by_scope_.erase(scope);
  derived_ = {};
  finish_if_done();
}

void ClusterState::add_node(NodeInfo node) {
  ring_.add(node.id, node.place, node.tokens);
  nodes_[node.id] = std::move(node);
  ++members_version_;
}

void ClusterState::add_shard(const std::string& scope, TokenRange range, std::vector<NodeId> replicas) {
  insert_shard({ShardId{next_shard_++}, scope, range, std::move(replicas), Epoch{1}});
}

void ClusterState::insert_shard(Shard shard) {
  Shard& added = shards_[shard.id] = std::move(shard);
  by_scope_[added.scope][added.range.to] = &added;
  derived_ = {};
}

Bytes ClusterState::bootstrap_command(const std::vector<NodeInfo>& founders, uint32_t tokens_per_node, bool stretched) {
  meta::ClusterCommand command;
  auto& bootstrap = *command.mutable_bootstrap();
  bootstrap.set_stretched(stretched);
  std::vector<NodeInfo> nodes;
  for (const NodeInfo& founder : founders) {
    if (founder.place.is_witness)
      to_proto(founder, *bootstrap.add_nodes());
    else
      nodes.push_back(founder);
  }
  const auto tokens = founding_tokens(nodes, tokens_per_node);
  for (size_t i = 0; i < nodes.size(); ++i) {
    NodeInfo founder = nodes[i];
    founder.tokens = tokens[i];
    to_proto(founder, *bootstrap.add_nodes());
  }
  bootstrap.set_tokens_per_node(tokens_per_node);
  return command.SerializeAsString();
}

Bytes ClusterState::update_node_command(const NodeInfo& node) {
  meta::ClusterCommand command;
  to_proto(node, *command.mutable_update_node());
  return command.SerializeAsString();
}

Bytes ClusterState::change_members_command(const MemberRequest& request) {
  meta::ClusterCommand command;
  auto& change = *command.mutable_change_members();
  for (const auto& [node, replaces] : request.comes) {
    auto& joiner = *change.add_comes();
    to_proto(node, *joiner.mutable_node());
    joiner.set_replaces(replaces.value);
  }
  for (const NodeId node : request.leaves) change.add_leaves(node.value);
  change.set_dead(request.dead);
  return command.SerializeAsString();
}

Bytes ClusterState::caught_up_command(NodeId node, const std::vector<std::pair<ShardId, Epoch>>& shards) {
  meta::ClusterCommand command;
  auto& told = *command.mutable_caught_up();
  told.set_node(node.value);
  for (const auto& [shard, epoch] : shards) {
    told.add_shards(shard.value);
    told.add_epochs(epoch.value);
  }
  return command.SerializeAsString();
}

Bytes ClusterState::ready_command(NodeId node) {
  meta::ClusterCommand command;
  command.set_ready(node.value);
  return command.SerializeAsString();
}

Bytes ClusterState::cancel_command(NodeId node) {
  meta::ClusterCommand command;
  command.set_cancel(node.value);
  return command.SerializeAsString();
}

Bytes ClusterState::give_up_command(NodeId node, bool lose_data) {
  meta::ClusterCommand command;
  command.mutable_give_up()->set_node(node.value);
  command.mutable_give_up()->set_lose_data(lose_data);
  return command.SerializeAsString();
}

Bytes ClusterState::move_tokens_command(NodeId node, const std::vector<int64_t>& now,
                                        const std::vector<int64_t>& tokens) {
  meta::ClusterCommand command;
  auto& move = *command.mutable_move_tokens();
  move.set_node(node.value);
  for (int64_t token : now) move.add_now(token);
  for (int64_t token : tokens) move.add_tokens(token);
  return command.SerializeAsString();
}

Bytes ClusterState::led_command(NodeId node, const std::vector<std::pair<ShardId, uint64_t>>& groups) {
  meta::ClusterCommand command;
  auto& led = *command.mutable_led();
  led.set_node(node.value);
  for (const auto& [group, term] : groups) {
    led.add_groups(group.value);
    led.add_terms(term);
  }
  return command.SerializeAsString();
}

Bytes ClusterState::place_groups_command(const std::vector<GroupPlacement>& placements) {
  meta::ClusterCommand command;
  for (const GroupPlacement& placement : placements) {
    auto& each = *command.mutable_place_groups()->add_placements();
    each.set_group(placement.id.value);
    each.set_epoch(placement.epoch.value);
    for (const NodeId node : placement.replicas) each.add_replicas(node.value);
  }
  return command.SerializeAsString();
}

static Bytes encode_moved(const std::vector<std::pair<ShardId, Epoch>>& groups, bool copied) {
  meta::ClusterCommand command;
  auto& moved = *command.mutable_moved();
  for (const auto& [group, epoch] : groups) {
    moved.add_groups(group.value);
    moved.add_epochs(epoch.value);
  }
  moved.set_copied(copied);
  return command.SerializeAsString();
}

Bytes ClusterState::moved_command(const std::vector<std::pair<ShardId, Epoch>>& groups) {
  return encode_moved(groups, false);
}

Bytes ClusterState::copied_command(const std::vector<std::pair<ShardId, Epoch>>& groups) {
  return encode_moved(groups, true);
}

Bytes ClusterState::raise_level_command(FeatureLevel level) {
  meta::ClusterCommand command;
  command.set_raise_level(level);
  return command.SerializeAsString();
}

Bytes ClusterState::set_command(const std::string& name, const std::string& value) {
  meta::ClusterCommand command;
  command.mutable_set()->set_name(name);
  command.mutable_set()->set_value(value);
  return command.SerializeAsString();
}

Bytes ClusterState::stretch_command(const StretchStep& step) {
  meta::ClusterCommand command;
  auto& out = *command.mutable_set_stretch();
  out.set_phase(static_cast<uint32_t>(step.phase));
  out.set_since(step.since);
  out.set_side(step.side);
  for (const NodeId node : step.down) out.add_down(node.value);
  out.set_drops_down(step.drops_down);
  return command.SerializeAsString();
}

Bytes ClusterState::home_command(const std::string& key, const Home& home) {
  meta::ClusterCommand command;
  to_proto(key, home, *command.mutable_set_home());
  return command.SerializeAsString();
}

}  // namespace asterism
