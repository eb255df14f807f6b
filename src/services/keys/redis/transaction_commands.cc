// MULTI, EXEC and WATCH. Client::enqueue() takes the commands between them.
#include "engine/runtime/slices.h"
#include "services/keys/commands/grants.h"
#include "services/keys/commands/table.h"
#include "services/keys/defects.h"
#include "services/keys/redis/local_commands.h"

namespace asterism::keys::local::transactions {

namespace {

Status multi(Request& request) {
  if (request.client.transaction) return refuse("ERR MULTI calls can not be nested");
  request.client.transaction = Client::Transaction();
  return request.ok();
}

Status discard(Request& request) {
  if (!request.client.transaction) return refuse("ERR DISCARD without MULTI");
  request.client.end_transaction();
  return request.ok();
}

Status unwatch(Request& request) {
  request.client.end_transaction();
  return request.ok();
}

Task<Result<uint32_t>> group_of(Client& client, std::optional<uint32_t> slot) {
  co_return slot ? co_await client.find_group(*slot) : client.is_cluster ? first_slot_group : standalone_group;
}

Task<Status> watch(Request& request) {
  Client& client = request.client;
  if (client.transaction) co_return refuse("ERR WATCH inside MULTI is not allowed");
  const Arguments names = request.rest();
  std::optional<uint32_t> slot;
  if (client.is_cluster) {
    CO_TRY(slot, common_slot(names, client.is_proxied));
    if (client.transaction_slot.value_or(*slot) != slot) co_return crossed_slots(client.is_proxied);
  }
  CO_TRY(const uint32_t group, co_await group_of(client, slot));
  Calls calls = client.begin_calls();
  const auto is_granted = [&](BytesView name) { return grants_key(calls.grants, name, false); };
  if ((calls.unreadable >> client.database & 1) != 0 && !std::ranges::all_of(names, is_granted))
    co_return refuse("NOPERM this user has no permissions to read database {}", client.database);
  size_t bytes = client.watched_bytes;
  for (const BytesView name : names) {
    proto::Watched& key = calls.to_watch.emplace_back();
    key.set_database(client.database);
    key.set_name(Bytes(name));
    bytes += name.size() + watched_overhead_bytes;
    if (bytes > Client::names_bytes_max)
      co_return refuse("ERR the names of watched keys have at most {} bytes", Client::names_bytes_max);
  }
  CO_TRY(OutcomePtr outcome, co_await client.run(group, calls, false));
  request.reply.buffer() += outcome->replies;
  if (outcome->failed > 0) co_return Status();
  std::ranges::move(outcome->watched, std::back_inserter(client.watched));
  client.watched_bytes = bytes;
  client.transaction_slot = slot;
  client.link.set_other_bytes(bytes);
  co_return Status();
}

/// Runs a command that no group knows, and makes a request that the group answers with its reply.
Task<Bytes> run_locally(Client& client, Bytes packed) {
  std::vector<BytesView> arguments;
  resp::unpack(packed, arguments);
  if (find_command(arguments[0]) != nullptr) co_return packed;
  Bytes bytes;
  Request request(client, arguments, bytes);
  const Status ran = co_await find(arguments[0])->run(request);
  if (!ran) {
    bytes.clear();
    request.reply.error(ran.error().message);
  }
  co_return resp::pack({"", bytes});
}

Task<Status> exec(Request& request) {
  Client& client = request.client;
  if (!client.transaction) co_return refuse("ERR EXEC without MULTI");
  Client::Transaction transaction = std::move(*client.transaction);
  const std::optional<uint32_t> slot = client.transaction_slot;
  Calls calls = client.begin_calls();
  if (!request.server.context.defects.has(defect::ignore_watched_keys)) calls.watched = std::move(client.watched);
  client.end_transaction();
  if (transaction.has_error) co_return refuse("EXECABORT Transaction discarded because of previous errors.");
  CO_TRY(const uint32_t group, co_await group_of(client, slot));
  calls.is_transaction = true;
  const bool was_muted = client.is_muted;
  size_t bytes = 0;
  Slicer slicer;
  for (Bytes& each : transaction.requests) {
    each = co_await run_locally(client, std::move(each));
    calls.requests.push_back(each);
    bytes += each.size();
    if (bytes > large_bytes_max)
      co_return refuse("ERR the replies of a transaction have at most {} bytes", large_bytes_max);
    co_await slicer.after_item();
  }
  CO_TRY(const OutcomePtr outcome, co_await client.run(group, calls, transaction.writes));
  // Redisson ends a transaction with CLIENT REPLY OFF, and waits for the replies before that.
  if (client.is_muted && !was_muted)
    client.link.add(std::move(outcome->replies));
  else
    request.reply.buffer() = std::move(outcome->replies);
  co_return Status();
}

}  // namespace

constexpr LocalCommand table[] = {
    {{"multi", 1, is_not_queued}, at_once<multi>},
    {{"exec", 1, is_not_queued}, exec},
    {{"discard", 1, is_not_queued}, at_once<discard>},
    {{"watch", -2, is_not_queued, all_keys}, watch},
    {{"unwatch", 1}, at_once<unwatch>},
};

}  // namespace asterism::keys::local::transactions

asterism::keys::local::LocalCommands asterism::keys::local::transaction_commands() { return transactions::table; }
