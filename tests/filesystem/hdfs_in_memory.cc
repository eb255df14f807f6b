// Files in memory behind HDFS's protocols, on 127.0.0.1: equipment to try the codecs with real clients. It trusts
// everybody, keeps nothing, and is no part of the program.
//
//   filesystem_hdfs_in_memory [PACKETS]
//
// prints the address of its RPC and serves until it gets a SIGTERM. With PACKETS, blocks have one more address, the
// first, which takes no more than so many from a connection and then closes it, as a node that dies does.
#include <fmt/format.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>

#include "engine/runtime/io.h"
#include "engine/runtime/real/core.h"
#include "engine/runtime/task_group.h"
#include "files.h"
#include "services/files/hdfs/data_transfer.h"
#include "services/files/hdfs/rpc.h"

namespace asterism::hdfs {
namespace {

constexpr size_t read_bytes = 256 << 10;

/// Answers a call, or says which one is missing here.
void answer(Files& files, const RpcCall& call, WallTime now, Bytes& out) {
  const auto decoded = decode_call(call.method, call.request);
  if (!decoded && decoded.error().code == ErrorCode::unsupported) return put_unknown_method(out, call);
  if (!decoded) return put_error(out, call.id, decoded.error());
  files.begin(call.user, now);
  std::visit(
      [&](const auto& known) {
        if constexpr (requires { files.serve(known); }) {
          if (const auto response = files.serve(known))
            put_answer(out, call.id, *response);
          else
            put_error(out, call.id, response.error());
        } else {
          put_unknown_method(out, call);
        }
      },
      **decoded);
}

Task<void> serve_calls(Files& files, const Clock& clock, std::unique_ptr<Stream> stream) {
  RpcConnection connection;
  while (true) {
    const auto bytes = co_await read(*stream, read_bytes);
    if (!bytes || bytes->empty()) co_return;
    std::vector<RpcCall> calls;
    Bytes answers;
    const Status status = connection.receive(*bytes, calls, answers);
    for (const RpcCall& call : calls) answer(files, call, clock.wall_now(), answers);
    if (!answers.empty() && !co_await write(*stream, std::move(answers))) co_return;
    if (!status) {
      fmt::print(stderr, "closed a connection: {}\n", status.error().message);
      co_return;
    }
  }
}

/// One connection for the bytes of blocks.
class Transfer {
 public:
  Transfer(Files& files, std::unique_ptr<Stream> stream, uint64_t packets_most)
      : files_(files), stream_(std::move(stream)), packets_left_(packets_most) {}

  Task<void> run() {
    while (auto operation = co_await next(take_operation)) {
      Bytes refusal;
      if (const Status served = check_served(*operation); !served) {
        put_refusal(refusal, proto::ERROR_UNSUPPORTED, served.error().message);
        co_await write(*stream_, std::move(refusal));
        co_return;
      }
      bool goes_on = false;
      if (const auto* writing = std::get_if<proto::WriteBlock>(&*operation))
        goes_on = co_await receive_block(*writing);
      else if (const auto* reading = std::get_if<proto::ReadBlock>(&*operation))
        goes_on = co_await send_block(*reading);
      else
        goes_on = co_await send_checksum(std::get<proto::ChecksumBlock>(*operation));
      if (!goes_on) co_return;
    }
  }

 private:
  /// What the connection says next, or nothing at its end. Views in it hold until the next call.
  template <class T>
  Task<std::optional<T>> next(Result<std::optional<T>> (*take)(BytesView&)) {
    received_.erase(0, std::exchange(taken_, 0));
    while (true) {
      BytesView left = received_;
      auto taken = take(left);
      if (!taken) fmt::print(stderr, "closed a data connection: {}\n", taken.error().message);
      if (!taken) co_return std::nullopt;
      taken_ = received_.size() - left.size();
      if (*taken) co_return std::move(*taken);
      const auto bytes = co_await read(*stream_, read_bytes);
      if (!bytes || bytes->empty()) co_return std::nullopt;
      received_ += *bytes;
    }
  }

