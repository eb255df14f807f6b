#include "services/keys/redis/snapshots.h"

#include "engine/group/frozen_map.h"
#include "engine/runtime/slices.h"
#include "front/groups/group_set_format.h"
#include "services/keys/commands/rdb_records.h"

namespace asterism::keys {

constexpr RpcMethod snapshots_rpc = 803;
constexpr size_t snapshot_piece_bytes = 512 << 10;

struct Snapshots::Open {
  Open(const ServiceContext& context, KeyGroups& groups, const proto::SnapshotPiece& wanted)
      : frozen(context.member.state(), groups.set().id(wanted.group()),
               *groups.set().machine(wanted.group())->stored_map()),
        records(of_service, groups.replica(wanted.group())->head(),
                static_cast<uint64_t>(context.clock.wall_now().us / 1000), wanted.with_functions()),
        asked_at(context.executor.now()) {
    if (wanted.is_partial()) records.only_names.emplace(wanted.names().begin(), wanted.names().end());
  }

  group::FrozenMap frozen;
  PrefixedMap of_service{frozen, Bytes(group_set::service_prefix)};
  RdbRecords records;
  Bytes unsent;
  Instant asked_at;
  Semaphore turn{1};
};

Snapshots::Snapshots(const ServiceContext& context, KeyGroups& groups)
    : context_(context), groups_(groups), tasks_(context.executor) {
  context.member.rpc.handle(snapshots_rpc, [this](RpcRequest request) { return serve(std::move(request)); });
}

Task<Result<std::vector<uint32_t>>> Snapshots::used_groups(bool is_cluster) {
  CO_TRY_STATUS(co_await context_.member.metadata.barrier(groups_.deadline()));
  std::vector<uint32_t> used = groups_.set().existing();
  std::erase_if(used, [&](uint32_t group) { return (group != standalone_group) != is_cluster; });
  std::ranges::sort(used);
  co_return used;
}

Task<Result<proto::SnapshotPiece>> Snapshots::next(proto::SnapshotPiece wanted) {
  if (wanted.id() == 0) wanted.set_node(groups_.primary(wanted.group()).value);
  if (context_.member.cluster.node(NodeId{wanted.node()}) == nullptr)
    co_return fail(ErrorCode::not_found, "there is no such snapshot");
  wanted.clear_records();
  CO_TRY(const Bytes bytes,
         co_await context_.member.rpc.call(NodeId{wanted.node()}, snapshots_rpc, wanted.SerializeAsString(),
                                           context_.executor.now() + idle_max));
  if (!wanted.ParseFromString(bytes)) co_return fail(ErrorCode::corrupt, "a piece of a snapshot is malformed");
  co_return wanted;
}

Task<Result<uint64_t>> Snapshots::open(const proto::SnapshotPiece& wanted) {
  const uint32_t group = wanted.group();
  CO_TRY(const Head head, co_await groups_.head(group, groups_.deadline()));
  co_await context_.member.local_groups.between_entries(groups_.set().id(group));
  const Machine* replica = groups_.replica(group);
  if (replica == nullptr || replica->head().version < head.version)
    co_return fail(ErrorCode::not_leader, "the primary has changed; try again");
  if (open_.size() == open_max) co_return fail(ErrorCode::overloaded, "{} snapshots are being read", open_max);
  // JSON carries it.
  const uint64_t id = context_.random.next() >> 12 | 1;
  open_[id] = std::make_shared<Open>(context_, groups_, wanted);
  if (tasks_.size() == 0) tasks_.spawn(close_idle());
  co_return id;
}

Task<Result<Bytes>> Snapshots::serve(RpcRequest request) {
  proto::SnapshotPiece piece;
  if (!piece.ParseFromString(request.payload)) co_return fail(ErrorCode::corrupt, "a malformed question");
  if (piece.id() == 0) {
    CO_TRY(const uint64_t id, co_await open(piece));
    piece.set_id(id);
    piece.clear_names();
  }
  if (!open_.contains(piece.id())) co_return fail(ErrorCode::not_found, "the snapshot has ended; try again");
  const std::shared_ptr<Open> snapshot = open_.at(piece.id());
  const Semaphore::Permit turn = co_await snapshot->turn.acquire();
  Status written;
  co_await in_slices([&] { written = snapshot->records.write_some(snapshot_piece_bytes, snapshot->unsent); });
  if (Status read = snapshot->frozen.status(); !read) written = std::move(read);
  snapshot->asked_at = context_.executor.now();
  piece.set_records(snapshot->unsent.substr(0, 2 * snapshot_piece_bytes));
  snapshot->unsent.erase(0, piece.records().size());
  piece.set_keys(snapshot->records.keys);
  piece.set_version(snapshot->records.version);
  piece.set_has_json(snapshot->records.has_json);
  piece.set_is_last(snapshot->records.is_done() && snapshot->unsent.empty());
  if (!written || piece.is_last()) open_.erase(piece.id());
  CO_TRY_STATUS(written);
  co_return piece.SerializeAsString();
}

Task<void> Snapshots::close_idle() {
  while (!open_.empty()) {
    co_await sleep_for(idle_max / 4);
    std::erase_if(open_, [&](const auto& each) { return context_.executor.now() - each.second->asked_at > idle_max; });
  }
}

void Snapshots::stop() {
  tasks_.cancel();
  open_.clear();
}

}  // namespace asterism::keys
