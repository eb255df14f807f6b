#include "services/files/lost_files.h"

namespace asterism {

namespace {

/// Takes the file's pieces out of the set. False if it has none of them.
Task<bool> take_pieces_of(NamesClient& names, std::string path, std::set<uint64_t>& pieces) {
  files::proto::Question question;
  question.set_path(std::move(path));
  question.set_open(true);
  const auto opened = co_await names.ask(administrator, std::move(question));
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
  files::proto::Question question;
  question.mutable_lost()->set_max(lost_pieces_max);
  question.mutable_lost()->set_members(static_cast<uint32_t>(cluster.ring().machines()));
  for (const NodeId node : cluster.removed_nodes()) question.mutable_lost()->add_removed(node.value);
  const auto answer = co_await files.names().ask(administrator, std::move(question));
  if (!answer && answer.error().code == ErrorCode::unsupported) co_return lost;  // an older version leads the names
  if (!answer) co_return fail(answer.error());
  for (const auto& piece : answer->pieces()) lost.pieces.insert(piece.id());
  lost.missing_copies = answer->missing_copies();
  co_return lost;
}

Task<Result<uint64_t>> count_sole_pieces(ClusterFiles& files) {
  constexpr uint32_t pieces_in_page = 1000;
  uint64_t sole = 0;
  for (uint64_t from = 0; files.names().exists();) {
    files::proto::Question question;
    question.mutable_held()->set_node(files.context().self.value);
    question.mutable_held()->set_from(from);
    question.mutable_held()->set_max(pieces_in_page);
    question.mutable_held()->set_with_places(true);
    CO_TRY(const auto page, co_await files.names().ask(administrator, std::move(question)));
    if (page.pieces().empty()) break;
    sole += std::ranges::count(page.pieces(), 1, &files::proto::Piece::nodes_size);
    from = page.pieces().rbegin()->id() + 1;
  }
  co_return sole;
}

Task<std::vector<std::string>> find_files_of(ClusterFiles& files, std::set<uint64_t> pieces, Instant deadline) {
  struct Listing {
    std::string directory, after;
  };
  std::vector<std::string> paths;
  std::vector<Listing> pending{{std::string(Names::services_path), ""}, {"", ""}};
  while (!pending.empty() && !pieces.empty() && files.context().executor.now() < deadline) {
    const auto [directory, after] = pending.back();
    pending.pop_back();
    const auto page =
        co_await files.list(administrator, directory.empty() ? "/" : directory, after, Names::page_entries_max);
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
