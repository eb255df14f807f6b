// A client of HDFS's protocol that does one thing at a time, in the order of calls of Hadoop's own: for the loads of
// the simulator and of bench/files. It works with Hadoop's servers too.
#pragma once

#include <functional>

#include "engine/ports/network.h"
#include "engine/runtime/timeout.h"
#include "services/files/hdfs/client_protocol.h"

namespace asterism::hdfs {

/// Errors of all calls: timeout, closed, io, corrupt: what was asked for may have been done, and the client is of no
/// use any more. A refusal by the service is not_found, already_exists or, for any other Java class, internal.
class Client {
 public:
  /// `name`: tells it from other clients that write. The network must outlive it.
  static Task<Result<std::unique_ptr<Client>>> connect(Network& network, Address address, std::string name,
                                                       Instant deadline);

  template <class Call>
  Task<Result<typename Call::Response>> ask(typename Call::Request request, Instant deadline) {
    CO_TRY(const Bytes answer, co_await with_deadline(deadline, exchange(Call::method, write_request(request))));
    typename Call::Response response;
    CO_TRY_STATUS(read_response(answer, response));
    co_return response;
  }

  /// Makes a write wait after every so many bytes until they are safe.
  struct Syncs {
    enum class Way : uint8_t {
      hsync,  // of Hadoop's stream: a packet asks for the sync
      hbase,  // of HBase's log writer: it only waits for the acknowledgements
    };
    Way way;
    size_t every_bytes;
    /// Gets the bytes of the write that are safe so far. The write goes on when the task ends.
    std::function<Task<void>(size_t)> done;
  };

  /// A new file, whole when it completes.
  Task<Status> create(std::string path, Buffer content, Instant deadline, const Syncs* syncs = nullptr);
  /// Behind what the file has.
  Task<Status> append(std::string path, Buffer content, Instant deadline, const Syncs* syncs = nullptr);
  /// The whole file, from whichever nodes the service names.
  Task<Result<Bytes>> read(std::string path, Instant deadline);
  /// Reads and checks it likewise, and keeps only its length.
  Task<Result<uint64_t>> check_file(std::string path, Instant deadline);

 private:
  Client(Network& network, std::string name, std::unique_ptr<Stream> stream)
      : network_(network), name_(std::move(name)), stream_(std::move(stream)) {}
  static Bytes write_request(const google::protobuf::MessageLite& request);
  static Status read_response(BytesView answer, google::protobuf::MessageLite& response);
  Task<Result<Bytes>> exchange(std::string_view method, Bytes request);
  Task<Status> write_and_complete(std::string path, Buffer content, Instant deadline, const Syncs* syncs);
  Task<Status> complete(proto::CompleteRequest request, Instant deadline);
  Task<Status> write_block(const proto::LocatedBlock& block, const Buffer& content, const Syncs* syncs);
  Task<Result<uint64_t>> read_blocks(std::string path, Instant deadline, Bytes* into);
  Task<Status> read_block(const proto::LocatedBlock& block, const proto::Datanode& from, Bytes* into);

  Network& network_;
  const std::string name_;
  std::unique_ptr<Stream> stream_;
  bool begun_ = false;
  int32_t calls_ = 0;
};

}  // namespace asterism::hdfs
