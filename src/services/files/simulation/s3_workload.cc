#include "services/files/simulation/s3_workload.h"

#include "engine/base/digest.h"
#include "engine/base/parse_as.h"
#include "front/http/http_client.h"
#include "services/files/s3/request.h"
#include "services/files/s3/xml.h"
#include "services/files/simulation/workload.h"

namespace asterism::simulation {

namespace {

class ObjectLoad final : public Workload {
 public:
  ObjectLoad(ClientView& cluster, Verdict& verdict, Random& plan)
      : Workload(cluster, verdict, 87),
        racers_(plan.between(2, 4)),
        pause_max_(plan.between(20, 300) * 1ms),
        layout_(static_cast<Layout>(cluster.simulation().stream(stream_of_layout).below(layout_names.size()))),
        is_coded_(cluster.simulation().stream(stream_of_coding).chance(0.5)) {}

  std::string describe() const override {
    return fmt::format("{}objects of S3 in {}, with {} conditional writers", is_coded_ ? "coded " : "",
                       layout_names[static_cast<size_t>(layout_)], racers_);
  }

  /// The clients create the bucket.
  void start() override {
    for (size_t client = 0; client < racers_; ++client) add_client(client, repeat([=, this] { return race(client); }));
    add_client(0, repeat([this] { return replace(0); }));
    for (size_t client = 0; client < 2; ++client)
      add_client(client, repeat([=, this] { return read_replaced(client); }));
    if (is_coded_) add_client(0, repeat([this] { return set_coding(0); }));
    if (layout_ == Layout::directory && !is_coded_) return;
    add_client(1, repeat([this] { return keep(1); }));
    if (layout_ == Layout::converted) add_client(0, repeat([this] { return convert(0); }));
  }

  Task<void> change_late() override { (void)co_await replace(0); }

  Task<void> final_check() override {
    constexpr Duration limit = 60s;
    const Instant until = cluster_.simulation().now() + limit;
    while (!verdict_.failed()) {
      const Status checked = co_await check_all();
      if (checked) break;
      if (cluster_.simulation().now() >= until) verdict_.fail("the objects cannot be read: " + checked.error().message);
      co_await sleep_for(200ms);
    }
  }

 private:
  enum class Layout : uint8_t { directory, flat, versioned, converted };
  static constexpr std::array layout_names{"a directory", "a flat bucket", "a bucket with versions",
                                           "a directory that is converted"};
  static constexpr uint64_t stream_of_layout = 8701, stream_of_coding = 8702;
  static constexpr uint16_t simulated_console_port = 7070;
  /// Of the keys that are written once.
  static constexpr size_t kept_max = 40, kept_before_conversion = 10;
  static constexpr std::string_view raced_key = "a/raced", replaced_key = "a+/b/replaced";
  static constexpr Duration patience = 3s;

  /// A body that was sent. Its number, from 1 on, is its place in `versions_`; 0 stands for no object.
  struct Version {
    std::string key{};
    Bytes md5{};
    size_t replaces = 0, generation = 0;  // of the raced key
    bool is_acknowledged = false;
    size_t successor = 0;  // that is known to have replaced it
  };
  struct Kept {
    std::string key{};
    size_t version = 0;
    std::string id{};  // in S3, if the bucket has versions
    bool may_lack = false, is_deleted = false;
  };
  struct Seen {
    size_t version = 0;
    std::string etag{};
  };

  Task<void> repeat(std::function<Task<Status>()> step) {
    while (goes_on()) {
      if (co_await step()) ++operations_;
      co_await sleep_for(sim::random_between(random_, 1ms, pause_max_));
    }
  }

