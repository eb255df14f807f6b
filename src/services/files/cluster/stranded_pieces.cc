#include "services/files/cluster/stranded_pieces.h"

#include <algorithm>

#include "engine/cluster/members_down.h"
#include "engine/runtime/timeout.h"
#include "services/files/cluster/lost_files.h"

namespace asterism {

/// A paused search begins anew after this time, because copies may have been lost meanwhile.
constexpr Duration paused_search_kept = 60s;

std::string StrandedPieces::Found::describe() const {
  if (pieces.empty()) return {};
  const bool are_coded = std::ranges::all_of(pieces, [](const auto& piece) { return piece.second > 0; });
  return fmt::format("{}{} {} of {}files", is_complete ? "" : "at least ", pieces.size(),
                     pieces.size() == 1 ? "piece" : "pieces", are_coded ? "coded " : "");
}

StrandedPieces::Search StrandedPieces::begin_search(const std::set<NodeId>& holders, NodeData::Effort effort) {
  const Member& member = files_.context().member;
  files::proto::Question question;
  files::proto::Question::Stranded& asked = *question.mutable_stranded();
  for (const NodeId node : holders) asked.add_holders(node.value);
  for (const NodeId node : members_down(member)) asked.add_down(node.value);
  for (const NodeId node : member.cluster.removed_nodes()) asked.add_removed(node.value);
  Search search{.subject = question.SerializeAsString()};
  const bool continues = effort == NodeData::Effort::thorough && paused_ && paused_->subject == search.subject &&
                         files_.context().executor.now() < paused_->paused_at + paused_search_kept;
  if (continues) return *std::exchange(paused_, std::nullopt);
  for (const uint32_t owner : files_.piece_owners().existing()) search.unfinished[owner] = question;
  return search;
}

/// An owner without a majority has no leader to ask. One of its replicas still tells most of what is at stake.
Task<Status> StrandedPieces::search_owner(Search& search, uint32_t owner, NodeData::Effort effort) {
  const Member& member = files_.context().member;
  PieceOwners& owners = files_.piece_owners();
  const GroupInfo* group = member.cluster.groups().find(owners.group_of(owner));
  if (group == nullptr) co_return fail(ErrorCode::unavailable, "the group of owner {} is unknown", owner);
  std::vector<NodeId> replicas_up = group->replicas;
  std::erase_if(replicas_up, [&](NodeId node) { return !member.liveness.up(node); });
  const bool has_majority = owners.has_majority(owner);
  files::proto::Question& question = search.unfinished.at(owner);
  for (bool more = !replicas_up.empty(); more;) {
    CO_TRY(const files::proto::Answer page,
           co_await (has_majority ? owners.ask(owner, question) : owners.ask_replica(replicas_up[0], owner, question)));
    for (const auto& piece : page.pieces()) search.found.pieces[piece.id()] = static_cast<uint8_t>(piece.parity());
    question.mutable_stranded()->set_from_node(page.next_node());
    question.mutable_stranded()->set_from_piece(page.first_piece());
    more = page.more() && effort == NodeData::Effort::thorough && search.found.pieces.size() < lost_pieces_max;
    if (page.more() && !more) search.found.is_complete = false;
  }
  if (!has_majority) co_return fail(ErrorCode::unavailable, "some names of files have no majority");
  search.unfinished.erase(owner);
  co_return Status();
}

Task<StrandedPieces::Found> StrandedPieces::find(std::set<NodeId> holders, NodeData::Effort effort, Instant deadline) {
  Search search = begin_search(holders, effort);
  std::optional<Error> failure;
  const auto search_until_deadline = [&](uint32_t owner) -> Task<void> {
    const Status searched = co_await with_deadline(deadline, search_owner(search, owner, effort));
    if (!searched && (!failure || failure->code == ErrorCode::timeout)) failure = searched.error();
  };
  TaskGroup asking(files_.context().executor);
  for (const auto& [owner, question] : std::map(search.unfinished)) asking.spawn(search_until_deadline(owner));
  co_await asking.join();

  Found found = search.found;
  if (!failure) co_return found;
  found.is_complete = false;
  found.doubt = failure->message;
  if (failure->code == ErrorCode::timeout && effort == NodeData::Effort::thorough) {
    found.doubt = "not all pieces of files are examined yet; the same command goes on where this one has stopped";
    search.paused_at = files_.context().executor.now();
    paused_ = std::move(search);
  }
  co_return found;
}

}  // namespace asterism
