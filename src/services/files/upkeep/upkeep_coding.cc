// Pieces get the layout that they and the cluster call for, and missing fragments are rebuilt.

#include <algorithm>

#include "services/files/defects.h"
#include "services/files/piece_spread.h"
#include "services/files/upkeep/upkeep.h"

namespace asterism {

namespace {

using files::proto::FragmentOrder;

/// The cluster is looked at again after so many pieces.
constexpr size_t recoded_in_round = 100;
constexpr Duration pause_after_failed_recoding = 10s;

FragmentOrder order_of_fragment(const files::proto::Piece& source, const files::proto::Piece& within, int index) {
  FragmentOrder order;
  *order.mutable_source() = source;
  order.set_data(layout_of(within).data);
  order.set_parity(layout_of(within).parity);
  order.set_index(static_cast<uint32_t>(index));
  order.set_id(within.fragments(index).id());
  return order;
}

}  // namespace

// Recoding.

CodingLayout Upkeep::planned_layout() const {
  const ClusterState& cluster = context_.member.cluster;
  return plan_coding(staying_nodes(cluster), cluster.stretch()).value_or(CodingLayout());
}

Task<void> Upkeep::tend_coding() {
  if (planned_layout().parity > 1) (void)co_await owner_replicas_.raise();  // the next look tries again
  if (due_recodings().empty()) co_return;
  is_recoding_ = true;
  tasks_.spawn(recode_all());
}

std::vector<Upkeep::Recoding> Upkeep::due_recodings() const {
  // A machine that is replaced leaves before its successor counts, which must not change the layout.
  if (const auto& change = context_.member.cluster.change(); change && change->replaces()) return {};
  const CodingLayout planned = planned_layout();
  const NodePlaces members = staying_nodes(context_.member.cluster);
  const bool has_nodes =
      planned.parity == 0 || choose_fragment_nodes(planned, possible_targets(), members, [](NodeId) { return 0; });
  const bool is_possible = has_nodes && (planned.parity < 2 || owner_replicas_.are_enough());
  std::vector<Recoding> due;
  for (const bool wanted : {false, true}) {
    const CodingLayout to = wanted ? planned : CodingLayout();
    for (uint8_t parity = 0; parity <= CodingLayout::parity_max; ++parity)
      if (parity != to.parity && (is_possible || !wanted) && !owners_.led_with_coding(wanted, parity, 0, 1).empty())
        due.push_back({.wanted = wanted, .parity = parity, .to = to});
  }
  return due;
}

bool Upkeep::is_due(const Recoding& recoding) const { return std::ranges::count(due_recodings(), recoding) > 0; }

Task<void> Upkeep::recode_all() {
  Status failure;
  for (const Recoding& recoding : due_recodings()) {
    for (uint64_t from = 0; is_due(recoding);) {
      const auto pieces = owners_.led_with_coding(recoding.wanted, recoding.parity, from, recoded_in_round);
      if (pieces.empty()) break;
      from = pieces.back() + 1;
      co_await side_by_side(pieces, [&](uint64_t piece) -> Task<void> {
        if (Status done = co_await recode(piece, recoding.to); !done) failure = std::move(done);
      });
    }
  }
  if (!failure) {
    context_.log.warning("some pieces keep their layout for now: {}", failure.error().message);
    co_await sleep_for(pause_after_failed_recoding);
  }
  is_recoding_ = false;
}

/// The piece as it is to be. Its fragments have their nodes, and no ids yet.
Result<files::proto::Piece> Upkeep::plan_fragments(const files::proto::Piece& source, CodingLayout to) {
  const ClusterState& cluster = context_.member.cluster;
  files::proto::Piece planned;
  planned.set_id(source.id());
  planned.set_parity(to.parity);
  if (to.parity > 0) {
    TRY(const auto nodes, choose_fragment_nodes(to, possible_targets(), staying_nodes(cluster), by_chance()));
    for (const NodeId node : nodes) {
      files::proto::Piece& fragment = *planned.add_fragments();
      fragment.set_bytes(to.fragment_bytes(source.bytes()));
      fragment.set_copies(1);
      fragment.add_nodes(node.value);
    }
    return planned;
  }
  const PieceSpread spread = plan_piece_spread(cluster, static_cast<uint8_t>(source.copies()));
  files::proto::Piece& only = *planned.add_fragments();
  only.set_bytes(source.bytes());
  only.set_copies(static_cast<uint32_t>(spread.wanted));
  while (static_cast<size_t>(only.nodes_size()) < spread.wanted) {
    const NodeId next = choose_target(nodes_of(only));
    if (!next) break;
    only.add_nodes(next.value);
  }
  if (static_cast<size_t>(only.nodes_size()) < std::min(spread.needed, count_machines(staying_nodes(cluster))))
    return fail(ErrorCode::unavailable, "too few nodes are up for the copies of piece {}", source.id());
  return planned;
}

/// Completes when all are on the disks of their nodes, and sets their digests.
Task<Status> Upkeep::make_fragments(const files::proto::Piece& source, files::proto::Piece& planned) {
  Status status;
  const auto make = [&](int index, NodeId node) -> Task<void> {
    files::proto::Piece& fragment = *planned.mutable_fragments(index);
    const auto order = [&]() -> Task<Status> {
      CO_TRY(const uint64_t digest,
             co_await files_.fragments().make_on(node, order_of_fragment(source, planned, index)));
      fragment.set_digest(digest);
      co_return Status();
    };
    if (Status made = co_await in_turn_of(node, fragment.bytes(), order); !made) status = std::move(made);
  };
  TaskGroup orders(context_.executor);
  for (int index = 0; index < planned.fragments_size(); ++index)
    for (const NodeId node : nodes_of(planned.fragments(index))) orders.spawn(make(index, node));
  if (context_.defects.has(defect::drop_copies_before_fragments)) {
    co_await sleep_for(5ms);
    drop_all_of(source);
  }
  co_await orders.join();
  co_return status;
}

/// No node ever gets these ids again for this piece, so a request that arrives late removes nothing that is needed.
void Upkeep::drop_all_of(const files::proto::Piece& located) {
  const uint64_t id = located.id();
  for (const NodeId node : nodes_of(located)) pieces_.drop(node, std::span(&id, 1));
  for (const auto& fragment : located.fragments()) drop_all_of(fragment);
}

Task<Status> Upkeep::recode(uint64_t piece, CodingLayout to) {
  CO_TRY(const files::proto::Piece source, owners_.led_located(piece));
  // What cannot be read is reported as lacking or lost.
  if (owners_.is_led_and_released(piece) || !files_.fragments().is_readable(source)) co_return Status();
  CO_TRY(files::proto::Piece planned, plan_fragments(source, to));
  std::deque<PieceClaim> claims;
  for (files::proto::Piece& fragment : *planned.mutable_fragments()) {
    CO_TRY(const uint64_t id, co_await files_.take_piece_id(owner_of_piece(piece)));
    fragment.set_id(id);
    claims.emplace_back(pieces_, id);
  }
  if (const Status made = co_await make_fragments(source, planned); !made) {
    drop_all_of(planned);
    co_return made;
  }
  Step step;
  *step.mutable_recode()->mutable_piece() = planned;
  step.mutable_recode()->set_replaced(source.fragments().empty() ? 0 : source.fragments(0).id());
  // After an error the step may have taken effect, so the inventories decide which of the two forms goes.
  CO_TRY_STATUS(co_await owners_.take(std::move(step)));
  drop_all_of(source);
  co_return Status();
}

// Single fragments.

std::vector<NodeId> Upkeep::holders_around(const PiecePlaces::Place& place) const {
  if (!place.has_siblings) return place.nodes;
  const auto whole = owners_.led_located(place.whole);
  return whole ? holders_of(*whole) : possible_targets();  // so that none is chosen
}

Task<Status> Upkeep::copy_fragment(uint64_t fragment, uint64_t whole, NodeId target) {
  CO_TRY(const files::proto::Piece source, owners_.led_located(whole));
  const auto found = std::ranges::find(source.fragments(), fragment, &files::proto::Piece::id);
  if (found == source.fragments().end()) co_return fail(ErrorCode::not_found, "it is not needed any more");
  const auto index = static_cast<int>(found - source.fragments().begin());
  CO_TRY_STATUS(co_await files_.fragments().make_on(target, order_of_fragment(source, source, index)));
  co_return Status();
}

/// Errors: as of add_copy(), unless it has rebuilt any.
Task<Status> Upkeep::rebuild_missing(const PiecePlaces::Place& whole) {
  Status rebuilt = fail(ErrorCode::unavailable, "no fragment can be rebuilt");
  if (whole.missing > whole.parity) co_return rebuilt;
  for (const uint64_t fragment : whole.fragments) {
    CO_TRY(const auto place, owners_.led_place(fragment));
    if (!place || !place->nodes.empty()) continue;
    if (co_await add_copy(fragment)) rebuilt = Status();
  }
  co_return rebuilt;
}

Task<void> Upkeep::replace_fragments_of(NodeId absent) {
  const auto replace = [this](uint64_t piece) -> Task<bool> {
    const auto place = owners_.led_place(piece);
    if (!place || !*place || !(*place)->has_siblings) co_return false;
    co_return static_cast<bool>(co_await add_copy(piece));
  };
  co_await give_up_copies(absent, replace, /*only_while_down=*/true);
  being_replaced_.erase(absent);
}

/// False where one could not be moved, or the piece has yet to be recoded for a stretched cluster.
Task<bool> Upkeep::spread_fragments(uint64_t piece, const std::vector<NodeId>& targets, Moved& moved) {
  const ClusterState& cluster = context_.member.cluster;
  if (cluster.stretch().is_on()) co_return false;
  // Where coding is refused by now, the piece is about to get copies again.
  while (plan_coding(staying_nodes(cluster), cluster.stretch())) {
    const auto whole = owners_.led_located(piece);
    if (!whole) co_return false;
    const auto move = better_spread(targets, holders_of(*whole), cluster.ring().places(), by_chance());
    if (!move || whole->parity() == 0 || !context_.member.liveness.up(move->to)) break;
    const auto moving = std::ranges::find_if(
        whole->fragments(), [&](const auto& each) { return std::ranges::count(each.nodes(), move->from.value) > 0; });
    const uint64_t fragment = moving->id();
    const auto place = owners_.led_place(fragment);
    if (!place || !*place) co_return false;
    if (!co_await move_copy(fragment, **place, *move, moved)) co_return false;
  }
  co_return true;
}

}  // namespace asterism
