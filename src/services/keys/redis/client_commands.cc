// CLIENT.
#include "engine/base/ascii.h"
#include "services/keys/redis/all_nodes.h"
#include "services/keys/redis/blocked_command.h"
#include "services/keys/redis/local_commands.h"

namespace asterism::keys::local::about_clients {

namespace {

using all_nodes::Question;
using all_nodes::Subject;
using Reads = TrackingOptions::Reads;

constexpr size_t prefixes_max = 1000, prefix_bytes_max = 1024;

int64_t redirect_of(const Client& client) {
  return client.tracking ? static_cast<int64_t>(client.tracking->redirect) : -1;
}

std::string describe(const Client& client) {
  const Instant now = client.server.context.executor.now();
  std::string flags;
  if (client.subscription_count() > 0) flags += 'P';
  if (client.transaction) flags += 'x';
  if (client.blocked != nullptr) flags += 'b';
  if (client.reads_stale) flags += 'r';
  if (client.tracking) flags += 't';
  // Clients parse the sizes of Redis's buffers, which have no counterpart here.
  return fmt::format(
      "id={} addr={} laddr={} fd=0 name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} multi={} qbuf=0 "
      "qbuf-free=0 argv-mem=0 multi-mem={} obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={} user={} redir={} resp={} "
      "lib-name={} lib-ver={}\n",
      client.id, client.link.stream().remote_address().to_string(), client.link.stream().local_address().to_string(),
      client.name, (now - client.connected_at) / 1s, (now - client.active_at) / 1s, flags.empty() ? "N" : flags,
      client.database, client.subscriptions[0].size(), client.subscriptions[1].size(), client.subscriptions[2].size(),
      client.transaction ? std::ssize(client.transaction->requests) : -1,
      client.transaction ? client.transaction->bytes : 0, client.last_command, client.user_name(), redirect_of(client),
      static_cast<int>(client.protocol), client.library, client.library_version);
}

/// The clients of this node that fit the filters of CLIENT LIST and CLIENT KILL.
Result<std::vector<Client*>> take_filtered(Question& question, bool skips_asker) {
  std::vector<Client*> clients;
  for (const auto& [id, client] : question.server.clients)
    if (client->may_be_managed_by(question.user)) clients.push_back(client);
  while (question.left() > 0) {
    const BytesView filter = question.next();
    TRY(const BytesView value, question.value());
    std::set<BytesView> ids{value};
    while (is_word(filter, "id") && question.left() > 0 && to_integer(question.arguments.last(question.left())[0]))
      ids.insert(question.next());
    const std::map<std::string_view, std::function<bool(const Client&)>> filters{
        {"id", [&](const Client& each) { return ids.contains(std::to_string(each.id)); }},
        {"addr", [&](const Client& each) { return each.link.stream().remote_address().to_string() == value; }},
        {"laddr", [&](const Client& each) { return each.link.stream().local_address().to_string() == value; }},
        {"user", [&](const Client& each) { return each.user_name() == value; }},
        {"type",
         [&](const Client& each) { return is_word(value, each.subscription_count() > 0 ? "pubsub" : "normal"); }}};
    if (const auto fits = filters.find(folded(filter)); fits != filters.end())
      std::erase_if(clients, [&](const Client* each) { return !fits->second(*each); });
    else if (is_word(filter, "skipme"))
      skips_asker = is_word(value, "yes");
    else
      return syntax_error();
  }
  if (skips_asker) std::erase_if(clients, [&](const Client* each) { return each->id == question.asker; });
  return clients;
}

Task<Status> list(Request& request) {
  CO_TRY(const std::vector<Bytes> lines, co_await all_nodes::ask(request.client, Subject::list, request.rest()));
  request.reply.verbatim(fmt::to_string(fmt::join(lines, "")));
  co_return Status();
}

Task<Status> kill(Request& request) {
  const bool is_by_address = request.left() == 1;
  const BytesView by_address[] = {"addr", request.arguments.back(), "skipme", "no"};
  const Arguments filters = is_by_address ? Arguments(by_address) : request.rest();
  CO_TRY(const uint64_t killed, co_await all_nodes::ask_for_sum(request.client, Subject::kill, filters));
  if (is_by_address) co_return killed == 0 ? refuse("ERR No such client") : request.ok();
  request.reply.count(killed);
  co_return Status();
}

Task<Status> unblock(Request& request) {
  CO_TRY(const uint64_t unblocked, co_await all_nodes::ask_for_sum(request.client, Subject::unblock, request.rest()));
  request.reply.count(unblocked);
  co_return Status();
}

Status add_prefix(TrackingOptions& options, BytesView prefix) {
  if (prefix.size() > prefix_bytes_max || options.prefixes.size() == prefixes_max)
    return refuse("ERR a client has at most {} prefixes of {} bytes", prefixes_max, prefix_bytes_max);
  for (const Bytes& other : options.prefixes)
    if (other != prefix && (other.starts_with(prefix) || prefix.starts_with(other)))
      return refuse(
          "ERR Prefix '{}' overlaps with an existing prefix '{}'. Prefixes for a single client must not overlap.",
          prefix, other);
  options.prefixes.emplace(prefix);
  return {};
}

std::unexpected<Error> no_redirect_target() {
  return refuse("ERR The client ID you want redirect to does not exist at this node");
}

Result<TrackingOptions> take_tracking_options(Request& request) {
  const std::optional<TrackingOptions>& before = request.client.tracking;
  TrackingOptions options{.prefixes = before ? before->prefixes : std::set<Bytes>()};
  bool broadcasts = false, opts_in = false, opts_out = false, has_prefix = false;
  while (request.left() > 0) {
    if (request.flags({{"bcast", broadcasts}, {"optin", opts_in}, {"optout", opts_out}, {"noloop", options.is_noloop}}))
      continue;
    if (request.left() >= 2 && request.flags({{"prefix", has_prefix}})) {
      TRY_STATUS(add_prefix(options, request.next()));
    } else if (request.option("redirect")) {
      TRY(const int64_t target, request.integer());
      if (target <= 0) return no_redirect_target();
      options.redirect = static_cast<uint64_t>(target);
    } else {
      return syntax_error();
    }
  }
  if (has_prefix && !broadcasts) return refuse("ERR PREFIX option requires BCAST mode to be enabled");
  if (broadcasts && (opts_in || opts_out)) return refuse("ERR OPTIN and OPTOUT are not compatible with BCAST");
  if (opts_in && opts_out) return refuse("ERR You can't use both OPTIN and OPTOUT");
  options.reads = broadcasts ? Reads::broadcast : opts_in ? Reads::opt_in : opts_out ? Reads::opt_out : Reads::all;
  if (before && (before->reads == Reads::broadcast) != broadcasts)
    return refuse(
        "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it "
        "with a different mode.");
  if (broadcasts && options.prefixes.empty()) options.prefixes.emplace();
  return options;
}

Task<Status> set_tracking(Request& request) {
  Client& client = request.client;
  Server& server = request.server;
  if (request.option("off")) {
    server.tracking.stop(client);
    co_return request.ok();
  }
  if (!request.option("on")) co_return syntax_error();
  if (client.is_sentinel) co_return refuse("ERR a Sentinel tracks no keys");
  CO_TRY(TrackingOptions options, take_tracking_options(request));
  if (options.redirect != 0 && !co_await server.tracking.redirects.may_redirect(client, options.redirect))
    co_return no_redirect_target();
  if (client.is_cluster && (options.reads == Reads::broadcast || options.redirect != 0))
    co_return refuse("ERR only the standalone server has BCAST and REDIRECT");
  if (options.reads == Reads::broadcast) CO_TRY_STATUS(server.check_reads_all(client.user, false));
  client.tracking = std::move(options);
  CO_TRY_STATUS(co_await server.tracking.start(client));
  co_return request.ok();
}

Status set_caching(Request& request) {
  std::optional<TrackingOptions>& tracking = request.client.tracking;
  if (!tracking || (tracking->reads != Reads::opt_in && tracking->reads != Reads::opt_out))
    return refuse(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled");
  const bool is_yes = request.option("yes");
  if (!is_yes && !request.option("no")) return syntax_error();
  if (is_yes != (tracking->reads == Reads::opt_in))
    return refuse("ERR CLIENT CACHING {} is only valid when tracking is enabled in {} mode.", is_yes ? "YES" : "NO",
                  is_yes ? "OPTIN" : "OPTOUT");
  tracking->has_opted = true;
  return request.ok();
}

void describe_tracking(resp::Reply& reply, const Client& client) {
  const TrackingOptions options = client.tracking.value_or(TrackingOptions());
  constexpr BytesView modes[] = {"", "optin", "optout", "bcast"};
  std::vector<BytesView> flags{client.tracking ? "on" : "off"};
  if (options.reads != Reads::all) flags.push_back(modes[static_cast<size_t>(options.reads)]);
  if (options.has_opted) flags.emplace_back(options.reads == Reads::opt_in ? "caching-yes" : "caching-no");
  if (options.is_noloop) flags.emplace_back("noloop");
  reply.map(3);
  reply.bulk("flags");
  reply.set(flags.size());
  for (const BytesView each : flags) reply.bulk(each);
  reply.bulk("redirect");
  reply.integer(redirect_of(client));
  reply.bulk("prefixes");
  reply.array(options.prefixes.size());
  for (const Bytes& prefix : options.prefixes) reply.bulk(prefix);
}

Status set_replies(Request& request) {
  Client& client = request.client;
  if (request.option("skip")) {
    client.skipped_replies = 2;  // its own, and the next
    return {};
  }
  const bool is_on = request.option("on");
  if (!is_on && !request.option("off")) return syntax_error();
  client.is_muted = !is_on;
  client.skipped_replies = 0;
  return is_on ? request.ok() : Status();
}

/// The subcommands that concern the asking connection alone.
Status manage_own(Request& request) {
  Client& client = request.client;
  const auto is = [&](std::string_view word, size_t arguments) {
    return request.left() == 1 + arguments && request.option(word);
  };
  if (is("caching", 1)) return set_caching(request);
  if (is("reply", 1)) return set_replies(request);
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
  } else if (is("getredir", 0)) {
    request.reply.integer(redirect_of(client));
  } else if (is("trackinginfo", 0)) {
    describe_tracking(request.reply, client);
  } else if (is("no-evict", 1) || is("no-touch", 1)) {
    request.reply.ok();  // no client is evicted, and every read counts as a use
  } else {
    return unknown_subcommand(request.arguments);
  }
  return {};
}

Task<Status> manage(Request& request) {
  if (request.option("list")) co_return co_await list(request);
  if (request.left() > 1 && request.option("kill")) {
    const Status killed = co_await kill(request);
    co_return request.client.audit(fmt::format("CLIENT KILL {}", fmt::join(request.arguments.subspan(2), " ")), killed);
  }
  if (request.left() > 1 && request.option("unblock")) co_return co_await unblock(request);
  if (request.left() > 1 && request.option("tracking")) co_return co_await set_tracking(request);
  co_return manage_own(request);
}

}  // namespace

constexpr LocalCommand table[] = {{{"client", -2, on_sentinel}, manage}};

}  // namespace asterism::keys::local::about_clients

