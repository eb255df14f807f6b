// The files of hdfs_in_memory: names and blocks in maps, and what each call does with them.
#pragma once

#include <expected>
#include <map>
#include <vector>

#include "services/files/hdfs/client_protocol.h"
#include "services/files/hdfs/errors.h"

namespace asterism::hdfs {

class Files {
 public:
  template <class Call>
  using Answer = std::expected<typename Call::Response, RemoteException>;

  Files();
  /// Where clients find the blocks: each is at every address.
  void set_addresses(std::vector<DataAddress> addresses) { addresses_ = std::move(addresses); }

  /// Who calls, and when: for the calls that follow.
  void begin(const std::string& user, WallTime now);
  /// The bytes of a block; empty for an unknown one.
  Bytes& block(uint64_t id) { return blocks_[id]; }

  Answer<GetFileInfo> serve(const GetFileInfo& call);
  Answer<GetListing> serve(const GetListing& call);
  Answer<Mkdirs> serve(const Mkdirs& call);
  Answer<Rename> serve(const Rename& call);
  Answer<Rename2> serve(const Rename2& call);
  Answer<Delete> serve(const Delete& call);
  Answer<SetPermission> serve(const SetPermission& call);
  Answer<SetOwner> serve(const SetOwner& call);
  Answer<SetTimes> serve(const SetTimes& call);
  Answer<SetReplication> serve(const SetReplication& call);
  Answer<SetXattr> serve(const SetXattr& call);
  Answer<GetXattrs> serve(const GetXattrs& call);
  Answer<ListXattrs> serve(const ListXattrs& call);
  Answer<RemoveXattr> serve(const RemoveXattr& call);
  Answer<Create> serve(const Create& call);
  Answer<Append> serve(const Append& call);
  Answer<AddBlock> serve(const AddBlock& call);
  Answer<UpdateBlockForPipeline> serve(const UpdateBlockForPipeline& call);
  Answer<UpdatePipeline> serve(const UpdatePipeline& call);
  Answer<Complete> serve(const Complete& call);
  Answer<RenewLease> serve(const RenewLease& call);
  Answer<Truncate> serve(const Truncate& call);
  Answer<GetBlockLocations> serve(const GetBlockLocations& call);
  Answer<GetServerDefaults> serve(const GetServerDefaults& call);
  Answer<GetContentSummary> serve(const GetContentSummary& call);
  Answer<GetFsStats> serve(const GetFsStats& call);

 private:
  struct File {
    FileEntry entry;
    std::vector<uint64_t> blocks;
    std::map<std::string, proto::Xattr> xattrs;

    bool is_directory() const { return entry.type == proto::FileStatus::DIRECTORY; }
  };
  using Found = std::expected<File*, RemoteException>;

  Found find(const std::string& path);
  /// Where `path` may be made: its folder is there, or is made.
  std::expected<void, RemoteException> make_parent(const std::string& path, bool make);
  File& make(const std::string& path, proto::FileStatus::Type type, uint32_t mode);
  std::expected<void, RemoteException> move(const std::string& from, const std::string& to, bool overwrite);
  /// Of a folder, itself not among them.
  std::vector<std::string> paths_below(const std::string& path) const;
  void erase(const std::string& path);
  uint64_t size_of(const File& file) const;
  void set(proto::FileStatus& status, const File& file, const std::string& name) const;
  void locate(proto::LocatedBlock& located, uint64_t id, uint64_t offset) const;

  std::vector<DataAddress> addresses_;
  std::map<std::string, File> files_;  // by their whole paths; the root is "/"
  std::map<uint64_t, Bytes> blocks_;
  uint64_t next_id_ = 1;
  std::string user_ = "root";
  WallTime now_;
};

}  // namespace asterism::hdfs
