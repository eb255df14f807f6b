// A file passes from one writer to the next: to the same client at another node, or from a silent client to another.
#include "engine/runtime/run_to_end.h"
#include "services/files/cluster/cluster_files.h"
#include "services/files/cluster/cluster_writer.h"

namespace asterism {

namespace {

/// After so long, a reader or a recovery goes on without the writer's node.
constexpr Duration writer_patience = 10s;
/// A writer's id: its node, the mark of its client, and a count that tells that client's writers apart.
constexpr int writer_node_shift = 32, writer_mark_shift = 10;
constexpr uint64_t writer_mark_bits = (uint64_t{1} << writer_node_shift) - (1 << writer_mark_shift);

uint64_t mark_in_id(const FileUser& user) { return uint64_t{user.writer_mark} << writer_mark_shift & writer_mark_bits; }

}  // namespace

uint64_t ClusterFiles::make_writer_id(const FileUser& user) {
  const uint64_t node = uint64_t{context_.self.value} << writer_node_shift;
  if (user.writer_mark == 0) return node | context_.random.next() >> writer_node_shift;
  if (marked_writers_ == 0) marked_writers_ = context_.random.next();  // not as before a restart
  return node | mark_in_id(user) | ++marked_writers_ % (1 << writer_mark_shift);
}

Task<bool> ClusterFiles::reach_writer(Names::Entry file, Lease lease) {
  const NodeId node{static_cast<uint32_t>(file.writer >> writer_node_shift)};
  // The node may have been removed, and a stored id may be random.
  if (context_.member.cluster.node(node) == nullptr) co_return false;
  if (node != context_.self && !context_.member.liveness.up(node)) co_return false;
  Bytes request;
  ByteWriter out(request);
  out.varint(file.id);
  out.varint(file.writer);
  out.u8(static_cast<uint8_t>(lease));
  const Instant deadline = context_.executor.now() + writer_patience;
  co_return (co_await context_.member.rpc.call(node, rpc_method::writer_sync, std::move(request), deadline))
      .has_value();
}

Task<Result<Bytes>> ClusterFiles::sync_own_writer(RpcRequest request) {
  ByteReader in(request.payload);
  const uint64_t file = in.varint();
  const uint64_t writer = in.varint();
  const auto lease = static_cast<Lease>(in.u8());
  if (in.failed()) co_return fail(ErrorCode::invalid_argument, "a malformed request to sync a writer");
  const auto found = writers_.find({file, writer});
  if (lease == Lease::revoked_if_silent) {
    const std::optional<Instant> heard = found != writers_.end() ? found->second->client_heard : std::nullopt;
    if (!heard || context_.executor.now() - *heard < FileWriter::lease)
      co_return fail(ErrorCode::already_exists, "the writer's client is not known to be silent");
  }
  if (found == writers_.end()) co_return Bytes();  // it was closed meanwhile, or this node was restarted
  const auto sync = [](std::shared_ptr<ClusterWriter> own, bool revoked) -> Task<Status> {
    co_return co_await (revoked ? own->revoke() : own->sync_flushed());
  };
  // A sync that is cancelled would break the writer. One that fails is reported to the writer's own client.
  (void)co_await run_to_end(tasks_, sync(found->second->shared_from_this(), lease != Lease::kept));
  co_return Bytes();
}

Task<Status> ClusterFiles::end_lease_of(const Names::Entry& file) {
  Step step;
  step.set_path(Names::path_by_id(file.id));
  step.mutable_write()->set_file(file.id);
  step.mutable_write()->set_writer(file.writer);
  step.mutable_write()->set_close(true);
  return change(administrator, std::move(step));
}

Task<bool> ClusterFiles::end_silent_lease(FileUser user, std::string path) {
  const Result<Names::Entry> file = co_await find(std::move(user), std::move(path));
  if (!file || file->writer == 0 || !co_await reach_writer(*file, Lease::revoked_if_silent)) co_return false;
  co_return (co_await end_lease_of(*file)).has_value();
}

Task<Result<std::shared_ptr<FileWriter>>> ClusterFiles::take_over(FileUser user, uint64_t file) {
  const std::string path = Names::path_by_id(file);
  CO_TRY(const Names::Entry entry, co_await find(user, path));
  if (entry.writer == 0 || user.writer_mark == 0 || (entry.writer & writer_mark_bits) != mark_in_id(user))
    co_return fail(ErrorCode::closed, "the client has no lease of the file");
  // Its creator writes a file whatever the mode says.
  if (entry.owner != user.name) CO_TRY_STATUS(co_await check_access(user, path, 2));
  (void)co_await reach_writer(entry, Lease::revoked);
  CO_TRY_STATUS(co_await end_lease_of(entry));
  FileUser acting = administrator;
  acting.writer_mark = user.writer_mark;
  CO_TRY(std::shared_ptr<FileWriter> writer, co_await append(std::move(acting), path));
  CO_TRY_STATUS(co_await open_pieces_.rescue({file, entry.writer}, *writer));
  co_return writer;
}

}  // namespace asterism