namespace asterism::keys {

local::LocalCommands local::client_commands() { return about_clients::table; }

Status local::set_label(std::string& label, BytesView text) {
  constexpr size_t label_bytes_max = 1024;
  if (text.size() > label_bytes_max) return refuse("ERR Client names have at most {} bytes.", label_bytes_max);
  if (std::ranges::any_of(text, [](char letter) { return letter < '!' || letter > '~'; }))
    return refuse("ERR Client names cannot contain spaces, newlines or special characters.");
  label = text;
  return {};
}

Result<Bytes> all_nodes::list_clients(Question& question) {
  TRY(const std::vector<Client*> clients, local::about_clients::take_filtered(question, false));
  Bytes lines;
  for (const Client* each : clients) lines += local::about_clients::describe(*each);
  return lines;
}

Result<Bytes> all_nodes::kill_clients(Question& question) {
  TRY(const std::vector<Client*> clients, local::about_clients::take_filtered(question, true));
  for (Client* each : clients)
    if (each->id == question.asker)
      each->is_closing = true;
    else
      each->link.close();
  return varint_of(clients.size());
}

Result<Bytes> all_nodes::unblock_client(Question& question) {
  TRY(const int64_t id, question.integer());
  const bool with_error = question.option("error");
  if (!with_error) question.option("timeout");
  if (question.left() > 0) return refuse("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  const auto found = question.server.clients.find(static_cast<uint64_t>(id));
  const bool is_blocked = found != question.server.clients.end() && found->second->blocked != nullptr &&
                          found->second->may_be_managed_by(question.user);
  return varint_of(is_blocked && found->second->blocked->unblock(with_error));
}

}  // namespace asterism::keys
