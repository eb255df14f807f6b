// The catalog as a section of the metadata log.
#pragma once

#include "engine/cluster/member.h"
#include "services/streams/catalog/schema.h"

namespace asterism::streams {

/// The section, the groups and the RPC of streams.
inline constexpr FeatureLevel streams_feature_level = 14;
/// Definition.order, copy_of and copied_for; Write.copy; the functions jsonb_order_… in stored plans.
inline constexpr FeatureLevel exact_views_feature_level = 18;
/// Columns of array types, and plans for which uses_analytics() holds.
inline constexpr FeatureLevel analytics_feature_level = 18;
/// Blocks of rows in a flow's map.
inline constexpr FeatureLevel row_blocks_feature_level = 18;
/// Tags behind the rows in a join's state.
inline constexpr FeatureLevel join_tags_feature_level = 18;
/// Schemas, changed columns, drafts, and snapshots that a transaction holds.
inline constexpr FeatureLevel drafts_feature_level = 18;
/// Source.watermark; in stored plans Timed, Closing and the functions of window_clocks.cc; what flows keep for these.
inline constexpr FeatureLevel time_feature_level = 18;
/// Held output in a flow's map: see flow/held_output.h.
inline constexpr FeatureLevel held_output_feature_level = 19;
/// Sink.key_forms, text_columns and shunned_nodes, and SinkState.shunned_nodes.
inline constexpr FeatureLevel sink_forms_feature_level = 19;
/// Views follow the log of a database, and tables of changes exist.
inline constexpr FeatureLevel logs_feature_level = 19;
/// CREATE OR REPLACE, sinks that start from now, and their reconciling.
inline constexpr FeatureLevel replaced_views_feature_level = 19;
/// Lookup joins.
inline constexpr FeatureLevel lookups_feature_level = 19;
/// Protobuf, Source.key_format, and the formats of a Sink.
inline constexpr FeatureLevel key_formats_feature_level = 19;
/// Tables of Parquet files, and the RPC that scans them.
inline constexpr FeatureLevel parquet_feature_level = 19;
/// Iceberg tables, Sink.iceberg, and Namespace.properties.
inline constexpr FeatureLevel iceberg_feature_level = 19;
/// Request.summarize.
inline constexpr FeatureLevel spread_feature_level = 19;
/// Columns of the type time, and plans for which uses_everyday_sql() holds.
inline constexpr FeatureLevel everyday_sql_feature_level = 19;
/// Request.scan.
inline constexpr FeatureLevel pieces_feature_level = 19;

/// Used by one core. The member must outlive it.
class CatalogSection final : public MetadataSection {
 public:
  explicit CatalogSection(Member& member);

  /// As this node knows it.
  const std::shared_ptr<const Schema>& schema() const { return schema_; }
  /// Afterwards schema() has every change that was made before the call. Errors: unavailable, timeout.
  Task<Status> sync();
  /// Likewise, but it asks other nodes only if schema() is older than that version.
  Task<Status> reach(uint64_t version);
  /// Errors: those of Schema::changed() and of MetadataService::propose().
  Task<Status> change(const proto::CatalogChange& change);

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

 private:
  Instant deadline() const;

  Member& member_;
  std::shared_ptr<const Schema> schema_ = std::make_shared<Schema>();
};

}  // namespace asterism::streams
