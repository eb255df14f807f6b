// The tasks of SQS that move dead letters back. The node that has started one runs it, and notes its progress in an
// argument of the queue.
#include <boost/json.hpp>

#include "engine/base/base64.h"
#include "front/http/json_members.h"
#include "services/queues/aws/call.h"
#include "services/queues/aws/envelope.h"

namespace asterism::queues::aws {

namespace {

constexpr BytesView tasks_name = "tasks";
constexpr size_t kept_tasks_max = 10;
constexpr int64_t moved_per_second_max = 500, moved_at_once = 100;
/// A task that has noted nothing for so long has died with its node. The leases of its messages end then too.
constexpr Duration task_silence_max = 30s;

std::unexpected<Fault> no_resource(std::string_view parameter) {
  return std::unexpected(
      Fault("ResourceNotFoundException",
            fmt::format("The resource that you specified for the {} parameter doesn't exist.", parameter), 404));
}

bool is_active(const json::object& task) {
  const auto status = Parameters(task).text("Status");
  return status == "RUNNING" || status == "CANCELLING";
}

int64_t number_of(const json::object& task, std::string_view name) {
  return Parameters(task).number(name).value_or(std::nullopt).value_or(0);
}

/// The latest first, as ListMessageMoveTasks has them, and with "Id" and "Seen".
std::vector<json::object> tasks_of(const QueueAttributes& attributes, WallTime now) {
  boost::system::error_code error;
  json::value stored = json::parse(attributes.text(tasks_name), error);
  std::vector<json::object> tasks;
  for (size_t i = 0; stored.is_array() && i < stored.as_array().size(); ++i) {
    if (!stored.at(i).is_object()) continue;
    json::object& task = tasks.emplace_back(std::move(stored.at(i).as_object()));
    if (!is_active(task) || number_of(task, "Seen") > now.us - task_silence_max / 1us) continue;
    task["Status"] = "FAILED";
    task["FailureReason"] = "The node that ran the task has stopped. Start another task.";
  }
  return tasks;
}

using ChangeTasks = std::function<Checked<void>(std::vector<json::object>&)>;

Task<Checked<void>> change_tasks(Endpoint& endpoint, Bytes queue, ChangeTasks change) {
  return endpoint.change_attributes(
      std::move(queue), [&endpoint, change](QueueAttributes& attributes) -> Checked<void> {
        std::vector<json::object> tasks = tasks_of(attributes, endpoint.now());
        TRY_STATUS(change(tasks));
        tasks.resize(std::min(tasks.size(), kept_tasks_max));
        attributes.put(tasks_name, json::serialize(json::array(tasks.begin(), tasks.end())));
        return {};
      });
}

class MoveTask {
 public:
  struct Order {
    std::string id{};
    proto::QueueName source{};
    std::optional<Bytes> destination{};  // none: where each message has died
    int64_t per_second = 0;              // 0: no limit
    int64_t messages = 0;
    std::optional<Principal> user{};
  };

  static Task<void> run(Endpoint& endpoint, Order order) {
    MoveTask task(endpoint, std::move(order));
    while (co_await task.move_for_a_second()) {
    }
  }

 private:
  MoveTask(Endpoint& endpoint, Order order)
      : endpoint_(endpoint),
        order_(std::move(order)),
        session_(endpoint.broker, {.vhost = order_.source.vhost(), .user = order_.user}) {}

  /// False if the task has ended.
  Task<bool> move_for_a_second() {
    const Instant end = endpoint_.broker.context.executor.now() + 1s;
    const int64_t goal =
        order_.per_second > 0 ? std::min(order_.messages, moved_ + order_.per_second) : order_.messages;
    Checked<bool> has_more = true;
    while (has_more == true && moved_ < goal && endpoint_.broker.context.executor.now() < end)
      has_more = co_await move_some(std::min(goal - moved_, moved_at_once));
    bool goes_on = false;
    const auto noted = co_await change_tasks(endpoint_, order_.source.name(), [&](std::vector<json::object>& tasks) {
      goes_on = !tasks.empty() && Parameters(tasks.front()).text("Id") == order_.id && note(tasks.front(), has_more);
      return Checked<void>();
    });
    if (order_.per_second > 0) co_await sleep_until(end);
    co_return noted&& goes_on;
  }

