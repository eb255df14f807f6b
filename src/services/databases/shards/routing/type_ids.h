// Each server gives a created type its own OID. Clients see those of the first shard. Pure.
#pragma once

#include <map>

#include "services/databases/shards/routing/sql_errors.h"

namespace asterism::databases::shards {

class TypeIds {
 public:
  TypeIds() = default;
  /// Both arguments are results of pg_shards.types(): on each line an OID and a name.
  TypeIds(std::string_view of_first, std::string_view of_shard);

  bool are_same() const { return to_first_.empty(); }
  std::vector<uint32_t> for_shard(std::vector<uint32_t> types) const;
  /// Returns the body of the shard's RowDescription with the first shard's OIDs.
  Bytes for_client(BytesView description) const;

 private:
  std::map<uint32_t, uint32_t> to_first_, to_shard_;
};

}  // namespace asterism::databases::shards
