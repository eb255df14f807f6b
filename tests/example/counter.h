// An example service: named counters in many groups, and their total, which follows them after a delay.
//   POST /add?name=N    adds a step to the counter, and answers its value
//   GET /value?name=N   reads the counter
//   GET /total?least=X  waits until the total is X or more, and answers it; 204 if it is still less after three seconds
#pragma once

#include <charconv>

#include "engine/cluster/defects.h"
#include "front/groups/group_set.h"
#include "front/http/http_client.h"
#include "front/service/service.h"
#include "front/simulation/workload.h"

namespace asterism::counter {

inline constexpr ServiceSetting step{.name = "counter_step",
                                     .type = ServiceSetting::Type::number,
                                     .standard = "1",
                                     .least = 1,
                                     .most = 1000,
                                     .option = "--counter-step",
                                     .help = "The amount that a request adds (1)"};
inline constexpr Defect count_twice{"count_twice"};
inline constexpr Defect bugs[] = {count_twice, defect::repeat_batch, defect::repeat_hand_over, defect::drop_hand_over,
                                  defect::forget_timers};
inline constexpr size_t name_bytes_max = 100;

inline std::optional<uint64_t> parse_number(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end()) return std::nullopt;
  return number;
}

/// A command or a question: its kind as u8, the number as varint, and the name. A real service uses protobuf.
struct Message {
  enum class Kind : uint8_t {
    add = 1,     // from a client: adds the number to the counter
    report = 2,  // from a timer: hands what the counter has gained to the total's group
    credit = 3,  // from another group: adds the number to the total
    value = 4,   // asks for the counter
    total = 5,   // asks for the total, once it has reached the number
  };
  Kind kind{};
  uint64_t number = 0;
  std::string name{};

  Bytes encode() const {
    Bytes bytes;
    ByteWriter out(bytes);
    out.u8(static_cast<uint8_t>(kind));
    out.varint(number);
    out.raw(name);
    return bytes;
  }
  static Message decode(BytesView bytes) {
    ByteReader in(bytes);
    return {.kind = Kind{in.u8()}, .number = in.varint(), .name = std::string(in.rest())};
  }
};

/// The counters of one group. The group of the key "total" has the total as well.
class Counters final : public GroupMachine {
 public:
  static constexpr BytesView total_key = "total";
  static constexpr Duration report_after = 500ms;

  using GroupMachine::GroupMachine;

 private:
  Result<Bytes> take(BytesView bytes) override {
    const Message command = Message::decode(bytes);
    if (command.kind == Message::Kind::add) return add(command.name, command.number);
    if (command.kind == Message::Kind::report) return report(command.name);
    if (command.kind != Message::Kind::credit) return fail(ErrorCode::unsupported, "an unknown command");
    notify(total_key);
    return increase(Bytes(total_key), command.number);
  }
  Result<std::optional<Bytes>> answer(BytesView bytes) const override {
    const Message question = Message::decode(bytes);
    TRY(const uint64_t value, read(question.kind == Message::Kind::total ? total_key : "value/" + question.name));
    if (value < question.number) return std::nullopt;
    return std::to_string(value);
  }

  Result<Bytes> add(const std::string& name, uint64_t amount) {
    TRY(const uint64_t unreported, read("unreported/" + name));
    const Message later{.kind = Message::Kind::report, .name = name};
    if (unreported == 0) TRY_STATUS(set_timer(name, {now().us + report_after / 1us}, later.encode()));
    TRY_STATUS(increase("unreported/" + name, amount));
    return increase("value/" + name, amount);
  }
  /// While the outbox is full this fails, and the timer runs again.
  Result<Bytes> report(const std::string& name) {
    TRY(const uint64_t unreported, read("unreported/" + name));
    const Message credit{.kind = Message::Kind::credit, .number = unreported};
    TRY_STATUS(hand_over(group_of(total_key), credit.encode()));
    TRY_STATUS(map().apply(std::vector<OrderedMap::Change>{{"unreported/" + name, std::nullopt}}));
    return Bytes();
  }
  Result<uint64_t> read(BytesView key) const {
    TRY(const auto stored, map().get(key));
    return parse_number(stored.value_or("0")).value_or(0);
  }
  Result<Bytes> increase(const Bytes& key, uint64_t amount) {
    TRY(const uint64_t before, read(key));
    Bytes after = std::to_string(before + amount);
    TRY_STATUS(map().apply(std::vector<OrderedMap::Change>{{key, after}}));
    return after;
  }
};

class Counter final : public Service {
 public:
  explicit Counter(ServiceContext context) : context_(std::move(context)) {}
  Status listen(std::string_view, const Address& address) override {
    TRY(auto listener, context_.clients.listen(address));
    const auto handler = [this](Message::Kind kind) {
      return [this, kind](HttpRequest request) { return serve(kind, std::move(request)); };
    };
    HttpRouter router;
    router.add(HttpMethod::post, "/add", handler(Message::Kind::add));
    router.add(HttpMethod::get, "/value", handler(Message::Kind::value));
    router.add(HttpMethod::get, "/total", handler(Message::Kind::total));
    HttpServerOptions options;
    options.traffic = &context_.traffic;
    server_.emplace(context_.executor, std::move(listener), std::move(router), context_.log, options);
    return {};
  }
  void stop() override { server_.reset(); }
  void report(MetricsPage& page) const override {
    const bool leads = groups_.is_leader(groups_.group_of(Counters::total_key));
    page.gauge("counter_leader", "1 on the leader of the total's group.", leads);
  }
  Task<Result<Holdings>> holdings(Instant) override { co_return Holdings{.counts = {{"groups", group_count}}}; }
  Task<std::vector<std::string>> verify(Instant deadline) override { return groups_.verify(deadline); }

