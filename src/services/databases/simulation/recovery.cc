#include "services/databases/server/scripts.h"
#include "services/databases/simulation/processes.h"

namespace asterism::databases::model {

namespace {

constexpr Duration reconnect_pause = 20ms;

class Recovery {
 public:
  explicit Recovery(Server& server) : server_(server), data_(server.data), receiving_(server.executor()) {}

  Task<void> run() {
    receiving_.spawn(keep_receiving());
    while (true) {
      co_await server_.until([this] { return has_record() || server_.is_told_to_promote; });
      if (!has_record()) break;
      const uint64_t received = server_.wal.end();
      co_await server_.get_processor();
      server_.show_up_to(received);
      report_progress();
    }
    // The new timeline begins at the last whole record.
    receiving_.cancel();
    server_.wal.end_at(data_.position);
    data_.switches.push_back(data_.position);
    data_.is_standby = false;
    server_.write({.kind = Commit::Kind::checkpoint});
    server_.show_up_to(server_.wal.end());
  }

 private:
  bool has_record() const { return server_.wal.record_at(data_.position).has_value(); }

  void report_progress() {
    if (is_streaming_) (void)link_->stream().try_write(encode_progress(data_.position, false));
  }

  Task<void> keep_receiving() {
    while (true) {
      co_await sleep_for(reconnect_pause);
      (void)co_await receive();
      is_streaming_ = false;
      link_.reset();
    }
  }

  Task<Status> receive() {
    CO_TRY(auto stream, server_.folder.connect(sender_socket));
    link_.emplace(std::move(stream));
    CO_TRY_STATUS(co_await link_->exchange(wire::encode_start({.code = wire::protocol_3_0})));
    CO_TRY(const TextRow identity, co_await link_->query("IDENTIFY_SYSTEM", 2));
    ASSERT(identity[0] == data_.system_id);
    while (true) {
      co_await server_.until([this] { return !has_record(); });
      CO_TRY_STATUS(co_await receive_timeline());
      CO_TRY(const TextRow next, co_await link_->exchange(encode_message(wire::frontend::copy_done)));
      if (next.at(0) != std::to_string(data_.timeline())) CO_TRY_STATUS(co_await fetch_history(next[0]));
    }
  }

  Task<Status> fetch_history(std::string timeline) {
    CO_TRY(const TextRow file, co_await link_->query("TIMELINE_HISTORY " + timeline, 2));
    std::vector<uint64_t> switches;
    for (std::string_view rest = file[1]; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1))
      switches.push_back(parse_position(text_between(rest, "\t", "\t")).value());
    // As in PostgreSQL, the standby then stays on its timeline, and its readers see records that a failover has
    // dropped.
    if (switches.at(data_.timeline() - 1) < data_.position)
      co_return fail(ErrorCode::corrupt, "the timeline has forked");
    data_.switches = std::move(switches);
    co_return Status();
  }

  /// Asks for the timeline of the next record, from the start of the segment.
  Task<Status> receive_timeline() {
    server_.wal.end_at(data_.position);
    const auto timeline = std::ranges::upper_bound(data_.switches, data_.position) - data_.switches.begin() + 1;
    const std::string start = position_text(segment_start(data_.position));
    CO_TRY_STATUS(co_await link_->query(fmt::format("START_REPLICATION {} TIMELINE {}", start, timeline)));
    is_streaming_ = true;
    report_progress();
    while (true) {
      CO_TRY(const wire::Message message, co_await link_->receive());
      co_await server_.get_processor();
      if (message.type == wire::backend::copy_done) break;
      const WalData received = WalData::decode(message.body).value();
      if (received.wal.empty()) continue;  // a keepalive, which the first report has answered
      server_.wal.store(received.position, received.wal);
      server_.changed.wake_all();
    }
    is_streaming_ = false;
    co_return Status();
  }

  Server& server_;
  Data& data_;
  std::optional<Link> link_;
  bool is_streaming_ = false;
  TaskGroup receiving_;
};

}  // namespace

Task<void> recover(Server& server) {
  Recovery recovery(server);
  co_await recovery.run();
}

}  // namespace asterism::databases::model
