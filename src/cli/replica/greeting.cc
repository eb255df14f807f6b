#include "cli/replica/greeting.h"

#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "engine/base/contains.h"
#include "front/command/ask_nodes.h"

namespace asterism {
namespace {

boost::json::object json_of_member(const MemberConfig& member) {
  return {{"id", member.id.value},
          {"name", member.name},
          {"address", member.address},
          {"rpc", member.rpc_port},
          {"datacenter", member.place.datacenter},
          {"rack", member.place.rack},
          {"witness", member.place.is_witness}};
}

boost::json::array json_of_members(const std::vector<MemberConfig>& members) {
  boost::json::array list;
  for (const MemberConfig& member : members) list.push_back(json_of_member(member));
  return list;
}

MemberConfig member_of_json(const boost::json::object& object) {
  return {.id = NodeId{static_cast<uint32_t>(integer_member(object, "id"))},
          .name = text_member(object, "name"),
          .address = text_member(object, "address"),
          .rpc_port = static_cast<uint16_t>(integer_member(object, "rpc")),
          .place = {.datacenter = text_member(object, "datacenter"),
                    .rack = text_member(object, "rack"),
                    .is_witness = flag_member(object, "witness")}};
}

std::vector<MemberConfig> members_of_json(const JsonObjects& list) {
  std::vector<MemberConfig> members;
  for (const boost::json::object& member : list) members.push_back(member_of_json(member));
  return members;
}

NodeId id_among(const std::vector<MemberConfig>& members, const std::string& name) {
  const auto found = std::ranges::find(members, name, &MemberConfig::name);
  return found == members.end() ? NodeId() : found->id;
}

/// None if the peer knows too little.
std::optional<ReplicaStep> enter_by(const Greeting& answer, size_t peer, const std::string& name) {
  const NodeId founder = id_among(answer.founders, name), member = id_among(answer.members, name);
  // Once the cluster has run, a founder may have left it.
  const bool is_founder = founder && (founder == member || (answer.members.empty() && !answer.has_served));
  if (is_founder || member)
    return ReplicaStep{.kind = ReplicaStep::Kind::start,
                       .cluster_name = answer.cluster_name,
                       .seeds = is_founder ? answer.founders : answer.members,
                       .joined = !is_founder};
  if (answer.members.empty()) return std::nullopt;
  return ReplicaStep{.kind = ReplicaStep::Kind::ask_to_join, .peer = peer};
}

ReplicaStep found_if_agreed(const Greeting& own, const std::vector<std::optional<Greeting>>& answers,
                            const std::string& new_name) {
  ReplicaStep founding{.kind = ReplicaStep::Kind::start, .cluster_name = new_name};
  std::vector<std::string> silent;
  for (size_t i = 0; i < own.peers.size(); ++i) {
    const Greeting* peer = own.peers[i] == own.sender.name ? &own : answers[i] ? &*answers[i] : nullptr;
    if (peer == nullptr) {
      silent.push_back(own.peers[i]);
      continue;
    }
    if (peer->peers != own.peers) return {.waits_for = fmt::format("{} to get the same --peers", own.peers[i])};
    founding.seeds.push_back(peer->sender);
    founding.seeds.back().id = NodeId{static_cast<uint32_t>(i + 1)};
  }
  if (!silent.empty())
    return {.waits_for = fmt::format("{}: a cluster is founded only when all peers say that they have none",
                                     fmt::join(silent, ", "))};
  if (own.peers.front() != own.sender.name) return {.waits_for = own.peers.front() + " to found the cluster"};
  return founding;
}

}  // namespace

std::string format_greeting(const Greeting& greeting) {
  return boost::json::serialize(
      boost::json::object{{"sender", json_of_member(greeting.sender)},
                          {"http", greeting.http_port},
                          {"peers", boost::json::array(greeting.peers.begin(), greeting.peers.end())},
                          {"cluster", greeting.cluster_name},
                          {"founders", json_of_members(greeting.founders)},
                          {"members", json_of_members(greeting.members)},
                          {"has_served", greeting.has_served}});
}

Result<Greeting> parse_greeting(std::string_view json) {
  boost::json::error_code ignored;
  const boost::json::value parsed = boost::json::parse(json, ignored);
  const boost::json::value* sender = parsed.find_pointer("/sender", ignored);
  // Without the name, a peer would be taken for one that has no cluster.
  const boost::json::value* cluster = parsed.find_pointer("/cluster", ignored);
  if (!parsed.is_object() || sender == nullptr || !sender->is_object() || cluster == nullptr || !cluster->is_string())
    return fail(ErrorCode::corrupt, "this is no greeting of a replica");
  const boost::json::object& object = parsed.get_object();
  Greeting greeting;
  greeting.sender = member_of_json(sender->get_object());
  greeting.http_port = static_cast<uint16_t>(integer_member(object, "http"));
  greeting.peers = strings_member(object, "peers");
  greeting.cluster_name = text_member(object, "cluster");
  greeting.founders = members_of_json(objects_in(object, "founders"));
  greeting.members = members_of_json(objects_in(object, "members"));
  greeting.has_served = flag_member(object, "has_served");
  return greeting;
}

ReplicaStep next_replica_step(const Greeting& own, const std::vector<std::optional<Greeting>>& answers,
                              const std::string& new_name) {
  std::vector<std::string> clusters;
  std::optional<ReplicaStep> entry;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i] || answers[i]->cluster_name.empty()) continue;
    if (!contains(clusters, answers[i]->cluster_name)) clusters.push_back(answers[i]->cluster_name);
    const std::optional<ReplicaStep> step = enter_by(*answers[i], i, own.sender.name);
    // A peer that knows this replica is further on than one that does not.
    if (step && (!entry || (entry->kind != step->kind && step->kind == ReplicaStep::Kind::start))) entry = step;
  }
  if (clusters.empty()) return found_if_agreed(own, answers, new_name);
  if (clusters.size() > 1)
    return {.waits_for = fmt::format("an operator: the peers belong to the clusters {}", fmt::join(clusters, " and "))};
  return entry.value_or(ReplicaStep{.waits_for = fmt::format("a node of {} to serve", clusters.front())});
}

}  // namespace asterism
