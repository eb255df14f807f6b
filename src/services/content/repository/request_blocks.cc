#include "services/content/repository/request_blocks.h"

#include <boost/unordered/unordered_flat_set.hpp>

#include "engine/base/hash.h"

namespace asterism::content {

namespace {

constexpr size_t inspected_at_once = 1024;
/// Beyond the first, a walk goes into depth only. Each node takes about 80 bytes.
constexpr size_t wide_nodes = 50'000, pending_nodes_max = 500'000, seen_nodes_max = 250'000;

/// What a pin of it holds.
Result<proto::Links> nodes_below(const Cid& root) {
  if (root.hash.is_identity()) {
    TRY(const Linked linked, read_links(root, root.hash.digest));
    return linked.links;
  }
  proto::Links links;
  links.add_links()->set_node(node_of(root).bytes());
  return links;
}

}  // namespace

Result<proto::Pin> make_pin(const Caller& caller, const NewPin& pin) {
  if (pin.name.size() > NewPin::name_bytes_max)
    return fail(ErrorCode::too_large, "pin name is {} bytes (max {} bytes)", pin.name.size(), NewPin::name_bytes_max);
  proto::Pin made;
  made.set_cid(pin.cid.bytes());
  made.set_is_direct(pin.is_direct);
  made.set_name(pin.name);
  made.add_owners(caller.owner());
  TRY(const proto::Links held, nodes_below(pin.cid));
  for (const proto::Link& link : held.links()) made.add_nodes(link.node());
  return made;
}

RequestBlocks::RequestBlocks(Repository& repository, Reach reach)
    : repository_(repository),
      reader_(repository.store, reach == Reach::peers ? &repository.peers : nullptr),
      writer_(std::make_unique<BlockWriter>(repository.store)) {}

RequestBlocks::~RequestBlocks() {
  if (fetched_.blocks == 0 || !writer_->has_unflushed()) return;
  repository_.store.run([](std::unique_ptr<BlockWriter> writer) -> Task<void> {
    (void)co_await writer->finish({});  // they can be fetched again
  }(std::move(writer_)));
}

Task<Result<Bytes>> RequestBlocks::get(Cid cid) {
  CO_TRY(Bytes bytes, co_await reader_.get(cid));
  if (!reader_.was_fetched()) co_return bytes;
  ++fetched_.blocks;
  fetched_.bytes += bytes.size();
  // A reader gets its block also if the disks are full. A pin meets the error later.
  (void)co_await writer_->put({.cid = std::move(cid), .bytes = bytes});
  co_return bytes;
}

Task<Result<Unfolded>> RequestBlocks::measure(Cid root) {
  const Result<Unfolded> known = co_await reader_.measure(root);
  if (known || known.error().code != ErrorCode::not_found) co_return known;
  CO_TRY_STATUS(co_await complete(root));
  co_return co_await reader_.measure(std::move(root));
}

/// The nodes that have yet to be inspected. A collision in `seen` leaves the DAG incomplete, which the index notices.
struct RequestBlocks::Walk {
  std::vector<Bytes> pending;
  boost::unordered_flat_set<uint64_t> seen;
  uint64_t seed = 0;

