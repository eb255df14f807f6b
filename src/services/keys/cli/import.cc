// asterism keys import: copies the keys of an RDB file, or of a running Redis.
#include <boost/json.hpp>

#include "engine/runtime/real/file_kind.h"
#include "engine/runtime/real/terminal.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/keys/cli/key_writer.h"
#include "services/keys/cli/left_out.h"
#include "services/keys/cli/loops.h"
#include "services/keys/cli/redis_follower.h"
#include "services/keys/cli/redis_target.h"

namespace asterism {

namespace {

constexpr size_t rdb_read_bytes = 256 << 10, import_attempts_max = 5;
/// For which the core runs between two reads of the file, so that a followed Redis is served.
constexpr Duration import_turn = 200us;

class KeysImport {
 public:
  KeysImport(const KeysOptions& options, RealCore& core, KeysClient& client)
      : options_(options),
        core_(core),
        client_(client),
        name_(options.source),
        bar_(!options.json),
        left_out_(options.json),
        missing_(core, client),
        writer_(core, client, writer_options()) {}

  Status from_file() {
    TRY(const Descriptor file, open_file(name_, OpenMode::read));
    if (leads_to_regular_file(name_)) return import_once(file);
    // A pipe can be read only once.
    TRY(Spool copy, Spool::create(core_.random()));
    while (true) {
      TRY(Bytes bytes, read_descriptor(file.get(), rdb_read_bytes));
      if (bytes.empty()) return import_once(copy.file());
      TRY_STATUS(copy.append(std::move(bytes)));
      show(copy.size(), 0, "received");
    }
  }

  Status from_redis() {
    TRY(const ServerUrl url, ServerUrl::of_redis(options_.source));
    name_ = "the snapshot";
    if (options_.follow || options_.flush || options_.replace) TRY_STATUS(check_no_loop(url));
    if (options_.follow && !options_.flush) TRY_STATUS(*run_task(core_, client_.check_empty()));
    print_error(fmt::format("waiting for a snapshot from {}", url.address.to_string()));
    RedisReplica replica(core_, url);
    const auto progress = [this](uint64_t received, uint64_t size) { show(received, size, "received"); };
    TRY(Spool snapshot, *run_task(core_, replica.fetch_snapshot(options_.follow, progress)));
    if (!options_.follow) return import_once(snapshot.file());
    TRY_STATUS(prepare(snapshot.file()));
    const auto load_snapshot = [&]() -> Status {
      // Its room on the disk is freed when it is loaded.
      const Spool loaded = std::move(snapshot);
      TRY_STATUS(write_with_retries(loaded.file()));
      print_summary(writer_.counts());
      return {};
    };
    TRY_STATUS(RedisFollower(options_, core_, client_, replica).run(load_snapshot, [&] { return compare_with(url); }));
    return check_complete();
  }

 private:
  Status check_no_loop(const ServerUrl& url) {
    RedisConnection source(core_, url);
    TRY_STATUS(*run_task(core_, source.open()));
    return *run_task(core_, check_no_export_follows(client_, source));
  }

  Result<uint64_t> compare_with(const ServerUrl& url) {
    RedisTarget source(core_, url);
    TRY_STATUS(*run_task(core_, source.connection().open()));
    TRY_STATUS(missing_.look_for_those_of(source, options_.database));
    return missing_.count();
  }

  KeyWriter::Options writer_options() {
    return {.replaces = options_.replace || options_.follow,
            .keeps_expired = options_.follow,
            .only_database = options_.database,
            .token = fmt::format("{:x}", core_.random().next()),
            .report =
                [this](const std::string& what) {
                  bar_.clear();
                  left_out_.name(what);
                },
            .expected = options_.follow ? nullptr : &missing_};
  }

  Status import_once(const Descriptor& file) {
    TRY_STATUS(prepare(file));
    if (const Status written = write_with_retries(file); !written)
      return fail(written.error().code, "{}\nEach imported key is whole. Run it again to go on",
                  written.error().message);
    bar_.show(-1, "comparing");
    const Status compared = missing_.look_for_expected();
    bar_.clear();
    print_summary(writer_.counts());
    TRY_STATUS(compared);
    return check_complete();
  }

