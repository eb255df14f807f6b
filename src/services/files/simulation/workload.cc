#include "services/files/simulation/workload.h"

#include <algorithm>
#include <set>

#include "services/files/hdfs/client.h"

namespace asterism::simulation {

namespace {

constexpr Duration files_set_up_limit = 60s, files_check_limit = 60s, pause_most = 200ms;
constexpr size_t directories = 3, files_of_writer = 4;
constexpr int64_t small_bytes_max = 2'000, large_bytes_max = 150'000;
constexpr size_t file_bytes_max = 400'000;            // larger ones are removed
constexpr double sync_share = 0.3, hang_share = 0.3;  // of writes, and of the large ones that sync
constexpr Duration hang_most = 2s;                    // after each sync

constexpr size_t locally_read_bytes = 1 << 20;
constexpr Duration local_read_patience = 20s;

std::string directory_path(size_t directory) { return fmt::format("/load/{}", directory); }

}  // namespace

FilePlan FilePlan::from(Random& random) {
  FilePlan plan;
  plan.writers = static_cast<uint32_t>(random.between(1, 3));
  plan.readers = static_cast<uint32_t>(random.between(1, 2));
  plan.large_share = random.chance(0.5) ? 0.05 : 0.25;
  plan.think_most = sim::random_between(random, 20ms, 200ms);
  plan.patience = sim::random_between(random, 500ms, 3s);
  return plan;
}

std::string FilePlan::describe() const { return fmt::format("files of {} writers, {} readers", writers, readers); }

/// A client on one machine, with a connection to the node that it asked last.
class FileLoad::Session {
 public:
  Session(FileLoad& load, size_t client)
      : random(load.random_.next()), load_(load), machine_(load.cluster_.client_machine(client)) {}

  /// Through some node. False after a pause: none was reached.
  Task<bool> connect() {
    if (client_ && !random.chance(0.2)) co_return true;
    auto connected = co_await hdfs::Client::connect(machine_.network(),
                                                    load_.cluster_.address(load_.cluster_.some_node(random), "hdfs"),
                                                    fmt::format("client-{:x}", random.next()), deadline());
    client_ = connected ? std::move(*connected) : nullptr;
    if (!client_) co_await sleep_for(sim::random_between(random, 10ms, pause_most));
    co_return client_ != nullptr;
  }

  hdfs::Client& client() { return *client_; }
  Instant deadline() const { return machine_.executor().now() + load_.plan_.patience; }
  /// What an operation said. After an error it goes on elsewhere.
  template <class T>
  Result<T> heard(Result<T> result) {
    if (result)
      ++load_.operations_;
    else
      client_.reset();
    return result;
  }

  sim::SeededRandom random;

