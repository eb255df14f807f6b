#include "services/keys/cli/redis_replica.h"

#include "services/keys/resp/number.h"
#include "services/keys/resp/request.h"

namespace asterism {

namespace {

/// Valkey writes the snapshot in the newest format that its replica knows, and fails if that cannot hold its data.
constexpr const char* announced_valkey_version = "9.0.0";
constexpr Duration acknowledge_every = 100ms, relink_pause = 500ms, arrival_precision = 100ms;

uint64_t offset_in(BytesView text) { return static_cast<uint64_t>(keys::resp::parse_integer(text).value_or(0)); }

std::vector<Bytes> words_in(BytesView line) { return keys::resp::split_line(line).value_or(std::vector<Bytes>()); }

}  // namespace

RedisReplica::RedisReplica(RealCore& core, const ServerUrl& url)
    : core_(core), link_(core, url), control_(core, url), tasks_(core.executor()) {}

/// The switch needs INFO, so a missing permission is noticed now.
Task<Status> RedisReplica::check_source() {
  CO_TRY_STATUS(co_await control_.open());
  CO_TRY(auto replication, co_await control_.info("replication"));
  if (replication["role"] == "master") co_return Status();
  co_return fail(ErrorCode::unsupported, "{} is a replica: follow its primary", control_.address().to_string());
}

Task<Status> RedisReplica::open_link(bool follows) {
  CO_TRY_STATUS(co_await link_.open());
  std::vector<KeysCommand> options{{"REPLCONF", "capa", "eof", "capa", "psync2"},
                                   {"REPLCONF", "version", announced_valkey_version}};
  if (!follows) options.push_back({"REPLCONF", "rdb-only", "1"});
  // A server refuses the options that it does not know, and works without them.
  for (KeysCommand& option : options) CO_TRY_STATUS(co_await link_.ask(std::move(option)));
  co_return Status();
}

/// Gives the line that precedes the snapshot.
Task<Result<std::string>> RedisReplica::request_snapshot(bool follows) {
  const KeysCommand request = follows ? KeysCommand{"PSYNC", "?", "-1"} : KeysCommand{"SYNC"};
  CO_TRY(std::string line, co_await link_.ask(request));
  if (const std::vector<Bytes> words = words_in(line); words.size() == 3 && words[0] == "+FULLRESYNC") {
    replication_id_ = words[1];
    snapshot_offset_ = received_offset_ = offset_in(words[2]);
    CO_TRY(line, co_await link_.next_line());
  }
  if (line.starts_with('$')) co_return line;
  co_return fail(ErrorCode::unsupported,
                 "Redis refuses {} ({}): allow it, leave out --follow, or import a backup as an RDB file", request[0],
                 line.substr(1));
}

Task<Result<Spool>> RedisReplica::fetch_snapshot(bool follows, Progress progress) {
  constexpr BytesView marked = "$EOF:";
  CO_TRY(Spool snapshot, Spool::create(core_.random()));
  if (follows) CO_TRY_STATUS(co_await check_source());
  CO_TRY_STATUS(co_await open_link(follows));
  CO_TRY(const std::string head, co_await request_snapshot(follows));
  CO_TRY(Bytes behind,
         co_await (head.starts_with(marked) ? receive_marked(head.substr(marked.size()), snapshot, progress)
                                            : receive_sized(offset_in(head.substr(1)), snapshot, progress)));
  if (!follows) co_return snapshot;
  CO_TRY(stream_, Spool::create(core_.random()));
  arrivals_.push_back({.offset = snapshot_offset_, .at = core_.clock().now()});
  CO_TRY_STATUS(keep(std::move(behind)));
  tasks_.spawn(keep_receiving());
  co_return snapshot;
}

/// Gives the bytes that have arrived behind the snapshot.
Task<Result<Bytes>> RedisReplica::receive_sized(uint64_t size, Spool& snapshot, const Progress& progress) {
  while (true) {
    CO_TRY(const Bytes bytes, co_await link_.next_bytes());
    const uint64_t missing = size - snapshot.size();
    CO_TRY_STATUS(snapshot.append(bytes.substr(0, missing)));
    if (bytes.size() >= missing) co_return bytes.substr(missing);
    progress(snapshot.size(), size);
  }
}

/// The same for a diskless snapshot, which ends with the mark.
Task<Result<Bytes>> RedisReplica::receive_marked(Bytes mark, Spool& snapshot, const Progress& progress) {
  Bytes held;  // the mark may begin in it
  while (true) {
    CO_TRY(const Bytes bytes, co_await link_.next_bytes());
    held += bytes;
    if (const size_t end = held.find(mark); end != Bytes::npos) {
      CO_TRY_STATUS(snapshot.append(held.substr(0, end)));
      co_return held.substr(end + mark.size());
    }
    const size_t certain = held.size() - std::min(held.size(), mark.size());
    CO_TRY_STATUS(snapshot.append(held.substr(0, certain)));
    held.erase(0, certain);
    progress(snapshot.size(), 0);
  }
}

Status RedisReplica::keep(Bytes bytes) {
  if (bytes.empty()) return {};
  const size_t size = bytes.size();
  TRY_STATUS(stream_->append(std::move(bytes)));
  received_offset_ += size;
  const Instant now = core_.clock().now();
  if (arrivals_.empty() || now - arrivals_.back().at > arrival_precision) arrivals_.push_back({.at = now});
  arrivals_.back().offset = received_offset_;
  return {};
}

Task<void> RedisReplica::keep_receiving() {
  while (receiving_) {
    const Status ended = co_await receive_stream();
    const bool is_link_lost = ended.error().code == ErrorCode::unavailable;
    receiving_ = is_link_lost ? co_await relink() : ended;
  }
}

/// Ends only with an error.
Task<Status> RedisReplica::receive_stream() {
  TaskGroup acknowledging(core_.executor());
  acknowledging.spawn(keep_acknowledging());
  while (true) {
    CO_TRY(Bytes bytes, co_await link_.next_bytes());
    CO_TRY_STATUS(keep(std::move(bytes)));
  }
}

/// Redis drops a replica that is silent, and after a diskless snapshot it sends nothing before the first ACK.
Task<void> RedisReplica::keep_acknowledging() {
  while (true) {
    const KeysCommand acknowledgement{"REPLCONF", "ACK", std::to_string(applied_offset_)};
    // The task that receives sees the same error.
    if (!co_await link_.send({acknowledgement})) co_return;
    co_await sleep_for(acknowledge_every);
  }
}

Task<Status> RedisReplica::relink() {
  lost_at_ = core_.clock().now();
  while (true) {
    const Status resumed = co_await resume();
    if (resumed) lost_at_.reset();
    if (resumed || resumed.error().code != ErrorCode::unavailable) co_return resumed;
    if (core_.clock().now() - *lost_at_ > relink_limit) co_return resumed;
    co_await sleep_for(relink_pause);
  }
}

Task<Status> RedisReplica::resume() {
  CO_TRY_STATUS(co_await open_link(true));
  const KeysCommand request{"PSYNC", replication_id_, std::to_string(received_offset_ + 1)};
  CO_TRY(const std::string line, co_await link_.ask(request));
  // Such as LOADING.
  if (line.starts_with('-')) co_return fail(ErrorCode::unavailable, "Redis refuses PSYNC: {}", line.substr(1));
  const std::vector<Bytes> words = words_in(line);
  if (words.empty() || words[0] != "+CONTINUE")
    co_return fail(ErrorCode::not_found,
                   "the link was lost, and Redis no longer has the writes since then: it has restarted, or needs a "
                   "larger repl-backlog-size");
  if (words.size() > 1) replication_id_ = words[1];
  co_return Status();
}

Result<Bytes> RedisReplica::take(uint64_t bytes_max) {
  TRY(Bytes bytes, stream_->take(bytes_max));
  if (bytes.empty()) TRY_STATUS(receiving_);
  return bytes;
}

void RedisReplica::note_applied(uint64_t offset) {
  applied_offset_ = offset;
  while (!arrivals_.empty() && arrivals_.front().offset <= offset) arrivals_.pop_front();
}

Task<Result<uint64_t>> RedisReplica::source_offset() {
  // Redis may have closed the connection while it was idle.
  CO_TRY_STATUS(co_await control_.open());
  CO_TRY(auto replication, co_await control_.info("replication"));
  if (replication["master_replid"] != replication_id_)
    co_return fail(ErrorCode::not_found, "Redis has restarted, or has become a replica");
  co_return offset_in(replication["master_repl_offset"]);
}

Duration RedisReplica::lag() const {
  const Instant now = core_.clock().now();
  return now - (arrivals_.empty() ? lost_at_.value_or(now) : arrivals_.front().at);
}

}  // namespace asterism
