#include "services/keys/redis/proxy_batch.h"

#include <unordered_map>

#include "services/keys/resp/number.h"
#include "services/keys/resp/value.h"

namespace asterism::keys {

namespace {

/// Each may answer with reply_bytes_max, so this bounds the memory of a round.
constexpr size_t groups_of_a_round_max = 16;
/// While more replies wait for an earlier one, a round asks one group.
constexpr size_t waiting_replies_bytes_max = 1 << 20;

bool may_be_split(const Command& command) {
  constexpr std::string_view names[] = {"mget", "mset", "del", "unlink", "exists", "touch"};
  return std::ranges::count(names, command.name) > 0;
}

/// Removes a line such as "*3\r\n" or ":3\r\n" from the front, and returns its number.
int64_t take_number_line(BytesView& replies) {
  const size_t end = replies.find("\r\n");
  const BytesView digits = replies.substr(1, end - 1);
  replies.remove_prefix(end + 2);
  return resp::parse_integer(digits).value_or(0);
}

}  // namespace

bool ProxyBatch::takes(const Command& command) {
  // A blocked command holds up all later ones, OBJECT joins no write, and SPUBLISH goes to the group of channels.
  return !command.has(flag::blocks) && command.name != "object" && command.name != "spublish";
}

Status ProxyBatch::add(const Command& command, BytesView packed, Arguments arguments, std::span<const BytesView> keys) {
  Request request{.command = &command, .first_part = parts_.size()};
  if (const Result<uint32_t> slot = common_slot(keys, /*is_proxied=*/true)) {
    parts_.push_back({.slot = *slot, .packed = packed, .writes = command.has(flag::writes | flag::logged)});
  } else {
    if (!may_be_split(command)) return fail(slot.error());
    const size_t keys_with_this = split_keys_ + keys.size();
    if (keys_with_this > split_keys_max || packed.size() > request_bytes_max)
      return refuse("ERR a command over several slots has at most {} keys and {} MiB", split_keys_max,
                    request_bytes_max >> 20);
    TRY_STATUS(split(request, arguments, keys));
    split_keys_ = keys_with_this;
  }
  requests_.push_back(std::move(request));
  return {};
}

/// By slot, not by group: the keys of one slot stay atomic, wherever the slot lies.
Status ProxyBatch::split(Request& request, Arguments arguments, std::span<const BytesView> keys) {
  const Command& command = *request.command;
  const auto arguments_of_a_key = static_cast<size_t>(command.keys.step);
  if (arguments.size() != 1 + keys.size() * arguments_of_a_key) return wrong_arity(command.name);
  const size_t first_split = split_requests_.size();
  std::unordered_map<uint32_t, uint32_t> parts_by_slot;
  for (size_t i = 0; i < keys.size(); ++i) {
    const uint32_t slot = resp::slot_of(keys[i]);
    const auto [known, is_new] = parts_by_slot.try_emplace(slot, parts_by_slot.size());
    const uint32_t part = known->second;
    if (is_new) {
      parts_.push_back({.slot = slot, .writes = command.has(flag::writes)});
      split_requests_.push_back(resp::pack({command.name}));
    }
    Bytes& packed = split_requests_[first_split + part];
    for (const BytesView each : arguments.subspan(1 + i * arguments_of_a_key, arguments_of_a_key))
      ByteWriter(packed).sized(each);
    parts_[request.first_part + part].packed = packed;
    request.parts_of_keys.push_back(part);
  }
  request.part_count = parts_by_slot.size();
  return {};
}

std::span<ProxyBatch::Part> ProxyBatch::parts_of(const Request& request) {
  return std::span(parts_).subspan(request.first_part, request.part_count);
}

Task<void> ProxyBatch::run_round() {
  struct Share {
    uint32_t group = 0;
    std::vector<Part*> parts{};
  };
  const bool lacks_memory = held_.bytes() > waiting_replies_bytes_max || held_.share_is_used_up();
  const size_t groups_max = lacks_memory ? 1 : groups_of_a_round_max;
  std::vector<Share> shares;
  for (Part& part : std::span(parts_).subspan(requests_[taken_].first_part)) {
    if (!part.reply.empty()) continue;
    const uint32_t group = client_.server.groups.group_of_slot(part.slot);
    const auto share = std::ranges::find(shares, group, &Share::group);
    if (share != shares.end())
      share->parts.push_back(&part);
    else if (shares.size() < groups_max)
      shares.push_back({.group = group, .parts = {&part}});
  }
  ASSERT(!shares.empty());
  TaskGroup running(client_.server.context.executor);
  for (const Share& share : shares) running.spawn(run_in_group(share.group, share.parts));
  co_await running.join();
}

/// The group may answer only the first parts. The others stay for the next round.
Task<void> ProxyBatch::run_in_group(uint32_t group, std::span<Part* const> parts) {
  Calls calls = client_.begin_calls();
  // A connection has one turn for a large reply, and several groups would need it at once.
  calls.wants_small_reply = true;
  bool writes = false;
  for (const Part* part : parts) {
    calls.requests.push_back(part->packed);
    writes |= part->writes;
  }
  const Result<OutcomePtr> ran = co_await client_.run(group, calls, writes);
  if (!ran) {
    Bytes refusal;
    resp::Reply(refusal, client_.protocol).error(ran.error().message);
    for (Part* part : parts) keep_reply(*part, refusal);
    co_return;
  }
  BytesView replies = (*ran)->replies;
  for (Part* part : parts.first((*ran)->answered)) keep_reply(*part, resp::take_encoded(replies));
}

void ProxyBatch::keep_reply(Part& part, BytesView reply) {
  constexpr BytesView malformed = "-ERR the reply of a shard is malformed\r\n";
  part.reply = reply.empty() ? malformed : reply;
  held_.set(held_.bytes() + part.reply.size());
}

void ProxyBatch::join_replies(const Request& request, resp::Reply& out) {
  const std::span<Part> parts = parts_of(request);
  const auto failed = std::ranges::find_if(parts, [](const Part& part) { return part.reply.starts_with('-'); });
  const Part& telling = failed != parts.end() ? *failed : parts.front();
  if (parts.size() == 1 || failed != parts.end() || request.command->name == "mset") {
    out.buffer() += telling.reply;
    return;
  }
  int64_t count = 0;
  std::vector<BytesView> values;
  for (const Part& part : parts) count += take_number_line(values.emplace_back(part.reply));
  if (request.command->name != "mget") return out.integer(count);
  out.array(request.parts_of_keys.size());
  for (const uint32_t part : request.parts_of_keys) out.buffer() += resp::take_encoded(values[part]);
}

ProxyBatch::Replies ProxyBatch::take_replies() {
  Replies replies;
  resp::Reply out(replies.bytes, client_.protocol);
  for (; !is_done(); ++taken_) {
    const Request& request = requests_[taken_];
    const std::span<Part> parts = parts_of(request);
    size_t bytes = 0;
    for (const Part& part : parts) bytes += part.reply.size();
    const size_t start = replies.bytes.size();
    // Only MGET has such replies, so no change is left half done.
    if (parts.size() > 1 && bytes > reply_bytes_max)
      out.error(fmt::format("ERR the reply to a command over several slots has at most {} MiB", reply_bytes_max >> 20));
    else if (std::ranges::none_of(parts, [](const Part& part) { return part.reply.empty(); }))
      join_replies(request, out);
    else
      break;
    ++replies.count;
    replies.failed += replies.bytes[start] == '-';
    for (Part& part : parts) Bytes().swap(part.reply);
    held_.set(held_.bytes() - bytes);
  }
  return replies;
}

}  // namespace asterism::keys
