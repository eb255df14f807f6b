// Changes in the middle of files. What was edited lately lies in the entry, or scattered over pieces; when that is
// much, it is written anew, together.
#include <algorithm>

#include "engine/cluster/defects.h"
#include "engine/cluster/quota.h"
#include "services/files/cluster/cluster_files.h"
#include "services/files/cluster/cluster_reader.h"
#include "services/files/piece_spread.h"

namespace asterism {

namespace {

/// Extents that a file may have, beside one for each of so many bytes.
constexpr uint64_t scattered_max = 1000, extent_bytes_wanted = 1 << 20;
constexpr int gathered_at_once = 4;

bool is_scattered(const files::proto::Answer& edited) {
  return edited.extents() > scattered_max + edited.entries(0).bytes() / extent_bytes_wanted;
}

/// What to write anew: all that lies in the entry, or the part of the file that has the most extents.
std::vector<Files::Range> choose_ranges(const files::proto::Answer& opened, bool scattered) {
  std::vector<Files::Range> in_entry;
  std::map<uint64_t, size_t> extents;  // that begin in each part
  uint64_t offset = 0;
  for (const auto& extent : opened.pieces()) {
    if (!extent.data().empty()) in_entry.push_back({offset, extent.bytes()});
    ++extents[offset / PieceStore::piece_bytes_max];
    offset += extent.bytes();
  }
  if (!scattered) return in_entry;
  ASSERT(!extents.empty());
  const auto most = std::ranges::max_element(extents, {}, [](const auto& part) { return part.second; });
  const uint64_t begin = most->first * PieceStore::piece_bytes_max;
  return {{begin, std::min(PieceStore::piece_bytes_max, offset - begin)}};
}

/// The names remember the outcome of a request, so another step for it needs another number.
uint64_t second_try_of(uint64_t request) { return request == 0 ? 0 : ~request; }

void set_ranges(files::proto::Step::Edit& edit, const std::vector<Files::Range>& ranges) {
  for (const auto& [offset, bytes] : ranges) {
    edit.add_ranges(offset);
    edit.add_ranges(bytes);
  }
}

}  // namespace

Task<Result<files::proto::Piece>> ClusterFiles::finish_piece(PieceWriter& writer, uint8_t copies) {
  CO_TRY(std::vector<NodeId> nodes, co_await writer.finish());
  const ClusterState& cluster = context_.member.cluster;
  // It was begun while that side was out.
  if (const std::string side = side_without_copy(cluster, nodes);
      !side.empty() && !context_.defects.has(defect::write_piece_on_one_side)) {
    const auto there = nodes_in(side, choose_nodes(plan_piece_spread(cluster, copies), {}), cluster.ring().places());
    if (there.empty()) co_return fail(ErrorCode::unavailable, "no node of {} is up to take a copy of a file", side);
    CO_TRY_STATUS(co_await pieces_.copy(writer.piece(), nodes, there.front()));
    nodes.push_back(there.front());
  }
  files::proto::Piece piece;
  piece.set_id(writer.piece());
  piece.set_bytes(writer.bytes());
  piece.set_copies(static_cast<uint32_t>(plan_piece_spread(cluster, copies).wanted));
  for (const NodeId node : nodes) piece.add_nodes(node.value);
  co_return piece;
}

void ClusterFiles::drop_refused(const Error& error, const files::proto::Piece& piece) {
  const uint64_t id = piece.id();
  if (Names::is_over_quota(error))
    for (const uint32_t node : piece.nodes()) pieces_.drop(NodeId{node}, std::span(&id, 1));
}

Task<Result<Names::Entry>> ClusterFiles::edit(FileUser user, std::string path, Edit edit,
                                              std::function<Task<Result<Bytes>>()> next) {
  uint64_t bytes = 0;
  for (const Range& range : edit.ranges) bytes += std::min(range.bytes, edit_bytes_max + 1);
  if (bytes > edit_bytes_max || edit.ranges.size() > edit_ranges_max)
    co_return fail(ErrorCode::too_large, "{}: {} bytes in {} ranges are written at once at most", path, edit_bytes_max,
                   edit_ranges_max);
  if (edit.append && edit.ranges.size() != 1)
    co_return fail(ErrorCode::invalid_argument, "{}: one range is appended at a time", path);
  Step step;
  step.set_path(path);
  auto& edited = *step.mutable_edit();
  set_ranges(edited, edit.ranges);
  if (edit.length) edited.set_length(*edit.length);
  edited.set_append(edit.append);
  std::shared_ptr<PieceWriter> piece;
  if (bytes > Names::small_bytes_max) {
    CO_TRY(piece, co_await begin_piece(0, {}));
  }
  uint64_t received = 0;
  while (bytes > 0) {
    CO_TRY(Bytes more, co_await next());
    if (more.empty()) break;
    received += more.size();
    if (received > bytes) break;
    if (piece)
      CO_TRY_STATUS(co_await piece->write(std::move(more)));
    else
      edited.mutable_data()->append(more);
  }
  if (received != bytes) co_return fail(ErrorCode::invalid_argument, "{}: the ranges have {} bytes", path, bytes);
  if (piece) {
    CO_TRY(*edited.mutable_piece(), co_await finish_piece(*piece, 0));
  }
  auto answer = co_await take(user, step);
  // Writers that take turns keep one another from gathering, until the entry is full.
  if (!answer && answer.error().code == ErrorCode::too_large && !edited.data().empty())
    answer = co_await take_in_piece(std::move(user), step);
  if (!answer) {
    drop_refused(answer.error(), step.edit().piece());
    co_return fail(answer.error());
  }
  co_await gather(Names::path_by_id(answer->entries(0).id()), *answer);
  co_return from_proto(answer->entries(0));
}

Task<Result<ClusterFiles::Answer>> ClusterFiles::take_in_piece(FileUser user, Step step) {
  auto& edited = *step.mutable_edit();
  CO_TRY(const auto piece, co_await begin_piece(0, {}));
  CO_TRY_STATUS(co_await piece->write(std::exchange(*edited.mutable_data(), {})));
  CO_TRY(*edited.mutable_piece(), co_await finish_piece(*piece, 0));
  user.request = second_try_of(user.request);
  co_return co_await take(std::move(user), std::move(step));
}

Task<Status> ClusterFiles::empty_entry(FileUser user, std::string path) {
  Question question;
  question.set_path(path);
  question.set_open(true);
  CO_TRY(const Answer opened, co_await ask(std::move(user), std::move(question)));
  std::vector<Range> ranges = choose_ranges(opened, false);
  if (ranges.empty()) co_return Status();
  CO_TRY(std::ignore, co_await gather_ranges(Names::path_by_id(opened.entries(0).id()), opened, std::move(ranges)));
  co_return Status();
}

Task<Status> ClusterFiles::concatenate(FileUser user, std::string target, std::vector<std::string> sources) {
  Step step;
  step.set_path(std::move(target));
  for (const std::string& source : sources) step.mutable_concatenate()->add_sources(source);
  if (sources.empty()) co_return fail(ErrorCode::invalid_argument, "{}: no sources are named", step.path());
  const Status done = co_await change(user, step);
  if (done || done.error().code != ErrorCode::too_large) co_return done;
  // Small files have more bytes together than one entry holds.
  for (const std::string& source : sources) {
    const Status emptied = co_await empty_entry(user, source);
    // The step tells whether a source is missing, or was concatenated by an earlier attempt of this request.
    if (!emptied && emptied.error().code != ErrorCode::not_found) co_return emptied;
  }
  user.request = second_try_of(user.request);
  co_return co_await change(std::move(user), std::move(step));
}

Task<void> ClusterFiles::gather(std::string path, Answer edited) {
  for (int i = 0; i < gathered_at_once; ++i) {
    const bool scattered = is_scattered(edited);
    if (!scattered && edited.data_bytes() <= Names::small_bytes_max) co_return;
    Question question;
    question.set_path(path);
    question.set_open(true);
    const auto opened = co_await names_.ask(administrator, std::move(question));
    if (!opened) co_return;
    if (scattered && opened->pieces().empty()) co_return;  // another client has emptied the file since the edit
    const auto gathered = co_await gather_ranges(path, *opened, choose_ranges(*opened, scattered));
    if (!gathered) co_return;
    edited = *gathered;
  }
}

Task<Result<ClusterFiles::Answer>> ClusterFiles::gather_ranges(const std::string& path, const Answer& opened,
                                                               std::vector<Range> ranges) {
  const auto copies = static_cast<uint8_t>(opened.entries(0).copies());
  CO_TRY(const auto piece, co_await begin_piece(copies, {}));
  ClusterReader reader(*this, opened, 0);
  for (auto [offset, bytes] : ranges) {
    while (bytes > 0) {
      CO_TRY(Bytes more, co_await reader.read(offset, std::min<uint64_t>(bytes, FileReader::read_bytes_max)));
      if (more.empty()) co_return fail(ErrorCode::corrupt, "{} is shorter than it should be", path);
      offset += more.size();
      bytes -= more.size();
      CO_TRY_STATUS(co_await piece->write(std::move(more)));
    }
  }
  Step step;
  step.set_path(path);
  set_ranges(*step.mutable_edit(), ranges);
  step.mutable_edit()->set_version(opened.entries(0).version());
  CO_TRY(*step.mutable_edit()->mutable_piece(), co_await finish_piece(*piece, copies));
  co_return co_await names_.take(administrator, std::move(step));
}

Task<Result<Names::Entry>> ClusterFiles::make(FileUser user, std::string path, New made) {
  Step step;
  step.set_path(std::move(path));
  auto& make = *step.mutable_make();
  make.set_kind(static_cast<uint32_t>(made.kind));
  make.set_mode(made.mode);
  make.set_owner(std::move(made.owner));
  make.set_group(std::move(made.group));
  make.set_target(std::move(made.target));
  make.set_device(made.device);
  CO_TRY(const Answer answer, co_await take(std::move(user), std::move(step)));
  co_return from_proto(answer.entries(0));
}

Task<Result<Names::Entry>> ClusterFiles::link(FileUser user, std::string path, std::string to) {
  Step step;
  step.set_path(std::move(path));
  step.mutable_link()->set_to(std::move(to));
  CO_TRY(const Answer answer, co_await take(std::move(user), std::move(step)));
  co_return from_proto(answer.entries(0));
}

Task<Result<Names::Entry>> ClusterFiles::clone(FileUser user, std::string path, std::string to) {
  Step step;
  step.set_path(std::move(path));
  step.mutable_clone()->set_to(std::move(to));
  CO_TRY(const Answer answer, co_await take(std::move(user), std::move(step)));
  co_return from_proto(answer.entries(0));
}

}  // namespace asterism
