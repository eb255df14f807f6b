#include "services/streams/database/draft_keeper.h"

#include "engine/base/retry.h"

namespace asterism::streams {

void DraftKeeper::start() {
  tasks_.spawn(follow_metadata());
  tasks_.spawn(run());
}

std::shared_ptr<Draft> DraftKeeper::begin() {
  proto::Author author;
  author.set_node(flows_.context.self.value);
  author.set_draft(flows_.context.random.next());
  open_.insert(author.draft());
  const std::shared_ptr<void> lease(nullptr, [this, draft = author.draft()](void*) {
    open_.erase(draft);
    changed_.wake_all();
  });
  return std::make_shared<Draft>(author, flows_.catalog.schema(), lease);
}

proto::CatalogChange DraftKeeper::drop_abandoned() const {
  const Schema& schema = *flows_.catalog.schema();
  proto::CatalogChange change = schema.begin_change();
  for (const auto& [id, entry] : schema.entries) {
    if (!entry->is_draft()) continue;
    const proto::Author& author = entry->definition.author();
    const NodeId node{author.node()};
    const bool is_abandoned = node == flows_.context.self ? !open_.contains(author.draft())
                                                          : flows_.context.member.cluster.node(node) == nullptr;
    if (is_abandoned) change.add_removed(id);
  }
  return change;
}

Task<void> DraftKeeper::follow_metadata() {
  while (true) {
    co_await flows_.context.member.news.wait();
    changed_.wake_all();
  }
}

Task<void> DraftKeeper::run() {
  for (Backoff pauses(10ms, 2s);;) {
    while (drop_abandoned().removed().empty()) {
      pauses.reset();
      co_await changed_.wait();
    }
    // The change is refused if this node's catalog is out of date, as it is when a commit is still on its way.
    const std::shared_ptr<const Schema> before = flows_.catalog.schema();
    const proto::CatalogChange change = drop_abandoned();
    if (co_await flows_.catalog.change(change))
      co_await iceberg_.remove_dropped(*before, change);
    else
      co_await sleep_for(pauses.next());
  }
}

}  // namespace asterism::streams