  Status add(const proto::Links& links) {
    for (auto link = links.links().rbegin(); link != links.links().rend(); ++link)
      if (seen.insert(xxh3(link->node(), seed)).second) pending.push_back(link->node());
    if (pending.size() <= pending_nodes_max) return {};
    return fail(ErrorCode::too_large, "the DAG is too wide and deep: more than {} links are open", pending_nodes_max);
  }
};

Task<Status> RequestBlocks::complete(Cid root) {
  CO_TRY(const proto::Links top, nodes_below(root));
  CO_TRY_STATUS(co_await writer_->flush());
  CO_TRY_STATUS(co_await writer_->touch(root.hash));
  Walk walk{.pending = {}, .seen = {}, .seed = repository_.context.random.next()};
  CO_TRY_STATUS(walk.add(top));
  while (!walk.pending.empty()) {
    CO_TRY_STATUS(co_await complete_some(walk));
    if (walk.seen.size() < seen_nodes_max + walk.pending.size()) continue;
    // From here on the index knows which of them are done.
    CO_TRY_STATUS(co_await writer_->settle());
    walk.seen.clear();
  }
  co_return co_await writer_->settle();
}

Task<Status> RequestBlocks::complete_some(Walk& walk) {
  const size_t count = std::min(walk.pending.size(), inspected_at_once);
  std::vector<Bytes> batch(walk.pending.rbegin(), walk.pending.rbegin() + static_cast<ptrdiff_t>(count));
  proto::Question question;
  for (const Bytes& node : batch) question.mutable_inspect()->add_nodes(node);
  CO_TRY(const proto::Answer answer, co_await repository_.store.ask(std::move(question)));
  walk.pending.resize(walk.pending.size() - static_cast<size_t>(answer.inspected_size()));
  std::vector<Cid> unread;
  for (int place = 0; place < answer.inspected_size(); ++place) {
    CO_TRY_STATUS(walk.add(answer.inspected(place).links()));
    if (answer.inspected(place).has_reading()) continue;
    CO_TRY(unread.emplace_back(), Cid::decode(batch.at(static_cast<size_t>(place))));
  }
  reader_.expect(unread);
  std::vector<proto::Links> below;
  size_t links = 0;
  for (const Cid& node : unread) {
    if (links > wide_nodes) {
      walk.pending.push_back(node.bytes());
      continue;
    }
    CO_TRY(Bytes bytes, co_await reader_.get(node));
    fetched_.blocks += reader_.was_fetched() ? 1 : 0;
    fetched_.bytes += reader_.was_fetched() ? bytes.size() : 0;
    Result<Linked> linked = read_links(node, bytes);
    if (!linked) co_return fail(linked.error().code, "block {}: {}", node, linked.error().message);
    links += static_cast<size_t>(linked->links.links_size());
    below.push_back(std::move(linked->links));
    CO_TRY_STATUS(co_await writer_->put({.cid = node, .bytes = std::move(bytes)}));
  }
  for (; !below.empty(); below.pop_back()) CO_TRY_STATUS(walk.add(below.back()));
  co_return Status();
}

Task<Status> RequestBlocks::finish(Caller caller, std::vector<NewPin> pins, std::vector<Cid> unpins) {
  proto::Update update;
  for (const NewPin& pin : pins) {
    CO_TRY(*update.add_pins(), make_pin(caller, pin));
  }
  for (const Cid& cid : unpins) {
    proto::Unpin& unpin = *update.add_unpins();
    unpin.set_cid(cid.bytes());
    if (!caller.check_pins(Permission::drop)) unpin.set_owner(caller.owner());
  }
  CO_TRY_STATUS(co_await finish_with(std::move(update)));
  co_return Status();
}

Task<Result<bool>> RequestBlocks::finish_with(proto::Update update) {
  // A later round fetches what was collected before the block that links to it was stored.
  constexpr int rounds_max = 3;
  for (int round = 0;; ++round) {
    CO_TRY(const proto::Outcome outcome, co_await writer_->finish(update));
    if (outcome.incomplete().empty()) co_return !outcome.is_conflict();
    CO_TRY(const Cid lacking, Cid::decode(outcome.incomplete()));
    if (round == rounds_max) co_return fail(ErrorCode::not_found, "the cluster lacks blocks of {}", lacking);
    for (const proto::Pin& pin : update.pins()) {
      for (const Bytes& node : pin.nodes()) {
        CO_TRY(Cid root, Cid::decode(node));
        if (pin.is_direct()) {
          CO_TRY_STATUS(co_await get(std::move(root)));
        } else {
          CO_TRY_STATUS(co_await complete(std::move(root)));
        }
      }
    }
  }
}

}  // namespace asterism::content
