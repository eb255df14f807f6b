// The commands about connections: logins, HELLO, CLIENT, and those that need no group.
#include "engine/base/ascii.h"
#include "services/keys/commands/calls.h"
#include "services/keys/redis/blocked_command.h"
#include "services/keys/redis/local_commands.h"

namespace asterism::keys::local::connection {

namespace {

constexpr size_t label_bytes_max = 1024;

/// Without logins any user and password is taken.
Task<Status> log_in(Client& client, BytesView user, BytesView password) {
  Authenticator* logins = client.server.context.logins;
  if (logins == nullptr) co_return Status();
  const Status checked =
      co_await logins->log_in(std::string(user), std::string(password), client.link.stream().remote_address(),
                              [&] { return client.link.has_ended() && client.link.requests().size() == 1; });
  if (!checked && checked.error().code == ErrorCode::unauthorized)
    co_return refuse("WRONGPASS invalid username-password pair or user is disabled.");
  CO_TRY_STATUS(checked);
  client.user.emplace(client.server.context.access, std::string(user));
  client.link.trust();
  co_return Status();
}

Task<Status> auth(Request& request) {
  if (request.left() > 2) co_return syntax_error();
  const BytesView user = request.left() == 2 ? request.next() : "default";
  CO_TRY_STATUS(co_await log_in(request.client, user, request.next()));
  co_return request.ok();
}

Status set_label(std::string& label, BytesView text) {
  if (text.size() > label_bytes_max) return refuse("ERR Client names have at most {} bytes.", label_bytes_max);
  if (std::ranges::any_of(text, [](char letter) { return letter < '!' || letter > '~'; }))
    return refuse("ERR Client names cannot contain spaces, newlines or special characters.");
  label = text;
  return {};
}

Task<Status> hello(Request& request) {
  Client& client = request.client;
  resp::Protocol protocol = client.protocol;
  if (request.left() > 0) {
    const Result<int64_t> version = request.integer();
    if (!version) co_return refuse("ERR Protocol version is not an integer or out of range");
    if (*version != 2 && *version != 3) co_return refuse("NOPROTO unsupported protocol version");
    protocol = static_cast<resp::Protocol>(*version);
  }
  std::optional<BytesView> name;
  while (request.left() > 0) {
    if (request.left() >= 3 && request.option("auth")) {
      const Arguments login = request.take(2);
      CO_TRY_STATUS(co_await log_in(client, login[0], login[1]));
    } else if (request.left() >= 2 && request.option("setname")) {
      name = request.next();
    } else {
      co_return refuse("ERR Syntax error in HELLO option '{}'", request.next());
    }
  }
  if (!client.is_logged_in())
    co_return refuse(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> "
        "<pass> option can be used to authenticate the client and select the RESP protocol version at the same time");
  if (name) CO_TRY_STATUS(set_label(client.name, *name));
  client.protocol = protocol;

  resp::Reply reply(request.reply.buffer(), protocol);
  reply.map(7);
  for (const BytesView text : std::initializer_list<BytesView>{"server", "redis", "version", redis_version, "proto"})
    reply.bulk(text);
  reply.integer(static_cast<int64_t>(protocol));
  reply.bulk("id");
  reply.count(client.id);
  for (const BytesView text : {"mode", client.is_cluster ? "cluster" : "standalone", "role", "master", "modules"})
    reply.bulk(text);
  reply.array(0);
  co_return Status();
}

Status quit(Request& request) {
  request.client.is_closing = true;
  return request.ok();
}

Task<Status> reset(Request& request) {
  Client& client = request.client;
  CO_TRY_STATUS(co_await unsubscribe_all(client));
  client.end_transaction();
  client.user.reset();
  client.name.clear();
  client.database = 0;
  client.protocol = resp::Protocol::resp2;
  client.reads_stale = false;
  request.reply.status("RESET");
  co_return Status();
}

/// PING, ECHO, TIME and SELECT, which a node answers also while it is cut off.
Status without_keys(Request& request) {
  Client& client = request.client;
  if (client.protocol == resp::Protocol::resp2 && client.subscription_count() > 0) {
    request.reply.array(2);
    request.reply.bulk("pong");
    request.reply.bulk(request.left() > 0 ? request.next() : "");
    return {};
  }
  Calls calls = client.begin_calls();
  const Bytes packed = resp::pack(request.arguments);
  calls.requests.push_back(packed);
  Outcome outcome;
  run_calls({.map = InMemoryMap(),
             .head = Head(),
             .now_ms = static_cast<uint64_t>(client.server.context.clock.wall_now().us / 1000),
             .group = client.is_cluster ? group_of_slot(0) : standalone_group},
            calls, outcome);
  client.database = outcome.database;
  request.reply.buffer() += outcome.replies;
  return {};
}

template <bool reads_stale>
Status choose_replica(Request& request) {
  request.client.reads_stale = reads_stale;
  return request.ok();
}

std::string user_of(const Client& client) { return client.user ? client.user->role() : "default"; }

std::string describe(const Client& client) {
  const Instant now = client.server.context.executor.now();
  std::string flags;
  if (client.subscription_count() > 0) flags += 'P';
  if (client.transaction) flags += 'x';
  if (client.blocked != nullptr) flags += 'b';
  if (client.reads_stale) flags += 'r';
  // Clients parse the sizes of Redis's buffers, which have no counterpart here.
  return fmt::format(
      "id={} addr={} laddr={} fd=0 name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} multi={} qbuf=0 "
      "qbuf-free=0 argv-mem=0 multi-mem={} obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={} user={} redir=-1 resp={} "
      "lib-name={} lib-ver={}\n",
      client.id, client.link.stream().remote_address().to_string(), client.link.stream().local_address().to_string(),
      client.name, (now - client.connected_at) / 1s, (now - client.active_at) / 1s, flags.empty() ? "N" : flags,
      client.database, client.subscriptions[0].size(), client.subscriptions[1].size(), client.subscriptions[2].size(),
      client.transaction ? std::ssize(client.transaction->requests) : -1,
      client.transaction ? client.transaction->bytes : 0, client.last_command, user_of(client),
      static_cast<int>(client.protocol), client.library, client.library_version);
}

/// A user sees and ends its own connections, and a superuser all.
bool may_manage(const Client& asker, const Client& other) {
  return !asker.user || asker.user->rights().superuser || (other.user && other.user->role() == asker.user->role());
}

/// The clients of this node that fit the filters of CLIENT LIST and CLIENT KILL.
Result<std::vector<Client*>> take_filtered(Request& request, bool skips_asker) {
  std::vector<Client*> clients;
  for (const auto& [id, client] : request.server.clients)
    if (may_manage(request.client, *client)) clients.push_back(client);
  while (request.left() > 0) {
    const BytesView filter = request.next();
    TRY(const BytesView value, request.value());
    std::set<BytesView> ids{value};
    while (is_word(filter, "id") && request.left() > 0 && to_integer(request.arguments.last(request.left())[0]))
      ids.insert(request.next());
    const std::map<std::string_view, std::function<bool(const Client&)>> filters{
        {"id", [&](const Client& each) { return ids.contains(std::to_string(each.id)); }},
        {"addr", [&](const Client& each) { return each.link.stream().remote_address().to_string() == value; }},
        {"laddr", [&](const Client& each) { return each.link.stream().local_address().to_string() == value; }},
        {"user", [&](const Client& each) { return user_of(each) == value; }},
        {"type",
         [&](const Client& each) { return is_word(value, each.subscription_count() > 0 ? "pubsub" : "normal"); }}};
    if (const auto fits = filters.find(folded(filter)); fits != filters.end())
      std::erase_if(clients, [&](const Client* each) { return !fits->second(*each); });
    else if (is_word(filter, "skipme"))
      skips_asker = is_word(value, "yes");
    else
      return syntax_error();
  }
  if (skips_asker) std::erase(clients, &request.client);
  return clients;
}

Status list(Request& request) {
  TRY(const std::vector<Client*> clients, take_filtered(request, false));
  std::string lines;
  for (const Client* each : clients) lines += describe(*each);
  request.reply.verbatim(lines);
  return {};
}

Status kill(Request& request) {
  const bool is_by_address = request.left() == 1;
  const BytesView by_address[] = {"kill", "addr", request.arguments.back()};
  Request address_filter(request.client, by_address, request.reply.buffer());
  TRY(const std::vector<Client*> clients, take_filtered(is_by_address ? address_filter : request, !is_by_address));
  for (Client* each : clients)
    if (each == &request.client)
      each->is_closing = true;
    else
      each->link.close();
  if (is_by_address) return clients.empty() ? refuse("ERR No such client") : request.ok();
  request.reply.count(clients.size());
  return {};
}

Status unblock(Request& request) {
  TRY(const int64_t id, request.integer());
  const bool with_error = request.option("error");
  if (!with_error) request.option("timeout");
  if (request.left() > 0) return refuse("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  const auto found = request.server.clients.find(static_cast<uint64_t>(id));
  const bool is_blocked = found != request.server.clients.end() && may_manage(request.client, *found->second) &&
                          found->second->blocked != nullptr;
  request.reply.integer(is_blocked && found->second->blocked->unblock(with_error));
  return {};
}

Status manage(Request& request) {
  Client& client = request.client;
  const auto is = [&](std::string_view word, size_t arguments) {
    return request.left() == 1 + arguments && request.option(word);
  };
  if (request.option("list")) return list(request);
  if (request.left() > 1 && request.option("kill"))
    return request.client.audit(fmt::format("CLIENT KILL {}", fmt::join(request.arguments.subspan(2), " ")),
                                kill(request));
  if (request.left() > 1 && request.option("unblock")) return unblock(request);
  if (is("id", 0)) {
    request.reply.count(client.id);
  } else if (is("info", 0)) {
    request.reply.verbatim(describe(client));
  } else if (is("getname", 0)) {
    client.name.empty() ? request.reply.null() : request.reply.bulk(client.name);
  } else if (is("setname", 1)) {
    TRY_STATUS(set_label(client.name, request.next()));
    request.reply.ok();
  } else if (is("setinfo", 2)) {
    const bool is_version = request.option("lib-ver");
    if (!is_version && !request.option("lib-name")) return refuse("ERR Unrecognized option '{}'", request.next());
    TRY_STATUS(set_label(is_version ? client.library_version : client.library, request.next()));
    request.reply.ok();
  } else if (is("no-evict", 1) || is("no-touch", 1)) {
    request.reply.ok();  // nothing is evicted
  } else {
    return unknown_subcommand(request.arguments);
  }
  return {};
}

Status acl(Request& request) {
  if (request.left() != 1 || !request.option("whoami"))
    return refuse("ERR only ACL WHOAMI is supported; users and permissions are the cluster's: see `asterism user`");
  request.reply.bulk(user_of(request.client));
  return {};
}

}  // namespace

constexpr LocalCommand table[] = {
    {{"auth", -2, before_login}, auth},
    {{"hello", -1, before_login | no_transaction}, hello},
    {{"quit", -1, before_login | while_subscribed | is_not_queued}, at_once<quit>},
    {{"reset", 1, before_login | while_subscribed | is_not_queued}, reset},
    {{"ping", -1, while_subscribed}, at_once<without_keys>},
    {{"echo", 2}, at_once<without_keys>},
    {{"time", 1}, at_once<without_keys>},
    {{"select", 2}, at_once<without_keys>},
    {{"readonly", 1}, at_once<choose_replica<true>>},
    {{"readwrite", 1}, at_once<choose_replica<false>>},
    {{"client", -2}, at_once<manage>},
    {{"acl", -2}, at_once<acl>},
};

}  // namespace asterism::keys::local::connection

asterism::keys::local::LocalCommands asterism::keys::local::connection_commands() { return connection::table; }