  bool note(json::object& task, const Checked<bool>& has_more) const {
    task["ApproximateNumberOfMessagesMoved"] = moved_;
    task["Seen"] = endpoint_.now().us;
    if (!is_active(task)) return false;
    if (task["Status"] == "CANCELLING") {
      task["Status"] = "CANCELLED";
    } else if (!has_more) {
      task["Status"] = "FAILED";
      task["FailureReason"] = has_more.error().code();
    } else if (!*has_more || moved_ >= order_.messages) {
      task["Status"] = "COMPLETED";
    }
    return is_active(task);
  }

  /// Says whether there were any.
  Task<Checked<bool>> move_some(int64_t most) {
    proto::Command command;
    *command.mutable_queue() = order_.source;
    command.mutable_receive()->set_most(static_cast<uint32_t>(most));
    command.mutable_receive()->set_lease_ms(task_silence_max / 1ms);
    CO_TRY(const proto::Outcome received, co_await endpoint_.broker.groups.propose(command));
    std::vector<std::shared_ptr<Receipt>> receipts;
    Checked<bool> result = !received.leased().empty();
    for (const proto::Leased& each : received.leased()) {
      receipts.push_back(std::make_shared<Receipt>());
      if (const Checked<void> sent = send(each, receipts.back()); !sent) result = std::unexpected(sent.error());
    }
    CO_TRY_STATUS(co_await session_.sender().drain());
    for (int i = 0; i < received.leased_size(); ++i) {
      auto& change = *command.mutable_change_leases()->add_changes();
      *change.mutable_handle() = received.leased(i).handle();
      const bool has_arrived = receipts[i]->is_routed && !receipts[i]->is_refused;
      moved_ += has_arrived ? 1 : 0;
      if (!has_arrived) change.set_lease_ms(0);
      if (!has_arrived && result) result = fault(receipts[i]->is_refused ? "OverLimit" : "QueueDoesNotExist", "");
    }
    if (!receipts.empty()) CO_TRY_STATUS(co_await endpoint_.broker.groups.propose(std::move(command)));
    co_return result;
  }

  Checked<void> send(const proto::Leased& leased, const std::shared_ptr<Receipt>& receipt) {
    TRY(Message message, Message::decode(leased.message()));
    if (message.is_large()) return fault("MessageTooLarge", "");
    TRY(Properties properties, Properties::decode(message.properties));
    FieldTable& headers = properties.headers ? *properties.headers : properties.headers.emplace();
    const Bytes target = order_.destination.value_or(Bytes(headers.text("x-last-death-queue")));
    if (target.empty()) return fault("CouldNotDetermineMessageSource", "");
    TRY_STATUS(session_.check(Permission::write, queue_resources, target));
    std::erase_if(headers.entries,
                  [](const auto& each) { return each.first.starts_with("x-") && each.first.contains("death"); });
    // As in AWS it is a new message.
    Bytes sealed;
    if (message.envelope.starts_with(Message::sqs_envelope)) {
      TRY(auto envelope, parsed<proto::SqsEnvelope>(message.envelope.substr(1)));
      envelope.set_sent_us(endpoint_.now().us);
      message.envelope = sealed = Message::sqs_envelope + envelope.SerializeAsString();
      properties.message_id = endpoint_.new_uuid();
    }
    const Bytes encoded = properties.encode();
    message.properties = encoded;
    message.routing_key = target;
    message.prepare_move();
    session_.sender().enqueue(queue_name(session_.vhost(), target), message.encode(), receipt);
    return {};
  }

