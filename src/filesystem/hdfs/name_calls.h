// What each call of ClientProtocol does with the files.
#pragma once

#include <expected>

#include "filesystem/hdfs/client_protocol.h"
#include "filesystem/hdfs/open_writes.h"
#include "filesystem/hdfs/semantics.h"
#include "filesystem/hdfs/tokens.h"

namespace asterism::hdfs {

/// The pool of blocks that are pieces. Others are parts of small or edited files: they have the path in its place, the
/// file's id, and as their generation, from 1 on, which block_bytes_max of it they are.
inline constexpr std::string_view piece_pool = "pieces";

/// The user and the origin of a call.
struct Caller {
  FileUser user;
  DataAddress here;  // where this client reaches this node's blocks
};

/// Used by one core. Its arguments must outlive it.
class NameCalls {
 public:
  template <class Call>
  using Answer = Task<std::expected<typename Call::Response, RemoteException>>;
  /// Where clients reach the blocks of other nodes: those that are up.
  using Others = std::function<std::map<NodeId, DataAddress>()>;

  /// `tokens`: null where no login is required.
  NameCalls(NodeId self, Files& files, OpenWrites& writes, const Tokens* tokens, Others others)
      : self_(self), files_(files), writes_(writes), tokens_(tokens), others_(std::move(others)) {}

  // The caller and the call must outlive the task.

  Answer<GetFileInfo> serve(const Caller& caller, const GetFileInfo& call);
  Answer<GetFileLinkInfo> serve(const Caller& caller, const GetFileLinkInfo& call);
  Answer<GetLocatedFileInfo> serve(const Caller& caller, const GetLocatedFileInfo& call);
  Answer<GetListing> serve(const Caller& caller, const GetListing& call);
  Answer<Mkdirs> serve(const Caller& caller, const Mkdirs& call);
  Answer<Rename> serve(const Caller& caller, const Rename& call);
  Answer<Rename2> serve(const Caller& caller, const Rename2& call);
  Answer<Delete> serve(const Caller& caller, const Delete& call);
  Answer<CheckAccess> serve(const Caller& caller, const CheckAccess& call);
  Answer<SetPermission> serve(const Caller& caller, const SetPermission& call);
  Answer<SetOwner> serve(const Caller& caller, const SetOwner& call);
  Answer<SetTimes> serve(const Caller& caller, const SetTimes& call);
  Answer<SetReplication> serve(const Caller& caller, const SetReplication& call);
  Answer<SetXattr> serve(const Caller& caller, const SetXattr& call);
  Answer<GetXattrs> serve(const Caller& caller, const GetXattrs& call);
  Answer<ListXattrs> serve(const Caller& caller, const ListXattrs& call);
  Answer<RemoveXattr> serve(const Caller& caller, const RemoveXattr& call);

  Answer<Create> serve(const Caller& caller, const Create& call);
  Answer<Append> serve(const Caller& caller, const Append& call);
  Answer<AddBlock> serve(const Caller& caller, const AddBlock& call);
  Answer<AbandonBlock> serve(const Caller& caller, const AbandonBlock& call);
  /// hdfs-cli and rclone ask so before they end a block.
  Answer<UpdateBlockForPipeline> serve(const Caller& caller, const UpdateBlockForPipeline& call);
  Answer<UpdatePipeline> serve(const Caller& caller, const UpdatePipeline& call);
  Answer<Fsync> serve(const Caller& caller, const Fsync& call);
  Answer<Complete> serve(const Caller& caller, const Complete& call);
  Answer<RenewLease> serve(const Caller& caller, const RenewLease& call);
  Answer<Truncate> serve(const Caller& caller, const Truncate& call);
  Answer<GetBlockLocations> serve(const Caller& caller, const GetBlockLocations& call);

  Answer<GetServerDefaults> serve(const Caller& caller, const GetServerDefaults& call);
  Answer<GetContentSummary> serve(const Caller& caller, const GetContentSummary& call);
  Answer<GetQuotaUsage> serve(const Caller& caller, const GetQuotaUsage& call);
  Answer<SetQuota> serve(const Caller& caller, const SetQuota& call);
  Answer<GetPreferredBlockSize> serve(const Caller& caller, const GetPreferredBlockSize& call);
  Answer<GetFsStats> serve(const Caller& caller, const GetFsStats& call);
  Answer<SetSafeMode> serve(const Caller& caller, const SetSafeMode& call);
  Answer<GetDatanodeReport> serve(const Caller& caller, const GetDatanodeReport& call);
  Answer<GetHaServiceState> serve(const Caller& caller, const GetHaServiceState& call);
  Answer<Msync> serve(const Caller& caller, const Msync& call);
  Answer<GetDataEncryptionKey> serve(const Caller& caller, const GetDataEncryptionKey& call);
  Answer<GetDelegationToken> serve(const Caller& caller, const GetDelegationToken& call);

 private:
  Task<Result<proto::FileStatusResponse>> status_of(const Caller& caller, const std::string& path,
                                                    bool located = false);
  void locate_written(const Caller& caller, const OpenWrite& write, proto::LocatedBlock& located) const;
  void locate(const Caller& caller, const std::string& path, const Names::Entry& entry, const FileReader::Part& part,
              proto::LocatedBlock& located) const;
  /// The blocks with any of these bytes.
  void locate(const Caller& caller, const std::string& path, const Names::Entry& entry,
              std::span<const FileReader::Part> parts, uint64_t offset, uint64_t bytes,
              proto::LocatedBlocks& located) const;
  Task<void> locate_all(const Caller& caller, std::string path, const Names::Entry& entry,
                        proto::LocatedBlocks& located) const;

  const NodeId self_;
  Files& files_;
  OpenWrites& writes_;
  const Tokens* const tokens_;
  Others others_;
};

}  // namespace asterism::hdfs
