// asterism keys export to a running Redis or the sharded keyspace, once or with --follow.
#include <boost/json.hpp>

#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/keys/cli/change_feed.h"
#include "services/keys/cli/follow_display.h"
#include "services/keys/cli/key_copier.h"
#include "services/keys/cli/loops.h"
#include "services/keys/cli/redis_target.h"

namespace asterism {

namespace {

constexpr Duration functions_check_every = 1s;

class ServerExport {
 public:
  ServerExport(const KeysOptions& options, RealCore& core, KeysClient& source, KeysTarget& target)
      : options_(options),
        core_(core),
        source_(source),
        target_(target),
        missing_(core, target),
        copier_(options, core, source, target, options.follow ? nullptr : &missing_) {}

  Status run() {
    if (!options_.flush) TRY_STATUS(*run_task(core_, target_.check_empty()));
    if (!options_.into_cluster) TRY_STATUS(check_target_is_other());
    if (options_.follow) {
      TRY(KeysClient client, KeysClient::open(core_, options_.data));
      client.is_cluster = source_.is_cluster;
      TRY_STATUS(*run_task(core_, feed_.emplace(core_, std::move(client)).start()));
      copied_until_ = feed_->complete_until();
    }
    if (options_.flush) TRY_STATUS(*run_task(core_, target_.delete_all()));
    Status done = copy_first();
    if (done && options_.follow) done = follow();
    if (done) return {};
    return fail(done.error().code, "{}\nThe target is incomplete. To begin anew, run the export with --flush",
                done.error().message);
  }

 private:
  /// --flush would delete the source otherwise. A name or a proxy may hide where a URL leads, so a key is the test.
  Status check_target_is_other() {
    const Bytes name = fmt::format("asterism-export:{:x}", core_.random().next());
    const KeysCommand set{"SET", name, "", "EX", "60"}, exists{"EXISTS", name}, remove{"DEL", name};
    TRY_STATUS(*run_task(core_, target_.run_all({set})));
    source_.database = 0;
    TRY(const boost::json::array seen, *run_task(core_, source_.run_all({exists})));
    TRY_STATUS(*run_task(core_, target_.run_all({remove})));
    return seen[0] == 0 ? Status() : fail(ErrorCode::invalid_argument, "the target is the keyspace that is exported");
  }

  Status copy_first() {
    ProgressBar bar(!options_.json);
    copier_.on_progress = [&] {
      bar.show(-1, plural(with_commas(copier_.copied()), "key") + " exported");
      return Status();
    };
    TRY_STATUS(copier_.copy_all());
    TRY_STATUS(copier_.check_left_out());
    bar.show(-1, "comparing");
    TRY_STATUS(missing_.look_for_expected());
    bar.clear();
    const uint64_t exported = copier_.copied() - missing_.count();
    boost::json::object summary{{"exported", exported}};
    if (missing_.count() > 0) summary["missing"] = missing_.count();
    print_line(options_.json ? boost::json::serialize(summary) : plural(with_commas(exported), "key") + " exported");
    return missing_.check();
  }

  Status follow() {
    FollowDisplay display(core_, options_.json);
    copier_.on_progress = [&] { return show(display); };
    while (!display.is_switch_wanted()) TRY_STATUS(copy_changes());
    TRY_STATUS(catch_up(core_.clock().now()));
    const uint64_t copied = copier_.copied(), deleted = copier_.deleted();
    TRY_STATUS(catch_up(core_.clock().now() + FollowDisplay::quiet_time));
    TRY_STATUS(copier_.copy_functions());
    TRY_STATUS(copier_.check_left_out());
    const uint64_t late_writes = copier_.copied() - copied;
    // While clients write to the source, the two sides differ anyway.
    if (late_writes == 0) TRY_STATUS(missing_.look_for_those_of(source_, options_.database));
    display.conclude(
        {.late_writes = late_writes, .late_deletions = copier_.deleted() - deleted, .missing_keys = missing_.count()});
    return missing_.check();
  }

  Status show(FollowDisplay& display) const {
    if (*display.is_aborted()) return FollowDisplay::aborted();
    display.show(core_.clock().now() - copied_until_, {{"copied", copier_.copied()}, {"deleted", copier_.deleted()}},
                 fmt::format("{} copied, {} deleted", plural(with_commas(copier_.copied()), "key"),
                             with_commas(copier_.deleted())));
    return {};
  }

  Status catch_up(Instant until) {
    while (copied_until_ < until) TRY_STATUS(copy_changes());
    return {};
  }

  Status copy_changes() {
    core_.run_until([this] { return feed_->complete_until() > copied_until_; }, show_every);
    TRY(const ChangeFeed::Changes changes, feed_->take());
    if (changes.concerns_all) {
      print_error("all keys are copied anew: a database was flushed or swapped, or the cluster did not answer in time");
      TRY_STATUS(*run_task(core_, target_.delete_all()));
      TRY_STATUS(copier_.copy_all());
    } else {
      for (const auto& [group, names] : changes.names) TRY_STATUS(copier_.copy_named(group, names));
    }
    const bool has_heard = std::exchange(copied_until_, changes.complete_until) < changes.complete_until;
    // While the cluster does not answer, only the feed waits for it.
    if (has_heard && core_.clock().now() >= next_check_at_) TRY_STATUS(check_functions_and_target());
    TRY_STATUS(copier_.check_left_out());
    return copier_.on_progress();
  }

  /// The feed does not tell of functions. A PING keeps an idle connection open, and finds a target that has died.
  Status check_functions_and_target() {
    next_check_at_ = core_.clock().now() + functions_check_every;
    const KeysCommand ping{"PING"};
    if (!options_.into_cluster) TRY_STATUS(*run_task(core_, target_.run_all({ping})));
    return copier_.copy_functions();
  }

  const KeysOptions& options_;
  RealCore& core_;
  KeysClient& source_;
  KeysTarget& target_;
  MissingKeys missing_;
  KeyCopier copier_;
  std::optional<ChangeFeed> feed_;
  /// The target has every change before this time.
  Instant copied_until_{};
  Instant next_check_at_{};
};

}  // namespace

Status export_to_server(const KeysOptions& options, RealCore& core, KeysClient& client) {
  if (options.into_cluster) {
    TRY(KeysClient shards, KeysClient::open(core, options.data));
    shards.is_cluster = true;
    return ServerExport(options, core, client, shards).run();
  }
  TRY(ServerUrl url, ServerUrl::of_redis(options.file));
  RedisTarget redis(core, std::move(url));
  TRY_STATUS(*run_task(core, redis.open()));
  if (options.follow) TRY_STATUS(*run_task(core, announce_export(client, redis.connection())));
  TRY_STATUS(*run_task(core, check_no_import_follows(client, redis.connection())));
  return ServerExport(options, core, client, redis).run();
}

}  // namespace asterism
