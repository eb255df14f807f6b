#include "services/files/upkeep/upkeep.h"

#include <algorithm>

#include "engine/cluster/node_sets.h"
#include "engine/runtime/in_parallel.h"
#include "engine/runtime/timeout.h"
#include "front/service/node_data.h"
#include "services/files/cluster/cluster_files.h"
#include "services/files/defects.h"

namespace asterism {

namespace {

constexpr Duration look_every = 5s, least_pause = 500ms, disk_look_every = 60s, first_inventory_after = 10s;
/// A step that was sent before its piece lost its claim has reached the names by then, or never does.
constexpr Duration stray_patience = 2 * NamesClient::patience;
constexpr size_t pieces_at_once = 500, released_at_once = 10'000;
constexpr int tidy_steps_at_once = 100;

}  // namespace

Upkeep::Upkeep(ClusterFiles& files) : files_(files), tasks_(context_.executor) {
  context_.member.liveness.on_change([this](NodeId node, bool) { std::erase(spread_among_, node); });
  context_.member.rpc.handle(rpc_method::piece_spread,
                             [this](RpcRequest) -> Task<Result<Bytes>> { co_return describe_spread(); });
  context_.member.rpc.handle(rpc_method::piece_scan,
                             [this](const RpcRequest& call) { return serve_scan(call.deadline); });
  tasks_.spawn(lead());
  tasks_.spawn(balance());
  tasks_.spawn(see_to_disk());
  tasks_.spawn(scrub());
}

// For all pieces.

Task<void> Upkeep::lead() {
  const auto news = [](Member& member) -> Task<Status> {
    co_await member.news.wait();
    co_return Status();
  };
  bool busy = false;
  for (uint64_t seen = 0;;) {
    if (!std::exchange(busy, false) && leaving_nodes(context_.member.cluster).empty() &&
        seen == context_.member.metadata.applied_index())
      (void)co_await with_timeout(look_every - least_pause, news(context_.member));
    co_await sleep_for(least_pause);
    seen = context_.member.metadata.applied_index();
    if (std::vector<uint32_t> led = owners_.led(); led != led_) {
      led_ = std::move(led);
      next_lacking_ = {};
      spread_among_.clear();
    }
    if (led_.empty()) {
      absent_since_.clear();
      released_.clear();
      continue;
    }
    if (names_.led() != nullptr) co_await trash_.tend();
    co_await files_.content_keys().tend();
    co_await tidy();
    co_await forget_released();
    co_await give_up_absent();
    for (const NodeId leaving : leaving_nodes(context_.member.cluster))
      co_await give_up_copies(leaving, std::bind_front(&Upkeep::clear, this), /*only_while_down=*/false);
    if (!context_.defects.has(defect::forget_lacking_copies)) busy = co_await copy_lacking();
    if (!is_recoding_ && !owners_.led_that_know_coding().empty()) co_await tend_coding();
    if (!busy && spread_is_due() && !std::exchange(moving_, true)) tasks_.spawn(spread());
  }
}

Task<void> Upkeep::tidy() {
  for (int i = 0; i < tidy_steps_at_once; ++i) {
    const NamesMachine* machine = names_.led();
    if (machine == nullptr || !machine->untidy(context_.clock.wall_now()).value_or(false)) co_return;
    Step step;
    step.mutable_tidy();
    if (!co_await names_.take(administrator, std::move(step))) co_return;
  }
}

Task<void> Upkeep::forget_released() {
  if (released_.empty()) {
    released_ = owners_.led_released(released_at_once);
    released_at_ = context_.executor.now();
  }
  if (released_.empty() || context_.executor.now() - released_at_ < kept_for_readers) co_return;
  std::vector<Names::Piece> unread = std::exchange(released_, {});
  for (const auto& [node, info] : std::map(context_.member.cluster.nodes())) {
    if (node != context_.self && !context_.member.liveness.up(node)) continue;
    const auto claimed = co_await pieces_.claims(node);
    if (!claimed) continue;
    if (claimed->contains(PieceClaim::every_piece)) co_return;
    std::erase_if(unread, [&](const Names::Piece& piece) { return claimed->contains(piece.id); });
  }
  std::map<NodeId, std::vector<uint64_t>> by_node;
  Step step;
  for (const Names::Piece& piece : unread) {
    const auto place = owners_.led_located(piece.id);
    if (!place && place.error().code == ErrorCode::not_leader) continue;
    step.mutable_forget()->add_pieces()->set_id(piece.id);
    if (!place) continue;
    for (const NodeId node : nodes_of(*place)) by_node[node].push_back(piece.id);
    for (const auto& fragment : place->fragments())
      for (const NodeId node : nodes_of(fragment)) by_node[node].push_back(fragment.id());
  }
  // A node that misses the request finds the stray pieces when it scans its disk.
  if (co_await owners_.take(std::move(step)))
    for (const auto& [node, pieces] : by_node) pieces_.drop(node, pieces);
}

Task<void> Upkeep::give_up_absent() {
  const Instant now = context_.executor.now();
  const std::set<NodeId> holders = owners_.led_holders();
  // An owner that this node leads later must not find the time of an earlier absence.
  std::erase_if(absent_since_, [&](const auto& each) { return !holders.contains(each.first); });
  for (const NodeId node : holders) {
    const bool removed = context_.member.cluster.removed(node);
    // A side that is out comes back with its copies, which need not cross the distance again.
    if (!removed && (context_.member.liveness.up(node) || context_.member.cluster.is_out(node))) {
      absent_since_.erase(node);
      continue;
    }
    if (now - absent_since_.try_emplace(node, now).first->second < absence_max && !removed) continue;
    const auto is_other_and_up = [&](NodeId other) { return other != node && context_.member.liveness.up(other); };
    bool has_fragments = false;
    for (uint64_t from = 0;;) {
      const std::vector<uint64_t> pieces = owners_.led_held_by(node, from, pieces_at_once);
      if (pieces.empty()) break;
      from = pieces.back() + 1;
      Step step;
      step.mutable_lost()->set_node(node.value);
      step.mutable_lost()->set_may_return(!removed);
      for (const uint64_t piece : pieces) {
        const auto place = owners_.led_place(piece);
        // While no copy is up, all of them stay known: any one may be the one that returns.
        if (place && *place && (removed || std::ranges::any_of((*place)->nodes, is_other_and_up)))
          step.mutable_lost()->add_pieces(piece);
        has_fragments |= place && *place && (*place)->has_siblings && !removed;
      }
      if (step.lost().pieces_size() > 0 && !co_await owners_.take(std::move(step))) co_return;
      if (has_fragments) co_await yield_now();
    }
    if (!has_fragments) continue;
    // A fragment stays known until another machine has it. There may be none for long, so the next look is late.
    absent_since_[node] = now;
    if (being_replaced_.insert(node).second) tasks_.spawn(replace_fragments_of(node));
  }
}

/// Each of the node's copies goes from the names when `replace` has made enough others.
Task<void> Upkeep::give_up_copies(NodeId node, std::function<Task<bool>(uint64_t)> replace, bool only_while_down) {
  for (uint64_t from = 0;;) {
    const std::vector<uint64_t> pieces = owners_.led_held_by(node, from, pieces_in_round());
    if (pieces.empty() || (only_while_down && context_.member.liveness.up(node))) co_return;
    from = pieces.back() + 1;
    Step step;
    step.mutable_lost()->set_node(node.value);
    step.mutable_lost()->set_may_return(true);
    co_await side_by_side(pieces, [&](uint64_t piece) -> Task<void> {
      if (co_await replace(piece)) step.mutable_lost()->add_pieces(piece);
    });
    if (step.lost().pieces_size() > 0 && !co_await owners_.take(std::move(step))) co_return;
  }
}

/// Enough that few nodes are idle at the end of a round.
size_t Upkeep::pieces_in_round() const { return std::max(pieces_at_once, 8 * context_.member.cluster.nodes().size()); }

Task<void> Upkeep::side_by_side(std::vector<uint64_t> pieces, std::function<Task<void>(uint64_t)> work) {
  // More than one for each node: some wait, since only a busy node can take their piece.
  const size_t at_once = 4 * context_.member.cluster.nodes().size();
  co_await in_parallel(pieces.size(), at_once, [&](size_t i) -> Task<void> {
    co_await work(pieces[i]);
    co_await yield_now();
  });
}

/// Makes copies until the piece does not need those of the leaving nodes. False where that is not to be had now.
Task<bool> Upkeep::clear(uint64_t piece) {
  while (true) {
    const auto place = owners_.led_place(piece);
    if (!place || !*place) co_return false;
    const ClusterState& cluster = context_.member.cluster;
    const std::vector<NodeId> leaving = leaving_nodes(cluster);
    const size_t wanted = std::min<size_t>((*place)->copies, count_machines(staying_nodes(cluster)));
    if (without((*place)->nodes, leaving).size() >= wanted) co_return true;
    if (!co_await add_copy(piece)) co_return false;
  }
}

NodeId Upkeep::choose_target(std::vector<NodeId> holders) {
  holders = without(std::move(holders), leaving_nodes(context_.member.cluster));
  const auto least_busy = [this](NodeId node) {
    return uint64_t{receivers_[node].pieces} << 32 | context_.random.next() >> 32;
  };
  return least_crowded(possible_targets(), holders, context_.member.cluster.ring().places(), least_busy);
}

std::vector<NodeId> Upkeep::possible_targets() const {
  std::vector<NodeId> targets;
  const std::vector<NodeId> leaving = leaving_nodes(context_.member.cluster);
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (!contains(leaving, id) && context_.member.liveness.up(id) && !context_.member.cluster.is_out(id))
      targets.push_back(id);
  return targets;
}

NodeRank Upkeep::by_chance() {
  return [this](NodeId) { return context_.random.next(); };
}

/// Whether it made any copy.
Task<bool> Upkeep::copy_lacking() {
  auto lacking = owners_.led_lacking(std::exchange(next_lacking_, {}), pieces_in_round());
  // With few machines every piece lacks a copy for good, and a walk through them all would delay the others.
  const size_t machines = context_.member.cluster.ring().machines();
  std::erase_if(lacking, [&](const PiecePlaces::Lacking& each) { return each.copies >= machines; });
  std::vector<uint64_t> pieces;
  for (const auto& [copies, piece] : lacking) pieces.push_back(piece);
  bool copied = false;
  co_await side_by_side(std::move(pieces), [&](uint64_t piece) -> Task<void> {
    if (co_await add_copy(piece)) copied = true;
  });
  if (!copied && !lacking.empty()) next_lacking_ = {.copies = lacking.back().copies, .piece = lacking.back().piece + 1};
  co_return copied;
}

/// Errors: not_leader; unavailable where there is no node to copy it from or to; those of the copy.
Task<Status> Upkeep::add_copy(uint64_t piece) {
  CO_TRY(const auto place, owners_.led_place(piece));
  if (!place) co_return fail(ErrorCode::not_found, "piece {} is not needed any more", piece);
  if (!place->fragments.empty()) co_return co_await rebuild_missing(*place);
  const NodeId target = choose_target(holders_around(*place));
  const auto is_up = [&](NodeId node) { return context_.member.liveness.up(node); };
  if (!target || (!place->has_siblings && std::ranges::none_of(place->nodes, is_up)))
    co_return fail(ErrorCode::unavailable, "no node can get piece {}", piece);
  co_return co_await copy(piece, *place, target);
}

Task<Status> Upkeep::in_turn_of(NodeId target, uint64_t bytes, std::function<Task<Status>()> work) {
  Receiver& receiver = receivers_[target];
  ++receiver.pieces;
  struct Counted {
    uint32_t& pieces;
    ~Counted() { --pieces; }
  } const counted{receiver.pieces};
  const auto turn = co_await receiver.turn.acquire();
  const Instant ends = context_.executor.now() + Duration(1s) * bytes / copy_bytes_per_s;
  CO_TRY_STATUS(co_await work());
  co_await sleep_until(ends);
  co_return Status();
}

/// The caller has chosen the target without waiting since. Errors: those of the copy.
Task<Status> Upkeep::copy(uint64_t piece, const PiecePlaces::Place& place, NodeId target) {
  if (place.has_siblings && !changing_wholes_.insert(place.whole).second)
    co_return fail(ErrorCode::unavailable, "a sibling of fragment {} is being copied", piece);
  const PieceClaim claim(pieces_, piece);
  const auto copy_and_record = [&]() -> Task<Status> {
    const Status copied = co_await (place.has_siblings ? copy_fragment(piece, place.whole, target)
                                                       : pieces_.copy(piece, place.nodes, target));
    if (!copied) {
      context_.log.warning("piece {} gets no copy on node {}: {}", piece, target, copied.error().message);
      co_return copied;
    }
    Step step;
    step.mutable_copied()->set_piece(piece);
    step.mutable_copied()->set_node(target.value);
    co_return co_await owners_.take(std::move(step));
  };
  const Status done = co_await in_turn_of(target, place.bytes, copy_and_record);
  if (place.has_siblings) changing_wholes_.erase(place.whole);
  co_return done;
}

// For the pieces on this node.

Task<void> Upkeep::see_to_disk() {
  // The planted bugs look often: a short run ends before its one inventory removes anything.
  while (context_.defects.has(defect::remove_claimed_pieces) || context_.defects.has(defect::remove_foreign_pieces)) {
    co_await sleep_for(1s);
    if (names_.exists()) (void)co_await take_inventory();
  }
  co_await sleep_for(context_.defects.has(defect::trust_new_disk) ? inventory_every : first_inventory_after);
  Instant next_inventory = context_.executor.now();
  while (true) {
    co_await pieces_.store().abandon_idle();
    if (context_.executor.now() >= next_inventory && names_.exists()) {
      if (const Status taken = co_await take_inventory(); !taken)
        context_.log.warning("cannot scan the pieces on disk: {}", taken.error().message);
      else
        next_inventory = context_.executor.now() + inventory_every;
    }
    co_await sleep_for(disk_look_every);
  }
}

Task<bool> Upkeep::is_cleared() {
  const auto held = co_await owners_.held_by(context_.self, 0, 1);
  co_return held && held->empty();
}

Task<Status> Upkeep::check_disk() {
  if (disk_checked_ || !names_.exists() || context_.defects.has(defect::trust_new_disk)) co_return Status();
  if (!std::exchange(is_checking_disk_, true)) tasks_.spawn(check_disk_now());
  while (is_checking_disk_) co_await disk_check_ended_.wait();
  co_return disk_checked_;
}

Task<void> Upkeep::check_disk_now() {
  if (const auto compared = co_await compare_disk(); !compared) disk_checked_ = fail(compared.error());
  is_checking_disk_ = false;
  disk_check_ended_.wake_all();
}

Task<Result<std::vector<uint64_t>>> Upkeep::compare_disk() {
  const auto turn = co_await comparing_.acquire();
  CO_TRY(const std::vector<uint64_t> folders, co_await pieces_.store().folders());
  std::vector<uint64_t> strays;
  uint64_t used_bytes = 0;
  for (uint64_t folder = 0;; ++folder) {
    // The next one that is here or should be.
    CO_TRY(const auto next, co_await owners_.held_by(context_.self, folder * PieceStore::folder_ids, 1));
    const auto here = std::ranges::lower_bound(folders, folder);
    if (next.empty() && here == folders.end()) break;
    folder = std::min(next.empty() ? UINT64_MAX : next.front() / PieceStore::folder_ids,
                      here == folders.end() ? UINT64_MAX : *here);

    CO_TRY(auto wanted,
           co_await owners_.held_by(context_.self, folder * PieceStore::folder_ids, PieceStore::folder_ids));
    std::erase_if(wanted, [&](uint64_t piece) { return piece / PieceStore::folder_ids != folder; });
    if (context_.defects.has(defect::remove_foreign_pieces)) std::erase_if(wanted, owner_of_piece);
    const auto stored = co_await pieces_.store().list(folder);
    if (!stored && stored.error().code != ErrorCode::not_found) co_return fail(stored.error());
    std::vector<uint64_t> found;
    for (const auto& each : stored.value_or(std::vector<PieceStore::Stored>())) {
      found.push_back(each.piece);
      used_bytes += each.bytes;
      if (!std::ranges::binary_search(wanted, each.piece)) strays.push_back(each.piece);
    }
    Step step;
    step.mutable_lost()->set_node(context_.self.value);
    for (const uint64_t piece : wanted)
      if (!std::ranges::binary_search(found, piece)) step.mutable_lost()->add_pieces(piece);
    for (const uint64_t piece : step.lost().pieces()) pieces_.store().forget(piece);
    if (step.lost().pieces_size() > 0) {
      context_.log.warning("{} pieces are missing on disk", step.lost().pieces_size());
      disk_checked_ = fail(ErrorCode::unavailable, "the names do not know yet of the missing copies");
      awaits_copies_ = true;
      CO_TRY_STATUS(co_await owners_.take(std::move(step)));
    }
  }
  pieces_.set_used_bytes(used_bytes);
  disk_checked_ = Status();
  co_return strays;
}

Task<Status> Upkeep::take_inventory() {
  CO_TRY(std::vector<uint64_t> strays, co_await compare_disk());
  if (context_.defects.has(defect::remove_claimed_pieces))
    for (const uint64_t piece : strays) (void)co_await pieces_.store().remove(piece);
  if (!strays.empty() && co_await leave_claimed(strays)) {
    if (context_.defects.has(defect::remove_foreign_pieces)) {
      for (const uint64_t piece : strays)
        if (owner_of_piece(piece) != 0) (void)co_await pieces_.store().remove(piece);
      co_return Status();
    }
    co_await sleep_for(stray_patience);
    co_await settle(std::move(strays));
  }
  co_return Status();
}

/// Drops the claimed pieces from the list: the names may still be told of them. False where a node does not answer.
Task<bool> Upkeep::leave_claimed(std::vector<uint64_t>& strays) {
  // Behind the barrier this node knows all nodes that could have written what was found.
  Status asked = co_await context_.member.metadata.barrier(context_.executor.now() + NamesClient::patience);
  for (const auto& [node, info] : std::map(context_.member.cluster.nodes())) {
    if (!asked) break;
    const auto claimed = co_await pieces_.claims(node);
    if (claimed)
      std::erase_if(strays, [&](uint64_t piece) { return claimed->contains(piece); });
    else
      asked =
          fail(ErrorCode::unavailable, "node {} did not report its claimed pieces: {}", node, claimed.error().message);
  }
  if (!asked) context_.log.info("{} pieces without a file stay on disk: {}", strays.size(), asked.error().message);
  co_return asked.has_value();
}

Task<void> Upkeep::settle(std::vector<uint64_t> strays) {
  for (const uint64_t piece : strays) {
    if (pieces_.store().writes(piece)) continue;
    // Only its owner can say that a piece is not needed.
    if (!owners_.knows(owner_of_piece(piece))) continue;
    const auto located = co_await owners_.locate(piece);
    if (!located) co_return;
    const files::proto::Piece& place = *located;
    if (std::ranges::find(place.nodes(), context_.self.value) != place.nodes().end()) continue;
    // This node was given up, and is back with a copy that is still wanted.
    const auto bytes = co_await pieces_.store().size_of(piece);
    const bool lacks_copy = place.fragments().empty() && static_cast<uint32_t>(place.nodes_size()) < place.copies();
    if (bytes && *bytes == place.bytes() && lacks_copy) {
      Step step;
      step.mutable_copied()->set_piece(piece);
      step.mutable_copied()->set_node(context_.self.value);
      (void)co_await owners_.take(std::move(step));
    } else {
      (void)co_await pieces_.store().remove(piece);
    }
  }
}

}  // namespace asterism
