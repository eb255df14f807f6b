#include "simulator/disasters.h"

#include <boost/json.hpp>

#include "front/http/http_client.h"
#include "front/http/json_members.h"
#include "front/service/services.h"
#include "simulator/all_services_run.h"

namespace asterism::simulation {
namespace {

constexpr Duration disaster_call_limit = 60s, disaster_patience = 120s, disaster_look_every = 300ms;
/// All survivors find a dead machine down within this time.
constexpr Duration death_noticed_within = 3s;

/// Four to seven machines in one rack, or in three of any sizes.
std::vector<NodePlace> choose_racks(const RunOptions& options) {
  sim::SeededRandom random(options.seed);
  const uint64_t machines = options.nodes.value_or(static_cast<uint32_t>(random.between(4, 7)));
  const uint64_t racks = random.chance(0.5) ? 1 : 3;
  std::vector<NodePlace> places;
  for (uint64_t i = 0; i < machines; ++i)
    places.push_back({.datacenter = "dc1", .rack = fmt::format("rack{}", i < racks ? i : random.below(racks))});
  return places;
}

std::set<std::string_view> names_of_all_services() {
  std::set<std::string_view> names;
  for (const ServiceDescriptor& service : all_services()) names.insert(service.name);
  return names;
}

class DisasterRun final : public AllServicesRun {
 public:
  explicit DisasterRun(const RunOptions& options)
      : AllServicesRun(options, {.idle_services = names_of_all_services(), .nodes = choose_racks(options)}) {}

  uint64_t objects_read() const { return objects_read_; }

 private:
  using Nodes = std::vector<size_t>;

  void play() override;
  Task<void> all();
  Task<void> lose_machines();
  Task<void> lose_rack();
  Task<void> lose_majority();
  Task<void> restart_all();

  Task<HttpResponse> call(std::optional<size_t> node, bool is_s3, HttpCall request);
  Task<HttpResponse> post(std::string target, boost::json::object body);
  Task<boost::json::object> ask_problems();
  Task<bool> remove(size_t dead);
  Task<void> await_calm();
  Task<void> write_objects();
  Task<void> read_objects();
  Task<void> kill(Nodes nodes);
  Nodes members_in_any_order();