 private:
  static constexpr uint32_t group_count = 8;

  Task<HttpResponse> serve(Message::Kind kind, HttpRequest request) {
    if (auto refused = co_await context_.http_guard.refusal(request, false)) co_return std::move(*refused);
    const std::string* name = request.parameter("name");
    const std::string* least = request.parameter("least");
    const std::optional<uint64_t> number = parse_number(least != nullptr ? *least : "0");
    if (name != nullptr && name->size() > name_bytes_max) co_return HttpResponse::text(400, "the name is too long");
    if (!number) co_return HttpResponse::text(400, "least must be a number");
    const auto answer = co_await call({.kind = kind, .number = *number, .name = name != nullptr ? *name : ""});
    if (!answer) co_return HttpResponse::text(503, answer.error().message);
    co_return HttpResponse::text(*answer ? 200 : 204, answer->value_or(""));
  }
  Task<Result<std::optional<Bytes>>> call(Message message) {
    const Instant now = context_.executor.now();
    if (message.kind == Message::Kind::total) {
      const Bytes key(Counters::total_key);
      co_return co_await groups_.wait(groups_.group_of(key), message.encode(), {key}, now + 3s);
    }
    const uint32_t group = groups_.group_of(message.name);
    if (message.kind == Message::Kind::value) co_return co_await groups_.query(group, message.encode(), now + 10s);
    message.number = *context_.settings.number(step);
    if (context_.defects.has(count_twice)) (void)co_await groups_.propose(group, message.encode(), now + 10s);
    co_return co_await groups_.propose(group, message.encode(), now + 10s);
  }

  ServiceContext context_;
  GroupSet groups_{context_.member,
                   {.name = "counter", .folder = "counter", .groups = group_count, .rpc_method = 9000},
                   GroupSet::make_machine<Counters>};
  std::optional<HttpServer> server_;
};

/// Each counter has one writer, so its value is known but for the additions without an answer. The total never falls,
/// never exceeds what was sent, and in the end is the sum of the counters.
class Additions final : public simulation::Workload {
 public:
  Additions(simulation::ClientView& cluster, simulation::Verdict& verdict, Random&) : Workload(cluster, verdict, 99) {}
  std::string describe() const override { return "counters"; }
  void start() override {
    for (size_t counter = 0; counter < writers_.size(); ++counter) add_client(0, keep_adding(counter));
    add_client(0, follow_total());
  }
  /// Leaves timers for the restart of all nodes.
  Task<void> change_late() override {
    for (size_t counter = 0; counter < writers_.size(); ++counter) co_await add(counter);
  }
  Task<void> final_check() override {
    uint64_t sum = 0;
    for (size_t counter = 0; counter < writers_.size(); ++counter) {
      std::optional<uint64_t> value;
      while (!value) value = co_await call(HttpMethod::get, fmt::format("/value?name={}", counter));
      check_value(counter, *value, writers_[counter].value);
      sum += *value;
    }
    // A timer is late by as much as the clocks of two leaders differ.
    for (int attempt = 0; attempt < 15 && total_ < sum; ++attempt) co_await await_total(sum);
    co_await sleep_for(2 * Counters::report_after);
    co_await await_total(0);
    if (total_ != sum) verdict_.fail(fmt::format("the total is {}, and the counters add up to {}", total_, sum));
  }

 private:
  struct Writer {
    uint64_t value = 0;  // in the latest answer
    uint64_t sent = 0;   // additions
  };

  Task<std::optional<uint64_t>> call(HttpMethod method, std::string target) {
    co_await sleep_for(random_.between(1, 100) * 1ms);
    const Address node = cluster_.address(cluster_.some_node(random_), "counter");
    const auto got = co_await http_call(cluster_.client_machine(0).network(),
                                        {.to = node, .method = method, .target = std::move(target), .limit = 12s});
    if (!got || got->status != 200) co_return std::nullopt;
    ++operations_;
    co_return parse_number(got->body);
  }
  void check_value(size_t counter, uint64_t value, uint64_t least) {
    Writer& writer = writers_[counter];
    if (value < least || value > writer.sent)
      verdict_.fail(fmt::format("the counter is {} after {} to {} additions to it", value, least, writer.sent));
    writer.value = value;
  }
  Task<void> add(size_t counter) {
    ++writers_[counter].sent;
    const auto value = co_await call(HttpMethod::post, fmt::format("/add?name={}", counter));
    if (value) check_value(counter, *value, writers_[counter].value + 1);
  }
  Task<void> keep_adding(size_t counter) {
    while (goes_on()) co_await add(counter);
  }
  Task<void> await_total(uint64_t least) {
    const auto total = co_await call(HttpMethod::get, fmt::format("/total?least={}", least));
    if (!total) co_return;
    uint64_t sent = 0;
    for (const Writer& writer : writers_) sent += writer.sent;
    if (*total < std::max(least, total_) || *total > sent)
      verdict_.fail(fmt::format("the total is {} after {}, for {} or more, of {} sent", *total, total_, least, sent));
    total_ = *total;
  }
  Task<void> follow_total() {
    while (goes_on()) co_await await_total(random_.chance(0.5) ? total_ + 1 : 0);
  }

  std::array<Writer, 6> writers_;
  uint64_t total_ = 0;  // in the latest answer
};

inline ServiceDescriptor describe_counter() {
  return {.name = "counter",
          .ports = {{.name = "counter", .standard = 7100, .clients = "clients of the counter"}},
          .settings = {&step},
          .resources = {"counters"},
          .data_folder = "counter",
          .backup = {.left_out_because = "the counts are examples"},
          .defects = bugs,
          .make = make_service<Counter>,
          .make_workload = simulation::make_workload<Additions>};
}

}  // namespace asterism::counter