  Task<bool> receive_block(const proto::WriteBlock& writing) {
    Bytes& block = files_.block(writing.header().base().block().id());
    Bytes accepted;
    put_write_accepted(accepted);
    if (!co_await write(*stream_, std::move(accepted))) co_return false;
    while (const auto packet = co_await next(take_packet)) {
      if (packets_left_-- == 0) co_return false;
      const bool good = is_whole(*packet, writing.checksum()) && packet->offset <= block.size();
      if (good && !packet->data.empty()) block.replace(packet->offset, Bytes::npos, packet->data);
      Bytes acknowledgement;
      put_acknowledgement(acknowledgement, packet->sequence, good ? proto::SUCCESS : proto::ERROR_CHECKSUM);
      if (!co_await write(*stream_, std::move(acknowledgement)) || !good) co_return false;
      if (packet->last) co_return true;
    }
    co_return false;
  }

  Task<bool> send_block(const proto::ReadBlock& reading) {
    const Bytes block = files_.block(reading.header().base().block().id());
    const auto range = find_range(reading, block.size());
    Bytes response;
    if (!range)
      put_refusal(response, proto::ERROR_INVALID, range.error().message);
    else
      put_read_accepted(response, *range);
    if (!co_await write(*stream_, std::move(response)) || !range) co_return false;
    PacketWriter packets(range->begin);
    for (uint64_t at = range->begin; at < range->end; at += packet_data_bytes) {
      const Bytes data = block.substr(at, std::min<uint64_t>(packet_data_bytes, range->end - at));
      Buffers pieces{packets.next_header(data), data};
      if (!co_await write(*stream_, std::move(pieces))) co_return false;
    }
    if (!co_await write(*stream_, packets.end())) co_return false;
    co_return (co_await next(take_read_status)).has_value();
  }

  Task<bool> send_checksum(const proto::ChecksumBlock& wanted) {
    BlockChecksum checksum;
    checksum.add(files_.block(wanted.header().block().id()));
    Bytes response;
    put_block_checksum(response, checksum);
    co_return (co_await write(*stream_, std::move(response))).has_value();
  }

  Files& files_;
  std::unique_ptr<Stream> stream_;
  Bytes received_;
  size_t taken_ = 0;  // of what was received
  uint64_t packets_left_;
};

template <class Serve>
Task<void> accept_all(std::unique_ptr<Listener> listener, TaskGroup& connections, Serve serve) {
  while (auto stream = co_await accept(*listener)) connections.spawn(serve(std::move(*stream)));
}

/// Serves blocks at a port of its own, which it adds to `addresses`.
Status serve_blocks(const RealCore& core, Files& files, TaskGroup& accepting, TaskGroup& connections,
                    uint64_t packets_most, std::vector<DataAddress>& addresses) {
  TRY(auto listener, core.network().listen({"127.0.0.1", 0}));
  const uint16_t port = listener->local_address().port;
  addresses.push_back({"127.0.0.1", "localhost", port, fmt::format("node-{}", port)});
  accepting.spawn(accept_all(std::move(listener), connections, [&files, packets_most](std::unique_ptr<Stream> stream) {
    return [](Files& all, std::unique_ptr<Stream> accepted, uint64_t most) -> Task<void> {
      Transfer transfer(all, std::move(accepted), most);
      co_await transfer.run();
    }(files, std::move(stream), packets_most);
  }));
  return {};
}

Status run(std::optional<uint64_t> packets_most) {
  RealCore core;
  Files files;
  TaskGroup connections(core.executor()), accepting(core.executor());
  std::vector<DataAddress> addresses;
  if (packets_most) TRY_STATUS(serve_blocks(core, files, accepting, connections, *packets_most, addresses));
  TRY_STATUS(serve_blocks(core, files, accepting, connections, UINT64_MAX, addresses));
  files.set_addresses(std::move(addresses));
  TRY(auto listener, core.network().listen({"127.0.0.1", 0}));
  core.on_signals({SIGINT, SIGTERM}, [&](int) { core.stop(); });
  fmt::print("{}\n", listener->local_address().to_string());
  std::fflush(stdout);
  accepting.spawn(accept_all(std::move(listener), connections, [&](std::unique_ptr<Stream> stream) {
    return serve_calls(files, core.clock(), std::move(stream));
  }));
  core.run();
  return {};
}

}  // namespace
}  // namespace asterism::hdfs

int main(int count, char** arguments) {
  std::optional<uint64_t> packets_most;
  if (count > 1) packets_most = std::strtoull(arguments[1], nullptr, 10);
  const asterism::Status status = asterism::hdfs::run(packets_most);
  if (!status) fmt::print(stderr, "{}\n", status.error().to_string());
  return status ? 0 : 1;
}
