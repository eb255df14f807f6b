#include "services/log/service/log_console.h"

#include <boost/json.hpp>

#include "engine/base/base64.h"
#include "engine/base/utf8.h"
#include "front/http/json_members.h"

namespace asterism::log {

namespace json = boost::json;

namespace {

/// To a partition's leader. Request: the group, a ReadFrom and its number, as varints. Answer: JSON.
constexpr RpcMethod log_records = 202;
enum class ReadFrom : uint8_t { latest, offset, time };

constexpr Duration report_limit = 2s, records_limit = 5s, change_limit = 20s;

/// Its "size", and its beginning as "text" or, where that is no text, as "base64". "cut": there is more.
json::value to_json(const kafka::RecordScan::Excerpt& excerpt) {
  if (excerpt.size < 0) return nullptr;
  const bool cut = excerpt.begin.size() < static_cast<uint64_t>(excerpt.size);
  json::object object{{"size", excerpt.size}, {"cut", cut}};
  // The last character may be cut in two.
  const BytesView text = cut ? cut_utf8(excerpt.begin, excerpt.begin.size() - 1) : BytesView(excerpt.begin);
  if (is_utf8(text))
    object["text"] = text;
  else
    object["base64"] = to_base64(excerpt.begin);
  return object;
}

json::object to_json(const kafka::RecordScan::Sample& sample) {
  json::array headers;
  for (const auto& [key, value] : sample.headers)
    headers.emplace_back(json::object{{"key", to_json(key)}, {"value", to_json(value)}});
  return {{"offset", sample.place.offset}, {"time", sample.place.timestamp},
          {"key", to_json(sample.key)},    {"value", to_json(sample.value)},
          {"headers", std::move(headers)}, {"headers_in_all", sample.headers_in_all}};
}

std::unexpected<Error> unreadable(LogError error) {
  if (error == LogError::storage_failed || error == LogError::corrupt_batch)
    return fail(ErrorCode::corrupt, "the records at this offset cannot be read");
  return fail(ErrorCode::unavailable, "the partition changed while it was read: try again");
}

int log_status_of(const Error& error) { return error.code == ErrorCode::unauthorized ? 403 : 409; }

/// None where the body lacks it. Errors: invalid_argument.
Result<std::optional<uint64_t>> optional_number(const JsonCall& call, std::string_view key) {
  const json::value* value = call.body.if_contains(key);
  if (value == nullptr) return std::nullopt;
  if (!value->is_int64() || value->get_int64() < 0)
    return fail(ErrorCode::invalid_argument, "{} must be a whole number, 0 or more", key);
  return static_cast<uint64_t>(value->get_int64());
}

}  // namespace

LogConsole::LogConsole(PartitionedLog& log, LogReport& report) : log_(log), report_(report) {
  log.context().member.rpc.handle(log_records,
                                  [this](RpcRequest request) { return serve_records(std::move(request)); });
}

std::vector<ServiceRoute> LogConsole::routes() {
  const JsonRouter router(log_.context().http_guard, {.status_of = log_status_of, .checks_members = false});
  const auto named = [this](Handler handler) { return std::bind_front(&LogConsole::serve_named, this, handler); };
  return {router.route({.path = "/log", .method = HttpMethod::get}, std::bind_front(&LogConsole::list, this)),
          router.route({.path = "/log/topic"}, named(&LogConsole::topic)),
          router.route({.path = "/log/records"}, named(&LogConsole::records)),
          router.route({.path = "/log/create", .superuser = true, .act = {"CREATE TOPIC", {"name"}}},
                       named(&LogConsole::create)),
          router.route(
              {.path = "/log/replicate", .superuser = true, .act = {"REPLICATE TOPIC", {"names", "all", "replicas"}}},
              std::bind_front(&LogConsole::replicate, this)),
          router.route({.path = "/log/delete", .superuser = true, .act = {"DELETE TOPIC", {"name"}}},
                       named(&LogConsole::remove))};
}

Task<Result<json::object>> LogConsole::serve_named(Handler handler, const JsonCall& call) {
  const json::value* name = call.body.if_contains("name");
  if (name == nullptr || !name->is_string())
    co_return fail(ErrorCode::invalid_argument, "send JSON with the topic's name");
  co_return co_await (this->*handler)(call);
}

Task<Result<json::object>> LogConsole::list(const JsonCall& call) {
  co_return co_await report_.collect(log_.context().executor.now() + report_limit,
                                     [&call](std::string_view name) { return may_see(call.sender, name); });
}

Task<Result<json::object>> LogConsole::create(const JsonCall& call) {
  CO_TRY(const auto partitions, optional_number(call, "partitions"));
  PartitionedLog::NewTopic wanted;
  wanted.name = call.text("name");
  if (partitions) wanted.partitions = static_cast<int32_t>(std::min<uint64_t>(*partitions, INT32_MAX));
  CO_TRY(std::ignore, co_await log_.create(std::move(wanted), log_.context().executor.now() + change_limit));
  co_return json::object();
}

Task<Result<json::object>> LogConsole::remove(const JsonCall& call) {
  CO_TRY_STATUS(co_await log_.drop(call.text("name"), log_.context().executor.now() + change_limit));
  co_return json::object();
}

Task<Result<json::object>> LogConsole::replicate(const JsonCall& call) {
  Member& member = log_.context().member;
  const Instant deadline = log_.context().executor.now() + change_limit;
  CO_TRY(const auto asked, optional_number(call, "replicas"));
  const auto copies = static_cast<uint32_t>(std::min<uint64_t>(asked.value_or(Topics::copies_unless_told), UINT32_MAX));
  CO_TRY_STATUS(co_await member.metadata.barrier(deadline));

  std::vector<std::string> names = call.texts("names");
  if (call.flag("all"))
    for (const auto& [name, topic] : log_.topics().all()) names.push_back(name);
  const auto has_enough = [&](ShardId partition) { return member.cluster.groups().find(partition)->copies >= copies; };
  std::erase_if(names, [&](const std::string& name) {
    const Topic* topic = log_.topics().find(name);
    return topic != nullptr && std::ranges::all_of(topic->partitions, has_enough);
  });
  CO_TRY_STATUS(co_await log_.propose(Topics::raise_copies(names, copies), deadline));
  co_return json::object{{"topics", json::array(names.begin(), names.end())}};
}

Task<Result<json::object>> LogConsole::topic(const JsonCall& call) {
  const std::string name = call.text("name");
  if (call.sender && !may_see(call.sender, name))
    co_return fail(ErrorCode::unauthorized, "{} has no permission on topic {}", call.sender->role(), name);
  co_return co_await report_.collect_topic(name, log_.context().executor.now() + report_limit);
}

Task<Result<json::object>> LogConsole::records(const JsonCall& call) {
  const std::string name = call.text("name");
  if (call.sender && !call.sender->may(Permission::read, topic_resource(name)))
    co_return fail(ErrorCode::unauthorized, "{} needs the permission select on topic {} to read its records",
                   call.sender->role(), name);
  CO_TRY(const auto partition, optional_number(call, "partition"));
  CO_TRY(const auto offset, optional_number(call, "offset"));
  CO_TRY(const auto time, optional_number(call, "time"));
  if (offset && time) co_return fail(ErrorCode::invalid_argument, "give an offset or a time, not both");
  const Topic* found = log_.topics().find(name);
  if (found == nullptr) co_return fail(ErrorCode::not_found, "there is no topic {}", name);
  const uint64_t index = partition.value_or(0);
  if (index >= found->partitions.size())
    co_return fail(ErrorCode::not_found, "topic {} has partitions 0 to {}", name, found->partitions.size() - 1);
  const ShardId group = found->partitions[index];
  const NodeId leader = log_.place(group).leader;
  if (!leader) co_return fail(ErrorCode::unavailable, "partition {} has no leader", index);
  Bytes request;
  ByteWriter out(request);
  out.varint(group.value);
  out.varint(static_cast<uint8_t>(offset ? ReadFrom::offset : time ? ReadFrom::time : ReadFrom::latest));
  out.varint(offset.value_or(time.value_or(0)));
  const auto told = co_await log_.context().member.rpc.call(leader, log_records, std::move(request),
                                                            log_.context().executor.now() + records_limit);
  if (!told) co_return fail(told.error());
  auto page = parse_json_object(*told);
  if (!page) co_return fail(ErrorCode::corrupt, "a malformed page of records");
  co_return std::move(*page);
}

/// An offset outside the partition stands for its start or its end.
Task<Result<Bytes>> LogConsole::serve_records(RpcRequest request) {
  ByteReader in(request.payload);
  const auto partition = log_.partition(ShardId{in.varint()});
  const auto kind = static_cast<ReadFrom>(in.varint());
  uint64_t from = in.varint();
  if (in.failed()) co_return fail(ErrorCode::corrupt, "a malformed request for records");
  if (partition == nullptr) co_return unreadable(LogError::not_leader);
  if (const auto ready = co_await partition->become_ready(request.deadline); !ready)
    co_return unreadable(ready.error());
  if (kind == ReadFrom::latest) from = partition->end() - std::min<uint64_t>(partition->end(), records_most);
  if (kind == ReadFrom::time) {
    const auto found = co_await partition->find_time(static_cast<int64_t>(from), request.deadline);
    if (!found) co_return unreadable(found.error());
    from = found->offset < 0 ? partition->end() : static_cast<uint64_t>(found->offset);
  }
  from = std::min(std::max(from, partition->start()), partition->end());
  const auto samples = co_await partition->sample(from, records_most);
  if (!samples) co_return unreadable(samples.error());
  json::array shown;
  for (const auto& sample : *samples) shown.emplace_back(to_json(sample));
  co_return json::serialize(json::object{
      {"start", partition->start()}, {"end", partition->end()}, {"from", from}, {"records", std::move(shown)}});
}

}  // namespace asterism::log
