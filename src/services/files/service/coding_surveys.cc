#include "services/files/service/coding_surveys.h"

#include <boost/json.hpp>

#include "engine/runtime/timeout.h"
#include "services/files/flat/version_walk.h"
#include "services/files/object_attributes.h"
#include "services/files/piece_spread.h"

namespace asterism {

namespace {

constexpr int wished_at_once = 500;
/// A call waits so long for the end of its survey.
constexpr Duration survey_patience = 500ms;

Task<Result<Names::Attributes>> hidden_attributes_of(ClusterFiles& files, std::string path) {
  files::proto::Question question;
  question.set_path(std::move(path));
  question.set_attributes(true);
  CO_TRY(const files::proto::Answer answer, co_await files.names().ask(names_administrator, std::move(question)));
  co_return from_proto(answer.attributes());
}

/// The uppermost directory whose setting applies at the path; empty if there is none.
Task<Result<std::string>> find_coding_setting(ClusterFiles& files, std::string path) {
  std::string found;
  while (true) {
    CO_TRY(const Names::Attributes attributes, co_await hidden_attributes_of(files, path));
    if (attributes.contains(object_attribute::coding)) found = path;
    if (path == "/" || attributes.contains(object_attribute::flat)) co_return found;
    path.resize(std::max<size_t>(path.rfind('/'), 1));
  }
}

/// Of a path, or of "s3://BUCKET".
Task<Result<std::string>> find_surveyed_directory(s3::Store& store, std::string path) {
  constexpr std::string_view scheme = "s3://";
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  if (path.starts_with(scheme)) {
    const size_t slash = std::min(path.find('/', scheme.size()), path.size());
    const std::string name = path.substr(scheme.size(), slash - scheme.size());
    const s3::Checked<s3::Bucket> bucket = co_await store.find_bucket(name);
    if (!bucket && bucket.error().status == 404) co_return fail(ErrorCode::not_found, "there is no bucket {}", name);
    if (!bucket) co_return fail(ErrorCode::unavailable, "{}", bucket.error().message);
    path = bucket->path + path.substr(slash);
  }
  if (path.starts_with("/.reserved")) co_return fail(ErrorCode::invalid_argument, "name a directory by its own path");
  CO_TRY(const Names::Entry entry, co_await store.files().find(administrator, path));
  if (entry.kind != Names::Kind::directory || entry.id >= FlatFiles::first_id)
    co_return fail(ErrorCode::invalid_argument,
                   "coding is a setting of a directory or of a whole bucket, and {} is neither", path);
  co_return path;
}

Status unless_removed(Status outcome) {
  return !outcome && outcome.error().code == ErrorCode::not_found ? Status() : outcome;
}

}  // namespace

class CodingSurveys::Survey {
 public:
  /// `wish`: none only counts.
  Survey(s3::Store& store, std::string path, std::optional<bool> wish, bool is_set)
      : store_(store), files_(store.files()), path_(std::move(path)), wish_(wish), is_set_(is_set) {}

  static Task<void> run(std::shared_ptr<Survey> survey) {
    survey->outcome_ = co_await survey->walk();
    survey->ended_.wake_all();
  }
  Task<Status> await_end() {
    while (!outcome_) co_await ended_.wait();
    co_return Status();
  }
  bool has_ended() const { return outcome_.has_value(); }

  Result<boost::json::object> describe() const {
    if (outcome_) TRY_STATUS(*outcome_);
    const ClusterState& cluster = files_.context().member.cluster;
    const Result<CodingLayout> plan = plan_coding(staying_nodes(cluster), cluster.stretch());
    boost::json::object described{{"path", path_},
                                  {"done", has_ended()},
                                  {"coded", is_set_},
                                  {"layout", nullptr},
                                  {"files", files_seen_},
                                  {"bytes", bytes_},
                                  {"coded_bytes", coded_bytes_},
                                  {"waiting_bytes", waiting_bytes_},
                                  {"stored_bytes", stored_bytes_}};
    if (plan) described["layout"] = fmt::format("{}+{}", plan->data, plan->parity);
    if (!plan) described["refusal"] = plan.error().message;
    return described;
  }

 private:
  Task<Status> walk() {
    pending_ = {path_};
    // Clones of other services share pieces with files, and may have outlived them.
    if (path_ == "/") pending_.emplace_back(Names::services_path);
    while (!pending_.empty()) {
      const std::string directory = std::move(pending_.back());
      pending_.pop_back();
      CO_TRY_STATUS(unless_removed(co_await visit_directory(directory)));
    }
    co_return co_await send_wishes();
  }

  /// The setting comes first, so that no piece that is written meanwhile is missed.
  Task<Status> visit_directory(std::string directory) {
    CO_TRY(const Names::Attributes attributes, co_await hidden_attributes_of(files_, directory));
    const std::optional<flat::FlatBucket> bucket = flat::state_of(attributes);
    const bool has_setting = attributes.contains(object_attribute::coding);
    if (wish_ == true && !has_setting && (bucket || directory == path_))
      CO_TRY_STATUS(co_await files_.set_any_attribute(names_administrator, directory, object_attribute::coding, ""));
    if (wish_ == false && has_setting)
      CO_TRY_STATUS(
          co_await files_.set_any_attribute(names_administrator, directory, object_attribute::coding, std::nullopt));
    for (std::string after;;) {
      CO_TRY(const Names::Page page,
             co_await files_.list(names_administrator, directory, after, Names::page_entries_max));
      for (const auto& [name, entry] : page.entries) {
        if (entry.kind == Names::Kind::directory) pending_.push_back(Names::path_by_id(entry.id));
        if (entry.kind == Names::Kind::file) CO_TRY_STATUS(unless_removed(co_await visit_file(entry.id)));
      }
      if (!page.more) break;
      after = page.entries.back().first;
    }
    if (bucket) CO_TRY_STATUS(co_await visit_versions(bucket->id()));
    co_return Status();
  }

