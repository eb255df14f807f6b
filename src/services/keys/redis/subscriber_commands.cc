// SUBSCRIBE, UNSUBSCRIBE and their forms for patterns and sharded channels; PUBSUB of one node.
#include "engine/base/ascii.h"
#include "front/access/resource_pattern.h"
#include "services/keys/redis/local_commands.h"
#include "services/keys/resp/glob.h"

namespace asterism::keys::local::subscriber {

namespace {

constexpr size_t name_overhead_bytes = 64, pattern_bytes_max = 1024;

std::set<Bytes>& names_of(Client& client, ChannelKind kind) { return client.subscriptions[static_cast<size_t>(kind)]; }

void confirm(Request& request, ChannelKind kind, std::optional<BytesView> name) {
  const size_t sharded = names_of(request.client, ChannelKind::sharded).size();
  request.reply.push(3);
  request.reply.bulk(folded(request.arguments[0]));
  name ? request.reply.bulk(*name) : request.reply.null();
  request.reply.count(kind == ChannelKind::sharded ? sharded : request.client.subscription_count() - sharded);
}

Status check_readable(const Client& client) {
  if (!client.user || client.user->may(Permission::read, channel_resources)) return {};
  return refuse("NOPERM this user has no permissions to read channels");
}

/// A pattern needs a grant on a prefix of its letters before the first wildcard.
bool may_subscribe(const Client& client, ChannelKind kind, BytesView name) {
  const size_t wildcard = kind == ChannelKind::pattern ? name.find_first_of("*?[\\") : BytesView::npos;
  if (!client.user || wildcard == BytesView::npos) return client.may_read_channel(name);
  const ResourcePattern covered{.kind = std::string(channel_resources),
                                .match = wildcard == 0 ? ResourcePattern::Match::all : ResourcePattern::Match::prefix,
                                .name = std::string(name.substr(0, wildcard))};
  return client.user->may(Permission::read, covered.path());
}

Task<Status> subscribe(Request& request, ChannelKind kind) {
  Client& client = request.client;
  const Arguments given = request.rest();
  const size_t name_bytes_max = kind == ChannelKind::pattern ? pattern_bytes_max : key_bytes_max;
  size_t bytes = client.subscription_bytes;
  for (const BytesView name : given) {
    bytes += name.size() + name_overhead_bytes;
    if (name.size() > name_bytes_max)
      co_return refuse("ERR a name for '{}' has at most {} bytes", folded(request.arguments[0]), name_bytes_max);
    if (!client.is_sentinel && !may_subscribe(client, kind, name))
      co_return refuse("NOPERM this user has no permissions to read channels, or one of these");
    if (bytes > Client::names_bytes_max)
      co_return refuse("ERR the subscriptions of a client have at most {} bytes", Client::names_bytes_max);
  }
  const std::vector<Bytes> names(given.begin(), given.end());
  for (const Bytes& name : names) {
    if (names_of(client, kind).insert(name).second) client.subscription_bytes += name.size() + name_overhead_bytes;
    confirm(request, kind, name);
  }
  if (client.is_sentinel) {
    request.server.sentinel.watch();
    co_return Status();
  }
  co_return co_await request.server.subscribers.add(client.id, client, kind, names);
}

/// Without a request there is no reply.
Task<Status> remove(Client& client, ChannelKind kind, std::vector<Bytes> names, Request* request) {
  for (const Bytes& name : names) {
    if (names_of(client, kind).erase(name) > 0) client.subscription_bytes -= name.size() + name_overhead_bytes;
    if (request != nullptr) confirm(*request, kind, name);
  }
  if (client.is_sentinel) co_return Status();
  co_return co_await client.server.subscribers.remove(client.id, kind, names);
}

Task<Status> unsubscribe(Request& request, ChannelKind kind) {
  const std::set<Bytes>& present = names_of(request.client, kind);
  const Arguments given = request.rest();
  if (given.empty() && present.empty()) confirm(request, kind, std::nullopt);
  return remove(request.client, kind,
                given.empty() ? std::vector<Bytes>(present.begin(), present.end())
                              : std::vector<Bytes>(given.begin(), given.end()),
                &request);
}

Status list_channels(Request& request, ChannelKind kind) {
  const BytesView pattern = request.left() > 0 ? request.next() : "*";
  if (pattern.size() > pattern_bytes_max) return refuse("ERR a pattern has at most {} bytes", pattern_bytes_max);
  size_t listed = 0;
  for (const Bytes& name : request.server.subscribers.names(kind)) {
    if (!resp::matches(pattern, name)) continue;
    request.reply.bulk(name);
    ++listed;
    if (request.reply.buffer().size() > reply_bytes_max)
      return refuse("ERR the reply would have more than {} MiB", reply_bytes_max >> 20);
  }
  request.reply.insert_array(0, listed);
  return {};
}

Status count_subscribers(Request& request, ChannelKind kind) {
  request.reply.array(2 * request.left());
  for (const BytesView name : request.rest()) {
    request.reply.bulk(name);
    request.reply.count(request.server.subscribers.count(kind, name));
  }
  return {};
}

template <Task<Status> (*run)(Request&, ChannelKind), ChannelKind kind>
Task<Status> with(Request& request) {
  return run(request, kind);
}

constexpr uint32_t flags = while_subscribed | no_transaction;

}  // namespace

constexpr LocalCommand table[] = {
    {{"subscribe", -2, flags | on_sentinel}, with<subscribe, ChannelKind::plain>},
    {{"psubscribe", -2, flags | on_sentinel}, with<subscribe, ChannelKind::pattern>},
    {{"ssubscribe", -2, flags, all_keys}, with<subscribe, ChannelKind::sharded>},
    {{"unsubscribe", -1, flags | on_sentinel}, with<unsubscribe, ChannelKind::plain>},
    {{"punsubscribe", -1, flags | on_sentinel}, with<unsubscribe, ChannelKind::pattern>},
    {{"sunsubscribe", -1, flags, all_keys}, with<unsubscribe, ChannelKind::sharded>},
};

}  // namespace asterism::keys::local::subscriber

namespace asterism::keys::local {

LocalCommands subscriber_commands() { return subscriber::table; }

Status tell_own_subscribers(Request& request) {
  using namespace subscriber;
  TRY_STATUS(check_readable(request.client));
  if (request.left() <= 2 && request.option("channels")) return list_channels(request, ChannelKind::plain);
  if (request.left() <= 2 && request.option("shardchannels")) return list_channels(request, ChannelKind::sharded);
  if (request.option("numsub")) return count_subscribers(request, ChannelKind::plain);
  if (request.option("shardnumsub")) return count_subscribers(request, ChannelKind::sharded);
  if (request.left() != 1 || !request.option("numpat")) return unknown_subcommand(request.arguments);
  request.reply.count(request.server.subscribers.names(ChannelKind::pattern).size());
  return {};
}

Task<Status> unsubscribe_all(Client& client) {
  for (const ChannelKind kind : {ChannelKind::plain, ChannelKind::pattern, ChannelKind::sharded}) {
    const std::set<Bytes>& present = subscriber::names_of(client, kind);
    CO_TRY_STATUS(co_await subscriber::remove(client, kind, {present.begin(), present.end()}, nullptr));
  }
  co_return Status();
}

}  // namespace asterism::keys::local
