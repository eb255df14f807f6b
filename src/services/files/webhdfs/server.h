// Serves WebHDFS: files over HTTP. A node is NameNode and DataNode in one.
#pragma once

#include "front/access/request_limits.h"
#include "front/http/http.h"
#include "front/service/service.h"
#include "services/files/webhdfs/operations.h"

namespace asterism::webhdfs {

/// Used by one core.
class Server {
 public:
  static constexpr size_t connections_max = 1000;

  /// All must outlive it. `tokens`: null where no login is required.
  Server(ServiceContext& context, Files& files, const hdfs::Tokens* tokens = nullptr);

  /// Errors: those of Network::listen.
  Status listen(const Address& address);
  void stop() { http_.reset(); }
  void report(MetricsPage& page) const;

 private:
  Task<Status> serve(HttpExchange& exchange);
  Task<std::optional<HttpResponse>> identify(const HttpRequest& request, Call& call);
  Task<Status> open(HttpExchange& exchange, const Call& call);
  Task<Status> list(HttpExchange& exchange, const Call& call);
  Task<Result<std::shared_ptr<FileReader>>> reader_for(const Call& call, Files::Range part);
  Task<Result<std::shared_ptr<FileWriter>>> create(const Call& call);
  Task<Outcome> redirect_read(const HttpRequest& request, const Call& call);
  bool is_read_by_own_name(const HttpRequest& request) const;
  Task<Outcome> write(HttpExchange& exchange, const Call& call);
  Task<Outcome> edit(HttpExchange& exchange, const Call& call);
  Outcome redirect(const HttpRequest& request, const Call& call) const;
  std::map<NodeId, Address> nodes() const;

  ServiceContext& context_;
  Files& files_;
  RequestLimits limits_{context_.access};
  HeldFiles held_{context_.executor};
  const Environment environment_;
  uint64_t calls_ = 0;
  std::unique_ptr<HttpServer> http_;
};

}  // namespace asterism::webhdfs
