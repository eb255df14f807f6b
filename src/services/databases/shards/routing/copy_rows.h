// Divides the data of a COPY FROM STDIN among the shards. Pure.
#pragma once

#include "front/sql/copy_data.h"
#include "services/databases/shards/routing/layout.h"
#include "services/databases/shards/routing/syntax.h"

namespace asterism::databases::shards {

struct CopyFormat : postgres_sql::CopyDialect {
  size_t key_place = 0;  // the key's index among a row's fields
  KeyKind key_kind = KeyKind::integer;

  /// Reads the format from the statement's options, which the servers validate. Errors: a refusal().
  static Result<CopyFormat> of(const Statement& copy, const Table& table);
};

/// A row whose key cannot be read goes to the first shard, whose server says what is wrong with it.
class CopyRows {
 public:
  static constexpr size_t row_bytes_max = 64 << 20;

  /// The map must outlive this object.
  CopyRows(CopyFormat format, const ShardMap& map)
      : parts(map.size()), format_(std::move(format)), map_(map), reader_(format_) {}

  /// Appends the complete rows to `parts`. The data may be split anywhere. Fails with SQL errors.
  Status add(BytesView data);
  /// Ends the data. The last row needs no line end.
  void finish();

  /// The data to send to each shard. The caller empties the parts.
  std::vector<Bytes> parts;

 private:
  void pass_records();
  std::optional<KeyHash> hash_in_line(std::string_view line) const;
  std::optional<KeyHash> hash_in_binary(BytesView row) const;

  const CopyFormat format_;
  const ShardMap& map_;
  postgres_sql::CopyReader reader_;
};

}  // namespace asterism::databases::shards
