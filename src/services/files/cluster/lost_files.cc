#include "services/files/cluster/lost_files.h"

namespace asterism {

namespace {

/// Takes the file's pieces out of the set. False if it has none of them.
Task<bool> take_pieces_of(NamesClient& names, std::string path, std::set<uint64_t>& pieces) {
  files::proto::Question question;
  question.set_path(std::move(path));
  question.set_open(true);
  const auto opened = co_await names.ask(names_administrator, std::move(question));
  size_t taken = 0;
  if (opened)
    for (const auto& piece : opened->pieces()) taken += pieces.erase(piece.id());
  co_return taken > 0;
}

}  // namespace

Task<Result<LostPieces>> find_lost_pieces(ClusterFiles& files) {
  const ClusterState& cluster = files.context().member.cluster;
  LostPieces lost;
  if (!files.names().exists()) co_return lost;
  files::proto::Question::Lost question;
  question.set_max(lost_pieces_max);
  question.set_members(static_cast<uint32_t>(cluster.ring().machines()));
  for (const NodeId node : cluster.removed_nodes()) question.add_removed(node.value);
  const auto answer = co_await files.piece_owners().ask_lost(std::move(question));
  if (!answer) co_return fail(answer.error());
  for (const auto& piece : answer->pieces()) lost.pieces.insert(piece.id());
  lost.missing_copies = answer->missing_copies();
  lost.has_coded_pieces = answer->has_coded_pieces();
  lost.parities.insert(answer->parities().begin(), answer->parities().end());
  co_return lost;
}

Task<Status> check_nothing_is_coded(ClusterFiles& files) {
  CO_TRY(const LostPieces found, co_await find_lost_pieces(files));
  if (!found.has_coded_pieces) co_return Status();
  co_return fail(
      ErrorCode::invalid_argument,
      "some files are coded, and would not survive the loss of a datacenter: run asterism fs coding / --off, "
      "and wait until it shows no coded bytes");
}

Task<std::vector<std::string>> find_files_of(ClusterFiles& files, std::set<uint64_t> pieces, Instant deadline) {
  struct Listing {
    std::string directory, after;
  };
  std::erase_if(pieces, [](uint64_t piece) { return owner_of_piece(piece) != 0; });
  std::vector<std::string> paths;
  std::vector<Listing> pending{{std::string(Names::services_path), ""}, {"", ""}};
  while (!pending.empty() && !pieces.empty() && files.context().executor.now() < deadline) {
    const auto [directory, after] = pending.back();
    pending.pop_back();
    const auto page =
        co_await files.list(names_administrator, directory.empty() ? "/" : directory, after, Names::page_entries_max);
    if (!page) continue;
    if (page->more) pending.push_back({directory, page->entries.back().first});
    for (const auto& [name, entry] : page->entries) {
      if (pieces.empty() || files.context().executor.now() >= deadline) break;
      const std::string path = directory + "/" + name;
      if (entry.kind == Names::Kind::directory)
        pending.push_back({path, ""});
      else if (entry.bytes > 0 && co_await take_pieces_of(files.names(), path, pieces))
        paths.push_back(path);
    }
  }
  co_return paths;
}

}  // namespace asterism
