// A load on a file system that speaks HDFS's protocol or S3, from one thread, for bench/files and tests. Prints one
// line of JSON.
//   files_load KIND HOST:PORT FOLDER SECONDS CLIENTS   for KIND see `workloads`; the address is that of WebHDFS for put
//   files_load fill HOST:PORT[,…] FOLDER FILES DIRECTORIES CLIENTS   files of 1 KB, spread over directories
//   files_load list HOST:PORT FOLDER                   of one directory, page by page
// With s3-…, FOLDER is a new bucket, and requests are signed with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
// Each client has one operation under way. A second run of stat in the same FOLDER uses the files of the first.
#include <fmt/format.h>

#include <cstdio>
#include <cstdlib>

#include "engine/base/metrics.h"
#include "front/command/run_task.h"
#include "front/http/http_client.h"
#include "services/files/hdfs/client.h"
#include "services/files/s3/signer.h"

using namespace asterism;

namespace {

constexpr Duration limit = 60s;
constexpr size_t small_bytes = 1 << 10, large_bytes = 128 << 20, files_read = 20, flushes_in_file = 1000;

[[noreturn]] void give_up(const std::string& why) {
  std::fprintf(stderr, "files_load: %s\n", why.c_str());
  std::exit(1);
}

template <class T>
T must(Result<T> result) {
  if (!result) give_up(result.error().to_string());
  return std::move(*result);
}
void must(const Status& status) {
  if (!status) give_up(status.error().to_string());
}

Address address_of(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) give_up(fmt::format("{} is no address", text));
  return {std::string(text.substr(0, colon)), static_cast<uint16_t>(std::atoi(text.substr(colon + 1).data()))};
}

struct Run {
  RealCore core;
  std::vector<Address> servers;
  std::string folder;
  LatencyHistogram latency;
  Duration took{};

  Instant now() { return core.executor().now(); }
  Instant deadline() { return now() + limit; }
};

/// One client and what it works on.
struct Worker {
  Run& run;
  Address server;
  std::string folder;
  std::unique_ptr<hdfs::Client> client;
  Buffer content;
  uint64_t done = 0;
  std::unique_ptr<HttpConnections> http{};

  std::string path(uint64_t number) const { return fmt::format("{}/{}", folder, number); }
};

Task<void> connect(Worker& worker) {
  const std::string name = fmt::format("load-{:x}", worker.run.core.random().next());
  worker.client =
      must(co_await hdfs::Client::connect(worker.run.core.network(), worker.server, name, worker.run.deadline()));
}

Task<void> make_directory(Worker& worker, std::string path) {
  hdfs::proto::MkdirsRequest request;
  request.set_path(std::move(path));
  request.mutable_permission()->set_mode(0755);
  request.set_create_parent(true);
  must(co_await worker.client->ask<hdfs::Mkdirs>(std::move(request), worker.run.deadline()));
}

Task<void> create(Worker& worker, uint64_t number) {
  must(co_await worker.client->create(worker.path(number), worker.content, worker.run.deadline()));
}

Task<bool> exists(Worker& worker, uint64_t number) {
  hdfs::GetFileInfo::Request request;
  request.set_path(worker.path(number));
  co_return must(co_await worker.client->ask<hdfs::GetFileInfo>(std::move(request), worker.run.deadline()))
      .has_status();
}

// What is timed.

Task<void> ask_status(Worker& worker) {
  if (!co_await exists(worker, worker.done % files_read)) give_up("a file is gone");
}

Task<void> make_next_directory(Worker& worker) { return make_directory(worker, worker.path(worker.done)); }

Task<void> rename(Worker& worker) {
  hdfs::proto::Rename2Request request;
  const uint64_t turn = worker.done / files_read, file = worker.done % files_read;
  request.set_from(worker.path(file + turn * files_read));
  request.set_to(worker.path(file + (turn + 1) * files_read));
  request.set_overwrite(false);
  must(co_await worker.client->ask<hdfs::Rename2>(std::move(request), worker.run.deadline()));
}

Task<void> create_next(Worker& worker) { return create(worker, worker.done); }

Task<void> create_with_flushes(Worker& worker) {
  const hdfs::Client::Syncs flushes{.way = hdfs::Client::Syncs::Way::hbase,
                                    .every_bytes = small_bytes,
                                    .done = [](size_t) -> Task<void> { co_return; }};
  must(co_await worker.client->create(worker.path(worker.done), worker.content, worker.run.deadline(), &flushes));
}

Task<void> read_file(Worker& worker) {
  const Bytes found = must(co_await worker.client->read(worker.path(worker.done % files_read), worker.run.deadline()));
  if (found != worker.content.view()) give_up("a file has another content");
}

Task<void> read_large(Worker& worker) {
  const uint64_t bytes = must(co_await worker.client->check_file(worker.path(0), worker.run.deadline()));
  if (bytes != worker.content.size()) give_up("a file has another length");
}

