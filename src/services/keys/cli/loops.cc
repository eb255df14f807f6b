#include "services/keys/cli/loops.h"

#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "services/keys/commands/follow.h"

namespace asterism {

static Task<Result<std::string>> export_connection_name(KeysClient& cluster) {
  CO_TRY(const boost::json::object overview, co_await cluster.overview());
  co_return "asterism-export:" + exact_text_member(overview, "cluster");
}

Task<Status> check_no_import_follows(KeysClient& cluster, RedisConnection& target) {
  CO_TRY(const boost::json::object overview, co_await cluster.overview());
  std::set<int64_t> followed;
  for (const boost::json::value& group : array_member(overview, "groups"))
    if (group.as_object().contains("followed")) followed.insert(integer_member(group.as_object(), "followed"));
  if (followed.empty()) co_return Status();
  CO_TRY(auto replication, co_await target.info("replication"));
  // After a failover, the second id is the one with which the import began.
  for (const char* field : {"master_replid", "master_replid2"})
    if (followed.contains(keys::follow::source_named(replication[field])))
      co_return fail(ErrorCode::invalid_argument,
                     "keys import --follow still copies that Redis into this cluster, so the writes would go round in "
                     "a loop. End the import first; one that was killed counts for {} s",
                     keys::follow::lease_ms / 1000);
  co_return Status();
}

Task<Status> announce_export(KeysClient& cluster, RedisConnection& target) {
  CO_TRY(const std::string name, co_await export_connection_name(cluster));
  const KeysCommand set_name{"CLIENT", "SETNAME", name};
  CO_TRY_STATUS(co_await target.run({set_name}));
  co_return Status();
}

Task<Status> check_no_export_follows(KeysClient& cluster, RedisConnection& source) {
  CO_TRY(const std::string name, co_await export_connection_name(cluster));
  const KeysCommand list{"CLIENT", "LIST", "TYPE", "normal"};
  const Result<std::vector<keys::resp::Value>> replies = co_await source.run({list});
  // A list that is too long for a reply must not prevent the import.
  if (!replies || !replies->front().text.contains(fmt::format(" name={} ", name))) co_return Status();
  co_return fail(ErrorCode::invalid_argument,
                 "keys export --follow still copies this cluster into that Redis, so the writes would go round in a "
                 "loop. End the export first");
}

}  // namespace asterism