  Task<Status> visit_file(uint64_t id) {
    files::proto::Question question;
    question.set_path(Names::path_by_id(id));
    question.set_open(true);
    CO_TRY(const files::proto::Answer opened, co_await files_.names().ask(names_administrator, std::move(question)));
    co_return co_await visit_content(opened);
  }

  Task<Status> visit_versions(uint64_t bucket) {
    for (flat::VersionWalk versions(store_.flat().groups(), files_.context().executor, bucket); versions.has_more();) {
      CO_TRY(const std::vector<flat::VersionWalk::Found> found, co_await versions.next());
      for (const flat::VersionWalk::Found& each : found)
        if (!each.answer.object().is_marker()) CO_TRY_STATUS(co_await visit_content(each.answer));
    }
    co_return Status();
  }

  Task<Status> visit_content(const files::proto::Answer& opened) {
    ++files_seen_;
    for (const files::proto::Piece& extent : opened.pieces()) {
      const bool is_wanted = wish_.value_or(extent.wants_coding());
      count(extent, is_wanted);
      if (extent.id() == 0 || is_wanted == extent.wants_coding()) continue;
      wishes_.mutable_wish_coding()->set_wanted(is_wanted);
      wishes_.mutable_wish_coding()->add_pieces(extent.id());
      if (wishes_.wish_coding().pieces_size() == wished_at_once) CO_TRY_STATUS(co_await send_wishes());
    }
    co_return Status();
  }

  void count(const files::proto::Piece& extent, bool is_wanted) {
    bytes_ += extent.bytes();
    if (extent.id() == 0) {
      const size_t replicas =
          std::min<size_t>(files_.context().member.cluster.ring().machines(), ServiceGroup::replicas);
      stored_bytes_ += extent.data().size() * replicas;
      return;
    }
    const CodingLayout layout = layout_of(extent);
    stored_bytes_ += layout.fragment_bytes(extent.bytes()) * holders_of(extent).size();
    if (layout.parity > 0) coded_bytes_ += extent.bytes();
    if (is_wanted != (layout.parity > 0)) waiting_bytes_ += extent.bytes();
  }

  Task<Status> send_wishes() { return files_.piece_owners().take(std::exchange(wishes_, {})); }

  s3::Store& store_;
  ClusterFiles& files_;
  const std::string path_;
  const std::optional<bool> wish_;
  const bool is_set_;
  std::vector<std::string> pending_;  // directories
  files::proto::Step wishes_;
  uint64_t files_seen_ = 0, bytes_ = 0, coded_bytes_ = 0, waiting_bytes_ = 0, stored_bytes_ = 0;
  std::optional<Status> outcome_;
  WaitQueue ended_;
};

Task<Result<std::shared_ptr<CodingSurveys::Survey>>> CodingSurveys::begin(JsonCall& call) {
  Member& member = store_.files().context().member;
  std::optional<bool> wish;
  if (call.body.contains("coded")) wish = call.flag("coded");
  CO_TRY(const std::string path, co_await find_surveyed_directory(store_, call.text("path")));
  CO_TRY(const std::string setting, co_await find_coding_setting(store_.files(), path));
  if (wish == false && !setting.empty() && setting != path)
    co_return fail(ErrorCode::invalid_argument, "{} is coded by the setting of {}: turn that off", path, setting);
  const Result<CodingLayout> plan = plan_coding(staying_nodes(member.cluster), member.cluster.stretch());
  if (wish == true && !plan) co_return fail(ErrorCode::invalid_argument, "{}", plan.error().message);
  if (wish) {
    AuditedAct act(store_.files().context().audit, role_name(call.sender), call.request.from,
                   fmt::format("TURN CODING {} FOR {}", *wish ? "ON" : "OFF", path));
    (void)act.end(Status());
  }
  co_return std::make_shared<Survey>(store_, path, wish, wish.value_or(!setting.empty()));
}

Task<Result<boost::json::object>> CodingSurveys::serve(JsonCall& call) {
  uint64_t number = call.number("survey");
  // Another node may have begun the one that the call names.
  if (!surveys_.contains(number)) {
    CO_TRY(const std::shared_ptr<Survey> begun, co_await begin(call));
    if (surveys_.size() >= surveys_max)
      std::erase_if(surveys_, [](const auto& each) { return each.second->has_ended(); });
    if (surveys_.size() >= surveys_max)
      co_return fail(ErrorCode::overloaded, "this node is going through {} directories already", surveys_max);
    number = store_.files().context().random.next() >> 12 | 1;  // exact in JSON, and never 0
    surveys_[number] = begun;
    tasks_.spawn(Survey::run(begun));
  }
  const std::shared_ptr<Survey> survey = surveys_.at(number);
  (void)co_await with_timeout(survey_patience, survey->await_end());
  if (survey->has_ended()) surveys_.erase(number);
  CO_TRY(boost::json::object answer, survey->describe());
  answer["survey"] = number;
  co_return answer;
}

ServiceRoute CodingSurveys::route() {
  using enum JsonMember::Type;
  JsonRoute wanted{
      .path = "/files/coding", .members = {{"path", text}, {"coded", flag}, {"survey", number}}, .superuser = true};
  return JsonRouter(store_.files().context().http_guard)
      .route(std::move(wanted),
             JsonRouter::HandlerOf<boost::json::object>([this](JsonCall& call) { return serve(call); }));
}

}  // namespace asterism
