// asterism keys import zookeeper://…: reads the whole tree into a temporary file, and then adds it in batches.
#include <boost/json.hpp>

#include "engine/runtime/real/named_network.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/run_task.h"
#include "services/keys/cli/keys_options.h"
#include "services/keys/cli/left_out.h"
#include "services/keys/cli/spool.h"
#include "services/keys/cli/znode_reader.h"
#include "services/keys/zookeeper/limits.h"

namespace asterism {

namespace {

constexpr const char* znode_import_route = "/keys/znodes/import";
constexpr size_t znode_batch_bytes = 512 << 10;
constexpr Duration znode_check_limit = 45s, znode_clear_limit = 1h;

class ZnodeImport {
 public:
  ZnodeImport(const KeysOptions& options, RealCore& core, KeysClient& client, Spool spool)
      : options_(options),
        core_(core),
        client_(client),
        spool_(std::move(spool)),
        bar_(!options.json),
        left_out_(options.json) {}

  Status run(ServerUrl url) {
    TRY(const boost::json::object target,
        *run_task(core_, client_.call_patiently(znode_import_route, {}, znode_check_limit)));
    if (target.at("empty") == false && !options_.flush)
      return fail(ErrorCode::already_exists, "the cluster has znodes: --flush deletes them all first");
    const std::unique_ptr<Network> network = make_named_network(core_);
    ZnodeReader reader(*network, std::move(url), std::bind_front(&ZnodeImport::keep, this),
                       [this](const std::string& what) {
                         bar_.clear();
                         left_out_.name(what);
                       });
    TRY_STATUS(*run_task(core_, reader.read_all()));
    TRY_STATUS(close_batch());

    const uint64_t unusable = reader.counts().left_out;
    if (unusable > 0 && options_.unusable != "skip") {
      if (options_.json) print_summary({.left_out = unusable}, reader.has_changed());
      return left_out_.check(unusable, "cannot be imported, so nothing was (--unusable skip imports the rest)");
    }
    if (const Status written = write(); !written)
      return fail(written.error().code, "{}\nThe tree is incomplete. To begin anew, run the import with --flush",
                  written.error().message);
    print_summary(reader.counts(), reader.has_changed());
    return left_out_.check(unusable, "could not be imported");
  }

 private:
  Status keep(keys::zookeeper::proto::WholeZnode znode) {
    batch_bytes_ += znode.ByteSizeLong();
    *batch_.add_znodes() = std::move(znode);
    const bool is_full =
        batch_bytes_ >= znode_batch_bytes || std::cmp_equal(batch_.znodes_size(), keys::zookeeper::sweep_znodes_max);
    return is_full ? close_batch() : Status();
  }

  Status close_batch() {
    if (batch_.znodes().empty()) return {};
    Bytes bytes = std::exchange(batch_, {}).SerializeAsString();
    batch_bytes_ = 0;
    batch_sizes_.push_back(bytes.size());
    bar_.show(-1, byte_words(spool_.size()) + " read");
    return spool_.append(std::move(bytes));
  }

  Status write() {
    if (options_.flush)
      TRY_STATUS(*run_task(core_, client_.call_patiently(znode_import_route, {{"clear", true}}, znode_clear_limit)));
    for (size_t i = 0; i < batch_sizes_.size(); ++i) {
      bar_.show(static_cast<double>(i) / static_cast<double>(batch_sizes_.size()), "imported");
      TRY(Bytes batch, spool_.take(batch_sizes_[i]));
      TRY_STATUS(*run_task(core_, client_.upload(znode_import_route, {}, std::move(batch))));
    }
    bar_.clear();
    return {};
  }

  void print_summary(const ZnodeReader::Counts& counts, bool has_changed) const {
    if (options_.json)
      return print_line(boost::json::serialize(boost::json::object{{"imported", counts.znodes},
                                                                   {"ephemeral", counts.ephemeral},
                                                                   {"source_changed", has_changed},
                                                                   {"left_out", counts.left_out},
                                                                   {"reasons", left_out_.reasons()}}));
    print_line(plural(with_commas(counts.znodes), "znode") + " imported");
    if (counts.ephemeral > 0) print_line(plural(with_commas(counts.ephemeral), "ephemeral znode") + " left out");
    if (has_changed)
      print_line("The source has changed while it was read. Stop its clients, and import again with --flush");
  }

  const KeysOptions& options_;
  RealCore& core_;
  KeysClient& client_;
  Spool spool_;
  ProgressBar bar_;
  LeftOut left_out_;
  keys::zookeeper::proto::Command::Restore batch_;
  size_t batch_bytes_ = 0;
  std::vector<size_t> batch_sizes_;  // of those in the spool
};

}  // namespace

Status import_znodes(const KeysOptions& options, RealCore& core, KeysClient& client) {
  if (options.replace || options.cluster || options.database)
    return fail(ErrorCode::invalid_argument, "--replace, --cluster and --db are for Redis's keys");
  TRY(ServerUrl url, ServerUrl::of_zookeeper(options.source));
  TRY(Spool spool, Spool::create(core.random()));
  return ZnodeImport(options, core, client, std::move(spool)).run(std::move(url));
}

}  // namespace asterism
