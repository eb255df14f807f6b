// Files for people: what the console's page of files shows and does.
#pragma once

#include "front/service/json_router.h"
#include "services/files/files.h"

namespace asterism {

/// Requests run as the logged-in user, a superuser as an administrator; where no login is required, as
/// "console". Used by one core.
class FileBrowser {
 public:
  static constexpr size_t page_entries = 100;

  /// Both must outlive it.
  FileBrowser(ServiceContext& context, Files& files) : context_(context), files_(files) {}

  /// All are POST with JSON, and answer with JSON, or with "error", its "code" and status 409:
  ///   /files/list       path, after   "entry", and of a directory a page of "entries"; "more" come after the last one
  ///   /files/read       path, offset, size  the content as it is, at most FileReader::read_bytes_max, with an ETag
  ///   /files/directory  path          makes it
  ///   /files/rename     path, to
  ///   /files/delete     path          with everything below it
  /// and POST /files/write?path=…&replace=true, whose body is the content as application/octet-stream.
  std::vector<ServiceRoute> routes();

 private:
  /// The members of a request's JSON.
  struct Order {
    FileUser user;
    std::string path, to, after;
    uint64_t offset = 0, size = FileReader::read_bytes_max;
  };
  using Handler = Task<Result<HttpResponse>> (FileBrowser::*)(Order);

  FileUser user_of(const HttpRequest& request) const;
  Order read_order(const JsonCall& call) const;
  Task<Result<HttpResponse>> list(Order order);
  Task<Result<HttpResponse>> read(Order order);
  Task<Result<HttpResponse>> make_directory(Order order);
  Task<Result<HttpResponse>> rename(Order order);
  Task<Result<HttpResponse>> remove(Order order);
  Task<Result<HttpResponse>> write(HttpRequest request);

  Task<void> add_copies(FileUser user, std::string path, const Names::Entry& entry, boost::json::object& into);
  bool is_up(NodeId node) const;
  /// Of those that are up.
  boost::json::array names_of(const std::set<NodeId>& nodes) const;
  std::set<NodeId> holders_of_names() const;

  ServiceContext& context_;
  Files& files_;
};

}  // namespace asterism