  Endpoint& endpoint_;
  const Order order_;
  Session session_;
  int64_t moved_ = 0;
};

Task<Checked<std::shared_ptr<KnownQueue>>> queue_in(Call& call, BytesView arn, std::string_view parameter,
                                                    Permission permission) {
  const BytesView name = name_in_arn("sqs", arn).value_or("");
  CO_TRY_STATUS(call.session.check(permission, queue_resources, name));
  auto queue = co_await call.endpoint.describe(Bytes(name));
  if (!queue && queue.error().status < 500) co_return no_resource(parameter);
  co_return queue;
}

Task<Answer> start_move_task(Call& call) {
  CO_TRY(const BytesView source_arn, call.parameters.required("SourceArn"));
  CO_TRY(const auto rate, call.parameters.number("MaxNumberOfMessagesPerSecond", 1, moved_per_second_max,
                                                 "Must be between 1 and 500, if provided"));
  CO_TRY(const auto source, co_await queue_in(call, source_arn, "SourceArn", Permission::read));
  CO_TRY(const auto sources, co_await dead_letter_sources(call, source->name().name()));
  if (sources.empty())
    co_return fault("InvalidParameterValueException", "Source queue must be configured as a Dead Letter Queue.");
  MoveTask::Order order{.id = call.endpoint.new_uuid(),
                        .source = source->name(),
                        .per_second = rate.value_or(0),
                        .messages = static_cast<int64_t>(source->info.state().ready()),
                        .user = call.session.user()};
  const int64_t now_us = call.endpoint.now().us;
  json::object task{{"Id", order.id},
                    {"Seen", now_us},
                    {"Status", "RUNNING"},
                    {"SourceArn", source_arn},
                    {"ApproximateNumberOfMessagesMoved", 0},
                    {"ApproximateNumberOfMessagesToMove", order.messages},
                    {"StartedTimestamp", now_us / 1000}};
  if (rate) task["MaxNumberOfMessagesPerSecond"] = *rate;
  if (const BytesView arn = call.parameters.text("DestinationArn").value_or(""); !arn.empty()) {
    CO_TRY(const auto destination, co_await queue_in(call, arn, "DestinationArn", Permission::write));
    order.destination = destination->name().name();
    if (is_fifo(*order.destination) != is_fifo(order.source.name()))
      co_return fault("InvalidParameterValueException",
                      "The source and the destination must be the same type of queue.");
    task["DestinationArn"] = arn;
  }
  const std::string handle = to_base64(json::serialize(json::object{{"taskId", order.id}, {"sourceArn", source_arn}}));
  task["TaskHandle"] = handle;
  CO_TRY_STATUS(
      co_await change_tasks(call.endpoint, order.source.name(), [&](std::vector<json::object>& tasks) -> Checked<void> {
        if (!tasks.empty() && is_active(tasks.front()))
          return fault("InvalidParameterValueException",
                       "There is already a task running. Only one active task is allowed for a source queue arn at a "
                       "given time.");
        tasks.insert(tasks.begin(), task);
        return {};
      }));
  call.endpoint.move_tasks.spawn(MoveTask::run(call.endpoint, std::move(order)));
  co_return json::object{{"TaskHandle", handle}};
}

Task<Answer> list_move_tasks(Call& call) {
  CO_TRY(const BytesView arn, call.parameters.required("SourceArn"));
  CO_TRY(const auto most,
         call.parameters.number("MaxResults", 1, kept_tasks_max, "Must be between 1 and 10, if provided"));
  CO_TRY(const auto source, co_await queue_in(call, arn, "SourceArn", Permission::read));
  json::object answer;
  json::array& results = answer["Results"].emplace_array();
  for (json::object& task : tasks_of(source->attributes, call.endpoint.now())) {
    if (task["Status"] != "RUNNING") task.erase("TaskHandle");
    task.erase("Id");
    task.erase("Seen");
    if (std::cmp_less(results.size(), most.value_or(1))) results.push_back(std::move(task));
  }
  co_return answer;
}

Task<Answer> cancel_move_task(Call& call) {
  Bytes decoded;
  const bool is_base64 = from_base64(call.parameters.text("TaskHandle").value_or(""), decoded);
  const auto handle = is_base64 ? parse_json_object(decoded) : std::nullopt;
  if (!handle) co_return fault("InvalidParameterValueException", "Value for parameter TaskHandle is invalid.");
  const Parameters named(*handle);
  CO_TRY(const auto source,
         co_await queue_in(call, named.text("sourceArn").value_or(""), "SourceArn", Permission::read));
  int64_t moved = 0;
  CO_TRY_STATUS(co_await change_tasks(
      call.endpoint, source->name().name(), [&](std::vector<json::object>& tasks) -> Checked<void> {
        if (tasks.empty() || !is_active(tasks.front()) || Parameters(tasks.front()).text("Id") != named.text("taskId"))
          return std::unexpected(Fault("ResourceNotFoundException", "Task does not exist.", 404));
        tasks.front()["Status"] = "CANCELLING";
        moved = number_of(tasks.front(), "ApproximateNumberOfMessagesMoved");
        return {};
      }));
  co_return json::object{{"ApproximateNumberOfMessagesMoved", moved}};
}

}  // namespace

std::span<const Action> move_actions() {
  static constexpr Action all[] = {{"StartMessageMoveTask", start_move_task},
                                   {"ListMessageMoveTasks", list_move_tasks},
                                   {"CancelMessageMoveTask", cancel_move_task}};
  return all;
}

}  // namespace asterism::queues::aws
