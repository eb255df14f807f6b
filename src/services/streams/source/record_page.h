// Records of a topic or a file, before they are decoded.
#pragma once

#include "front/service/neighbours.h"

namespace asterism::streams {

/// The records of one partition or file with offsets in [first, next). Those of a file are its bytes' places.
struct RecordPage {
  int32_t partition = 0;  // or the file's number in its listing
  uint64_t first = 0, next = 0;
  std::vector<TopicAccess::Record> records{};
  /// The topic's retention has deleted these records.
  bool is_gap = false;
  /// Of CSV and TSV: for each field of a record its column, if it has one.
  std::vector<std::optional<uint32_t>> fields{};
};

}  // namespace asterism::streams
