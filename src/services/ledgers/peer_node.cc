#include "services/ledgers/peer_node.h"

#include "engine/runtime/io.h"

namespace asterism::ledgers {

PeerNode::PeerNode(Parts parts)
    : parts_(std::move(parts)),
      connections_({.executor = parts_.executor,
                    .clock = parts_.clock,
                    .network = parts_.network,
                    .log = parts_.log,
                    .neighbours = parts_.neighbours,
                    .open = [this] { return open(); },
                    .room = [this] { return map_->room(); }}),
      tasks_(parts_.executor) {}

void PeerNode::stop() {
  connections_.stop();
  tasks_.cancel();
}

Task<Result<bool>> PeerNode::was_used() {
  const auto entries = co_await list(parts_.disk, parts_.map.directory);
  if (!entries && entries.error().code == ErrorCode::not_found) co_return false;
  if (!entries) co_return fail(entries.error());
  // The cookie of Bitcoin's JSON-RPC server lies there too.
  co_return std::ranges::any_of(*entries, &DirectoryEntry::directory);
}

/// In a task of the node's own: a waiting caller may go away.
Task<Status> PeerNode::open() {
  if (is_open_) co_return Status{};
  if (!std::exchange(opening_, true)) tasks_.spawn(wake_up());
  while (opening_) co_await opened_.wait();
  co_return opened_as_;
}

Task<void> PeerNode::wake_up() {
  const auto conversation = co_await open_chain();
  opened_as_ = conversation ? Status{} : std::unexpected(conversation.error());
  is_open_ = conversation.has_value();
  opening_ = false;
  opened_.wake_all();
  if (conversation) co_return connections_.begin(**conversation);
  parts_.log.error("the chain in {} cannot be opened: {}", parts_.map.directory, conversation.error().to_string());
}

Task<Result<PeerConversation*>> PeerNode::open_chain() {
  parts_.map.new_log_id = parts_.random.next() | 1;
  map_.reset();
  CO_TRY(map_, co_await DurableMap::open(parts_.disk, parts_.executor, parts_.map));
  co_return parts_.open_chain(*map_);
}

}  // namespace asterism::ledgers
