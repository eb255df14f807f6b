// The calls of ClientProtocol that are understood, each with its request and its response. A service answers them with
// one function for each, which std::visit chooses:
//
//   std::expected<Mkdirs::Response, RemoteException> serve(const Mkdirs& call);
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <string_view>
#include <variant>

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "services/files/hdfs/client_protocol.pb.h"

namespace asterism::hdfs {

inline constexpr std::string_view client_protocol = "org.apache.hadoop.hdfs.protocol.ClientProtocol";

/// A text as a template's argument.
template <size_t size>
struct Literal {
  char text[size];
  consteval Literal(const char (&from)[size]) { std::copy_n(from, size, text); }  // NOLINT: implicit by purpose
};

template <Literal name, class RequestMessage, class ResponseMessage>
struct Call {
  static constexpr std::string_view method{name.text, sizeof name.text - 1};
  using Request = RequestMessage;
  using Response = ResponseMessage;
  Request request;
};

// Names and what they hold.
using GetFileInfo = Call<"getFileInfo", proto::PathRequest, proto::FileStatusResponse>;
using GetFileLinkInfo = Call<"getFileLinkInfo", proto::PathRequest, proto::FileStatusResponse>;
using GetLocatedFileInfo = Call<"getLocatedFileInfo", proto::PathRequest, proto::FileStatusResponse>;
using GetListing = Call<"getListing", proto::GetListingRequest, proto::GetListingResponse>;
using Mkdirs = Call<"mkdirs", proto::MkdirsRequest, proto::ResultResponse>;
using Rename = Call<"rename", proto::RenameRequest, proto::ResultResponse>;
using Rename2 = Call<"rename2", proto::Rename2Request, proto::Empty>;
using Delete = Call<"delete", proto::DeleteRequest, proto::ResultResponse>;
using CheckAccess = Call<"checkAccess", proto::CheckAccessRequest, proto::Empty>;
using SetPermission = Call<"setPermission", proto::SetPermissionRequest, proto::Empty>;
using SetOwner = Call<"setOwner", proto::SetOwnerRequest, proto::Empty>;
using SetTimes = Call<"setTimes", proto::SetTimesRequest, proto::Empty>;
using SetReplication = Call<"setReplication", proto::SetReplicationRequest, proto::ResultResponse>;
using SetXattr = Call<"setXAttr", proto::SetXattrRequest, proto::Empty>;
using GetXattrs = Call<"getXAttrs", proto::GetXattrsRequest, proto::XattrsResponse>;
using ListXattrs = Call<"listXAttrs", proto::PathRequest, proto::XattrsResponse>;
using RemoveXattr = Call<"removeXAttr", proto::RemoveXattrRequest, proto::Empty>;

// What an HDFS without ACLs, with one type of storage, and without encryption, erasure coding and snapshots answers.
using GetAclStatus = Call<"getAclStatus", proto::PathRequest, proto::GetAclStatusResponse>;
template <Literal name>
using ChangeAcl = Call<name, proto::AclRequest, proto::Empty>;
using GetStoragePolicies = Call<"getStoragePolicies", proto::Empty, proto::StoragePoliciesResponse>;
using GetStoragePolicy = Call<"getStoragePolicy", proto::PathRequest, proto::StoragePoliciesResponse>;
using SetStoragePolicy = Call<"setStoragePolicy", proto::SetStoragePolicyRequest, proto::Empty>;
using UnsetStoragePolicy = Call<"unsetStoragePolicy", proto::PathRequest, proto::Empty>;
using GetErasureCodingPolicy = Call<"getErasureCodingPolicy", proto::PathRequest, proto::Empty>;
using GetErasureCodedStats = Call<"getFsECBlockGroupStats", proto::Empty, proto::GetErasureCodedStatsResponse>;
/// Asks for something of which there is none: the response is empty.
template <Literal name>
using GetNone = Call<name, proto::Empty, proto::Empty>;

// Contents.
using Create = Call<"create", proto::CreateRequest, proto::FileStatusResponse>;
using Append = Call<"append", proto::AppendRequest, proto::AppendResponse>;
using AddBlock = Call<"addBlock", proto::AddBlockRequest, proto::LocatedBlockResponse>;
using AbandonBlock = Call<"abandonBlock", proto::AbandonBlockRequest, proto::Empty>;
using GetAdditionalDatanode =
    Call<"getAdditionalDatanode", proto::GetAdditionalDatanodeRequest, proto::LocatedBlockResponse>;
using UpdateBlockForPipeline =
    Call<"updateBlockForPipeline", proto::UpdateBlockForPipelineRequest, proto::LocatedBlockResponse>;
using UpdatePipeline = Call<"updatePipeline", proto::UpdatePipelineRequest, proto::Empty>;
using Fsync = Call<"fsync", proto::FsyncRequest, proto::Empty>;
using Complete = Call<"complete", proto::CompleteRequest, proto::ResultResponse>;
using RenewLease = Call<"renewLease", proto::ClientRequest, proto::Empty>;
using RecoverLease = Call<"recoverLease", proto::PathAndClientRequest, proto::ResultResponse>;
using IsFileClosed = Call<"isFileClosed", proto::PathRequest, proto::ResultResponse>;
using ListOpenFiles = Call<"listOpenFiles", proto::ListOpenFilesRequest, proto::ListOpenFilesResponse>;
using Truncate = Call<"truncate", proto::TruncateRequest, proto::ResultResponse>;
using Concat = Call<"concat", proto::ConcatRequest, proto::Empty>;
using GetBlockLocations = Call<"getBlockLocations", proto::GetBlockLocationsRequest, proto::GetBlockLocationsResponse>;

// The file system as a whole.
using GetServerDefaults = Call<"getServerDefaults", proto::Empty, proto::GetServerDefaultsResponse>;
using GetContentSummary = Call<"getContentSummary", proto::PathRequest, proto::GetContentSummaryResponse>;
using GetQuotaUsage = Call<"getQuotaUsage", proto::PathRequest, proto::GetQuotaUsageResponse>;
using SetQuota = Call<"setQuota", proto::SetQuotaRequest, proto::Empty>;
using GetPreferredBlockSize = Call<"getPreferredBlockSize", proto::PathRequest, proto::GetPreferredBlockSizeResponse>;
using GetFsStats = Call<"getFsStats", proto::Empty, proto::GetFsStatsResponse>;
using GetEnclosingRoot = Call<"getEnclosingRoot", proto::Empty, proto::GetEnclosingRootResponse>;
using ListCorruptFileBlocks = Call<"listCorruptFileBlocks", proto::PathRequest, proto::ListCorruptFileBlocksResponse>;
using GetBlockStats = Call<"getFsReplicatedBlockStats", proto::Empty, proto::GetBlockStatsResponse>;
/// The response says whether the names cannot be changed now.
using SetSafeMode = Call<"setSafeMode", proto::SetSafeModeRequest, proto::ResultResponse>;
using GetDatanodeReport = Call<"getDatanodeReport", proto::GetDatanodeReportRequest, proto::GetDatanodeReportResponse>;
using GetHaServiceState = Call<"getHAServiceState", proto::Empty, proto::GetHaServiceStateResponse>;
using Msync = Call<"msync", proto::Empty, proto::Empty>;
/// An empty response says that there is no encryption.
using GetDataEncryptionKey = GetNone<"getDataEncryptionKey">;
/// A response without a token says that none is needed.
using GetDelegationToken =
    Call<"getDelegationToken", proto::GetDelegationTokenRequest, proto::GetDelegationTokenResponse>;

using ClientCall = std::variant<
    GetFileInfo, GetFileLinkInfo, GetLocatedFileInfo, GetListing, Mkdirs, Rename, Rename2, Delete, CheckAccess,
    SetPermission, SetOwner, SetTimes, SetReplication, SetXattr, GetXattrs, ListXattrs, RemoveXattr, Create, Append,
    AddBlock, AbandonBlock, GetAdditionalDatanode, UpdateBlockForPipeline, UpdatePipeline, Fsync, Complete, RenewLease,
    RecoverLease, IsFileClosed, Truncate, Concat, GetBlockLocations, GetServerDefaults, GetContentSummary,
    GetQuotaUsage, SetQuota, GetPreferredBlockSize, GetFsStats, SetSafeMode, GetDatanodeReport, GetHaServiceState,
    Msync, GetDataEncryptionKey, GetDelegationToken, ListOpenFiles, GetBlockStats, GetAclStatus, ChangeAcl<"setAcl">,
    ChangeAcl<"modifyAclEntries">, ChangeAcl<"removeAclEntries">, ChangeAcl<"removeDefaultAcl">, ChangeAcl<"removeAcl">,
    GetStoragePolicies, GetStoragePolicy, SetStoragePolicy, UnsetStoragePolicy, GetErasureCodingPolicy,
    GetErasureCodedStats, GetEnclosingRoot, ListCorruptFileBlocks, GetNone<"getErasureCodingPolicies">,
    GetNone<"getEZForPath">, GetNone<"getSnapshottableDirListing">, GetNone<"getSlowDatanodeReport">>;

/// The call is on the heap, since the code that moves so wide a variant takes long to compile. Errors: unsupported for
/// a method that is not listed here; corrupt.
Result<std::unique_ptr<ClientCall>> decode_call(std::string_view method, BytesView request);

/// What clients are told of a file or a directory.
struct FileEntry {
  proto::FileStatus::Type type = proto::FileStatus::FILE;
  std::string name;  // empty in the answer about one path
  uint64_t id = 0, bytes = 0;
  uint16_t mode = 0;  // the lowest 12 bits, as of chmod
  std::string owner, group;
  WallTime modified, accessed;
  uint32_t replication = 0;  // 0 for directories, block_bytes too
  uint64_t block_bytes = 0;
  int32_t children = 0;  // of a directory
};

void set_status(proto::FileStatus& status, const FileEntry& entry);

/// Where clients reach a copy of a block.
struct DataAddress {
  std::string ip;    // clients connect to it, or to the host's name where they are told to
  std::string host;  // schedulers compare it with the names of their workers
  uint16_t port = 0;
  std::string id;  // the same as long as the node lives
  std::string rack = "/default-rack";
};

void set_datanode(proto::Datanode& datanode, const DataAddress& address);

/// `offset`: where the block begins in its file. A client writes to the first address, and asks there that the others
/// get the block too (WriteBlock.targets). When that node fails, Java's client goes on with the others, if the status
/// that it got from `create` or `append` has less than 3 replicas. Else it wants a new node for the failed one, and for
/// each that an append lacks (getAdditionalDatanode). A service that makes the copies itself says 1 there.
void set_located_block(proto::LocatedBlock& located, const proto::Block& block, uint64_t offset,
                       std::span<const DataAddress> addresses);

}  // namespace asterism::hdfs
