#include "simulator/stories/tapped_network.h"

#include <ranges>

#include "engine/cluster/rpc_frame.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/raft/message.h"

namespace asterism::simulation {
namespace {

constexpr uint16_t tapped_rpc_port = 7000, tapped_cql_port = 9042, tapped_miners_port = 18444;

/// Empty for upkeep. Methods have their numbers on the wire, since most services keep the constants to themselves.
std::string_view name_of_method(uint32_t method) {
  constexpr std::pair<uint32_t, std::string_view> names[] = {{rpc_method::metadata_propose, "proposal"},
                                                             {rpc_method::group_propose, "proposal"},
                                                             {rpc_method::group_ask, "question"},
                                                             {rpc_method::group_loads, "load survey"},
                                                             {100, "write"},
                                                             {101, "read"},
                                                             {104, "hint"},
                                                             {108, "repair"},
                                                             {111, "write"},
                                                             {300, "file write"},
                                                             {302, "file read"},
                                                             {401, "task ended"},
                                                             {403, "map output"},
                                                             {404, "fetch"},
                                                             {800, "command"}};
  for (const auto& [number, name] : names)
    if (number == method) return name;
  return {};
}

/// Empty for upkeep.
std::string_view name_of_raft_message(const raft::Message& message) {
  using enum raft::MessageKind;
  if (message.kind == append && !message.entries.empty()) return "append";
  if (message.kind == append_reply && !message.reject) return "appended";
  if (message.kind == pre_vote || message.kind == vote) return "vote?";
  if (message.kind == vote_reply && !message.reject) return "vote";
  if (message.kind == timeout_now) return "take the lead";
  return {};
}

/// "POST /jobs/run" of HTTP, or "SET" of Redis's protocol. Empty while too little of the request has come.
std::string name_of_request(BytesView bytes) {
  if (bytes.starts_with('*')) {
    // The name is the third line, behind the number of words and its own length.
    auto lines = bytes | std::views::split(BytesView("\r\n"));
    return std::ranges::distance(lines) > 3 ? std::string(BytesView(*std::next(lines.begin(), 2))) : "";
  }
  return bytes.contains(" HTTP/") ? std::string(bytes.substr(0, std::min(bytes.find(" HTTP/"), bytes.find('?')))) : "";
}

/// "200" of HTTP, or the first word of Redis's status or error.
std::string name_of_reply(BytesView bytes) {
  constexpr BytesView http = "HTTP/1.1 ";
  if (bytes.starts_with(http)) return std::string(bytes.substr(http.size(), 3));
  if (bytes.starts_with("$-1")) return "nil";
  if (bytes.starts_with('+') || bytes.starts_with('-'))
    return std::string(bytes.substr(1, bytes.find_first_of(" \r") - 1));
  return "reply";
}

struct Tap {
  sim::Machine& machine;
  Recorder& recorder;
};

class TappedStream final : public Stream {
 public:
  TappedStream(std::unique_ptr<Stream> inner, Tap tap, uint16_t server_port)
      : recorder_(tap.recorder), port_(server_port), self_(tap.machine.index()), inner_(std::move(inner)) {
    sim::Simulation& simulation = tap.machine.simulation();
    while (simulation.machine(peer_).host() != inner_->remote_address().host) ++peer_;
    is_of_client_ = simulation.machine(peer_).name().starts_with("client");
  }

  void read(size_t max_bytes, Callback<Bytes> done) override {
    if (!is_of_client_) return inner_->read(max_bytes, std::move(done));
    inner_->read(max_bytes, [this, done = std::move(done)](Result<Bytes> bytes) mutable {
      if (bytes && !bytes->empty()) see_request(*bytes);
      done(std::move(bytes));
    });
  }
  void write(Buffers pieces, Callback<void> done) override {
    const Bytes bytes = joined(pieces);
    see_reply(bytes);
    see_sent(bytes);
    inner_->write(std::move(pieces), std::move(done));
  }
  Result<size_t> try_write(BytesView bytes) override {
    see_reply(bytes);
    const Result<size_t> taken = inner_->try_write(bytes);
    if (taken) see_sent(bytes.substr(0, *taken));
    return taken;
  }
  void close() override { inner_->close(); }
  Address local_address() const override { return inner_->local_address(); }
  Address remote_address() const override { return inner_->remote_address(); }

