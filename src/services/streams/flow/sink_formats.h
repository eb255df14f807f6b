// Converts the keys and values for a view's topic from the JSON of its outbox to other formats. Pure.
#pragma once

#include "services/streams/catalog/schema.h"
#include "services/streams/flow/flow.pb.h"

namespace asterism::streams {

inline bool has_sink_formats(const proto::Sink& sink) {
  return sink.key_format().format() != proto::Source::JSON || sink.value_format().format() != proto::Source::JSON;
}

/// The Avro schema of the view's keys, or of its values. Errors: invalid_name.
SqlResult<std::string> sink_schema_of(const Entry& view, bool is_of_keys);

struct FormattedEntry {
  proto::Outgoing entry;                // without the records that do not fit their format
  std::vector<std::string> refusals{};  // the reason for each record that was left out
};
/// The same entry always yields the same keys, and so the same records for each partition. Errors: corrupt.
Result<FormattedEntry> in_sink_formats(const Entry& view, const proto::Outgoing& entry);

}  // namespace asterism::streams
