#include "services/queues/cli/move.h"

#include <boost/json.hpp>

#include "engine/runtime/real/named_network.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/tls.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/run_task.h"
#include "services/queues/cli/amqp_backlog.h"
#include "services/queues/cli/broker_side.h"

namespace asterism::queues::moving {

namespace {

namespace json = boost::json;

/// Without a terminal.
constexpr Duration progress_line_every = 5s;

struct MoveSignals {
  bool first = false;   // the move ends after its batch
  bool second = false;  // the move ends at once
};

/// Names and addresses do not tell, because of defaults and load balancers. An exclusive queue does. False also if the
/// user may not declare one.
Task<bool> is_same_cluster(const BrokerAccess& own, const BrokerAccess& other) {
  const auto here = co_await connect_amqp(own, "/");
  const auto there = co_await connect_amqp(other, "/");
  if (!here || !there) co_return false;
  const auto probe = co_await (*here)->call({.id = amqp::MethodId::queue_declare, .exclusive = true});
  if (!probe) co_return false;
  const auto found =
      co_await (*there)->call({.id = amqp::MethodId::queue_declare, .queue = probe->method().queue, .passive = true});
  (void)co_await close_amqp(**here);
  co_return !found && found.error().message.contains("RESOURCE_LOCKED");
}

Task<Status> greet_both(BrokerSide& own, BrokerSide& other) {
  CO_TRY_STATUS(co_await own.greet());
  CO_TRY(const bool is_asterism, co_await other.greet());
  if (is_asterism && co_await is_same_cluster(own.access, other.access))
    co_return fail(ErrorCode::invalid_argument, "the URL names this cluster itself");
  co_return Status();
}

std::string queue_words(const QueueFacts& queue) {
  return printable(fmt::format("queue '{}' in vhost '{}'", queue.name, queue.vhost));
}

class QueuesMove {
 public:
  /// All must outlive it.
  QueuesMove(Executor& executor, const MoveOptions& options, const MoveSignals& signals, BrokerSide& source,
             BrokerSide& target)
      : executor_(executor),
        options_(options),
        signals_(signals),
        source_(source),
        target_(target),
        bar_(!options.json) {}

  Task<Status> run() {
    bar_.show(-1, "listing the queues");
    CO_TRY(const std::vector<QueueFacts> queues, co_await source_.list());
    for (const std::string& name : options_.selection.queues)
      if (std::ranges::count(queues, name, &QueueFacts::name) == 0)
        co_return fail(ErrorCode::not_found, "the source has no queue '{}' in vhost '{}'", name,
                       *options_.selection.vhost);
    if (options_.only != "messages") CO_TRY_STATUS(co_await copy_definitions());
    if (options_.only == "definitions") co_return Status();
    for (const QueueFacts& queue : queues)
      if (queue.ready != QueueFacts::unlimited) expected_ += queue.ready;
    const Status moved = co_await move_all(queues);
    tell({{"state", "ended"}, {"moved", moved_}, {"skipped", skipped_}},
         plural(with_commas(moved_), "message") + " moved");
    CO_TRY_STATUS(moved);
    if (signals_.first) co_return fail(ErrorCode::closed, "interrupted: run the command again for the rest");
    if (skipped_ > 0)
      co_return fail(ErrorCode::invalid_argument, "the messages of {} were not moved", plural(skipped_, "queue"));
    co_return Status();
  }

 private:
  void tell(const json::object& line, const std::string& words) {
    bar_.clear();
    print_line(options_.json ? json::serialize(line) : words);
  }

  void note(const std::string& text) { tell({{"state", "note"}, {"text", text}}, printable(text)); }

  void skip(const QueueFacts& queue, const std::string& reason) {
    ++skipped_;
    tell({{"state", "skipped"}, {"vhost", queue.vhost}, {"queue", queue.name}, {"reason", reason}},
         fmt::format("{} is skipped: {}", queue_words(queue), reason));
  }

  void tell_moved(const QueueFacts& left, uint64_t moved) {
    json::object line{{"state", "moved"}, {"vhost", left.vhost}, {"queue", left.name}, {"moved", moved}};
    std::string words = fmt::format("{}: {} moved", queue_words(left), plural(with_commas(moved), "message"));
    if (left.ready == QueueFacts::unlimited)
      return tell(line, words + "; any unacknowledged and scheduled ones stay behind");
    for (const auto& [kind, count] :
         {std::pair("ready", left.ready), {"unacknowledged", left.unacknowledged}, {"delayed", left.delayed}}) {
      line[fmt::format("left_{}", kind)] = count;
      if (count > 0) words += fmt::format(", {} {} left behind", with_commas(count), kind);
    }
    if (left.dead_letters > 0) {
      line["left_dead_letters"] = left.dead_letters;
      words += fmt::format(", {} left behind", plural(with_commas(left.dead_letters), "dead letter"));
    }
    tell(line, words);
  }