 private:
  FileLoad& load_;
  sim::Machine& machine_;
  std::unique_ptr<hdfs::Client> client_;
};

FileLoad::FileLoad(ClientView& cluster, Verdict& verdict, Random& plan)
    : Workload(cluster, verdict, 84), plan_(FilePlan::from(plan)) {}

Task<void> FileLoad::set_up() {
  Session session(*this, 0);
  const Instant until = cluster_.simulation().now() + files_set_up_limit;
  std::string why = "no node was reached";
  for (size_t made = 0; made < directories;) {
    if (cluster_.simulation().now() >= until) co_return verdict_.fail("no directory can be made: " + why);
    if (!co_await session.connect()) continue;
    hdfs::proto::MkdirsRequest request;
    request.set_path(directory_path(made));
    request.mutable_permission()->set_mode(0755);
    request.set_create_parent(true);
    const auto response =
        session.heard(co_await session.client().ask<hdfs::Mkdirs>(std::move(request), session.deadline()));
    if (response)
      ++made;
    else
      why = response.error().to_string();
  }
}

void FileLoad::start() {
  for (uint32_t i = 0; i < plan_.writers; ++i) add_client(i, write(i));
  for (uint32_t i = 0; i < plan_.readers; ++i) add_client(i, read(i));
}

// Writers.

Task<void> FileLoad::write(uint32_t writer) {
  Session session(*this, writer % cluster_.clients());
  std::vector<File*> own(files_of_writer);
  for (uint32_t made = 0; goes_on();) {
    File*& file = own[session.random.below(own.size())];
    if (!co_await session.connect()) continue;
    if (file == nullptr) {
      file = files_.emplace_back(std::make_unique<File>()).get();
      file->paths = {fmt::format("{}/{}-{}", directory_path(session.random.below(directories)), writer, made++)};
    }
    // The file is not changed again after an unknown outcome.
    if (co_await change(session, *file) == Outcome::unknown) file = nullptr;
    co_await sleep_for(sim::random_between(session.random, 0ns, plan_.think_most));
  }
}

Task<FileLoad::Outcome> FileLoad::change(Session& session, File& file) {
  if (!file.may_exist) return create(session, file);
  const uint64_t what = session.random.below(10);
  if (file.content.size() > file_bytes_max || what == 0) return remove(session, file);
  return what < 5 ? rename(session, file) : append(session, file);
}

/// The result of a change must agree with whether the file exists, through any node.
FileLoad::Outcome FileLoad::judge(const File& file, const char* what, const Status& done) {
  if (done) return Outcome::done;
  if (done.error().code == ErrorCode::not_found || done.error().code == ErrorCode::already_exists)
    verdict_.fail(fmt::format("{} cannot be {}: {}", file.paths.front(), what, done.error().message));
  return Outcome::unknown;
}

/// Writes the last bytes of the file's content. Some writers sync on the way, as Hadoop's stream or as HBase does, and
/// pause or hang after each sync.
Task<Status> FileLoad::send(Session& session, File& file, Bytes bytes, bool creates) {
  const size_t begin = file.content.size() - bytes.size();
  const int64_t parts = session.random.chance(sync_share) ? session.random.between(2, 6) : 1;
  const bool hangs = bytes.size() > small_bytes_max && session.random.chance(hang_share);
  const Duration pause = sim::random_between(session.random, 0ns, hangs ? hang_most : plan_.think_most);
  using Way = hdfs::Client::Syncs::Way;
  const Way way = session.random.chance(0.5) ? Way::hsync : Way::hbase;
  const hdfs::Client::Syncs syncs{way, bytes.size() / static_cast<size_t>(parts) + 1, [&](size_t synced) -> Task<void> {
                                    file.may_lack = false;
                                    file.least_bytes = begin + synced;
                                    ++file.changes;
                                    co_await sleep_for(pause);
                                  }};
  const Instant deadline = session.deadline() + pause * (parts - 1);
  const auto begin_write = creates ? &hdfs::Client::create : &hdfs::Client::append;
  co_return session.heard(
      co_await (session.client().*begin_write)(file.paths.front(), std::move(bytes), deadline, &syncs));
}

Task<FileLoad::Outcome> FileLoad::create(Session& session, File& file) {
  const bool large = session.random.chance(plan_.large_share);
  const auto size = static_cast<size_t>(session.random.between(0, large ? large_bytes_max : small_bytes_max));
  file.content = random_bytes(session.random, size);
  file.least_bytes = 0;
  file.may_exist = true;
  ++file.changes;
  const Status done = co_await send(session, file, file.content, true);
  const Outcome outcome = judge(file, "created", done);
  if (outcome == Outcome::unknown) co_return outcome;
  file.may_lack = false;
  file.least_bytes = file.content.size();
  ++file.changes;
  co_return outcome;
}

Task<FileLoad::Outcome> FileLoad::append(Session& session, File& file) {
  const bool large = session.random.chance(plan_.large_share);
  const auto size = static_cast<size_t>(session.random.between(1, large ? large_bytes_max : small_bytes_max));
  Bytes more = random_bytes(session.random, size);
  file.content += more;
  ++file.changes;
  const Status done = co_await send(session, file, std::move(more), false);
  const Outcome outcome = judge(file, "appended to", done);
  if (outcome == Outcome::unknown) co_return outcome;
  file.least_bytes = file.content.size();
  ++file.changes;
  co_return outcome;
}

Task<FileLoad::Outcome> FileLoad::rename(Session& session, File& file) {
  const std::string from = file.paths.front();
  const std::string to = directory_path(session.random.below(directories)) + from.substr(from.rfind('/')) +
                         (session.random.chance(0.5) ? "" : "+");
  if (to == from) co_return Outcome::done;
  file.paths.push_back(to);
  ++file.changes;
  hdfs::proto::Rename2Request request;
  request.set_from(from);
  request.set_to(to);
  request.set_overwrite(false);
  const auto response =
      session.heard(co_await session.client().ask<hdfs::Rename2>(std::move(request), session.deadline()));
  const Outcome outcome = judge(file, "renamed", response ? Status() : fail(response.error()));
  if (outcome == Outcome::unknown) co_return outcome;
  file.paths = {to};
  ++file.changes;
  co_return outcome;
}

Task<FileLoad::Outcome> FileLoad::remove(Session& session, File& file) {
  file.may_lack = true;
  ++file.changes;
  hdfs::proto::DeleteRequest request;
  request.set_path(file.paths.front());
  request.set_recursive(false);
  const auto response =
      session.heard(co_await session.client().ask<hdfs::Delete>(std::move(request), session.deadline()));
  Status done;
  if (!response) done = fail(response.error());
  if (response && !response->result()) done = fail(ErrorCode::not_found, "there is no such file");
  const Outcome outcome = judge(file, "removed", done);
  if (outcome == Outcome::unknown) co_return outcome;
  file.may_exist = false;
  ++file.changes;
  co_return outcome;
}

// Readers.

Task<void> FileLoad::read(uint32_t reader) {
  Session session(*this, reader % cluster_.clients());
  while (goes_on()) {
    // The latest ones change.
    const size_t among = std::min<size_t>(files_.size(), 2 * files_of_writer * plan_.writers);
    if (among > 0) co_await look_at(session, *files_[files_.size() - 1 - session.random.below(among)]);
    co_await sleep_for(sim::random_between(session.random, 0ns, plan_.think_most));
  }
}

/// False where no answer came. Nothing is said of a file that was changed meanwhile.
Task<bool> FileLoad::look_at(Session& session, const File& file) {
  if (!co_await session.connect()) co_return false;
  const uint64_t changes = file.changes;
  std::optional<Bytes> found;
  for (const std::string& path : std::vector(file.paths)) {
    auto content = co_await session.client().read(path, session.deadline());
    if (content) found = std::move(*content);
    if (found) break;
    if (content.error().code == ErrorCode::not_found) continue;
    (void)session.heard(std::move(content));
    co_return false;
  }
  ++operations_;
  if (file.changes != changes) co_return true;
  const std::string name = fmt::format("{}", fmt::join(file.paths, " or "));
  if (!found && !file.may_lack) verdict_.fail(fmt::format("{} is gone", name));
  if (found && !file.may_exist) verdict_.fail(fmt::format("{} was removed and is there", name));
  if (found && (found->size() < file.least_bytes || !file.content.starts_with(*found)))
    verdict_.fail(fmt::format("{} has {} bytes, which are not the {} to {} that were written", name, found->size(),
                              file.least_bytes, file.content.size()));
  co_return true;
}

// In the end.

Task<bool> FileLoad::list(Session& session, size_t directory, std::map<std::string, uint64_t>& found) {
  std::string after;
  for (bool more = true; more;) {
    if (!co_await session.connect()) co_return false;
    hdfs::proto::GetListingRequest request;
    request.set_path(directory_path(directory));
    request.set_start_after(after);
    request.set_need_blocks(false);
    const auto response =
        session.heard(co_await session.client().ask<hdfs::GetListing>(std::move(request), session.deadline()));
    if (!response) co_return false;
    for (const auto& entry : response->listing().entries()) {
      after = entry.name();
      found[directory_path(directory) + "/" + after] = entry.id();
    }
    more = response->listing().remaining() > 0;
  }
  co_return true;
}

Task<void> FileLoad::final_check() {
  Session session(*this, 0);
  const Instant until = cluster_.simulation().now() + files_check_limit;
  const auto late = [&](const std::string& what) {
    if (cluster_.simulation().now() >= until) verdict_.fail(what + " cannot be read");
    return verdict_.failed();
  };
  std::map<std::string, uint64_t> found;
  for (size_t directory = 0; directory < directories;) {
    if (late(directory_path(directory))) co_return;
    directory += co_await list(session, directory, found) ? 1 : 0;
  }
  for (const auto& file : files_) {
    while (!co_await look_at(session, *file))
      if (late(file->paths.front())) co_return;
    // If a rename takes effect after the backup, a restore adds another file with the old name.
    std::set<uint64_t> ids;
    for (const std::string& path : file->paths) {
      const auto entry = found.extract(path);
      if (entry && !ids.insert(entry.mapped()).second)
        verdict_.fail(fmt::format("{} has both names", fmt::join(file->paths, " or ")));
    }
  }
  if (!found.empty()) verdict_.fail(fmt::format("{} exists, but no client created it", found.begin()->first));
}

Task<Status> FileLoad::read_locally(Site site) {
  sim::Machine& machine = cluster_.client_machine(site.client);
  const Instant deadline = machine.executor().now() + local_read_patience;
  CO_TRY(const auto client, co_await hdfs::Client::connect(machine.network(), cluster_.address(site.node, "hdfs"),
                                                           fmt::format("client-{:x}", random_.next()), deadline));
  if (large_path_.empty()) {
    const std::string path = fmt::format("/large-{:x}", random_.next());
    CO_TRY_STATUS(co_await client->create(path, random_bytes(random_, locally_read_bytes), deadline));
    large_path_ = path;
  }
  const uint64_t before = cluster_.bytes_between_datacenters();
  CO_TRY(const uint64_t bytes, co_await client->check_file(large_path_, deadline));
  if (bytes != locally_read_bytes) verdict_.fail(fmt::format("{} has {} bytes", large_path_, bytes));
  if (const uint64_t far = cluster_.bytes_between_datacenters() - before; far > bytes / 2)
    co_return fail(ErrorCode::unavailable, "{} bytes pass between datacenters while a file of {} is read", far, bytes);
  co_return Status();
}

}  // namespace asterism::simulation
