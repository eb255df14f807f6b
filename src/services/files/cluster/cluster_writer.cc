#include "services/files/cluster/cluster_writer.h"
#include "services/files/defects.h"
#include "services/files/piece_spread.h"

namespace asterism {

namespace {

const FileUser nobody{};

Task<void> tell(NamesClient& names, files::proto::Step step) { (void)co_await names.take(nobody, std::move(step)); }

}  // namespace

ClusterWriter::ClusterWriter(ClusterFiles& files, std::string path, uint64_t writer, Names::Entry entry, Bytes small,
                             FileUser::Fence fence)
    : files_(files),
      path_(std::move(path)),
      writer_(writer),
      entry_(std::move(entry)),
      fence_(std::move(fence)),
      bytes_(entry_.bytes),
      small_(std::move(small)),
      committed_bytes_(bytes_),
      piece_begin_(bytes_ - small_.size()),
      in_pieces_(piece_begin_ > 0) {
  files_.writers()[{entry_.id, writer_}] = this;
}

ClusterWriter::~ClusterWriter() {
  files_.writers().erase({entry_.id, writer_});
  if (closed_) return;
  files::proto::Step step;
  step.set_path(path_);
  step.mutable_write()->set_file(entry_.id);
  step.mutable_write()->set_writer(writer_);
  step.mutable_write()->set_close(true);
  files_.run(tell(files_.names(), std::move(step)));
}

Task<Status> ClusterWriter::commit(files::proto::Step::Write write, uint64_t offset) {
  const uint64_t end = offset + write.small().size() + (write.pieces().empty() ? 0 : write.pieces(0).bytes());
  write.set_offset(offset);
  write.set_file_bytes(committed_bytes_);
  files::proto::Step step;
  step.set_path(path_);
  *step.mutable_write() = std::move(write);
  step.mutable_write()->set_file(entry_.id);
  step.mutable_write()->set_writer(writer_);
  if (step.write().close() && files_.context().defects.has(defect::close_uncommitted)) {
    files_.run(tell(files_.names(), std::move(step)));
    co_return Status();
  }
  FileUser writing;
  writing.fence = fence_;
  CO_TRY(std::ignore, co_await files_.names().take(std::move(writing), std::move(step)));
  committed_bytes_ = end;
  co_return Status();
}

Task<Status> ClusterWriter::write(Buffer bytes) {
  const auto turn = co_await turn_.acquire();
  if (error_) co_return fail(*error_);
  bytes_ += bytes.size();
  if (!in_pieces_ && small_.size() + bytes.size() <= Names::small_bytes_max) {
    small_ += bytes.view();
    co_return Status();
  }
  CO_TRY_STATUS(co_await finish_or_fail(spill()));
  co_return co_await finish_or_fail(write_pieces(std::move(bytes)));
}

Task<Status> ClusterWriter::finish_or_fail(Task<Status> change) {
  error_ = Error{ErrorCode::closed, "a write to the file was interrupted"};
  const Status done = co_await std::move(change);
  error_ = done ? std::nullopt : std::optional(done.error());
  co_return done;
}

Task<Status> ClusterWriter::spill() {
  // First the piece: a flush that is cancelled while it waits for one leaves the bytes in memory.
  if (!small_.empty()) {
    CO_TRY(piece_, co_await files_.begin_piece(entry_.copies, avoided_));
  }
  in_pieces_ = true;
  co_return co_await write_pieces(std::exchange(small_, {}));
}

bool ClusterWriter::has_room_for_more_copies() {
  const Member& member = files_.context().member;
  size_t up = 0;
  for (const auto& [id, node] : member.cluster.nodes()) up += member.liveness.up(id) ? 1 : 0;
  const bool more = std::exchange(nodes_up_, up) < up;
  return more && piece_ && piece_->copies() < plan_piece_spread(member.cluster, entry_.copies).wanted;
}

Task<Status> ClusterWriter::write_pieces(Buffer bytes) {
  while (!bytes.empty()) {
    // After the loss of a node the next bytes get all their copies elsewhere, and after its return there again.
    const bool returned = has_room_for_more_copies();
    if (piece_ && (piece_->bytes() == PieceStore::piece_bytes_max || !piece_->lost().empty() || returned)) {
      avoided_ = piece_->lost();
      CO_TRY_STATUS(co_await end_piece(false));
    }
    if (!piece_) {
      CO_TRY(piece_, co_await files_.begin_piece(entry_.copies, avoided_));
    }
    const uint64_t room = PieceStore::piece_bytes_max - piece_->bytes();
    Buffer part = bytes.slice(0, room);
    bytes = bytes.slice(part.size());
    if (tail_ && tail_->size() + part.size() > tail_bytes_max) tail_.reset();
    if (tail_) *tail_ += part.view();
    CO_TRY_STATUS(co_await piece_->write(std::move(part)));
  }
  co_return Status();
}

Task<Status> ClusterWriter::end_piece(bool close) {
  const auto piece = std::exchange(piece_, nullptr);
  CO_TRY_STATUS(co_await commit_piece(*piece, piece_begin_, close));
  piece_begin_ += piece->bytes();
  if (tail_) tail_->clear();
  co_return Status();
}

Task<Status> ClusterWriter::commit_piece(PieceWriter& piece, uint64_t offset, bool close) {
  files::proto::Step::Write write;
  CO_TRY(*write.add_pieces(), co_await files_.finish_piece(piece, entry_.copies));
  write.set_close(close);
  const Status done = co_await commit(write, offset);
  if (!done) files_.drop_refused(done.error(), write.pieces(0));
  co_return done;
}

Task<Status> ClusterWriter::commit_all(bool close) {
  if (piece_) return end_piece(close);
  files::proto::Step::Write write;
  write.set_close(close);
  if (bytes_ == committed_bytes_) return commit(std::move(write), bytes_);
  write.set_small(small_);
  return commit(std::move(write), 0);
}

Task<Status> ClusterWriter::commit_tail() {
  const uint64_t begin = bytes_ - tail_->size();
  if (tail_->size() <= Names::small_bytes_max) {
    files::proto::Step::Write write;
    write.set_small(tail_->substr(committed_bytes_ - begin));
    co_return co_await commit(std::move(write), committed_bytes_);
  }
  CO_TRY(const auto piece, co_await files_.begin_piece(entry_.copies, piece_->lost()));
  CO_TRY_STATUS(co_await piece->write(std::exchange(*tail_, {})));
  co_return co_await commit_piece(*piece, begin, false);
}

Task<Status> ClusterWriter::flush() {
  std::shared_ptr<PieceWriter> piece;
  {
    const auto turn = co_await turn_.acquire();
    if (error_) co_return fail(*error_);
    if (bytes_ == committed_bytes_) co_return Status();
    flushed_bytes_ = bytes_;
    if (const Status done = co_await spill(); !done) {
      error_ = done.error();
      co_return done;
    }
    piece = piece_;
    if (piece && std::exchange(announced_piece_, piece->piece()) != piece->piece())
      files_.open_pieces().announce({entry_.id, writer_}, *piece, piece_begin_);
  }
  co_return piece ? co_await piece->flush() : Status();
}

Task<Status> ClusterWriter::sync_in_turn() {
  if (bytes_ == committed_bytes_ || files_.context().defects.has(defect::sync_in_memory)) co_return Status();
  if (error_) co_return fail(*error_);
  const Status done = co_await finish_or_fail(piece_ && tail_ ? commit_tail() : commit_all(false));
  if (!tail_) tail_.emplace();
  co_return done;
}

Task<Status> ClusterWriter::sync() {
  const auto turn = co_await turn_.acquire();
  co_return co_await sync_in_turn();
}

Task<Status> ClusterWriter::sync_flushed() {
  const uint64_t wanted_bytes = flushed_bytes_;
  if (wanted_bytes <= committed_bytes_) co_return Status();
  const auto turn = co_await turn_.acquire();
  if (wanted_bytes <= committed_bytes_) co_return Status();  // readers that have waited together share one sync
  co_return co_await sync_in_turn();
}

Task<Status> ClusterWriter::revoke() {
  const auto turn = co_await turn_.acquire();
  Status synced;
  if (flushed_bytes_ > committed_bytes_) synced = co_await sync_in_turn();
  error_ = Error{ErrorCode::closed, fmt::format("the lease of {} was recovered by another client", path_)};
  is_revoked_ = true;
  co_return synced;
}

bool ClusterWriter::is_broken() const {
  return is_revoked_ || (error_ && (error_->code == ErrorCode::unavailable || error_->code == ErrorCode::timeout));
}

Task<Status> ClusterWriter::close() {
  const auto turn = co_await turn_.acquire();
  if (error_) co_return fail(*error_);
  CO_TRY_STATUS(co_await finish_or_fail(commit_all(true)));
  closed_ = true;
  co_return Status();
}

}  // namespace asterism
