#include "services/files/hdfs/name_calls.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "engine/base/hash.h"
#include "engine/runtime/timeout.h"

namespace asterism::hdfs {

namespace {

/// In a page of a listing that says where the files lie.
constexpr size_t located_entries_max = 100;
constexpr uint32_t replication_for_writers = 1;  // see set_located_block
/// The blocks in which a client counts what it writes. They need not be those in which the file is read.
constexpr uint64_t written_block_bytes_min = 1 << 20, written_block_bytes_max = 64 << 20;
/// When the names do not answer for so long, safe mode is on.
constexpr Duration safe_mode_after = 5s;
/// Of `create`. HBase's log writer sets it, which sends each packet to all datanodes itself.
constexpr uint32_t should_replicate_flag = 0x80;
constexpr size_t datanodes_for_writers = 3;
constexpr uint64_t unchanged = UINT64_MAX, quota_unchanged = INT64_MAX;

std::unexpected<RemoteException> refuse(std::string_view java_class, std::string message) {
  return std::unexpected(RemoteException{std::string(java_class), std::move(message)});
}

std::unexpected<RemoteException> not_written_here(const std::string& path) {
  return refuse(java::lease_expired, fmt::format("{} is not being written by this client through this node", path));
}

std::unexpected<RemoteException> not_stored(const Error& error) {
  return error.code == ErrorCode::closed ? refuse(java::lease_expired, error.message)
                                         : std::unexpected(RemoteException(error));
}

/// Clients choose their names, and another user's is none of theirs.
std::string writer_of(const Caller& caller, const auto& request) { return caller.user.name + "/" + request.client(); }

/// `client`: of writer_of().
FileUser as_writer(const Caller& caller, const std::string& client) {
  FileUser user = caller.user;
  user.writer_mark = static_cast<uint32_t>(xxh3(client)) | 1u << 31;
  return user;
}

/// Where a block that is written ends in its file, as far as the client says.
uint64_t end_of_written(const proto::Block& block) { return block.generation() - 1 + block.bytes(); }

uint16_t mode_of(const proto::Permission& permission) { return static_cast<uint16_t>(permission.mode()); }

void set(proto::FileStatus& status, const Names::Entry& entry, const std::string& name) {
  const bool directory = entry.kind == Names::Kind::directory;
  set_status(status, {.type = directory ? proto::FileStatus::DIRECTORY : proto::FileStatus::FILE,
                      .name = name,
                      .id = entry.id,
                      .bytes = entry.bytes,
                      .mode = entry.mode,
                      .owner = entry.owner,
                      .group = entry.group,
                      .modified = entry.modified,
                      .accessed = entry.accessed,
                      .replication = replication_of(entry),
                      .block_bytes = block_size_of(entry),
                      .children = static_cast<int32_t>(std::min<uint64_t>(entry.children, INT32_MAX))});
}

/// Of a file that a client begins to write.
void set_for_writer(proto::FileStatus& status, const Names::Entry& entry, uint64_t block_bytes) {
  set(status, entry, "");
  status.set_replication(replication_for_writers);
  status.set_block_bytes(std::clamp(block_bytes, written_block_bytes_min, written_block_bytes_max));
}

proto::StoragePoliciesResponse only_policy() {
  proto::StoragePoliciesResponse response;
  auto& policy = *response.add_policies();
  policy.set_id(storage_policy_id);
  policy.set_name(std::string(storage_policy));
  policy.mutable_creation()->add_types(proto::DISK);
  return response;
}

proto::ResultResponse result_of(bool result) {
  proto::ResultResponse response;
  response.set_result(result);
  return response;
}

constexpr std::array<std::string_view, 5> attribute_prefixes{"user.", "trusted.", "security.", "system.", "raw."};

std::string attribute_name(const proto::Xattr& xattr) {
  return std::string(attribute_prefixes[static_cast<size_t>(xattr.namespace_())]) + xattr.name();
}

template <class Response>
void add_attribute(Response& response, const std::string& name, const Bytes& value) {
  for (size_t i = 0; i < attribute_prefixes.size(); ++i) {
    if (!name.starts_with(attribute_prefixes[i])) continue;
    auto& xattr = *response.add_xattrs();
    xattr.set_namespace_(static_cast<proto::Xattr::Namespace>(i));
    xattr.set_name(name.substr(attribute_prefixes[i].size()));
    xattr.set_value(value);
  }
}

}  // namespace

// Names.

Task<Result<proto::FileStatusResponse>> NameCalls::status_of(const Caller& caller, const std::string& path,
                                                             bool located) {
  proto::FileStatusResponse response;
  const auto entry = co_await files_.find(caller.user, path);
  if (!entry && !is_missing(entry.error())) co_return fail(entry.error());
  if (!entry) co_return response;
  proto::FileStatus& status = *response.mutable_status();
  set(status, *entry, "");
  if (located && entry->kind != Names::Kind::directory)
    co_await locate_all(caller, path, *entry, *status.mutable_blocks());
  co_return response;
}

NameCalls::Answer<GetFileInfo> NameCalls::serve(const Caller& caller, const GetFileInfo& call) {
  CO_TRY(auto response, co_await status_of(caller, call.request.path()));
  co_return response;
}

NameCalls::Answer<GetFileLinkInfo> NameCalls::serve(const Caller& caller, const GetFileLinkInfo& call) {
  CO_TRY(auto response, co_await status_of(caller, call.request.path()));
  co_return response;
}

NameCalls::Answer<GetLocatedFileInfo> NameCalls::serve(const Caller& caller, const GetLocatedFileInfo& call) {
  CO_TRY(auto response, co_await status_of(caller, call.request.path(), true));
  co_return response;
}

NameCalls::Answer<GetListing> NameCalls::serve(const Caller& caller, const GetListing& call) {
  const std::string& path = call.request.path();
  GetListing::Response response;
  const auto entry = co_await files_.find(caller.user, path);
  if (!entry && is_missing(entry.error())) co_return response;
  if (!entry) co_return fail(entry.error());
  auto& listing = *response.mutable_listing();
  listing.set_remaining(0);
  const bool located = call.request.need_blocks();
  if (entry->kind != Names::Kind::directory) {
    proto::FileStatus& status = *listing.add_entries();
    set(status, *entry, "");
    if (located) co_await locate_all(caller, path, *entry, *status.mutable_blocks());
    co_return response;
  }
  CO_TRY(const Names::Page page, co_await files_.list(caller.user, path, call.request.start_after(),
                                                      located ? located_entries_max : Names::page_entries_max));
  for (const auto& [name, inner] : page.entries) {
    proto::FileStatus& status = *listing.add_entries();
    set(status, inner, caller.is_hadoop ? hide_colons(name) : name);
    if (located && inner.kind != Names::Kind::directory)
      co_await locate_all(caller, (path == "/" ? "" : path) + "/" + name, inner, *status.mutable_blocks());
  }
  listing.set_remaining(page.more ? 1 : 0);
  co_return response;
}

NameCalls::Answer<Mkdirs> NameCalls::serve(const Caller& caller, const Mkdirs& call) {
  const auto& request = call.request;
  const Status made = co_await files_.make_directory(caller.user, request.path(), mode_of(request.permission()),
                                                     request.create_parent());
  if (!made) co_return not_made(made.error());
  co_return result_of(true);
}

NameCalls::Answer<Rename> NameCalls::serve(const Caller& caller, const Rename& call) {
  CO_TRY(const bool renamed, co_await rename_into(files_, caller.user, call.request.from(), call.request.to()));
  co_return result_of(renamed);
}

NameCalls::Answer<Rename2> NameCalls::serve(const Caller& caller, const Rename2& call) {
  const auto& request = call.request;
  CO_TRY_STATUS(co_await rename_exactly(files_, caller.user, request.from(), request.to(), request.overwrite()));
  co_return Rename2::Response();
}

NameCalls::Answer<Delete> NameCalls::serve(const Caller& caller, const Delete& call) {
  CO_TRY(const bool removed, co_await remove(files_, caller.user, call.request.path(), call.request.recursive()));
  co_return result_of(removed);
}

NameCalls::Answer<CheckAccess> NameCalls::serve(const Caller& caller, const CheckAccess& call) {
  CO_TRY_STATUS(
      co_await files_.check_access(caller.user, call.request.path(), static_cast<uint16_t>(call.request.action())));
  co_return CheckAccess::Response();
}

NameCalls::Answer<SetPermission> NameCalls::serve(const Caller& caller, const SetPermission& call) {
  CO_TRY_STATUS(co_await files_.set_mode(caller.user, call.request.path(), mode_of(call.request.permission())));
  co_return SetPermission::Response();
}

NameCalls::Answer<SetOwner> NameCalls::serve(const Caller& caller, const SetOwner& call) {
  const auto& request = call.request;
  CO_TRY_STATUS(co_await files_.set_owner(caller.user, request.path(), request.owner(), request.group()));
  co_return SetOwner::Response();
}

NameCalls::Answer<SetTimes> NameCalls::serve(const Caller& caller, const SetTimes& call) {
  const auto time_of = [](uint64_t ms) -> std::optional<WallTime> {
    if (ms == unchanged) return std::nullopt;
    return WallTime{std::clamp(static_cast<int64_t>(ms), INT64_MIN / 1000, INT64_MAX / 1000) * 1000};
  };
  CO_TRY_STATUS(co_await files_.set_times(caller.user, call.request.path(), time_of(call.request.modified_ms()),
                                          time_of(call.request.accessed_ms())));
  co_return SetTimes::Response();
}

NameCalls::Answer<SetReplication> NameCalls::serve(const Caller& caller, const SetReplication& call) {
  SetReplication::Response response;
  CO_TRY(const bool done,
         co_await set_replication(files_, caller.user, call.request.path(), call.request.replication()));
  response.set_result(done);
  co_return response;
}

NameCalls::Answer<SetXattr> NameCalls::serve(const Caller& caller, const SetXattr& call) {
  const proto::Xattr& xattr = call.request.xattr();
  const uint32_t flags = call.request.has_flags() ? call.request.flags() : proto::XATTR_CREATE | proto::XATTR_REPLACE;
  CO_TRY_STATUS(co_await set_attribute(
      files_, caller.user, call.request.path(), attribute_name(xattr), xattr.value(),
      {.create = (flags & proto::XATTR_CREATE) != 0, .replace = (flags & proto::XATTR_REPLACE) != 0}));
  co_return SetXattr::Response();
}

NameCalls::Answer<GetXattrs> NameCalls::serve(const Caller& caller, const GetXattrs& call) {
  CO_TRY(const Names::Attributes attributes, co_await files_.attributes(caller.user, call.request.path()));
  GetXattrs::Response response;
  if (call.request.xattrs().empty())
    for (const auto& [name, value] : attributes) add_attribute(response, name, value);
  // Each one once: a request that repeats a name could ask for gigabytes.
  std::set<std::string_view> answered;
  for (const proto::Xattr& wanted : call.request.xattrs()) {
    const auto found = attributes.find(attribute_name(wanted));
    if (found == attributes.end()) co_return refuse(java::io, "At least one of the attributes provided was not found.");
    if (answered.insert(found->first).second) add_attribute(response, found->first, found->second);
  }
  co_return response;
}

NameCalls::Answer<ListXattrs> NameCalls::serve(const Caller& caller, const ListXattrs& call) {
  CO_TRY(const Names::Attributes attributes, co_await files_.attributes(caller.user, call.request.path()));
  ListXattrs::Response response;
  for (const auto& [name, value] : attributes) add_attribute(response, name, {});
  co_return response;
}

NameCalls::Answer<RemoveXattr> NameCalls::serve(const Caller& caller, const RemoveXattr& call) {
  CO_TRY_STATUS(co_await files_.set_attribute(caller.user, call.request.path(), attribute_name(call.request.xattr()),
                                              std::nullopt));
  co_return RemoveXattr::Response();
}

NameCalls::Answer<GetAclStatus> NameCalls::serve(const Caller& caller, const GetAclStatus& call) {
  CO_TRY(const Names::Entry entry, co_await files_.find(caller.user, call.request.path()));
  GetAclStatus::Response response;
  auto& status = *response.mutable_status();
  status.set_owner(entry.owner);
  status.set_group(entry.group);
  status.set_sticky((entry.mode & 01000) != 0);
  status.mutable_permission()->set_mode(entry.mode);
  co_return response;
}

NameCalls::Answer<GetStoragePolicies> NameCalls::serve(const Caller&, const GetStoragePolicies&) {
  co_return only_policy();
}

NameCalls::Answer<GetStoragePolicy> NameCalls::serve(const Caller& caller, const GetStoragePolicy& call) {
  CO_TRY(std::ignore, co_await files_.find(caller.user, call.request.path()));
  co_return only_policy();
}

NameCalls::Answer<SetStoragePolicy> NameCalls::serve(const Caller& caller, const SetStoragePolicy& call) {
  CO_TRY_STATUS(co_await set_storage_policy(files_, caller.user, call.request.path(), call.request.name()));
  co_return proto::Empty();
}

NameCalls::Answer<UnsetStoragePolicy> NameCalls::serve(const Caller& caller, const UnsetStoragePolicy& call) {
  CO_TRY_STATUS(co_await set_storage_policy(files_, caller.user, call.request.path(), std::string(storage_policy)));
  co_return proto::Empty();
}

NameCalls::Answer<GetErasureCodingPolicy> NameCalls::serve(const Caller& caller, const GetErasureCodingPolicy& call) {
  CO_TRY(std::ignore, co_await files_.find(caller.user, call.request.path()));
  co_return proto::Empty();
}

NameCalls::Answer<GetErasureCodedStats> NameCalls::serve(const Caller&, const GetErasureCodedStats&) {
  GetErasureCodedStats::Response response;
  response.set_under_replicated(0);
  response.set_corrupt(0);
  response.set_missing(0);
  response.set_in_future(0);
  response.set_to_be_deleted(0);
  co_return response;
}

// Writing.

/// Null unless an earlier attempt of the call has opened the file through this node.
std::shared_ptr<OpenWrite> NameCalls::opened_before(const Caller& caller, const std::string& client,
                                                    const std::string& path) {
  std::shared_ptr<OpenWrite> open = caller.user.request != 0 ? writes_.find(client, path, 0) : nullptr;
  return open != nullptr && open->request == caller.user.request ? open : nullptr;
}

NameCalls::Answer<Create> NameCalls::serve(const Caller& caller, const Create& call) {
  const auto& request = call.request;
  Create::Response response;
  if (const auto open = opened_before(caller, writer_of(caller, request), request.path())) {
    set_for_writer(*response.mutable_status(), open->writer->entry(), request.block_bytes());
    co_return response;
  }
  CO_TRY_STATUS(writes_.check_room());
  if ((request.flags() & (proto::CREATE | proto::OVERWRITE)) == proto::OVERWRITE) {
    const auto old = co_await files_.find(caller.user, request.path());
    if (!old && old.error().code == ErrorCode::not_found)
      co_return refuse(java::file_not_found, "Can't overwrite non-existent " + request.path());
  }
  const Files::Creation creation{.mode = mode_of(request.permission()),
                                 .copies = copies_of(request.replication()),
                                 .parents = request.create_parent(),
                                 .replace = (request.flags() & proto::OVERWRITE) != 0,
                                 .block_bytes = request.block_bytes()};
  const FileUser user = as_writer(caller, writer_of(caller, request));
  auto writer = co_await files_.create(user, request.path(), creation);
  if (!writer) co_return not_made(writer.error());
  set_for_writer(*response.mutable_status(), (*writer)->entry(), request.block_bytes());
  const auto write = writes_.add(writer_of(caller, request), request.path(), caller.user.request, std::move(*writer));
  write->has_one_datanode = (request.flags() & should_replicate_flag) != 0;
  co_return response;
}

NameCalls::Answer<Append> NameCalls::serve(const Caller& caller, const Append& call) {
  const auto& request = call.request;
  Append::Response response;
  if (const auto open = opened_before(caller, writer_of(caller, request), request.path())) {
    set_for_writer(*response.mutable_status(), open->writer->entry(), written_block_bytes_max);
    co_return response;
  }
  CO_TRY_STATUS(writes_.check_room());
  CO_TRY(auto writer, co_await files_.append(as_writer(caller, writer_of(caller, request)), request.path()));
  set_for_writer(*response.mutable_status(), writer->entry(), written_block_bytes_max);
  writes_.add(writer_of(caller, request), request.path(), caller.user.request, std::move(writer));
  co_return response;
}

NameCalls::Written NameCalls::find_write(const Caller& caller, std::string client, std::string path, uint64_t file,
                                         const proto::Block* known) {
  std::shared_ptr<OpenWrite> write = writes_.find(client, path, file);
  if (write != nullptr && !write->writer->is_broken()) co_return write;
  if (write != nullptr) {
    write->writer->leave_lease();
    writes_.remove(*write);
  }
  if (file == 0) co_return not_written_here(path);
  CO_TRY_STATUS(writes_.check_room());
  auto writer = co_await files_.take_over(as_writer(caller, client), file);
  if (!writer) {
    const ErrorCode code = writer.error().code;
    if (code == ErrorCode::unavailable || code == ErrorCode::timeout) co_return fail(writer.error());
    co_return not_written_here(path);
  }
  if (known != nullptr && (*writer)->bytes() < end_of_written(*known))
    co_return refuse(java::io, fmt::format("acknowledged bytes of {} were lost with a node", path));
  write = writes_.add(std::move(client), std::move(path), 0, std::move(*writer));
  write->rule.note_fsync();  // the client may have asked the other node for syncs
  co_return write;
}

/// Hadoop's stream goes on with the next one when a datanode fails. Each passes its bytes on to this node.
std::vector<DataAddress> NameCalls::datanodes_for(const Caller& caller, const OpenWrite& write) const {
  std::vector<DataAddress> datanodes{caller.here};
  if (!caller.is_hadoop || write.has_one_datanode) return datanodes;
  const std::map<NodeId, DataAddress> others = others_(true);
  std::vector<NodeId> nodes;
  for (const auto& [node, address] : others) nodes.push_back(node);
  sort_nearest_first(nodes, self_, places_);
  for (size_t i = 0; i < nodes.size() && datanodes.size() < datanodes_for_writers; ++i)
    datanodes.push_back(others.at(nodes[i]));
  // Where there are few others, this node stands in for itself after a connection has broken.
  if (datanodes.size() < datanodes_for_writers) datanodes.emplace_back(caller.here).id += " again";
  return datanodes;
}

void NameCalls::locate_written(const OpenWrite& write, std::span<const DataAddress> datanodes,
                               proto::LocatedBlock& located) const {
  proto::Block block;
  block.set_pool(Names::path_by_id(write.writer->entry().id));
  block.set_id(write.block);
  block.set_generation(1 + write.block_begin);  // see end_of_written()
  block.set_bytes(write.writer->bytes() - write.block_begin);
  set_located_block(located, block, write.block_begin, datanodes);
  set_writer_node(*located.mutable_token(), self_);
}

NameCalls::Answer<AddBlock> NameCalls::serve(const Caller& caller, const AddBlock& call) {
  const auto& request = call.request;
  CO_TRY(const auto write, co_await find_write(caller, writer_of(caller, request), request.path(), request.file_id(),
                                               request.has_previous() ? &request.previous() : nullptr));
  if (const auto refused = write->refused) {
    writes_.remove(*write);  // the client gives the file up
    co_return not_stored(*refused);
  }
  writes_.begin_block(write);
  std::vector<DataAddress> datanodes = datanodes_for(caller, *write);
  for (const proto::Datanode& excluded : request.excluded())
    if (datanodes.size() > 1)
      std::erase_if(datanodes, [&](const DataAddress& each) { return each.id == excluded.id().uuid(); });
  AddBlock::Response response;
  locate_written(*write, datanodes, *response.mutable_block());
  co_return response;
}

NameCalls::Answer<UpdateBlockForPipeline> NameCalls::serve(const Caller& caller, const UpdateBlockForPipeline& call) {
  const proto::Block& block = call.request.block();
  const std::string& path = block.pool();
  uint64_t file = 0;
  std::from_chars(path.data() + (path.rfind('/') + 1), path.data() + path.size(), file);
  CO_TRY(const auto write, co_await find_write(caller, writer_of(caller, call.request), path, file, &block));
  if (write->block != block.id()) {
    // Only a writer that was taken over goes on with a block of which this node knows nothing.
    if (write->block != 0 || writes_.find_block(block.id()) != nullptr ||
        end_of_written(block) > write->writer->bytes())
      co_return refuse(java::io, "this block is not being written");
    writes_.continue_block(write, block.id(), block.generation() - 1);
  }
  UpdateBlockForPipeline::Response response;
  locate_written(*write, std::span(&caller.here, 1), *response.mutable_block());
  co_return response;
}

NameCalls::Answer<UpdatePipeline> NameCalls::serve(const Caller&, const UpdatePipeline&) {
  co_return UpdatePipeline::Response();
}

NameCalls::Answer<AbandonBlock> NameCalls::serve(const Caller& caller, const AbandonBlock& call) {
  const auto& request = call.request;
  CO_TRY(const auto write,
         co_await find_write(caller, writer_of(caller, request), request.path(), request.file_id(), &request.block()));
  if (write->writer->bytes() != write->block_begin)
    co_return refuse(java::io, fmt::format("a part of the block is in {} already", call.request.path()));
  co_return AbandonBlock::Response();
}

NameCalls::Answer<Fsync> NameCalls::serve(const Caller& caller, const Fsync& call) {
  const auto& request = call.request;
  CO_TRY(const auto write, co_await find_write(caller, writer_of(caller, request), request.path(), request.file_id()));
  write->rule.note_fsync();
  if (write->refused) co_return not_stored(*write->refused);
  const Status synced = co_await write->writer->sync();
  if (!synced) co_return not_stored(synced.error());
  co_return Fsync::Response();
}

/// Whether the file is closed, and ends where the client's last block does.
Task<bool> NameCalls::is_completed(const Caller& caller, const proto::CompleteRequest& request) const {
  const std::string path = request.file_id() != 0 ? Names::path_by_id(request.file_id()) : request.path();
  const Result<Names::Entry> file = co_await files_.find(caller.user, path);
  if (!file || file->kind != Names::Kind::file || file->writer != 0) co_return false;
  co_return !request.has_last() || file->bytes == end_of_written(request.last());
}

NameCalls::Answer<Complete> NameCalls::serve(const Caller& caller, const Complete& call) {
  const auto& request = call.request;
  const std::string client = writer_of(caller, request);
  if (writes_.find(client, request.path(), request.file_id()) == nullptr && co_await is_completed(caller, request))
    co_return result_of(true);
  CO_TRY(const auto write, co_await find_write(caller, client, request.path(), request.file_id(),
                                               request.has_last() ? &request.last() : nullptr));
  Status closed;
  if (write->refused)
    closed = fail(*write->refused);
  else
    closed = co_await write->writer->close();
  writes_.remove(*write);
  if (!closed) co_return not_stored(closed.error());
  co_return result_of(true);
}

NameCalls::Answer<RenewLease> NameCalls::serve(const Caller& caller, const RenewLease& call) {
  writes_.hear(writer_of(caller, call.request));
  co_return RenewLease::Response();
}

NameCalls::Answer<Truncate> NameCalls::serve(const Caller& caller, const Truncate& call) {
  const Status truncated = co_await files_.truncate(caller.user, call.request.path(), call.request.bytes());
  if (!truncated) co_return fail(file_error(truncated.error(), call.request.path()));
  co_return result_of(true);
}

/// The file is closed at once, with the packets that were acknowledged.
NameCalls::Answer<RecoverLease> NameCalls::serve(const Caller& caller, const RecoverLease& call) {
  const Status ended = co_await files_.end_lease(caller.user, call.request.path());
  if (!ended) co_return fail(file_error(ended.error(), call.request.path()));
  co_return result_of(true);
}

NameCalls::Answer<IsFileClosed> NameCalls::serve(const Caller& caller, const IsFileClosed& call) {
  const Result<bool> written = co_await files_.is_written(caller.user, call.request.path());
  if (!written) co_return fail(file_error(written.error(), call.request.path()));
  co_return result_of(!*written);
}

NameCalls::Answer<ListOpenFiles> NameCalls::serve(const Caller& caller, const ListOpenFiles& call) {
  const auto& request = call.request;
  ListOpenFiles::Response response;
  // No writer keeps a node from leaving.
  bool more = request.types().empty() || std::ranges::count(request.types(), proto::ListOpenFilesRequest::ALL) > 0;
  for (auto after = static_cast<uint64_t>(std::max<int64_t>(request.after(), 0)); more && response.files().empty();) {
    CO_TRY(const auto page, co_await files_.list_written(caller.user, after));
    more = page.size() == Names::page_entries_max;
    for (const Files::Written& written : page) {
      after = written.id;
      if (!written.path.starts_with(request.path())) continue;
      auto& file = *response.add_files();
      file.set_id(static_cast<int64_t>(written.id));
      file.set_path(caller.is_hadoop ? hide_colons(written.path) : written.path);
      file.set_client(fmt::format("writer-{:x}", written.writer));
      file.set_machine("");
    }
  }
  response.set_more(more);
  co_return response;
}

NameCalls::Answer<Concat> NameCalls::serve(const Caller& caller, const Concat& call) {
  const auto& sources = call.request.sources();
  CO_TRY_STATUS(co_await files_.concatenate(caller.user, call.request.target(), {sources.begin(), sources.end()}));
  co_return Concat::Response();
}

// Reading.

void NameCalls::locate(const Caller& caller, const Names::Entry& entry, const FileReader::Part& part,
                       proto::LocatedBlock& located) const {
  const std::map<NodeId, DataAddress> others = others_(true);
  std::vector<NodeId> up{self_};
  for (const auto& [node, address] : others) up.push_back(node);
  sort_nearest_first(up, self_, places_);
  std::vector<DataAddress> addresses;
  for (const NodeId node : choose_hosts(entry, part, up))
    addresses.push_back(node == self_ ? caller.here : others.at(node));
  set_located_block(located, block_of(entry, part), part.offset, addresses);
  if (tokens_ != nullptr) tokens_->sign(caller.user.name, located);
}

void NameCalls::locate(const Caller& caller, const Names::Entry& entry, std::span<const FileReader::Part> parts,
                       uint64_t offset, uint64_t bytes, proto::LocatedBlocks& located) const {
  located.set_file_bytes(entry.bytes);
  located.set_being_written(entry.writer != 0);
  // Also of a file that is written: its length is known, so the client need not ask a datanode for it.
  located.set_last_block_complete(true);
  for (const FileReader::Part& part : parts)
    if (overlaps(part, offset, bytes)) locate(caller, entry, part, *located.add_blocks());
  if (!parts.empty()) locate(caller, entry, parts.back(), *located.mutable_last_block());
}

/// Asked only where blocks have tokens, which allow reading, and the mode does not let everybody read.
Task<bool> NameCalls::may_read(const Caller& caller, const std::string& path, const Names::Entry& entry) const {
  if (tokens_ == nullptr || (entry.mode & 0444) == 0444) co_return true;
  co_return (co_await files_.check_access(caller.user, path, 4)).has_value();
}

/// No blocks where the caller may not read the file.
Task<void> NameCalls::locate_all(const Caller& caller, std::string path, const Names::Entry& entry,
                                 proto::LocatedBlocks& located) const {
  std::vector<FileReader::Part> parts;
  const bool is_small = entry.bytes <= std::min<uint64_t>(Names::small_bytes_max, entry.block_size());
  if (!is_small || entry.writer != 0) {
    if (const auto reader = co_await files_.open(caller.user, path)) {
      locate(caller, (*reader)->entry(), (*reader)->parts(), 0, UINT64_MAX, located);
      co_return;
    }
  } else if (entry.bytes > 0 && co_await may_read(caller, path, entry)) {
    parts.emplace_back().bytes = entry.bytes;  // any node reads it through the file
  }
  locate(caller, entry, parts, 0, entry.bytes, located);
}

NameCalls::Answer<GetBlockLocations> NameCalls::serve(const Caller& caller, const GetBlockLocations& call) {
  const auto& request = call.request;
  CO_TRY(const auto reader, co_await open_to_read(files_, caller.user, request.path()));
  GetBlockLocations::Response response;
  locate(caller, reader->entry(), reader->parts(), request.offset(), request.bytes(), *response.mutable_blocks());
  co_return response;
}

// The file system as a whole.

NameCalls::Answer<GetServerDefaults> NameCalls::serve(const Caller&, const GetServerDefaults&) {
  GetServerDefaults::Response response;
  auto& defaults = *response.mutable_defaults();
  defaults.set_block_bytes(Names::usual_block_bytes);
  defaults.set_chunk_bytes(512);
  defaults.set_packet_bytes(64 << 10);
  defaults.set_replication(replication_unless_told);
  defaults.set_buffer_bytes(4096);
  defaults.set_encrypt_data_transfer(false);
  defaults.set_trash_interval_minutes(static_cast<uint64_t>(files_.trash_kept().count()));
  defaults.set_checksum_type(proto::CHECKSUM_CRC32C);
  co_return response;
}

NameCalls::Answer<GetContentSummary> NameCalls::serve(const Caller& caller, const GetContentSummary& call) {
  CO_TRY(const Files::Summary found, co_await files_.summarize(caller.user, call.request.path()));
  GetContentSummary::Response response;
  auto& summary = *response.mutable_summary();
  summary.set_bytes(found.bytes);
  summary.set_files(found.files);
  summary.set_directories(found.directories);
  summary.set_quota(found.names_max.value_or(Files::no_limit));
  summary.set_space_consumed_bytes(found.stored_bytes);
  summary.set_space_quota_bytes(found.bytes_max.value_or(Files::no_limit));
  co_return response;
}

NameCalls::Answer<GetQuotaUsage> NameCalls::serve(const Caller& caller, const GetQuotaUsage& call) {
  CO_TRY(const Names::Quota quota, co_await files_.quota(caller.user, call.request.path()));
  GetQuotaUsage::Response response;
  auto& usage = *response.mutable_usage();
  usage.set_files_and_directories(quota.names);
  usage.set_quota(quota.names_max.value_or(Files::no_limit));
  usage.set_space_consumed_bytes(quota.bytes);
  usage.set_space_quota_bytes(quota.bytes_max.value_or(Files::no_limit));
  co_return response;
}

NameCalls::Answer<SetQuota> NameCalls::serve(const Caller& caller, const SetQuota& call) {
  const auto& request = call.request;
  if (request.has_storage_type())
    co_return refuse(java::unsupported_operation, "there are no quotas for single types of storage");
  const auto limit = [](uint64_t wanted) { return wanted == quota_unchanged ? std::nullopt : std::optional(wanted); };
  CO_TRY_STATUS(co_await files_.set_quota(caller.user, request.path(), limit(request.quota()),
                                          limit(request.space_quota_bytes())));
  co_return SetQuota::Response();
}

NameCalls::Answer<GetPreferredBlockSize> NameCalls::serve(const Caller& caller, const GetPreferredBlockSize& call) {
  CO_TRY(const Names::Entry entry, co_await files_.find(caller.user, call.request.path()));
  GetPreferredBlockSize::Response response;
  response.set_bytes(entry.block_size());
  co_return response;
}

NameCalls::Answer<GetFsStats> NameCalls::serve(const Caller&, const GetFsStats&) {
  const Files::Space space = co_await space_with_small_files(files_);
  CO_TRY(const Files::Damage damage, co_await files_.damage());
  GetFsStats::Response response;
  response.set_capacity_bytes(space.free_bytes + space.used_bytes);
  response.set_used_bytes(space.used_bytes);
  response.set_free_bytes(space.free_bytes);
  response.set_under_replicated(damage.lacking_copies);
  response.set_corrupt_blocks(0);  // a damaged copy is set aside at once, and lacks then
  response.set_missing_blocks(damage.lost);
  co_return response;
}

/// One file system has no mount points and no encryption zones.
NameCalls::Answer<GetEnclosingRoot> NameCalls::serve(const Caller&, const GetEnclosingRoot&) {
  GetEnclosingRoot::Response response;
  response.set_path("/");
  co_return response;
}

NameCalls::Answer<ListCorruptFileBlocks> NameCalls::serve(const Caller&, const ListCorruptFileBlocks&) {
  CO_TRY(const Files::Damage damage, co_await files_.damage());
  if (damage.lost > 0)
    co_return refuse(java::io, fmt::format("{} blocks are lost: asterism verify lists their files", damage.lost));
  ListCorruptFileBlocks::Response response;
  response.mutable_corrupt()->set_cookie("0");
  co_return response;
}

NameCalls::Answer<GetBlockStats> NameCalls::serve(const Caller&, const GetBlockStats&) {
  CO_TRY(const Files::Damage damage, co_await files_.damage());
  GetBlockStats::Response response;
  response.set_under_replicated(damage.lacking_copies);
  response.set_corrupt(0);
  response.set_missing(damage.lost);
  // These are not counted.
  response.set_missing_with_one_replica(0);
  response.set_in_future(0);
  response.set_to_be_deleted(0);
  co_return response;
}

/// Safe mode is no setting here: it is on while no majority of the nodes that keep the names answers.
NameCalls::Answer<SetSafeMode> NameCalls::serve(const Caller& caller, const SetSafeMode& call) {
  if (call.request.action() == proto::SetSafeModeRequest::ENTER)
    co_return refuse(java::unsupported_operation, "safe mode cannot be entered: names are never made read-only");
  const auto root = co_await with_timeout(safe_mode_after, files_.find(caller.user, "/"));
  SetSafeMode::Response response;
  response.set_result(!root);
  co_return response;
}

NameCalls::Answer<GetDatanodeReport> NameCalls::serve(const Caller& caller, const GetDatanodeReport& call) {
  GetDatanodeReport::Response response;
  using Request = proto::GetDatanodeReportRequest;
  const auto type = call.request.type();
  if (type == Request::ALL || type == Request::LIVE) {
    auto spaces = co_await files_.spaces();
    auto live = others_(true);
    live[self_] = caller.here;
    for (const auto& [node, address] : live) {
      proto::Datanode& datanode = *response.add_datanodes();
      set_datanode(datanode, address);
      const Files::Space& space = spaces[node];
      datanode.set_capacity_bytes(space.used_bytes + space.free_bytes);
      datanode.set_used_bytes(space.used_bytes);
      datanode.set_pool_used_bytes(space.used_bytes);
      datanode.set_free_bytes(space.free_bytes);
      datanode.set_heard_ms(static_cast<uint64_t>(caller.now.us / 1000));
    }
  }
  if (type == Request::ALL || type == Request::DEAD)
    for (const auto& [node, address] : others_(false)) set_datanode(*response.add_datanodes(), address);
  co_return response;
}

NameCalls::Answer<GetHaServiceState> NameCalls::serve(const Caller&, const GetHaServiceState&) {
  GetHaServiceState::Response response;
  response.set_state(proto::GetHaServiceStateResponse::ACTIVE);
  co_return response;
}

NameCalls::Answer<GetDelegationToken> NameCalls::serve(const Caller&, const GetDelegationToken&) {
  co_return GetDelegationToken::Response();
}

}  // namespace asterism::hdfs
