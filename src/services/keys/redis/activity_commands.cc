// SLOWLOG, MONITOR and LATENCY.
#include "services/keys/redis/all_nodes.h"
#include "services/keys/redis/local_commands.h"

namespace asterism::keys::local::about_activity {

namespace {

using all_nodes::Subject;
using Entry = ClientActivity::Entry;

constexpr Duration monitor_poll = 50ms, monitor_lease = 3s;

void append_entry(Bytes& out, const Entry& entry) {
  ByteWriter(out).varint(static_cast<uint64_t>(entry.at.us));
  ByteWriter(out).sized(entry.reply);
}

/// Their replies by their times.
using Entries = std::multimap<uint64_t, Bytes>;

void read_entries(ByteReader& in, Entries& into) {
  while (!in.at_end() && !in.failed()) {
    const uint64_t time_us = in.varint();
    into.emplace(time_us, in.sized());
  }
}

Task<Status> slowlog(Request& request) {
  if (request.left() == 1 && request.option("reset")) {
    CO_TRY_STATUS(request.client.check_superuser("SLOWLOG RESET"));
    CO_TRY_STATUS(co_await all_nodes::ask(request.client, Subject::reset_slow_log));
    co_return request.ok();
  }
  const bool counts = request.left() == 1 && request.option("len");
  if (!counts && (request.left() > 2 || !request.option("get"))) co_return unknown_subcommand(request.arguments);
  if (!counts) CO_TRY_STATUS(request.client.check_superuser("SLOWLOG GET"));
  CO_TRY(const uint64_t wanted,
         request.left() == 0 ? 10 : request.at_least(-1, "ERR count should be greater than or equal to -1"));
  CO_TRY(const std::vector<Bytes> said, co_await all_nodes::ask(request.client, Subject::slow_log));
  Entries entries;
  for (const Bytes& each : said) {
    ByteReader in(each);
    read_entries(in, entries);
  }
  const size_t kept = std::min(entries.size(), request.server.activity.slow_entries);
  const size_t shown = counts ? 0 : std::min<uint64_t>(kept, wanted);
  counts ? request.reply.count(kept) : request.reply.array(shown);
  auto newest = entries.rbegin();
  for (size_t i = 0; i < shown; ++i, ++newest) request.reply.buffer() += newest->second;
  co_return Status();
}

/// `seen`: for each node that has answered, how many commands it had kept then.
Task<Status> poll_monitored(Client& client, std::map<uint64_t, uint64_t>& seen) {
  Bytes cursors;
  for (const auto& [node, count] : seen)
    for (const uint64_t number : {node, count}) ByteWriter(cursors).varint(number);
  const BytesView arguments[] = {cursors};
  CO_TRY(const std::vector<Bytes> said, co_await all_nodes::ask(client, Subject::monitor, arguments));
  Entries entries;
  for (const Bytes& each : said) {
    ByteReader in(each);
    const uint64_t node = in.varint();
    seen[node] = in.varint();
    read_entries(in, entries);
  }
  for (const auto& [time_us, line] : entries) client.link.output() += line;
  co_return Status();
}

/// Until the client sends another command.
Task<Status> monitor(Request& request) {
  Client& client = request.client;
  CO_TRY_STATUS(client.audit("MONITOR", client.check_superuser("MONITOR")));
  std::map<uint64_t, uint64_t> seen;
  CO_TRY_STATUS(co_await poll_monitored(client, seen));
  client.reply().ok();
  while (!client.link.has_ended() && client.link.requests().size() == 1) {
    client.link.flush_or_drop();
    co_await sleep_for(monitor_poll);
    CO_TRY_STATUS(client.check_superuser("MONITOR"));
    CO_TRY_STATUS(co_await poll_monitored(client, seen));
  }
  co_return Status();
}

/// Redis's latency monitor is off by default, and always here.
Status latency(Request& request) {
  if (request.option("latest") || request.option("history"))
    request.reply.array(0);
  else if (request.option("histogram"))
    request.reply.map(0);
  else if (request.option("reset"))
    request.reply.integer(0);
  else
    return unknown_subcommand(request.arguments);
  return {};
}

}  // namespace

constexpr LocalCommand table[] = {
    {{"slowlog", -2}, slowlog},
    {{"monitor", 1, flag::blocks | no_transaction}, monitor},
    {{"latency", -2}, at_once<latency>},
};

}  // namespace asterism::keys::local::about_activity

namespace asterism::keys {

local::LocalCommands local::activity_commands() { return about_activity::table; }

Result<Bytes> all_nodes::tell_slow_log(Question& question) {
  Bytes entries;
  const auto& slow = question.server.activity.slow;
  for (auto entry = slow.rbegin(); entry != slow.rend(); ++entry) local::about_activity::append_entry(entries, *entry);
  return entries;
}

Result<Bytes> all_nodes::reset_slow_log(Question& question) {
  question.server.activity.slow.clear();
  return Bytes();
}

Result<Bytes> all_nodes::tell_monitored(Question& question) {
  const ServiceContext& context = question.server.context;
  ClientActivity& activity = question.server.activity;
  activity.monitored_until = context.executor.now() + local::about_activity::monitor_lease;
  TRY(const BytesView cursors, question.value());
  uint64_t seen = activity.monitored_count;
  for (ByteReader in(cursors); !in.at_end() && !in.failed();) {
    const uint64_t node = in.varint(), count = in.varint();
    if (node == context.self.value) seen = std::min(seen, count);
  }
  Bytes answer;
  ByteWriter(answer).varint(context.self.value);
  ByteWriter(answer).varint(activity.monitored_count);
  const size_t kept = activity.monitored.size(), unseen = std::min<uint64_t>(activity.monitored_count - seen, kept);
  for (size_t i = kept - unseen; i < kept; ++i) local::about_activity::append_entry(answer, activity.monitored[i]);
  return answer;
}

}  // namespace asterism::keys