/// As curl -L does it: the first answer says where the content goes.
Task<void> put(Worker& worker) {
  std::string target = fmt::format("/webhdfs/v1{}?op=CREATE&user.name=ada", worker.path(worker.done));
  Network& network = worker.run.core.network();
  const auto redirect =
      must(co_await http_call(network, {.to = worker.server, .method = HttpMethod::put, .target = target}));
  const std::string* location = redirect.header("Location");
  if (redirect.status != 307 || location == nullptr) give_up("WebHDFS does not redirect a put");
  const size_t host = location->find("//") + 2, path = location->find('/', host);
  const auto made = must(co_await http_call(network, {.to = address_of(location->substr(host, path - host)),
                                                      .method = HttpMethod::put,
                                                      .target = location->substr(path),
                                                      .body = Bytes(worker.content),
                                                      .limit = limit}));
  if (made.status != 201) give_up(fmt::format("a put got {}: {}", made.status, made.body));
}

HttpCall signed_call(Worker& worker, HttpMethod method, const std::string& path) {
  const char *id = std::getenv("AWS_ACCESS_KEY_ID"), *secret = std::getenv("AWS_SECRET_ACCESS_KEY");
  if (id == nullptr || secret == nullptr) give_up("S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  const WallTime now = worker.run.core.executor().clock().wall_now();
  return {.to = worker.server,
          .method = method,
          .target = s3::presign(method, worker.server.to_string(), path, {id, secret}, now, 600),
          .limit = limit,
          .response_bytes_max = 2 * large_bytes};
}

Task<Bytes> call_s3(Worker& worker, HttpMethod method, std::string path, Bytes body = {}) {
  RealCore& core = worker.run.core;
  if (!worker.http) worker.http = std::make_unique<HttpConnections>(core.network(), core.executor().clock());
  HttpCall call = signed_call(worker, method, path);
  call.body = std::move(body);
  HttpResponse response = must(co_await worker.http->call(std::move(call)));
  if (response.status != 200) give_up(fmt::format("{} got {}: {}", path, response.status, response.body));
  co_return std::move(response.body);
}

Task<void> put_object(Worker& worker) {
  co_await call_s3(worker, HttpMethod::put, worker.path(worker.done), Bytes(worker.content));
}

Task<void> get_object(Worker& worker) {
  if (co_await call_s3(worker, HttpMethod::get, worker.path(worker.done % files_read)) != worker.content.view())
    give_up("an object has another content");
}

Task<void> get_large_object(Worker& worker) {
  const HttpCall call = signed_call(worker, HttpMethod::get, worker.path(0));
  const auto exchange = must(co_await HttpClientExchange::begin(worker.run.core.network(), call, HttpFraming::known));
  must(co_await exchange->finish());
  size_t bytes = 0;
  for (size_t more = 1; more > 0; bytes += more) more = must(co_await exchange->read()).size();
  if (bytes != worker.content.size()) give_up("an object has another length");
}

struct Workload {
  std::string_view name;
  Task<void> (*step)(Worker&);
  size_t content_bytes = small_bytes;
  size_t files = 0;  // that each client has before
  bool hdfs = true;
};

constexpr Workload workloads[] = {
    {.name = "stat", .step = ask_status, .content_bytes = 0, .files = files_read},
    {.name = "mkdir", .step = make_next_directory, .content_bytes = 0},
    {.name = "rename", .step = rename, .content_bytes = 0, .files = files_read},
    {.name = "create", .step = create_next},
    {.name = "read", .step = read_file, .files = files_read},
    {.name = "flush", .step = create_with_flushes, .content_bytes = flushes_in_file * small_bytes},
    {.name = "write-large", .step = create_next, .content_bytes = large_bytes},
    {.name = "read-large", .step = read_large, .content_bytes = large_bytes, .files = 1},
    {.name = "put", .step = put, .hdfs = false},
    {.name = "s3-put", .step = put_object, .hdfs = false},
    {.name = "s3-get", .step = get_object, .files = files_read, .hdfs = false},
    {.name = "s3-put-large", .step = put_object, .content_bytes = large_bytes, .hdfs = false},
    {.name = "s3-get-large", .step = get_large_object, .content_bytes = large_bytes, .files = 1, .hdfs = false},
};

Task<void> prepare(Worker& worker, const Workload& workload) {
  for (uint64_t i = 0; !workload.hdfs && i < workload.files; ++i)
    co_await call_s3(worker, HttpMethod::put, worker.path(i), Bytes(worker.content));
  if (!workload.hdfs) co_return;
  co_await connect(worker);
  if (workload.step == ask_status && co_await exists(worker, files_read - 1)) co_return;
  co_await make_directory(worker, worker.folder);
  for (uint64_t i = 0; i < workload.files; ++i) co_await create(worker, i);
}

Task<void> work(Worker& worker, const Workload& workload, Instant end) {
  for (; worker.run.now() < end; ++worker.done) {
    const Instant begun = worker.run.now();
    co_await workload.step(worker);
    worker.run.latency.record(worker.run.now() - begun);
  }
}

Bytes random_content(Run& run, size_t size) {
  Bytes content;
  ByteWriter out(content);
  while (content.size() < size) out.u64_be(run.core.random().next());
  return content;
}

Task<Result<bool>> measure(Run& run, const Workload& workload, Duration time, size_t clients) {
  std::vector<Worker> workers;
  const Bytes content = random_content(run, workload.content_bytes);
  for (size_t i = 0; i < clients; ++i)
    workers.push_back({run, run.servers[i % run.servers.size()], fmt::format("{}/{}", run.folder, i), {}, content});
  if (workload.name.starts_with("s3-")) co_await call_s3(workers.front(), HttpMethod::put, run.folder);
  TaskGroup tasks(run.core.executor());
  for (Worker& worker : workers) tasks.spawn(prepare(worker, workload));
  co_await tasks.join();
  const Instant begun = run.now();
  for (Worker& worker : workers) tasks.spawn(work(worker, workload, begun + time));
  co_await tasks.join();
  run.took = run.now() - begun;
  co_return true;
}

// A folder with many files.

Task<void> fill(Worker& worker, uint64_t& next, uint64_t files, size_t directories) {
  co_await connect(worker);
  while (next < files) {
    const uint64_t number = next++;
    const Instant begun = worker.run.now();
    must(co_await worker.client->create(fmt::format("{}/{}/{}", worker.folder, number % directories, number),
                                        worker.content, worker.run.deadline()));
    worker.run.latency.record(worker.run.now() - begun);
  }
}

Task<Result<bool>> fill_all(Run& run, uint64_t files, size_t directories, size_t clients) {
  std::vector<Worker> workers;
  const Bytes content = random_content(run, small_bytes);
  for (size_t i = 0; i < clients; ++i)
    workers.push_back({run, run.servers[i % run.servers.size()], run.folder, {}, content});
  co_await connect(workers.front());
  for (size_t i = 0; i < directories; ++i)
    co_await make_directory(workers.front(), fmt::format("{}/{}", run.folder, i));
  const Instant begun = run.now();
  uint64_t next = 0;
  TaskGroup tasks(run.core.executor());
  for (Worker& worker : workers) tasks.spawn(fill(worker, next, files, directories));
  co_await tasks.join();
  run.took = run.now() - begun;
  co_return true;
}

/// The latencies are those of pages.
Task<Result<bool>> list(Run& run, uint64_t& entries) {
  Worker worker{run, run.servers.front(), run.folder, {}, {}};
  co_await connect(worker);
  const Instant begun = run.now();
  std::string after;
  for (bool more = true; more;) {
    hdfs::proto::GetListingRequest request;
    request.set_path(run.folder);
    request.set_start_after(after);
    request.set_need_blocks(false);
    const Instant asked = run.now();
    const auto page = must(co_await worker.client->ask<hdfs::GetListing>(std::move(request), run.deadline()));
    run.latency.record(run.now() - asked);
    for (const auto& entry : page.listing().entries()) {
      if (entry.name() <= after) give_up("a page is not in order");
      after = entry.name();
      ++entries;
    }
    more = page.listing().remaining() > 0;
  }
  run.took = run.now() - begun;
  co_return true;
}

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  const auto number = [&](size_t i) { return std::strtoull(words.at(i).c_str(), nullptr, 10); };
  const std::string kind = words.empty() ? "" : words[0];
  const auto* workload = std::ranges::find(workloads, kind, &Workload::name);
  const bool timed = workload != std::end(workloads);
  if (words.size() != (timed ? 5 : kind == "fill" ? 6 : kind == "list" ? 3 : 0))
    give_up("usage: files_load KIND HOST:PORT FOLDER SECONDS CLIENTS, fill … FILES DIRECTORIES CLIENTS, or list …");
  Run run;
  for (size_t begin = 0; begin < words[1].size();) {
    const size_t end = std::min(words[1].find(',', begin), words[1].size());
    run.servers.push_back(address_of(words[1].substr(begin, end - begin)));
    begin = end + 1;
  }
  run.folder = words[2];
  uint64_t entries = 0;
  const auto done = run_task(run.core, timed            ? measure(run, *workload, number(3) * 1s, number(4))
                                       : kind == "fill" ? fill_all(run, number(3), number(4), number(5))
                                                        : list(run, entries));
  if (!done || !*done) give_up("it was interrupted");
  const auto ms = [](Duration time) { return std::chrono::duration<double, std::milli>(time).count(); };
  const double seconds = ms(run.took) / 1000, operations = static_cast<double>(run.latency.count());
  fmt::print(
      "{{\"operations\":{},\"ops_s\":{:.3f},\"mb_s\":{:.1f},\"p50_ms\":{:.3f},\"p99_ms\":{:.3f},\"entries\":{}}}\n",
      run.latency.count(), operations / seconds,
      timed ? operations / seconds * static_cast<double>(workload->content_bytes) / 1e6 : 0,
      ms(run.latency.quantile(0.5)), ms(run.latency.quantile(0.99)), entries);
}
