#include "services/tables/cli/target_schema.h"

#include <boost/json.hpp>
#include "front/http/json_members.h"

namespace asterism {

Task<Status> TargetSchema::read(BackupNodes& nodes) {
  CO_TRY(const Bytes answer, co_await nodes.post_to_any("/restore/schema", "{}", 30s));
  const boost::json::object told = parse_json_object(answer).value_or(boost::json::object());
  Bytes snapshot;
  if (!told.contains("schema") || !from_hex(exact_text_member(told, "schema"), snapshot))
    co_return fail(ErrorCode::corrupt, "the node does not say which tables there are");
  cluster = std::make_unique<ClusterState>();
  schema = std::make_unique<tables::Schema>(*cluster);
  CO_TRY_STATUS(schema->restore(snapshot));
  applied = static_cast<uint64_t>(integer_member(told, "applied"));
  datacenters.clear();
  for (const auto& [name, count] : object_member(told, "datacenters"))
    datacenters[std::string(name)] = count.is_int64() ? count.get_int64() : 0;
  co_return Status{};
}

}  // namespace asterism