  /// An empty directory becomes flat when it asks for versions, or for a policy with Deny.
  Task<Status> create_bucket(Network& network, HttpCall request) {
    std::vector<std::pair<std::string, Bytes>> puts{{"/load", ""}};
    if (layout_ == Layout::versioned)
      puts.emplace_back("/load?versioning",
                        s3::XmlWriter("VersioningConfiguration").text("Status", "Enabled").finish());
    if (layout_ == Layout::flat)
      puts.emplace_back("/load?policy",
                        R"({"Statement":{"Effect":"Deny","Principal":"x","Action":"*","Resource":"*"}})");
    request.method = HttpMethod::put;
    for (const auto& put : puts) {
      std::tie(request.target, request.body) = put;
      CO_TRY(const HttpResponse response, co_await http_call(network, request));
      if (response.status >= 300) co_return fail(ErrorCode::unavailable, "{}", response.body);
    }
    has_bucket_ = true;
    co_return Status();
  }

  /// Errors: all whose outcome is unknown.
  Task<Result<HttpResponse>> call(size_t client, HttpMethod method, std::string target, Bytes body = {},
                                  HttpHeaders headers = {}) {
    Network& network = cluster_.client_machine(client % cluster_.clients()).network();
    HttpCall request{.to = cluster_.address(cluster_.some_node(random_), "s3"), .method = method, .limit = patience};
    if (!has_bucket_) CO_TRY_STATUS(co_await create_bucket(network, request));
    request.target = "/load/" + target;
    request.headers = std::move(headers);
    request.body = std::move(body);
    CO_TRY(HttpResponse response, co_await http_call(network, std::move(request)));
    if (response.status >= 500) co_return fail(ErrorCode::unavailable, "{}", response.body);
    co_return response;
  }

  Bytes new_body(Version version, double large_share = 0.1) {
    constexpr int64_t small_bytes_max = 2000, large_bytes = 100'000;
    Bytes body = fmt::format("{}\n", versions_.size());
    const auto size =
        static_cast<size_t>(random_.chance(large_share) ? large_bytes : random_.between(0, small_bytes_max));
    while (body.size() < size) ByteWriter(body).u64_be(random_.next());
    version.md5 = md5(body);
    versions_.push_back(std::move(version));
    return body;
  }

  std::unexpected<Error> broken(std::string what) {
    verdict_.fail(std::move(what));
    return fail(ErrorCode::internal, "a promise is broken");
  }

  Task<Result<Seen>> read(size_t client, std::string_view key, std::string query = {}) {
    CO_TRY(const HttpResponse response, co_await call(client, HttpMethod::get, percent_encode(key, "/") + query));
    if (response.status == 404) co_return Seen();
    const size_t number = parse_as<uint64_t>(BytesView(response.body).substr(0, response.body.find('\n'))).value_or(0);
    const std::string* etag = response.header("ETag");
    if (etag == nullptr || number >= versions_.size() || versions_[number].key != key ||
        versions_[number].md5 != md5(response.body))
      co_return broken(fmt::format("{} has {} bytes that are no whole object", key, response.body.size()));
    co_return Seen{.version = number, .etag = *etag};
  }

  // The key for which writers race.

  Status note_winner(size_t winner) {
    size_t& successor = versions_[versions_[winner].replaces].successor;
    if (successor != 0 && successor != winner)
      return broken(fmt::format("the conditional writes {} and {} have both won", successor, winner));
    successor = winner;
    newest_generation_ = std::max(newest_generation_, versions_[winner].generation);
    return {};
  }

  Task<Result<Seen>> read_raced(size_t client) {
    const size_t known = newest_generation_;
    CO_TRY(Seen seen, co_await read(client, raced_key));
    if (versions_[seen.version].generation < known)
      co_return broken(fmt::format("{} has gone back from its generation {}", raced_key, known));
    if (seen.version != 0) CO_TRY_STATUS(note_winner(seen.version));
    co_return seen;
  }

