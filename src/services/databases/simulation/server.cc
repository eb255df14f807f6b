#include "services/databases/simulation/server.h"

#include "engine/runtime/sim/seeded_random.h"
#include "services/databases/server/scripts.h"
#include "services/databases/simulation/processes.h"

namespace asterism::databases::model {

static constexpr Duration usual_delay_max = 1ms, long_delay_max = 150ms, outliving_max = 200ms;
static constexpr double long_delays_share = 0.03, long_records_share = 0.1;
static constexpr uint64_t short_filling_bytes_max = 100, long_filling_bytes_max = 20'000;

Result<std::unique_ptr<Stream>> Folder::connect(const std::string& socket) {
  if (listeners[socket] == nullptr) return fail(ErrorCode::unavailable, "the connection is refused");
  return listeners[socket]->connect();
}

Server::Server(Executor& executor, Random& randomness, Folder& of)
    : random(randomness), folder(of), processes_(executor), log_readers_(executor), ending_(executor) {
  ASSERT(folder.server == nullptr);
  folder.server = this;
  if (data.is_standby) processes_.spawn(recover(*this));
}

Server::~Server() {
  // The next server replays all that the folder has.
  while (data.replay_next(wal)) continue;
  folder.data = std::move(data);
  folder.server = nullptr;
}

Result<Bytes> Server::take_log() {
  if (log_.empty() && has_ended_) return fail(ErrorCode::closed, "the server has ended");
  return std::exchange(log_, {});
}

Task<void> Server::announce_log(Callback<void> done) {
  co_await until([this] { return !log_.empty() || has_ended_; });
  // The node may get an answer first that was written after the line.
  co_await sleep_for(sim::random_between(random, 0ms, usual_delay_max));
  done({});
}

void Server::log(std::string_view line) {
  log_.append(line).push_back('\n');
  changed.wake_all();
}

Result<std::unique_ptr<Stream>> Server::connect(const std::string&) {
  if (is_dead_ || is_shutting_down) return fail(ErrorCode::unavailable, "the connection is refused");
  auto [own, accepted] = socket_pair(executor());
  processes_.spawn(serve_connection(*this, ++last_process_id_, std::move(accepted)));
  return std::move(own);
}

void Server::die() {
  if (std::exchange(is_dead_, true)) return;
  changed.wake_all();
  ending_.arm(executor().now() + sim::random_between(random, 0ms, outliving_max), [this] {
    processes_.cancel();
    has_ended_ = true;
    changed.wake_all();
  });
}

void Server::shut_down() {
  if (std::exchange(is_shutting_down, true)) return;
  terminate([](const std::string& database) { return database != node_database; });
  write({.kind = Commit::Kind::checkpoint});
}

Task<void> Server::get_processor() {
  const Duration delay_max = random.chance(long_delays_share) ? long_delay_max : usual_delay_max;
  co_await sleep_for(sim::random_between(random, 0ms, delay_max));
  while (executor().now() < hangs_until_) co_await sleep_until(hangs_until_);
}

Task<void> Server::until(std::function<bool()> condition) {
  while (!condition()) co_await changed.wait();
}

void Server::write(const Commit& commit) {
  ASSERT(!data.is_standby);
  const uint64_t filling_max = random.chance(long_records_share) ? long_filling_bytes_max : short_filling_bytes_max;
  wal.append_record(commit.encode() + Bytes(random.below(filling_max), 'x'));
  changed.wake_all();
}

Task<Status> Server::commit(const Backend& backend, Commit commit) {
  if (is_shutting_down) co_return fail(ErrorCode::closed, "the server shuts down");
  write(commit);
  const uint64_t end = wal.end();
  co_await until([&] { return confirmed >= end || backend.is_cancelled || backend.is_terminated || is_dead_; });
  co_await get_processor();
  if (confirmed < end && !is_dead_) log("WARNING:  canceling wait for synchronous replication");
  show_up_to(end);
  if (backend.is_terminated || (confirmed < end && is_dead_)) co_return fail(ErrorCode::closed, "the session ends");
  co_return Status();
}

void Server::show_up_to(uint64_t position) {
  while (data.position < position && data.replay_next(wal))
    terminate([this](const std::string& database) { return !data.databases.contains(database); });
}

size_t Server::terminate(const std::function<bool(const std::string&)>& is_meant) {
  size_t count = 0;
  for (const auto& [process_id, backend] : backends) {
    if (backend->database.empty() || !is_meant(backend->database)) continue;
    backend->is_terminated = true;
    backend->stream.close();
    ++count;
  }
  changed.wake_all();
  return count;
}

}  // namespace asterism::databases::model