 private:
  /// The clients of stories wait for each reply. A request is noted once enough of it has come to name it.
  void see_request(BytesView bytes) {
    if (owes_reply_) return;
    unnamed_ += bytes;
    const std::string name = port_ == tapped_cql_port ? "statement" : name_of_request(unnamed_);
    if (name.empty()) return;
    recorder_.note_message(peer_, self_, name);
    unnamed_.clear();
    owes_reply_ = true;
  }

  void see_reply(BytesView bytes) {
    if (!std::exchange(owes_reply_, false)) return;
    recorder_.note_message(self_, peer_, port_ == tapped_cql_port ? "reply" : name_of_reply(bytes));
  }

  void see_sent(BytesView bytes) {
    if (port_ == tapped_miners_port) return see_sent_to_miner(bytes);
    if (port_ != tapped_rpc_port || bytes.empty()) return;
    frames_.feed(Bytes(bytes));
    for (RpcFrame frame; frames_.next(frame).value_or(false);) see_frame(frame);
  }

  void see_frame(const RpcFrame& frame) {
    const rpc::Header& header = frame.header;
    if (header.kind() == rpc::Header::REPLY || header.kind() == rpc::Header::ERROR) {
      const auto request = recorder_.open_requests.extract({inner_->remote_address(), header.request()});
      if (request) recorder_.note_message(self_, peer_, header.kind() == rpc::Header::REPLY ? "reply" : "error");
      return;
    }
    if (header.method() == rpc_method::raft) return see_raft_batch(frame.payload);
    const std::string_view name = name_of_method(header.method());
    if (name.empty()) return;
    if (header.kind() == rpc::Header::REQUEST)
      recorder_.open_requests.insert({inner_->local_address(), header.request()});
    recorder_.note_message(self_, peer_, std::string(name));
  }

  void see_raft_batch(BytesView batch) {
    for (ByteReader in(batch); !in.at_end();) {
      const Result<raft::Message> message = raft::decode(in, {}, {});
      ASSERT(message.has_value());
      const std::string_view name = name_of_raft_message(*message);
      if (!name.empty()) recorder_.note_message(self_, peer_, std::string(name));
    }
  }

  /// Bitcoin's header has a magic number, a command, the payload's length and a checksum.
  void see_sent_to_miner(BytesView bytes) {
    constexpr size_t command_at = 4, length_at = 16, header_bytes = 24;
    unnamed_ += bytes;
    while (unnamed_.size() >= header_bytes) {
      const size_t size = header_bytes + ByteReader(BytesView(unnamed_).substr(length_at)).u32_le();
      if (unnamed_.size() < size) return;
      const std::string command = unnamed_.substr(command_at, unnamed_.find('\0', command_at) - command_at);
      if (command == "block" || command == "tx")
        recorder_.note_message(self_, peer_, command == "tx" ? "payment" : command);
      unnamed_.erase(0, size);
    }
  }

  Recorder& recorder_;
  const uint16_t port_;
  const size_t self_;
  size_t peer_ = 0;
  bool is_of_client_ = false, owes_reply_ = false;
  Bytes unnamed_;  // the beginning of a client's request, or of a message to a miner
  RpcFrameDecoder frames_;
  std::unique_ptr<Stream> inner_;
};

class TappedNetwork final : public Network {
 public:
  explicit TappedNetwork(Tap tap) : tap_(tap) {}
  Result<std::unique_ptr<Listener>> listen(const Address& address) override {
    TRY(std::unique_ptr<Listener> inner, tap_.machine.network().listen(address));
    const uint16_t port = inner->local_address().port;
    return wrap_listener(std::move(inner), [tap = tap_, port](std::unique_ptr<Stream> stream) {
      return std::make_unique<TappedStream>(std::move(stream), tap, port);
    });
  }
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    auto tapped = [tap = tap_, port = address.port,
                   done = std::move(done)](Result<std::unique_ptr<Stream>> stream) mutable {
      if (stream) *stream = std::make_unique<TappedStream>(std::move(*stream), tap, port);
      done(std::move(stream));
    };
    tap_.machine.network().connect(address, std::move(tapped));
  }

 private:
  Tap tap_;
};

}  // namespace

std::unique_ptr<Network> tap_network(sim::Machine& machine, Recorder& recorder) {
  return std::make_unique<TappedNetwork>(Tap{machine, recorder});
}

}  // namespace asterism::simulation