  Task<Status> race(size_t client) {
    CO_TRY(const Seen seen, co_await read_raced(client));
    const size_t own = versions_.size();
    Bytes body = new_body({.key = std::string(raced_key),
                           .replaces = seen.version,
                           .generation = versions_[seen.version].generation + 1});
    HttpHeaders condition{{seen.version == 0 ? "If-None-Match" : "If-Match", seen.version == 0 ? "*" : seen.etag}};
    CO_TRY(const HttpResponse response,
           co_await call(client, HttpMethod::put, std::string(raced_key), std::move(body), std::move(condition)));
    if (response.status != 200 && response.status != 412) co_return broken("a conditional write gets " + response.body);
    co_return response.status == 200 ? note_winner(own) : Status();
  }

  // The key that one writer replaces.

  Task<Result<HttpResponse>> upload_in_parts(size_t client, std::string target, Bytes body) {
    CO_TRY(const HttpResponse begun, co_await call(client, HttpMethod::post, target + "?uploads"));
    const auto document = s3::parse_document(begun.body, "InitiateMultipartUploadResult");
    if (!document) co_return begun;
    target += fmt::format("?uploadId={}", document->text_of("UploadId"));
    s3::XmlWriter parts("CompleteMultipartUpload");
    parts.open("Part").number("PartNumber", 1).text("ETag", to_hex(md5(body)));
    CO_TRY(const HttpResponse part, co_await call(client, HttpMethod::put, target + "&partNumber=1", std::move(body)));
    if (part.status != 200) co_return part;
    co_return co_await call(client, HttpMethod::post, target, parts.finish());
  }

  Task<Status> replace(size_t client) {
    const size_t own = versions_.size();
    const std::string target = percent_encode(replaced_key, "/");
    Bytes body = new_body({.key = std::string(replaced_key)});
    CO_TRY(const HttpResponse response,
           co_await (random_.chance(0.2) ? upload_in_parts(client, target, std::move(body))
                                         : call(client, HttpMethod::put, target, std::move(body))));
    if (response.status != 200) co_return broken("a write gets " + response.body);
    versions_[own].is_acknowledged = true;
    last_replacement_ = own;
    co_return Status();
  }

  /// A write whose outcome is unknown may take effect at any later time.
  Task<Status> read_replaced(size_t client) {
    const size_t known = last_replacement_;
    CO_TRY(const Seen seen, co_await read(client, replaced_key));
    if (seen.version < known && (seen.version == 0 || versions_[seen.version].is_acknowledged))
      co_return broken(fmt::format("{} has lost its acknowledged version {}", replaced_key, known));
    co_return Status();
  }

  // Keys that are written once, and may be deleted. With versions, a deleted one is still there under its id.

  Task<Status> keep(size_t client) {
    if (kept_.size() == kept_max || (!kept_.empty() && random_.chance(0.3))) co_return co_await drop_or_read(client);
    Kept kept{.key = fmt::format("kept/{}", versions_.size()), .version = versions_.size()};
    Bytes body = new_body({.key = kept.key}, 0.5);
    HttpHeaders headers;
    if (is_coded_ && random_.chance(0.5)) headers.emplace_back("x-amz-server-side-encryption", "AES256");
    CO_TRY(const HttpResponse response,
           co_await call(client, HttpMethod::put, kept.key, std::move(body), std::move(headers)));
    if (response.status != 200) co_return broken("a write gets " + response.body);
    if (const std::string* id = response.header("x-amz-version-id")) kept.id = *id;
    if (kept.id.empty() == (layout_ == Layout::versioned)) co_return broken(kept.key + " has a wrong version id");
    kept_.push_back(std::move(kept));
    co_return Status();
  }

  Task<Status> drop_or_read(size_t client) {
    const size_t index = random_.below(kept_.size());
    if (index % 4 != 0) co_return co_await read_kept(client, kept_[index]);
    kept_[index].may_lack = true;
    CO_TRY(const HttpResponse response, co_await call(client, HttpMethod::delete_, kept_[index].key));
    if (response.status != 204) co_return broken("a deletion gets " + response.body);
    kept_[index].is_deleted = true;
    co_return Status();
  }

