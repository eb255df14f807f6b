// Writes the parts of the RDB format. Pure.
#pragma once

#include <optional>

#include "services/keys/rdb/rdb_format.h"

namespace asterism::rdb {

/// Appends to bytes that must outlive it.
class Output : public ByteWriter {
 public:
  explicit Output(Bytes& out) : ByteWriter(out) {}

  void length(uint64_t number);
  void string(BytesView bytes);
  /// As record::zset_text_scores has it.
  void score(double number);
};

class Listpack {
 public:
  void add(int64_t number);
  void add(BytesView text);
  /// With its header and its end.
  Bytes finish() const;

 private:
  void end_element(size_t start);

  Bytes elements_;
  size_t count_ = 0;
};

/// "REDIS0006".
Bytes file_header(uint16_t version);
/// `checksum`: of all bytes before it.
Bytes file_end(uint64_t checksum);

/// Appends the version and the checksum, as DUMP does.
void seal_payload(Bytes& payload, uint16_t version);
/// Without those. None where they are wrong.
std::optional<BytesView> open_payload(BytesView payload);

}  // namespace asterism::rdb