  void show_progress(const QueueFacts& queue) {
    if (executor_.now() - shown_ < (bar_.shown() ? show_every : progress_line_every)) return;
    shown_ = executor_.now();
    const std::string words =
        fmt::format("{} so far, at {}", plural(with_commas(moved_), "message"), queue_words(queue));
    if (!bar_.shown()) return tell({{"state", "moving"}, {"moved", moved_}}, words);
    bar_.show(expected_ == 0 ? -1 : static_cast<double>(moved_) / static_cast<double>(expected_), words);
  }

  Task<Status> copy_definitions() {
    bar_.show(-1, "copying the definitions");
    CO_TRY(const json::object all, co_await source_.definitions());
    CO_TRY(const auto notes, co_await target_.define(selected_definitions(all, options_.selection)));
    for (const std::string& each : notes) note(each);
    if (options_.only == "definitions")
      tell({{"state", "ended"}, {"moved", 0}, {"skipped", 0}}, "the definitions are copied");
    co_return Status();
  }

  Task<Status> move_all(const std::vector<QueueFacts>& queues) {
    for (const QueueFacts& queue : queues) {
      if (signals_.first) break;
      if (queue.ready + queue.unacknowledged + queue.delayed + queue.dead_letters == 0) continue;
      if (queue.is_exclusive)
        note(queue_words(queue) + " is left out: it is exclusive to its connection");
      else if (queue.is_stream)
        skip(queue, "it is a stream");
      else if (queue.name == "." || queue.name == "..")
        skip(queue, "no URL of the management API can name it");
      else if (queue.ready == 0)
        tell_moved(queue, 0);
      else if (const Status moved = co_await move_one(queue); !moved)
        co_return fail(moved.error().code, "{}: {}. The other messages are still at the source: run the command again",
                       queue_words(queue), moved.error().message);
    }
    co_return Status();
  }

  /// Why the queue must be skipped, or empty.
  Task<Result<std::string>> check_target(const QueueFacts& source) {
    const Result<QueueFacts> target = co_await target_.describe(source);
    if (!target && target.error().code == ErrorCode::not_found) co_return "the target has no such queue";
    CO_TRY_STATUS(target);
    if (target->is_exclusive) co_return "the target's queue is exclusive to its connection";
    if (const std::string risk = risk_of_move(source, *target); !risk.empty() && !options_.force)
      co_return risk + ", or give --force";
    if (target->expires)
      note(queue_words(source) + " expires with its messages unless a consumer uses it at the target");
    co_return "";
  }

  /// No more than were ready at the start, so that it ends although publishers go on.
  Task<Status> move_one(const QueueFacts& listed) {
    CO_TRY(QueueFacts queue, co_await source_.describe(listed));
    CO_TRY(const std::string obstacle, co_await check_target(queue));
    if (!obstacle.empty()) {
      skip(queue, obstacle);
      co_return Status();
    }
    CO_TRY(const auto writer, co_await target_.write(queue));
    CO_TRY(const auto reader, co_await source_.read(queue));
    const uint64_t moved_before = moved_;
    CO_TRY_STATUS(co_await move_backlog(*reader, *writer, std::min(listed.ready, queue.ready), [&](uint64_t messages) {
      moved_ += messages;
      show_progress(queue);
      return !signals_.first;
    }));
    // RabbitMQ's number of unacknowledged messages would still include a batch of this move.
    CO_TRY(const QueueFacts after, co_await source_.describe(listed));
    queue.ready = after.ready;
    tell_moved(queue, moved_ - moved_before);
    co_return Status();
  }

  Executor& executor_;
  const MoveOptions& options_;
  const MoveSignals& signals_;
  BrokerSide& source_;
  BrokerSide& target_;
  ProgressBar bar_;
  Instant shown_ = executor_.now();
  uint64_t expected_ = 0, moved_ = 0;  // messages
  uint64_t skipped_ = 0;               // queues
};

}  // namespace

Status move_queues(MoveOptions options, Direction direction) {
  TRY(BrokerUrl url, BrokerUrl::parse(options.url));
  if (url.password.empty()) url.password = environment("ASTERISM_BROKER_PASSWORD").value_or("");
  if (!options.selection.queues.empty() && !options.selection.vhost) options.selection.vhost = "/";

  MoveSignals signals;
  RealCore core;
  TlsOptions trust;
  trust.authorities = options.broker_ca;
  trust.system_authorities = options.broker_ca.empty();
  const std::unique_ptr<Network> plain = make_named_network(core);
  TRY(const auto tls, named_tls(core, trust));
  TRY(const auto other, (url.kind == BrokerKind::rabbitmq ? rabbitmq_side : activemq_side)(url, options, *plain, *tls));
  TRY(const auto own, cluster_side(core, options, url.kind));
  TRY_STATUS(*run_task(core, greet_both(*own, *other)));

  core.on_signals({SIGINT, SIGTERM}, [&signals](int) { signals.second = std::exchange(signals.first, true); });
  const bool imports = direction == Direction::in;
  QueuesMove move(core.executor(), options, signals, imports ? *other : *own, imports ? *own : *other);
  if (const std::optional<Status> moved = run_task(core, move.run(), &signals.second)) return *moved;
  return fail(ErrorCode::closed, "interrupted: up to {} messages may be at both brokers", batch_messages_max);
}

}  // namespace asterism::queues::moving