  Task<Status> read_kept(size_t client, Kept kept) {
    CO_TRY(const Seen latest, co_await read(client, kept.key));
    if (latest.version == 0 && !kept.may_lack) co_return broken(kept.key + " is gone");
    if (latest.version != 0 && kept.is_deleted) co_return broken(kept.key + " was deleted and is there");
    if (kept.id.empty()) co_return Status();
    CO_TRY(const Seen named, co_await read(client, kept.key, "?versionId=" + kept.id));
    if (named.version != kept.version) co_return broken(fmt::format("{} has lost its version {}", kept.key, kept.id));
    co_return Status();
  }

  /// Asks any node, so that several of them move objects at once.
  Task<Status> convert(size_t client) {
    if (kept_.size() < kept_before_conversion) co_return fail(ErrorCode::unavailable, "it is too early");
    co_return co_await ask_route(client, "/files/convert", R"({"name":"load"})");
  }

  /// Mostly on, so that pieces are recoded both ways. A cluster with several datacenters refuses.
  Task<Status> set_coding(size_t client) {
    constexpr Duration setting_lasts = 2s;
    const std::string body = fmt::format(R"({{"path":"s3://load","coded":{}}})", random_.chance(0.75));
    CO_TRY_STATUS(co_await ask_route(client, "/files/coding", body));
    co_await sleep_for(setting_lasts);
    co_return Status();
  }

  Task<Status> ask_route(size_t client, std::string target, std::string body) {
    const HttpCall request{.to = {cluster_.address(cluster_.some_node(random_), "s3").host, simulated_console_port},
                           .method = HttpMethod::post,
                           .target = target,
                           .headers = {{"Content-Type", "application/json"}},
                           .body = std::move(body),
                           .limit = patience};
    CO_TRY(const HttpResponse response, co_await http_call(cluster_.client_machine(client).network(), request));
    if (response.status == 401 || response.status == 403) co_return broken(target + " answers " + response.body);
    if (response.status != 200) co_return fail(ErrorCode::unavailable, "{}", response.body);
    co_return Status();
  }

  Task<Status> check_all() {
    for (size_t i = 0; i < kept_.size(); ++i) CO_TRY_STATUS(co_await read_kept(0, kept_[i]));
    CO_TRY_STATUS(co_await read_raced(0));
    CO_TRY_STATUS(co_await read_replaced(0));
    CO_TRY(const HttpResponse listing, co_await call(0, HttpMethod::get, "?list-type=2"));
    const auto is_listed = [&](std::string_view key) {
      return listing.body.contains(fmt::format("<Key>{}</Key>", key));
    };
    if ((newest_generation_ > 0 && !is_listed(raced_key)) || (last_replacement_ > 0 && !is_listed(replaced_key)))
      co_return broken("the listing lacks a key: " + listing.body);
    for (const Kept& kept : kept_)
      if (is_listed(kept.key) ? kept.is_deleted : !kept.may_lack)
        co_return broken("the listing is wrong about " + kept.key);
    co_return Status();
  }

  const size_t racers_;
  const Duration pause_max_;
  const Layout layout_;
  const bool is_coded_;  // and some of the kept objects are encrypted
  bool has_bucket_ = false;
  std::vector<Kept> kept_;  // that were acknowledged
  std::vector<Version> versions_{Version()};
  size_t newest_generation_ = 0;  // of the raced key, that was acknowledged or read
  size_t last_replacement_ = 0;   // that was acknowledged
};

}  // namespace

std::unique_ptr<Workload> make_files_workload(ClientView& cluster, Verdict& verdict, Random& plan) {
  constexpr uint64_t stream_of_choice = 8700;
  const bool is_s3 = cluster.simulation().stream(stream_of_choice).chance(1.0 / 3);
  return is_s3 ? make_workload<ObjectLoad>(cluster, verdict, plan) : make_workload<FileLoad>(cluster, verdict, plan);
}

}  // namespace asterism::simulation
