// The tables of all databases as sources and sinks of other services.
#pragma once

#include "front/postgres/other_port.h"
#include "services/databases/feed/table_source.h"

namespace asterism::databases {

/// Becomes the context's Neighbours::database_feeds. The arguments must outlive it.
class DatabaseFeeds final : public Feeds, public wire::MissingRelationHints {
 public:
  DatabaseFeeds(const ServiceContext& context, Gateway& gateway);

  Task<Result<std::unique_ptr<FeedSource>>> open(FeedName name, std::vector<std::string> columns) override;
  Task<Result<std::unique_ptr<FeedSink>>> open_sink(FeedSink::Target target) override;

 private:
  std::shared_ptr<SessionPool> sessions_for(const FeedName& name);
  Task<Result<std::unique_ptr<Link>>> log_in(FeedName name) const;
  std::shared_ptr<Decoding> decoding_of(const std::string& database);

  const ServiceContext& context_;
  Gateway& gateway_;
  std::map<std::string, std::weak_ptr<Decoding>> decodings_;
  std::map<std::pair<std::string, std::string>, std::weak_ptr<SessionPool>> sessions_;  // by user and database
};

}  // namespace asterism::databases
