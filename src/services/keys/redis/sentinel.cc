#include "services/keys/redis/sentinel.h"

#include "engine/base/ascii.h"
#include "engine/base/split.h"
#include "services/keys/redis/local_commands.h"
#include "services/keys/resp/glob.h"

namespace asterism::keys {

constexpr size_t sentinel_names_max = 64, sentinel_name_bytes_max = 128;
constexpr Duration master_poll = 100ms, switch_check_limit = 1s;

static bool is_sentinel_name(BytesView name) {
  const auto is_visible = [](char letter) { return letter > ' ' && letter <= '~' && letter != ','; };
  return !name.empty() && name.size() <= sentinel_name_bytes_max && std::ranges::all_of(name, is_visible);
}

Status check_sentinel_names(std::string_view text) {
  const std::vector<Bytes> names = split_text(text, ",");
  if (!names.empty() && names.size() <= sentinel_names_max && std::ranges::all_of(names, is_sentinel_name)) return {};
  return fail(ErrorCode::invalid_argument, "must be 1 to {} names with commas between them, and without spaces",
              sentinel_names_max);
}

Sentinel::Sentinel(const ServiceContext& context, KeyGroups& groups, const std::map<uint64_t, Client*>& clients)
    : context_(context),
      groups_(groups),
      clients_(clients),
      names_(split_text(context.settings.text(sentinel_names_setting), ",")),
      tasks_(context.executor) {}

const NodeInfo* Sentinel::with_port(NodeId id) const {
  const NodeInfo* node = context_.member.cluster.node(id);
  // The primary may be a further node of a machine, which has no such port.
  if (node != nullptr && node->place.machine) node = context_.member.cluster.node(node->place.machine);
  return node != nullptr && node->port(standalone_port) != 0 ? node : nullptr;
}

Address Sentinel::master() const {
  const Member& member = context_.member;
  const NodeInfo* primary = with_port(groups_.primary(standalone_group));
  if (primary != nullptr && (member.liveness.up(primary->id) || is_cut_off()))
    return primary->client_address(standalone_port);
  // This node may be losing its peers one by one, so it stands in for the primary last.
  const NodeInfo* last_resort = nullptr;
  for (const auto& [id, each] : member.cluster.nodes()) {
    const NodeInfo* node = with_port(id);
    if (node == nullptr || !member.liveness.up(node->id)) continue;
    if (primary == nullptr || node->id != context_.self) return node->client_address(standalone_port);
    last_resort = node;
  }
  return last_resort != nullptr ? last_resort->client_address(standalone_port) : Address();
}

bool Sentinel::is_cut_off() const {
  const Member& member = context_.member;
  if (const GroupInfo* group = groups_.info(standalone_group)) return !member.majority_is_up(group->replicas);
  // The group's first use needs a majority of the cluster.
  std::vector<NodeId> all;
  for (const auto& [id, node] : member.cluster.nodes()) all.push_back(id);
  return !member.majority_is_up(all);
}

void Sentinel::note_name(BytesView name) {
  if (names_.size() < 2 * sentinel_names_max && is_sentinel_name(name) && std::ranges::count(names_, name) == 0)
    names_.emplace_back(name);
}

std::vector<const NodeInfo*> Sentinel::others() const {
  std::vector<const NodeInfo*> nodes;
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (id != context_.self && node.port(sentinel_port) != 0) nodes.push_back(&node);
  return nodes;
}

std::string Sentinel::info_lines() const {
  std::string lines = fmt::format("sentinel_masters:{}\r\nsentinel_tilt:0\r\n", names_.size());
  for (size_t i = 0; i < names_.size(); ++i)
    lines += fmt::format("master{}:name={},status={},address={},slaves=0,sentinels={}\r\n", i, names_[i],
                         is_cut_off() ? "sdown" : "ok", master().to_string(), others().size() + 1);
  return lines;
}

std::vector<Client*> Sentinel::subscribers() const {
  std::vector<Client*> found;
  for (const auto& [id, client] : clients_)
    if (client->is_sentinel && client->subscription_count() > 0) found.push_back(client);
  return found;
}

void Sentinel::watch() {
  if (tasks_.size() == 0) tasks_.spawn(follow_master(master()));
}

Task<void> Sentinel::follow_master(Address known) {
  proto::Message message;
  message.set_channel("+switch-master");
  for (co_await sleep_for(master_poll); !subscribers().empty(); co_await sleep_for(master_poll)) {
    const Address now = master();
    if (now == known || now.port == 0 || is_cut_off()) continue;
    // A node that is being cut off misses the primary a moment before it misses the majority.
    const Status has_majority = co_await context_.member.metadata.barrier(context_.executor.now() + switch_check_limit);
    if (!has_majority || master() != now) continue;
    for (const Bytes& name : names_) {
      message.set_payload(fmt::format("{} {} {} {} {}", name, known.host, known.port, now.host, now.port));
      for (Client* client : subscribers()) {
        if (client->subscriptions[static_cast<size_t>(ChannelKind::plain)].contains(message.channel()))
          client->deliver(message, std::nullopt);
        for (const Bytes& pattern : client->subscriptions[static_cast<size_t>(ChannelKind::pattern)])
          if (resp::matches(pattern, message.channel())) client->deliver(message, pattern);
      }
    }
    known = now;
  }
}

}  // namespace asterism::keys
