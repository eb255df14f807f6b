#include "front/feeds/feeds.h"

#include <algorithm>

namespace asterism {

const FeedShape::Column* FeedShape::column(std::string_view name) const {
  const auto found = std::ranges::find(columns, name, &Column::name);
  return found == columns.end() ? nullptr : &*found;
}

Task<Result<std::vector<FeedPiece>>> FeedSource::read(std::vector<FeedRange>, ChangedKeys&) {
  co_return fail(ErrorCode::invalid_argument, "{}", shape_.obstacle);
}

Task<Status> FeedSource::watch(ChangedKeys&) { co_return fail(ErrorCode::invalid_argument, "{}", shape_.obstacle); }

Task<Result<std::unique_ptr<FeedSink>>> Feeds::open_sink(FeedSink::Target target) {
  co_return fail(ErrorCode::invalid_argument, "{} takes no rows", target.name.name);
}

}  // namespace asterism