  std::map<std::string, Bytes> objects_;  // that were acknowledged, by path
  uint64_t buckets_ = 0, objects_read_ = 0;
  bool was_rescued_ = false;
};

DisasterRun::Nodes DisasterRun::members_in_any_order() {
  Nodes nodes;
  for (size_t node = 0; node < cluster_->nodes(); ++node)
    if (cluster_->present(node)) nodes.insert(nodes.begin() + std::ptrdiff_t(random_.below(nodes.size() + 1)), node);
  return nodes;
}

/// Repeats the request until a node answers without an error of its own. `node`: none for any member that runs.
Task<HttpResponse> DisasterRun::call(std::optional<size_t> node, bool is_s3, HttpCall request) {
  request.limit = disaster_call_limit;
  for (const Instant until = simulation_.now() + disaster_patience;; co_await sleep_for(disaster_look_every)) {
    const NodeConfig& asked = cluster_->config(node.value_or(cluster_->some_node(random_)));
    request.to = is_s3 ? asked.service_address("s3") : asked.http();
    const Result<HttpResponse> response = co_await http_call(cluster_->client_machine(0).network(), request);
    if (response && response->status < 500) co_return *response;
    if (simulation_.now() < until) continue;
    verdict_.fail(fmt::format("{} fails: {}", request.target, response ? response->body : response.error().message));
    co_return HttpResponse::text(500, "");
  }
}

Task<HttpResponse> DisasterRun::post(std::string target, boost::json::object body) {
  return call({}, false,
              {.method = HttpMethod::post,
               .target = std::move(target),
               .headers = {{"Content-Type", "application/json"}},
               .body = boost::json::serialize(body)});
}

boost::json::object object_in(const HttpResponse& response) {
  return parse_json_object(response.body).value_or(boost::json::object());
}

/// No disk is ever damaged, so only a rescue may lose data.
Task<boost::json::object> DisasterRun::ask_problems() {
  const boost::json::object problems = object_in(co_await call({}, false, {.target = "/problems"}));
  if (!was_rescued_ && !array_member(problems, "errors").empty())
    verdict_.fail("data is lost without --lose-data: " + boost::json::serialize(problems.at("errors")));
  co_return problems;
}

/// Until the members have changed, and all data has its replicas.
Task<void> DisasterRun::await_calm() {
  const auto lacks_replicas = [](const boost::json::value& warning) { return warning.at("missing") != 0; };
  for (const Instant until = simulation_.now() + disaster_patience; !verdict_.failed();) {
    co_await sleep_for(disaster_look_every);
    const boost::json::object problems = co_await ask_problems();
    const bool is_calm = cluster_->all_serving() && !cluster_->freshest()->cluster().change() &&
                         array_member(problems, "without_majority").empty() &&
                         std::ranges::none_of(array_member(problems, "warnings"), lacks_replicas);
    if (is_calm) co_return;
    if (simulation_.now() >= until)
      verdict_.fail("the cluster does not calm down: " + boost::json::serialize(problems));
  }
}

/// Every member writes encrypted objects into a new bucket, which may be flat, and may be coded.
Task<void> DisasterRun::write_objects() {
  constexpr size_t small_bytes = 100, piece_bytes = 70'000;
  const std::string bucket = fmt::format("bucket{}", ++buckets_);
  (void)co_await call({}, true, {.method = HttpMethod::put, .target = "/" + bucket});
  if (random_.chance(0.3)) (void)co_await post("/files/convert", {{"name", bucket}});
  // A cluster with too few machines or racks refuses.
  if (random_.chance(0.8)) (void)co_await post("/files/coding", {{"path", "s3://" + bucket}, {"coded", true}});
  for (const size_t node : members_in_any_order()) {
    for (const size_t bytes : {small_bytes, piece_bytes, piece_bytes + 1}) {
      HttpCall put{.method = HttpMethod::put, .target = fmt::format("/{}/{}-{}", bucket, node, bytes)};
      while (put.body.size() < bytes) ByteWriter(put.body).u64_be(random_.next());
      if (bytes <= piece_bytes) put.headers = {{"x-amz-server-side-encryption", "AES256"}};
      const HttpResponse response = co_await call(node, true, put);
      if (response.status != 200) co_return verdict_.fail(fmt::format("PUT {}: {}", put.target, response.body));
      objects_[put.target] = put.body;
    }
  }
  co_await sleep_for(sim::random_between(random_, 1s, 20s));  // pieces are coded meanwhile
}

Task<void> DisasterRun::read_objects() {
  for (const auto& [path, body] : objects_) {
    const HttpResponse response = co_await call({}, true, {.target = path});
    if (response.body != body) co_return verdict_.fail(fmt::format("GET {} answers {}", path, response.status));
    ++objects_read_;
  }
}

/// The disks stay intact.
Task<void> DisasterRun::kill(Nodes nodes) {
  for (const size_t node : nodes) {
    tell(fmt::format("n{} dies", node + 1));
    cluster_->bury(node, random_.chance(0.5) ? sim::Crash::kill : sim::Crash::power);
  }
  co_await sleep_for(death_noticed_within);
}

/// As `node remove` does it. False if that is refused.
Task<bool> DisasterRun::remove(size_t dead) {
  const NodeConfig& config = cluster_->config(dead);
  const boost::json::object named{{"name", config.name}};
  for (const Instant until = simulation_.now() + disaster_patience; simulation_.now() < until;) {
    const ClusterState& state = cluster_->freshest()->cluster();
    if (state.removed(config.id) || (state.change() && state.change()->leaves.contains(config.id))) co_return true;
    const HttpResponse response = co_await post(state.change() ? "/members/give_up" : "/members/remove_dead", named);
    if (response.body.contains("--lose-data")) {
      tell("the operator is told: " + response.body.substr(0, response.body.find('\n')));
      co_return false;
    }
    co_await sleep_for(1s);
  }
  verdict_.fail(config.name + " is neither removed nor refused");
  co_return false;
}

/// The operator removes the machines that may go, and starts the others again.
Task<void> DisasterRun::lose_machines() {
  constexpr size_t machines_kept = 3;
  Nodes dead = members_in_any_order();
  if (dead.size() <= machines_kept) co_return;
  dead.resize(std::min<size_t>(random_.between(2, 3), (dead.size() - 1) / 2));
  co_await kill(dead);
  const bool has_majority = cluster_->freshest()->health().metadata_has_majority();
  if (array_member(co_await ask_problems(), "without_majority").empty()) co_await read_objects();
  // A removal may wait for a machine that is refused later.
  for (const size_t node : dead) {
    if (has_majority && co_await remove(node)) continue;
    cluster_->revive(node);
    co_await sleep_for(death_noticed_within);
  }
}

/// Unless `status` warns of anything, the objects outlive any one rack.
Task<void> DisasterRun::lose_rack() {
  Nodes rack = members_in_any_order();
  const size_t members = rack.size();
  const NodePlace place = cluster_->config(rack.front()).place;
  std::erase_if(rack, [&](size_t node) { return !cluster_->config(node).place.shares_rack(place); });
  if (rack.size() == members || !array_member(co_await ask_problems(), "warnings").empty()) co_return;
  co_await kill(rack);
  co_await read_objects();
  for (const size_t node : rack) cluster_->revive(node);
}

Task<void> DisasterRun::lose_majority() {
  Nodes dead = members_in_any_order();
  if (dead.size() < 2) co_return;
  dead.resize(dead.size() - random_.between(1, std::min<size_t>(2, dead.size() / 2)));
  co_await kill(dead);
  const HttpResponse planned = co_await post("/rescue", {});
  tell("the plan of the rescue: " + planned.body);
  if (planned.status != 200) co_return verdict_.fail("a rescue is refused: " + planned.body);
  was_rescued_ = true;
  // Each service that keeps data outside groups has one line in every plan.
  const boost::json::object plan = object_in(planned);
  for (const boost::json::value& service : array_member(plan, "services"))
    if (service.at("service") == "files" && service.at("may_be_missing").as_array().size() > 1) objects_.clear();
  const HttpResponse begun = co_await post("/rescue", {{"gone", array_member(plan, "gone")}});
  if (begun.status != 200) verdict_.fail("a rescue does not begin: " + begun.body);
}

Task<void> DisasterRun::restart_all() {
  const Nodes nodes = members_in_any_order();
  co_await kill(nodes);
  for (const size_t node : nodes) cluster_->revive(node);
}

Task<void> DisasterRun::all() {
  using Disaster = Task<void> (DisasterRun::*)();
  static constexpr Disaster disasters[] = {&DisasterRun::lose_machines, &DisasterRun::lose_machines,
                                           &DisasterRun::lose_rack, &DisasterRun::lose_majority};
  co_await write_objects();
  for (uint64_t left = random_.between(1, 2); left > 0 && !verdict_.failed(); --left) {
    co_await await_calm();
    co_await (this->*disasters[random_.below(std::size(disasters))])();
    co_await await_calm();
    co_await read_objects();
    co_await write_objects();
  }
  co_await restart_all();
  co_await await_calm();
  co_await read_objects();
}

void DisasterRun::play() {
  if (!cluster_->config(0).faces.contains("s3")) return verdict_.fail("this program was built without S3");
  if (wait_until_formed()) (void)await("the end of the disasters", 0, all());
}

}  // namespace

RunResult run_disasters(const RunOptions& options) {
  DisasterRun run(options);
  RunResult result = run.go();
  result.operations = run.objects_read();
  return result;
}

}  // namespace asterism::simulation
