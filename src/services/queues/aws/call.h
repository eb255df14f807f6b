// One request to SQS or SNS, and what the requests of a node share.
#pragma once

#include "services/queues/aws/queue_attributes.h"
#include "services/queues/broker/session.h"

namespace asterism::queues::aws {

/// A queue as this node saw it last. Commands name its revision, so a stale one is found out.
struct KnownQueue {
  explicit KnownQueue(proto::QueueInfo described)
      : info(std::move(described)),
        attributes(name().name(), info.definition().arguments()),
        redrive(attributes.redrive()) {}
  const proto::QueueName& name() const { return info.definition().queue(); }
  proto::Command command() const;

  const proto::QueueInfo info;
  const QueueAttributes attributes;
  const std::optional<Redrive> redrive;
  /// Ready messages that no ReceiveMessage of this node has set out for. At 0 one asks before it writes.
  uint64_t expected = 0;
  /// Only one long poll of the node asks, so that a message does not wake all.
  Semaphore asking{1};
};

/// Used by one core.
struct Endpoint {
  explicit Endpoint(Broker& of) : broker(of), move_tasks(of.context.executor) {}

  /// Asks its group. The exclusive queues of other protocols do not exist here.
  Task<Checked<std::shared_ptr<KnownQueue>>> describe(Bytes queue);
  using ChangeAttributes = std::function<Checked<void>(QueueAttributes&)>;
  /// `change` is called again if another change comes between.
  Task<Checked<void>> change_attributes(Bytes queue, ChangeAttributes change);
  WallTime now() const { return broker.context.clock.wall_now(); }
  std::string new_uuid() const;

  Broker& broker;
  std::map<Bytes, std::shared_ptr<KnownQueue>> known;
  /// The ids, by name, of subscribed queues that refuse no message: Publish need not ask whether they have room.
  std::map<Bytes, uint64_t> unlimited_queues;
  int64_t last_sequence_us = 0;  // of FIFO topics
  TaskGroup move_tasks;
};

/// None: the action has no result.
using Answer = Checked<std::optional<json::object>>;

struct Call {
  /// From QueueUrl, or else from the path.
  Checked<Bytes> queue_name() const;
  std::string url_of(BytesView queue) const;
  std::string user_arn() const;
  /// Refuses a user who has no permission at all for it.
  Checked<void> check_visible(std::string_view kind, BytesView name) const;
  Checked<void> check_disk() const;
  /// For an attribute of a queue or topic. A policy has no effect, which the log says. Errors: invalid_argument, for
  /// encryption, and for a policy that denies something in a cluster with logins.
  Status admit_attribute(BytesView name, BytesView value) const;
  using UseQueue = std::function<Task<Answer>(KnownQueue&)>;
  /// With what this node knows of the request's queue. After a fault that a stale queue may explain, `use` is called
  /// again with a fresh one, so it must then have changed nothing.
  Task<Answer> with_queue(Permission permission, UseQueue use);

  Endpoint& endpoint;
  Session& session;
  Parameters parameters;
  std::string region, origin;  // "http://127.0.0.1:4566"
  Bytes path, trace_header;
  Instant began;
  const std::function<bool()>& has_client_gone;
};

struct Action {
  std::string_view name;
  Task<Answer> (*serve)(Call&);
};

// Each is defined in the file of its name.
std::span<const Action> queue_actions();
std::span<const Action> message_actions();
std::span<const Action> move_actions();
std::span<const Action> topic_actions();
std::span<const Action> subscription_actions();
std::span<const Action> publish_actions();

/// The names of the queues whose RedrivePolicy names this one.
Task<Checked<std::vector<Bytes>>> dead_letter_sources(Call& call, Bytes queue);
/// The statements of a policy, with or without that of the label. Faults: the reason alone.
Checked<Bytes> with_statement(BytesView policy, json::object empty_policy, BytesView label,
                              std::optional<json::object> statement);
/// One text, or a list of several, as policies have them.
json::value one_or_many(const std::vector<BytesView>& texts, fmt::format_string<BytesView> format);

}  // namespace asterism::queues::aws
