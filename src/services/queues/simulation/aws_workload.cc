#include "services/queues/simulation/aws_workload.h"

#include <boost/json.hpp>
#include <set>

#include "front/http/http_client.h"
#include "front/simulation/workload.h"
#include "services/queues/aws/queue_attributes.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t simulated_groups = 3, idle_rounds_max = 30;
constexpr Duration call_patience = 4s;
/// The first is FIFO. The second gets the messages of a topic, and the third is its dead-letter queue.
constexpr BytesView ordered = "ordered.fifo", plain = "plain", dead = "dead";

class SqsWorkload final : public simulation::Workload {
 public:
  SqsWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict, Random& plan)
      : Workload(cluster, verdict, 58), batch_(plan.between(1, 10)), pause_max_(plan.between(100, 600) * 1ms) {}

  std::string describe() const override { return fmt::format("queues over SQS, with batches of {}", batch_); }

  Task<void> set_up() override {
    for (size_t attempt = 0; attempt < idle_rounds_max; ++attempt, co_await sleep_for(500ms))
      if (co_await create_all()) co_return;
    verdict_.fail("the queues cannot be created");
  }

  void start() override {
    for (size_t group = 0; group < simulated_groups; ++group) add_client(group, send_until_stopped(group));
    add_client(0, repeat([this] { return publish_next(); }));
    size_t client = 0;
    for (const BytesView queue : {ordered, ordered, plain, dead}) {
      add_client(client, repeat([this, client, queue] { return work(client, queue); }));
      ++client;
    }
  }

  Task<void> change_late() override { (void)co_await send_next(0, 0); }

  Task<void> final_check() override {
    is_draining_ = true;
    for (size_t idle = 0; !verdict_.failed(); ++idle) {
      const uint64_t before = operations_;
      for (const BytesView queue : {ordered, plain, dead}) co_await drain(queue);
      if (operations_ > before) idle = 0;
      const auto missing =
          std::ranges::find_if(answered_, [this](const Bytes& body) { return !perhaps_deleted_.contains(body); });
      if (missing == answered_.end()) break;
      if (idle == idle_rounds_max) verdict_.fail(fmt::format("the answered message {} is lost", *missing));
    }
  }

 private:
  using Named = std::pair<BytesView, Bytes>;  // a queue and a body

  static Bytes body_of(size_t group, uint64_t number) { return fmt::format("{}.{}", group, number); }

  Task<void> repeat(std::function<Task<Status>()> step) {
    while (goes_on()) {
      (void)co_await step();
      co_await sleep_for(random_.between(1, pause_max_ / 1ms) * 1ms);
    }
  }

  Task<Result<Bytes>> post(size_t client, HttpHeaders headers, Bytes body) {
    HttpCall call{.to = cluster_.address(cluster_.some_node(random_), "sqs"),
                  .method = HttpMethod::post,
                  .headers = std::move(headers),
                  .body = std::move(body),
                  .limit = call_patience};
    CO_TRY(HttpResponse response,
           co_await http_call(cluster_.client_machine(client % cluster_.clients()).network(), std::move(call)));
    if (response.status == 200) co_return std::move(response.body);
    if (response.status != 503 && !response.body.contains("has expired"))
      verdict_.fail("a request is refused: " + response.body);
    co_return fail(ErrorCode::unavailable, "{}", response.body);
  }

  Task<Result<json::object>> sqs(size_t client, std::string action, json::object parameters) {
    CO_TRY(const Bytes answer,
           co_await post(client, {{"X-Amz-Target", "AmazonSQS." + action}}, json::serialize(parameters)));
    co_return json::parse(answer).as_object();
  }

  Task<Result<Bytes>> sns(std::string action, std::string more) {
    return post(0, {}, fmt::format("Action={}&TopicArn={}&{}", action, arn_of("sns", "r", "news"), more));
  }

  Task<Status> create_all() {
    const json::object redrive{{"deadLetterTargetArn", arn_of("sqs", "r", dead)}, {"maxReceiveCount", 2}};
    const std::pair<BytesView, json::object> queues[] = {
        {ordered, {{"FifoQueue", "true"}, {"ContentBasedDeduplication", "true"}}},
        {dead, {}},
        {plain, {{"DelaySeconds", "1"}, {"RedrivePolicy", json::serialize(redrive)}}}};
    for (const auto& [name, attributes] : queues)
      CO_TRY_STATUS(co_await sqs(0, "CreateQueue", {{"QueueName", name}, {"Attributes", attributes}}));
    CO_TRY_STATUS(co_await sns("CreateTopic", "Name=news"));
    CO_TRY_STATUS(co_await sns(
        "Subscribe", "Protocol=sqs&Attributes.entry.1.key=RawMessageDelivery&Attributes.entry.1.value=true&Endpoint=" +
                         arn_of("sqs", "r", plain)));
    co_return Status();
  }

  /// Leaves no message to be sent again. A restore may follow, which forgets the ids for deduplication.
  Task<void> send_until_stopped(size_t group) {
    co_await repeat([this, group] { return send_next(group, group); });
    while (!verdict_.failed() && !co_await send_next(group, group)) co_await sleep_for(pause_max_);
  }

  /// A message is sent until it is answered, and sometimes once more.
  Task<Status> send_next(size_t client, size_t group) {
    const Bytes body = body_of(group, next_number_[group]);
    CO_TRY(const json::object answer,
           co_await sqs(client, "SendMessage",
                        {{"QueueUrl", ordered}, {"MessageBody", body}, {"MessageGroupId", std::to_string(group)}}));
    note_id(body, answer);
    answered_.insert(body);
    if (!goes_on() || random_.chance(0.9)) ++next_number_[group];
    ++operations_;
    co_return Status();
  }

  Task<Status> publish_next() {
    const Bytes body = body_of(simulated_groups, next_number_[simulated_groups]++);
    CO_TRY_STATUS(co_await sns("Publish", "Message=" + body));
    answered_.insert(body);
    ++operations_;
    co_return Status();
  }

  void note_id(const Bytes& body, const json::object& message) {
    const BytesView id = *Parameters(message).text("MessageId");
    if (ids_.try_emplace(body, id).first->second != id)
      verdict_.fail(fmt::format("the message {} is in its queue twice", body));
  }

  /// `asked`: the number of the receive. `earlier`: the bodies before it in the answer.
  void check_received(BytesView queue, const json::object& message, uint64_t asked, const std::set<Bytes>& earlier) {
    const Parameters members(message);
    const Bytes body(*members.text("Body"));
    note_id(body, message);
    if (const auto deleted = deleted_.find({queue, body}); deleted != deleted_.end() && deleted->second < asked)
      verdict_.fail(fmt::format("the message {} returns to the queue {} after its deletion", body, queue));
    // After a restore the count begins anew, with another first receive.
    const Parameters attributes(members.map("Attributes"));
    const std::string count = fmt::format("{} since {}", *attributes.text("ApproximateReceiveCount"),
                                          *attributes.text("ApproximateFirstReceiveTimestamp"));
    if (!counts_[{queue, body}].insert(count).second)
      verdict_.fail(fmt::format("the message {} comes again with the same count", body));
    const uint64_t number = std::stoull(body.substr(2));
    if (queue != ordered || number == 0) return;
    const Bytes before = body_of(body[0] - '0', number - 1);
    if (!earlier.contains(before) && !perhaps_deleted_.contains(before))
      verdict_.fail(fmt::format("the message {} comes while {} is not deleted", body, before));
  }

  Task<Status> work(size_t client, BytesView queue) {
    const uint64_t asked = ++receives_;
    json::object wanted{{"QueueUrl", queue},
                        {"MaxNumberOfMessages", batch_},
                        {"WaitTimeSeconds", 1},
                        {"VisibilityTimeout", is_draining_ ? 20 : 2}};
    wanted["AttributeNames"].emplace_array().push_back("All");
    CO_TRY(json::object answer, co_await sqs(client, "ReceiveMessage", std::move(wanted)));
    const json::array messages = answer.contains("Messages") ? answer["Messages"].as_array() : json::array();
    std::set<Bytes> bodies;
    for (const json::value& each : messages) {
      check_received(queue, each.as_object(), asked, bodies);
      bodies.emplace(each.at("Body").as_string());
    }
    if (!is_draining_ && random_.chance(0.1)) co_return Status();
    if (!is_draining_ && random_.chance(0.1)) co_await sleep_for(3s);
    for (const json::value& each : messages) {
      const Bytes body(each.at("Body").as_string());
      perhaps_deleted_.insert(body);
      CO_TRY_STATUS(
          co_await sqs(client, "DeleteMessage", {{"QueueUrl", queue}, {"ReceiptHandle", each.at("ReceiptHandle")}}));
      deleted_.try_emplace({queue, body}, receives_);
      ++operations_;
    }
    co_return Status();
  }

  /// Until a receive deletes nothing. Each receive from an empty queue waits a second.
  Task<void> drain(BytesView queue) {
    uint64_t before = 0;
    do {
      before = operations_;
      (void)co_await work(0, queue);
    } while (operations_ > before && !verdict_.failed());
  }

  const uint64_t batch_;
  const Duration pause_max_;
  bool is_draining_ = false;
  uint64_t receives_ = 0;
  std::array<uint64_t, simulated_groups + 1> next_number_{};  // the last is of the topic
  std::set<Bytes> answered_, perhaps_deleted_;
  std::map<Bytes, Bytes> ids_;
  std::map<Named, uint64_t> deleted_;  // with the number of receives that had begun by then
  std::map<Named, std::set<Bytes>> counts_;
};

}  // namespace

std::unique_ptr<simulation::Workload> make_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                    Random& plan) {
  return simulation::make_workload<SqsWorkload>(cluster, verdict, plan);
}

}  // namespace asterism::queues::aws
