#include "services/databases/feed/sharded_table.h"

#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

class UnitedSource final : public FeedSource {
 public:
  explicit UnitedSource(std::vector<FeedSource*> shards) : shards_(std::move(shards)) { shape_ = shards_[0]->shape(); }

  Task<Result<FeedPage>> select(std::vector<std::string>, Bytes) override {
    co_return fail(ErrorCode::unsupported, "a query reads shards through their router");
  }

  /// `from`: the shard's number in one byte, and its own `from`.
  Task<Result<FeedPage>> scan(Bytes from) override {
    size_t shard = from.empty() ? 0 : static_cast<uint8_t>(from[0]);
    CO_TRY(FeedPage page, co_await shards_.at(shard)->scan(from.empty() ? "" : from.substr(1)));
    if (!page.next) ++shard;
    if (shard < shards_.size()) page.next = static_cast<char>(shard) + page.next.value_or("");
    co_return page;
  }

  /// Each shard is asked for the keys that the earlier ones lack.
  Task<Result<std::vector<FeedPiece>>> read(std::vector<FeedRange> ranges, ChangedKeys& left) override {
    std::vector<FeedPiece> pieces;
    for (size_t shard = 0; shard < shards_.size() && !ranges.empty(); ++shard) {
      CO_TRY(std::vector<FeedPiece> answered, co_await shards_[shard]->read(std::exchange(ranges, {}), left));
      for (FeedPiece& piece : answered) {
        if (piece.rows.empty())
          ranges.push_back(std::move(piece.range));
        else
          pieces.push_back(std::move(piece));
      }
    }
    for (FeedRange& range : ranges) pieces.push_back({.range = std::move(range)});
    co_return pieces;
  }

 private:
  const std::vector<FeedSource*> shards_;
};

Task<Result<std::vector<TextRow>>> find_table_shards(SessionPool& first_shard, std::string table) {
  std::vector<TextRow> shards;
  CO_TRY_STATUS(co_await first_shard.use([&](Link& link) -> Task<Result<bool>> {
    CO_TRY(shards, co_await link.query_rows(fmt::format(fmt::runtime(sql::table_shards), in_quotes(table, '\''))));
    co_return true;
  }));
  const bool is_whole =
      !shards.empty() && std::ranges::all_of(shards, [](const TextRow& row) { return row.size() == 3; });
  if (!is_whole) co_return fail(ErrorCode::internal, "the list of shards is malformed");
  co_return shards;
}

}  // namespace

std::unique_ptr<FeedSource> unite_sources(std::vector<FeedSource*> shards) {
  return std::make_unique<UnitedSource>(std::move(shards));
}

Task<Result<std::unique_ptr<LoggedTable>>> ShardedTable::open(SessionsOf sessions_of, std::string first_shard,
                                                              FeedName name, std::vector<std::string> columns,
                                                              Use use) {
  const std::shared_ptr<SessionPool> first = sessions_of(first_shard);
  std::vector<TextRow> shards{{"", "", ""}};
  if (!first_shard.empty()) {
    CO_TRY(shards, co_await find_table_shards(*first, name.name));
  }
  const std::string kind = shards[0][1];
  auto table = std::make_unique<ShardedTable>();
  table->kind_ = kind;
  std::vector<FeedSource*> sources;
  // A local table is watched everywhere too, so that no change is missed when it is distributed.
  for (const TextRow& shard : shards) {
    SourceWays ways{.sessions = sessions_of(shard[0]), .own_rows = shard[2]};
    CO_TRY(auto part, co_await PostgresLoggedTable::open(std::move(ways), name, columns, use));
    if (kind == "reference" && !sources.empty()) part->ignore_changes();
    table->version_ += (sources.empty() ? "" : ",") + part->version();
    sources.push_back(&part->rows());
    table->shards_.push_back(std::move(part));
  }
  if (first_shard.empty()) co_return std::move(table);
  // No version would tell of a change that came before it was read.
  CO_TRY(const std::vector<TextRow> later, co_await find_table_shards(*first, name.name));
  if (later != shards) co_return fail(ErrorCode::wrong_epoch, "the shards of {} have changed", name.name);
  if (kind == "distributed") table->all_rows_ = unite_sources(std::move(sources));
  co_return std::move(table);
}

}  // namespace asterism::databases
