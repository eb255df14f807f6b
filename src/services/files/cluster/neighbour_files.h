// The cluster's files as other services use them.
#pragma once

#include "front/service/s3_endpoint.h"
#include "front/service/service.h"
#include "front/service/stretch_guard.h"
#include "services/files/cluster/cluster_files.h"

namespace asterism {

class NeighbourFiles final : public FileAccess, public S3Endpoint, public StretchGuard {
 public:
  /// Enters itself among the context's neighbours. Both must outlive it.
  NeighbourFiles(ServiceContext& context, ClusterFiles& files, HttpStreamHandler s3 = {});

  Task<Result<Info>> find(std::string user, std::string path) override;
  Task<Result<Page>> list(std::string user, std::string path, std::string after) override;
  Task<Result<std::unique_ptr<Reader>>> open(std::string user, std::string path) override;
  Task<Result<std::unique_ptr<Writer>>> create(std::string user, std::string path, Creation creation) override;
  Task<Result<Info>> write_at(std::string user, std::string path, uint64_t offset, Bytes bytes) override;
  Task<Result<Info>> clone(std::string user, std::string path, std::string to) override;
  Task<Status> make_directory(std::string user, std::string path) override;
  Task<Status> make_private_directory(std::string user, std::string path) override;
  Task<Status> rename(std::string user, std::string from, std::string to, bool replace) override;
  Task<Status> replace_file(std::string user, std::string from, std::string to) override;
  Task<Status> remove(std::string user, std::string path, Fence fence) override;
  using FileAccess::remove;
  Task<Status> serve_s3(HttpExchange& exchange) override { return s3_(exchange); }
  Task<Status> make_buckets_directory() override;
  Task<Status> check_stretch() override;

 private:
  Result<FileUser> file_user(const std::string& name) const;

  ServiceContext& context_;
  ClusterFiles& files_;
  const HttpStreamHandler s3_;
};

}  // namespace asterism
