// asterism keys import: copies the keys of an RDB file, or of a running Redis.
#include <boost/json.hpp>

#include "engine/runtime/real/file_kind.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/terminal.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/run_task.h"
#include "services/keys/cli/key_writer.h"
#include "services/keys/cli/keys_options.h"
#include "services/keys/cli/redis_snapshot.h"

namespace asterism {

namespace {

constexpr size_t rdb_read_bytes = 256 << 10, left_out_named_max = 100, import_attempts_max = 5;

class KeysImport {
 public:
  KeysImport(const KeysOptions& options, RealCore& core, KeysClient& client)
      : options_(options),
        core_(core),
        client_(client),
        bar_(!options.json),
        writer_(core, client,
                {.replaces = options.replace,
                 .only_database = options.database,
                 .token = fmt::format("{:x}", core.random().next()),
                 .report = [this](const std::string& what) { note_left_out(what); }}) {}

  Status from_file() {
    const std::string& path = options_.source;
    TRY(const Descriptor file, open_file(path, OpenMode::read));
    // A pipe can be read only once.
    if (!leads_to_regular_file(path))
      return conclude(write([&] { return read_descriptor(file.get(), rdb_read_bytes); }, 0));
    TRY(const uint64_t size, size_of_file(file.get(), path));
    const rdb::Source source = [&] { return read_file_at(file.get(), bytes_read_, rdb_read_bytes, path); };
    rdb::DiscardingSink nowhere;
    if (const Status checked = rdb::read(with_progress(source, size, "checked"), nowhere); !checked)
      return fail(checked.error().code, "{}: {}. Nothing was imported", path, checked.error().message);
    return write_with_retries([&] { return write(source, size); }, true);
  }

  Status from_redis() {
    TRY(RedisUrl url, RedisUrl::parse(options_.source));
    if (url.password.empty()) url.password = environment("REDISCLI_AUTH").value_or("");
    std::optional<RedisSnapshot> snapshot;
    const auto open = [&] {
      print_error(fmt::format("waiting for a snapshot from {}", url.address.to_string()));
      return snapshot.emplace(core_).open(url);
    };
    TRY_STATUS(open());
    const auto attempt = [&]() -> Status {
      if (!snapshot) TRY_STATUS(open());
      const Status done = write([&] { return snapshot->next(); }, snapshot->size());
      snapshot.reset();
      return done;
    };
    return write_with_retries(attempt, false);
  }

 private:
  /// Calls `attempt` again if the node that took the keys has failed and another one answers.
  Status write_with_retries(const std::function<Status()>& attempt, bool is_same_source) {
    Status done = attempt();
    for (size_t attempts = 1; !done && writer_.has_lost_node() && attempts < import_attempts_max; ++attempts) {
      // A cluster that is down altogether ends the import with the counts that it has reached.
      if (!*run_task(core_, client_.overview())) break;
      print_error(fmt::format("a node has failed ({}); the import goes on", done.error().message));
      done = writer_.rewind(is_same_source);
      if (done) done = attempt();
    }
    return conclude(done);
  }

  /// `size` is 0 if it is not known.
  rdb::Source with_progress(rdb::Source source, uint64_t size, const char* verb) {
    bytes_read_ = 0;
    return [this, source = std::move(source), size, verb]() -> Result<Bytes> {
      const uint64_t keys = writer_.counts().imported;
      bar_.show(size > 0 ? static_cast<double>(bytes_read_) / static_cast<double>(size) : -1,
                fmt::format("{} {}, {} imported", byte_words(bytes_read_), verb, plural(with_commas(keys), "key")));
      TRY(Bytes bytes, source());
      bytes_read_ += bytes.size();
      return bytes;
    };
  }

  void note_left_out(const std::string& what) {
    if (left_out_.size() == left_out_named_max) return;
    // After a node has failed, some keys are read twice.
    if (std::ranges::count(left_out_, boost::json::value(printable(what))) > 0) return;
    left_out_.emplace_back(printable(what));
    bar_.clear();
    if (!options_.json) print_error("left out: " + what);
  }

  Status write(rdb::Source source, uint64_t size) {
    Status done = rdb::read(with_progress(std::move(source), size, "read"), writer_);
    if (done) done = writer_.flush();
    bar_.clear();
    return done;
  }

  Status conclude(const Status& done) const {
    const KeyWriter::Counts& counts = writer_.counts();
    if (!done)
      return fail(done.error().code,
                  "the import has stopped after {}: {}\nEach imported key is whole. Run it again to go on",
                  plural(with_commas(counts.imported), "key"), done.error().message);
    print_summary(counts);
    if (counts.left_out == 0) return {};
    return fail(ErrorCode::unsupported, "{} could not be imported{}", plural(with_commas(counts.left_out), "item"),
                counts.left_out > left_out_.size() ? fmt::format("; the first {} are named", left_out_.size()) : "");
  }

  void print_summary(const KeyWriter::Counts& counts) const {
    if (options_.json)
      return print_line(boost::json::serialize(boost::json::object{{"imported", counts.imported},
                                                                   {"existing", counts.existing},
                                                                   {"expired", counts.expired},
                                                                   {"dropped_pending", counts.dropped_pending},
                                                                   {"left_out", counts.left_out},
                                                                   {"reasons", left_out_}}));
    print_line(plural(with_commas(counts.imported), "key") + " imported");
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
  ProgressBar bar_;
  KeyWriter writer_;
  boost::json::array left_out_;
  uint64_t bytes_read_ = 0;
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
