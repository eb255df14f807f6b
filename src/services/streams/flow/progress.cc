#include "services/streams/flow/progress.h"

#include "engine/base/hash.h"
#include "engine/base/parse_proto.h"
#include "services/streams/flow/layout.h"

namespace asterism::streams {

Result<AllProgress> read_progress(const OrderedMap& map) {
  AllProgress all;
  Status parsed;
  TRY_STATUS(map.scan(layout::all_progress, after_prefix(layout::all_progress), [&](BytesView key, BytesView value) {
    parsed = parse_into(value, all[ByteReader(key.substr(layout::all_progress.size())).u64_be()]);
    return parsed.has_value();
  }));
  TRY_STATUS(parsed);
  return all;
}

std::vector<const Entry*> views_of(const Schema& schema, uint32_t flow) {
  std::vector<const Entry*> views;
  for (const auto& [id, entry] : schema.entries)
    if (entry->relation->kind == Relation::Kind::materialized_view && entry->definition.flow() == flow)
      views.push_back(entry.get());
  return views;
}

bool is_in_pass(const proto::Progress& progress) {
  return std::ranges::any_of(progress.inputs(), [](const proto::InputProgress& input) {
    return input.has_log() ? input.log().is_comparing() : input.passes_begun() > input.passes_ended();
  });
}

uint64_t digest_of(const TopicAccess::Record& record) {
  Bytes parts;
  ByteWriter out(parts);
  out.u64_be(record.key ? xxh3(*record.key) : 0);
  out.u64_be(record.value ? xxh3(*record.value) : 0);
  out.u64_be(static_cast<uint64_t>(record.timestamp_ms));
  return xxh3(parts);
}

proto::RecordMark mark_of(const TopicAccess::Record& record) {
  proto::RecordMark mark;
  mark.set_offset(record.offset);
  mark.set_digest(digest_of(record));
  return mark;
}

Positions positions_of(const std::vector<ViewProgress>& views) {
  Positions positions;
  std::map<PartitionId, uint64_t> of_filled;
  for (const auto& [view, progress] : views) {
    for (int input = 0; input < progress->inputs_size() && progress->failure().empty(); ++input) {
      const RelationId source = view->relation->plan->inputs[static_cast<size_t>(input)].relation;
      for (int32_t partition = 0; partition < progress->inputs(input).partitions_size(); ++partition) {
        const PartitionId id{.source = source, .partition = partition};
        const uint64_t offset = progress->inputs(input).partitions(partition).offset();
        positions[id].insert(offset);
        if (progress->is_filled()) of_filled[id] = std::max(of_filled[id], offset);
      }
    }
  }
  for (const auto& [id, live] : of_filled) positions[id].erase(positions[id].upper_bound(live), positions[id].end());
  return positions;
}

}  // namespace asterism::streams
