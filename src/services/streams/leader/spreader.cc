#include "services/streams/leader/spreader.h"

#include "front/service/topic_places.h"

namespace asterism::streams {

namespace {

/// Those that are awaited and those that no step has taken yet.
constexpr size_t summaries_max = 64, held_summary_bytes_max = 16 << 20;
constexpr uint32_t summary_pages_max = 16;
/// A node reads for one while it computes for the other. More would only take more memory.
constexpr ptrdiff_t awaited_per_node_max = 2;
/// Among so many nodes, merging all summaries is about as much work as one node's share of them.
constexpr size_t nodes_for_merging_alone = 6;
constexpr Duration summary_answer_limit = 5s, local_after_failure = 2s;
/// Summaries of partitions that cannot be read must not keep the others from theirs.
constexpr Duration summary_age_max = 15s;

/// Null if no piece begins there.
const proto::Summary::Piece* piece_at(const proto::Summary& summary, uint64_t offset) {
  const auto found = std::ranges::find(summary.pieces(), offset, &proto::Summary::Piece::from);
  return found == summary.pieces().end() ? nullptr : &*found;
}

}  // namespace

void Spreader::keep_for(const Schema& schema, const Positions& positions) {
  std::erase_if(local_until_, [&](const auto& each) { return each.second <= tasks_.executor().now(); });
  std::erase_if(asked_, [&](const auto& each) {
    const Asked& asked = *each.second;
    if (asked.summary == nullptr) return false;  // it counts against its node until it has come
    if (tasks_.executor().now() - asked.asked_at > summary_age_max) return true;
    const auto offsets = positions.find(each.first);
    if (asked.catalog_version != schema.version || offsets == positions.end()) return true;
    return std::ranges::none_of(offsets->second, [&](uint64_t at) { return piece_at(*asked.summary, at) != nullptr; });
  });
}

bool Spreader::is_worth_spreading(const Backlog& backlog) const {
  const ServiceContext& context = flows_.context;
  const auto& [id, offset] = backlog.place;
  const uint64_t least = *context.settings.number(spread_backlog);
  if (least == 0 || backlog.until - offset < least || local_until_.contains(id)) return false;
  return context.member.cluster.nodes().size() > 1;
}

/// In a large cluster, the leaders of all partitions take turns with the pages of this node's own.
Spreader::Worker Spreader::worker_for(const Entry& source, int32_t partition) {
  const ServiceContext& context = flows_.context;
  const auto* places = dynamic_cast<const TopicPlaces*>(context.neighbours.topics);
  if (places == nullptr) return {};
  const std::string& topic = source.definition.source().topic();
  const NodeId owner = places->leader_of(topic, partition);
  if (owner != context.self || context.member.cluster.nodes().size() < nodes_for_merging_alone) return {.node = owner};
  if (!places->leader_of(topic, turn_)) turn_ = 0;
  const NodeId other = places->leader_of(topic, turn_);
  return {.node = other ? other : owner, .takes_turn = true};
}

bool Spreader::is_full() const {
  size_t bytes = 0;
  for (const auto& [id, asked] : asked_) bytes += asked->bytes;
  return asked_.size() >= summaries_max || bytes >= held_summary_bytes_max;
}

Spreader::Offer Spreader::offer(const Schema& schema, const std::vector<ViewProgress>& views, const Backlog& backlog) {
  const auto& [id, offset] = backlog.place;
  const Entry& source = *schema.find(id.source);
  if (!is_worth_spreading(backlog) && !asked_.contains(id)) return {};
  std::optional<proto::Request::Summarize> request = request_for(schema, views, backlog);
  for (auto [each, end] = asked_.equal_range(id); each != end; ++each) {
    const Asked& asked = *each->second;
    if (asked.summary == nullptr && asked.request->from() == offset) return {.is_awaited = true};
    const proto::Summary::Piece* piece = asked.summary ? piece_at(*asked.summary, offset) : nullptr;
    if (piece == nullptr) continue;
    const auto has_share = [&](const auto& reader) {
      return share_of(*asked.request, reader.view(), reader.input()).has_value();
    };
    const bool fits = asked.request->topic_id() == backlog.topic_id && piece->next() <= backlog.until;
    if (fits && request && std::ranges::all_of(request->readers(), has_share))
      return {
          .summary = {{.request = asked.request, .summary = asked.summary, .from = offset, .until = backlog.until}}};
    asked_.erase(each);
    break;
  }
  const auto [node, takes_turn] = request && is_worth_spreading(backlog) ? worker_for(source, id.partition) : Worker();
  if (!node) return {};

  const auto is_awaited_there = [&](const auto& each) {
    return each.second->summary == nullptr && each.second->node == node;
  };
  // With a watermark, steps may take none of the other summaries before they have these records.
  if (is_full()) return {.is_awaited = !source.definition.source().has_watermark()};
  if (std::ranges::count_if(asked_, is_awaited_there) >= awaited_per_node_max) return {.is_awaited = true};
  turn_ += takes_turn;
  request->set_pages_max(takes_turn ? 1 : summary_pages_max);
  auto asked = std::make_shared<Asked>(schema.version, node, tasks_.executor().now(),
                                       std::make_shared<const proto::Request::Summarize>(std::move(*request)));
  asked_.emplace(id, asked);
  tasks_.spawn(ask(id, std::move(asked)));
  return {.is_awaited = true};
}

Task<void> Spreader::ask(PartitionId id, std::shared_ptr<Asked> asked) {
  proto::Request request;
  request.set_flow(flow_);
  request.set_catalog_version(asked->catalog_version);
  *request.mutable_summarize() = *asked->request;
  const Result<Bytes> answer = co_await flows_.context.member.rpc.call(
      asked->node, flow_leader_rpc, request.SerializeAsString(), tasks_.executor().now() + summary_answer_limit);
  proto::Reply reply;
  if (answer && reply.ParseFromString(*answer) && !reply.summary().pieces().empty()) {
    asked->bytes = answer->size();
    asked->summary = std::make_shared<const proto::Summary>(std::move(*reply.mutable_summary()));
  } else {
    std::erase_if(asked_, [&](const auto& each) { return each.second == asked; });
    const bool has_old_catalog = !answer && answer.error().code == ErrorCode::wrong_epoch;
    // The flow asks again once its own catalog is the newer one.
    if (!has_old_catalog || flows_.catalog.schema()->version == asked->catalog_version)
      local_until_[id] = tasks_.executor().now() + local_after_failure;
  }
  wake_();
}

}  // namespace asterism::streams
