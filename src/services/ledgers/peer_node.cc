#include "services/ledgers/peer_node.h"

#include "engine/runtime/io.h"

namespace asterism::ledgers {

PeerNode::PeerNode(Parts parts, std::string folder)
    : parts_(std::move(parts)),
      tasks_(parts_.executor),
      folder_(std::move(folder)),
      connections_({.executor = parts_.executor,
                    .clock = parts_.clock,
                    .network = parts_.network,
                    .log = parts_.log,
                    .neighbours = parts_.neighbours,
                    .open = [this] { return open(); },
                    .room = [this] { return room(); }}) {}

void PeerNode::stop() {
  connections_.stop();
  tasks_.cancel();
}

Task<Result<bool>> PeerNode::was_used() {
  const auto entries = co_await list(parts_.disk, folder_);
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
  const auto conversation = co_await open_map_and_chain();
  opened_as_ = conversation ? Status{} : std::unexpected(conversation.error());
  is_open_ = conversation.has_value();
  opening_ = false;
  opened_.wake_all();
  if (conversation) co_return connections_.begin(**conversation);
  parts_.log.error("the chain in {} cannot be opened: {}", folder_, conversation.error().to_string());
}

Task<Result<PeerConversation*>> PeerNode::open_map_and_chain() {
  const DurableMap::Options options{.directory = folder_,
                                    .new_log_id = parts_.random.next() | 1,
                                    .memory_bytes = parts_.memory_bytes,
                                    .background_compaction = parts_.background_compaction};
  map_.reset();
  CO_TRY(map_, co_await DurableMap::open(parts_.disk, parts_.executor, options));
  co_return open_chain(*map_);
}

}  // namespace asterism::ledgers
