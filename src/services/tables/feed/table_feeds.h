// The tables of the cluster as sources, and this node's part in telling their changes.
#pragma once

#include "front/feeds/watchers.h"
#include "front/service/service.h"
#include "services/tables/feed/table_source.h"
#include "services/tables/replica/replica.h"

namespace asterism::tables {

/// The option `cdc` fills a topic also for a table that lacks cdc_feed_option, as those of early releases do. Nodes of
/// the level before would drop the view of such a table.
inline constexpr FeatureLevel stored_cdc_feature_level = 20;

/// Whether the table's changes go to a topic.
bool wants_cdc(const Table& table, FeatureLevel level);

/// Becomes the context's Neighbours::table_feeds. The arguments must outlive it.
class TableFeeds final : public Feeds {
 public:
  TableFeeds(const ServiceContext& context, bool logins, const Schema& schema, TableService& rows, Replica& replica);
  ~TableFeeds() { replica_.on_stored({}); }

  Task<Result<std::unique_ptr<FeedSource>>> open(FeedName name, std::vector<std::string> columns) override;
  AllKnown known() override;

 private:
  TablePtr find(const FeedName& name) const;
  Status check_readable(const std::string& user, const Table& table) const;
  void note(const MutationView& mutation);

  const ServiceContext& context_;
  const bool logins_;
  const SourceParts parts_;
  Replica& replica_;
  Watchers watchers_{context_.member, table_watch_method};
  AllKnown known_;
  uint64_t known_version_ = 0;
  FeatureLevel known_level_ = 0;
};

}  // namespace asterism::tables