  /// Checks the whole file, and names what cannot be imported. Only then does it change the target.
  Status prepare(const Descriptor& file) {
    KeyWriter::Options checking = writer_options();
    checking.only_checks = true;
    KeyWriter checker(core_, client_, std::move(checking));
    if (const Status checked = read(file, checker, "checked"); !checked)
      return fail(checked.error().code, "{}: {}. Nothing was imported", name_, checked.error().message);
    const uint64_t unusable = checker.counts().left_out;
    const bool refuses = options_.unusable.empty() ? options_.follow : options_.unusable == "refuse";
    if (refuses && unusable > 0) {
      if (options_.json) print_summary({.left_out = unusable});
      return left_out_.check(unusable, "cannot be imported, so nothing was (--unusable skip imports the rest)");
    }
    return options_.flush ? *run_task(core_, client_.delete_all()) : Status();
  }

  /// Reads the file again if the node that took the keys has failed and another one answers.
  Status write_with_retries(const Descriptor& file) {
    Status done = read(file, writer_, "read");
    for (size_t attempts = 1; !done && writer_.has_lost_node() && attempts < import_attempts_max; ++attempts) {
      // A cluster that is down altogether ends the import with the counts that it has reached.
      if (!*run_task(core_, client_.overview())) break;
      print_error(fmt::format("a node has failed ({}); the import goes on", done.error().message));
      done = writer_.rewind(true);
      if (done) done = read(file, writer_, "read");
    }
    if (!done)
      return fail(done.error().code, "the import has stopped after {}: {}",
                  plural(with_commas(writer_.counts().imported), "key"), done.error().message);
    return {};
  }

  Status read(const Descriptor& file, KeyWriter& writer, const char* verb) {
    TRY(const uint64_t size, size_of_file(file.get(), name_));
    uint64_t offset = 0;
    const auto next_bytes = [&]() -> Result<Bytes> {
      show(offset, size, verb);
      if (options_.follow) core_.run_until([] { return false; }, import_turn);
      TRY(Bytes bytes, read_file_at(file.get(), offset, rdb_read_bytes, name_));
      offset += bytes.size();
      return bytes;
    };
    Status done = rdb::read(next_bytes, writer);
    if (done) done = writer.flush();
    bar_.clear();
    return done;
  }

  /// `size` is 0 if it is not known.
  void show(uint64_t bytes, uint64_t size, const char* verb) {
    bar_.show(size > 0 ? static_cast<double>(bytes) / static_cast<double>(size) : -1,
              fmt::format("{} {}, {} imported", byte_words(bytes), verb,
                          plural(with_commas(writer_.counts().imported), "key")));
  }

  Status check_complete() const {
    const Status is_usable = left_out_.check(writer_.counts().left_out, "could not be imported");
    const Status has_all = missing_.check();
    if (!is_usable && !has_all) print_error(has_all.error().message);
    return is_usable ? has_all : is_usable;
  }

  void print_summary(const KeyWriter::Counts& counts) const {
    // A key that was written again after a node's failure is missed twice.
    const uint64_t imported = counts.imported - std::min(counts.imported, missing_.count());
    if (options_.json) {
      boost::json::object summary{{"imported", imported},        {"existing", counts.existing},
                                  {"expired", counts.expired},   {"dropped_pending", counts.dropped_pending},
                                  {"left_out", counts.left_out}, {"reasons", left_out_.reasons()}};
      if (missing_.count() > 0) summary["missing"] = missing_.count();
      return print_line(boost::json::serialize(summary));
    }
    print_line(plural(with_commas(imported), "key") + " imported");
    if (counts.existing > 0)
      print_line(with_commas(counts.existing) + " existed already and were kept; --replace overwrites them");
    if (counts.expired > 0) print_line(with_commas(counts.expired) + " had expired");
    if (counts.dropped_pending > 0)
      print_line("pending entries that were dropped, since their streams no longer have them: " +
                 with_commas(counts.dropped_pending));
  }

  const KeysOptions& options_;
  RealCore& core_;
  KeysClient& client_;
  std::string name_;  // of the RDB file, for errors
  ProgressBar bar_;
  LeftOut left_out_;
  MissingKeys missing_;
  KeyWriter writer_;
};

}  // namespace

Status import_keys(const KeysOptions& options, RealCore& core, KeysClient& client) {
  // A cluster that does not answer is noticed before Redis makes a snapshot.
  TRY_STATUS(*run_task(core, client.overview()));
  // Here --db names a database of the source.
  client.database = 0;
  KeysImport import(options, core, client);
  return options.source.contains("://") ? import.from_redis() : import.from_file();
}

}  // namespace asterism
