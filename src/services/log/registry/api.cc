#include "services/log/registry/api.h"

#include <boost/json/serialize.hpp>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "front/http/json_members.h"
#include "services/log/registry/subjects.h"

namespace asterism::log::registry {

namespace {

namespace json = boost::json;

constexpr size_t listed_schemas_max = 1000, listed_schema_bytes_max = 32 << 20;

Outcome<int32_t> version_in(const std::string& text) {
  const std::optional<int32_t> number = folded(text) == "latest" ? Subjects::latest : parse_as<int32_t>(text);
  if (number > 0 || number == Subjects::latest) return *number;
  return refuse(Code::invalid_version,
                "The specified version '{}' is not a valid version id. Allowed values are between [1, 2^31-1] and the "
                "string \"latest\"",
                text);
}

/// Null if it is absent or null.
const json::value* given(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  return value == nullptr || value->is_null() ? nullptr : value;
}

Outcome<std::string> text_in(const json::object& object, std::string_view name) {
  const json::value* value = given(object, name);
  if (value != nullptr && !value->is_string()) return refuse(Code::bad_request, "\"{}\" must be a string", name);
  return value == nullptr ? "" : std::string(value->get_string());
}

Outcome<int32_t> number_in(const json::object& object, std::string_view name) {
  const json::value* value = given(object, name);
  if (value == nullptr) return 0;
  if (value->is_int64() && std::in_range<int32_t>(value->get_int64())) return static_cast<int32_t>(value->get_int64());
  return refuse(Code::bad_request, "\"{}\" must be an integer", name);
}

/// Empty if the object lacks the member.
Outcome<std::string> word_in(const json::object& object, std::string_view name, Code code,
                             std::initializer_list<std::string_view> words) {
  TRY(const std::string text, text_in(object, name));
  for (const std::string_view word : words)
    if (folded(word) == folded(text)) return std::string(word);
  if (given(object, name) == nullptr) return "";
  return refuse(code, "Invalid {}. Valid values are {}", name, fmt::join(words, ", "));
}

/// Clients send these as null or empty where they do not use them.
Outcome<void> refuse_absent_features(const json::object& object, Code code, std::initializer_list<const char*> names) {
  const auto is_unused = [](this const auto& self, const json::value& value) -> bool {
    if (!value.is_object()) return value.is_null() || value == false || value == json::array();
    return std::ranges::all_of(value.get_object(), [&](const auto& member) { return self(member.value()); });
  };
  for (const char* name : names)
    if (const json::value* value = given(object, name); value != nullptr && !is_unused(*value))
      return refuse(code, "\"{}\" is not supported", name);
  return {};
}

Outcome<void> read_references(const json::object& body, proto::Schema& schema) {
  const json::value* references = given(body, "references");
  if (references == nullptr) return {};
  if (!references->is_array() || !std::ranges::all_of(references->get_array(), &json::value::is_object))
    return refuse(Code::bad_request, "\"references\" must be an array of objects");
  for (const json::value& each : references->get_array()) {
    proto::Reference& reference = *schema.add_references();
    TRY(*reference.mutable_name(), text_in(each.get_object(), "name"));
    TRY(*reference.mutable_subject(), text_in(each.get_object(), "subject"));
    TRY(const int32_t version, number_in(each.get_object(), "version"));
    reference.set_version(version);
  }
  return {};
}

void add_schema_members(const proto::Schema& schema, json::object& object) {
  if (schema.format() != proto::Schema::AVRO) object["schemaType"] = proto::Schema::Format_Name(schema.format());
  json::array references;
  for (const proto::Reference& each : schema.references())
    references.push_back(json::object{{"name", each.name()}, {"subject", each.subject()}, {"version", each.version()}});
  if (!references.empty()) object["references"] = std::move(references);
  object["schema"] = schema.text();
}

class RestCall {
 public:
  using Reply = Outcome<std::string>;

  RestCall(const proto::Question& question, Draft& draft, Subjects& subjects)
      : call_(question.call()), draft_(draft), subjects_(subjects) {}

  Reply serve() {
    if (call_.method() == "POST" || call_.method() == "PUT") TRY_STATUS(read_body());
    if (is("GET", {})) return "{}";
    if (is("GET", {"contexts"})) return R"(["."])";
    if (is("GET", {"schemas", "types"})) return R"(["JSON","PROTOBUF","AVRO"])";
    if (is("GET", {"schemas"})) return list_schemas();
    if (is("GET", {"schemas", "ids", "*"}) || is("GET", {"schemas", "ids", "*", "*"})) return show_id();
    if (is("GET", {"subjects"})) return list_subjects();
    if (is("GET", {"subjects", "*", "versions"})) return list_versions();
    if (is("GET", {"subjects", "*", "versions", "*"}) || is("GET", {"subjects", "*", "versions", "*", "*"}))
      return show_version();
    if (is("POST", {"subjects", "*"}) || is("POST", {"subjects", "*", "versions"})) return look_up_or_add();
    if (is("DELETE", {"subjects", "*"}) || is("DELETE", {"subjects", "*", "versions", "*"})) return remove();
    if (is("POST", {"compatibility", "subjects", "*", "versions"}) ||
        is("POST", {"compatibility", "subjects", "*", "versions", "*"}))
      return test_compatibility();
    if (call_.path_size() > 2 || call_.method() == "POST") return no_such_path();
    if (word(0) == "config") return call_.method() == "PUT" ? set_config() : show_or_remove_config();
    if (word(0) == "mode") return call_.method() == "PUT" ? set_mode() : show_or_remove_mode();
    return no_such_path();
  }

  bool is_partial = false;

 private:
  static std::unexpected<Refusal> no_such_path() { return refuse(Code::no_such_path, "HTTP 404 Not Found"); }
  static std::string text_of(const json::value& value) { return json::serialize(value); }

  std::string word(int place) const { return place < call_.path_size() ? call_.path(place) : ""; }

  bool is(std::string_view method, std::initializer_list<std::string_view> pattern) const {
    const auto fits = [](const std::string& text, std::string_view wanted) {
      return wanted == "*" ? !text.empty() : text == wanted;
    };
    return call_.method() == method && std::ranges::equal(call_.path(), pattern, fits);
  }

  std::string parameter(std::string_view name) const {
    const auto found = std::ranges::find(call_.query(), name, &proto::Pair::key);
    return found == call_.query().end() ? "" : found->value();
  }
  bool flag(std::string_view name) const { return folded(parameter(name)) == "true"; }
  bool with_deleted() const { return flag("deleted") || flag("deletedOnly"); }
  bool is_listed(const PlacedVersion& version) const {
    return version.stored.is_deleted() ? with_deleted() : !flag("deletedOnly");
  }

  Outcome<void> read_body() {
    auto body = parse_json_object(call_.body());
    if (!body) return refuse(Code::bad_request, "The body is no JSON object");
    body_ = std::move(*body);
    return {};
  }

  /// What `offset` and `limit` choose of so many items.
  std::pair<size_t, size_t> page_of(size_t count, size_t limit_max = SIZE_MAX) const {
    const size_t first = std::min<size_t>(count, std::max(0, parse_as<int32_t>(parameter("offset")).value_or(0)));
    const int32_t limit = parse_as<int32_t>(parameter("limit")).value_or(-1);
    return {first, first + std::min({count - first, limit_max, limit > 0 ? static_cast<size_t>(limit) : SIZE_MAX})};
  }

  /// Without repetitions.
  std::string list_of(json::array items) const {
    items.erase(std::unique(items.begin(), items.end()), items.end());
    const auto [first, end] = page_of(items.size());
    return text_of(json::array(items.begin() + first, items.begin() + end));
  }

  Outcome<proto::Schema> shown(int32_t id) const {
    return subjects_.shown_schema(id, folded(parameter("format")) == "serialized");
  }

  Outcome<json::object> described(const PlacedVersion& version) const {
    json::object object{
        {"subject", version.place.subject}, {"version", version.place.version}, {"id", version.stored.id()}};
    TRY(const proto::Schema schema, shown(version.stored.id()));
    add_schema_members(schema, object);
    if (version.stored.is_deleted()) object["deleted"] = true;
    return object;
  }

  Outcome<std::vector<PlacedVersion>> readable_versions() const {
    std::string prefix = parameter("subjectPrefix");
    // The default context, or all contexts.
    if (prefix.starts_with(":.:") || prefix.starts_with(":*:")) prefix.erase(0, 3);
    TRY(std::vector<PlacedVersion> all, draft_.versions_by_prefix(prefix));
    std::erase_if(all, [&](const PlacedVersion& each) { return !subjects_.may(Permission::read, each.place.subject); });
    return all;
  }

  Reply list_subjects() const {
    TRY(const auto all, readable_versions());
    std::map<std::string, bool> is_live;
    for (const PlacedVersion& each : all) is_live[each.place.subject] |= !each.stored.is_deleted();
    json::array names;
    for (const auto& [name, lives] : is_live)
      if (lives ? !flag("deletedOnly") : with_deleted()) names.emplace_back(name);
    return list_of(std::move(names));
  }

  Reply list_schemas() const {
    TRY(const auto all, readable_versions());
    std::vector<const PlacedVersion*> chosen;
    for (const PlacedVersion& each : all) {
      if (!is_listed(each)) continue;
      if (flag("latestOnly") && !chosen.empty() && chosen.back()->place.subject == each.place.subject)
        chosen.pop_back();
      chosen.push_back(&each);
    }
    std::string items;
    for (auto [next, end] = page_of(chosen.size(), listed_schemas_max); next < end; ++next) {
      TRY(const json::object item, described(*chosen[next]));
      items += (items.empty() ? "" : ",") + json::serialize(item);
      if (items.size() > listed_schema_bytes_max)
        return refuse(Code::too_large, "The list has more than {} MiB: use offset and limit",
                      listed_schema_bytes_max >> 20);
    }
    return "[" + items + "]";
  }

  Reply show_id() const {
    const std::optional<int32_t> id = parse_as<int32_t>(word(2));
    if (!id) return no_such_path();
    TRY(const auto uses, subjects_.uses(*id));
    if (word(3) == "subjects" || word(3) == "versions") {
      json::array items;
      for (const PlacedVersion& use : uses) {
        const json::object version{{"subject", use.place.subject}, {"version", use.place.version}};
        if (is_listed(use)) items.push_back(word(3) == "subjects" ? version.at("subject") : version);
      }
      return list_of(std::move(items));
    }
    TRY(const proto::Schema schema, shown(*id));
    if (word(3) == "schema") return schema.text();
    if (!word(3).empty()) return no_such_path();
    TRY_STATUS(check_format(schema));
    json::object object;
    add_schema_members(schema, object);
    if (flag("fetchMaxId")) object["maxId"] = draft_.last_id();
    return json::serialize(object);
  }

  Outcome<void> check_format(const proto::Schema& schema) const {
    if (folded(parameter("format")) != "resolved" || schema.references().empty()) return {};
    return refuse(Code::bad_request, "format=resolved is not supported");
  }

  Reply list_versions() const {
    TRY(const auto all, subjects_.versions(word(1), with_deleted()));
    json::array numbers;
    for (const PlacedVersion& each : all)
      if (is_listed(each)) numbers.emplace_back(each.place.version);
    return list_of(std::move(numbers));
  }

  Reply show_version() const {
    TRY(const int32_t number, version_in(word(3)));
    TRY(const PlacedVersion version, subjects_.version({word(1), number}, with_deleted() || word(4) == "referencedby"));
    if (word(4) == "referencedby") {
      TRY(const auto referrers, draft_.referrers_of(version.place));
      json::array ids;
      for (const PlacedVersion& each : referrers)
        if (is_listed(each)) ids.emplace_back(each.stored.id());
      return list_of(std::move(ids));
    }
    TRY(const proto::Schema schema, shown(version.stored.id()));
    TRY_STATUS(check_format(schema));
    if (word(4) == "schema") return schema.text();
    if (!word(4).empty()) return no_such_path();
    TRY(const json::object object, described(version));
    return json::serialize(object);
  }

  Outcome<Subjects::Offer> offer_for(std::string subject) const {
    TRY(const std::string type, word_in(body_, "schemaType", Code::invalid_schema, {"AVRO", "JSON", "PROTOBUF"}));
    TRY_STATUS(refuse_absent_features(body_, Code::invalid_schema,
                                      {"metadata", "ruleSet", "schemaTagsToAdd", "schemaTagsToRemove"}));
    Subjects::Offer offer{.subject = std::move(subject), .schema = {}, .normalizes = flag("normalize")};
    if (proto::Schema::Format format{}; proto::Schema::Format_Parse(type, &format)) offer.schema.set_format(format);
    TRY(*offer.schema.mutable_text(), text_in(body_, "schema"));
    TRY_STATUS(read_references(body_, offer.schema));
    TRY(const int32_t id, number_in(body_, "id"));
    TRY(const int32_t version, number_in(body_, "version"));
    offer.id = std::max(id, 0);
    offer.version = std::max(version, 0);
    return offer;
  }

  Reply look_up_or_add() {
    TRY(const Subjects::Offer offer, offer_for(word(1)));
    TRY(const PlacedVersion version, word(2).empty() ? subjects_.look_up(offer, with_deleted()) : subjects_.add(offer));
    TRY(const json::object object, described(version));
    return json::serialize(object);
  }

  Reply remove() {
    std::optional<int32_t> number;
    if (!word(3).empty()) {
      TRY(number, version_in(word(3)));
    }
    TRY(const std::vector<int32_t> removed, subjects_.remove(word(1), number, flag("permanent")));
    return number ? std::to_string(removed[0]) : fmt::format("[{}]", fmt::join(removed, ","));
  }

  Reply test_compatibility() {
    std::optional<int32_t> number;
    if (!word(4).empty()) {
      TRY(number, version_in(word(4)));
    }
    TRY(const Subjects::Offer offer, offer_for(word(2)));
    TRY(const std::vector<std::string> obstacles, subjects_.obstacles(offer, number));
    json::object object{{"is_compatible", obstacles.empty()}};
    json::array messages;
    for (const std::string& each : obstacles) messages.emplace_back(to_utf8(each));
    if (flag("verbose")) object["messages"] = std::move(messages);
    return json::serialize(object);
  }

  static std::string config_text(const proto::Settings& settings, std::string_view level_name) {
    json::object object;
    if (!settings.compatibility().empty()) object[level_name] = settings.compatibility();
    if (settings.has_normalize()) object["normalize"] = settings.normalize();
    return json::serialize(object);
  }

  Outcome<proto::Settings> shown_settings() const {
    TRY_STATUS(subjects_.check(call_.method() == "GET" ? Permission::read : Permission::alter, word(1)));
    if (word(1).empty() || flag("defaultToGlobal")) return subjects_.effective_settings(word(1));
    TRY(proto::Settings own, draft_.settings(word(1)));
    return own;
  }

  Reply show_or_remove_config() {
    TRY(const proto::Settings settings, shown_settings());
    if (settings.compatibility().empty() && !settings.has_normalize())
      return refuse(call_.method() == "GET" ? Code::no_subject_config : Code::subject_not_found,
                    "Subject '{}' does not have subject-level compatibility configured", word(1));
    if (call_.method() == "DELETE") TRY_STATUS(subjects_.configure(word(1), {}));
    return config_text(settings, "compatibilityLevel");
  }

  Reply set_config() {
    TRY_STATUS(refuse_absent_features(body_, Code::invalid_config,
                                      {"alias", "compatibilityGroup", "compatibilityPolicy", "validateFields",
                                       "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"}));
    proto::Settings config;
    TRY(*config.mutable_compatibility(), word_in(body_, "compatibility", Code::invalid_config,
                                                 {"NONE", "BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE",
                                                  "FORWARD_TRANSITIVE", "FULL_TRANSITIVE"}));
    if (const json::value* normalize = given(body_, "normalize")) {
      if (!normalize->is_bool()) return refuse(Code::bad_request, "\"normalize\" must be a boolean");
      config.set_normalize(normalize->get_bool());
    }
    if (config.ByteSizeLong() == 0)
      return refuse(Code::invalid_config, "The body has neither compatibility nor normalize");
    TRY_STATUS(subjects_.configure(word(1), config));
    return config_text(config, "compatibility");
  }

  Reply show_or_remove_mode() {
    TRY(const proto::Settings settings, shown_settings());
    if (settings.mode().empty())
      return refuse(call_.method() == "GET" ? Code::no_subject_mode : Code::subject_not_found,
                    "Subject '{}' does not have subject-level mode configured", word(1));
    if (call_.method() == "DELETE") TRY_STATUS(subjects_.set_mode(word(1), "", false));
    return fmt::format(R"({{"mode":"{}"}})", settings.mode());
  }

  Reply set_mode() {
    TRY(const std::string mode,
        word_in(body_, "mode", Code::invalid_mode, {"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"}));
    if (mode.empty()) return refuse(Code::invalid_mode, "The body has no mode");
    TRY(const bool is_set, subjects_.set_mode(word(1), mode, flag("force")));
    is_partial = !is_set;
    return fmt::format(R"({{"mode":"{}"}})", mode);
  }

  const proto::Question::Call& call_;
  Draft& draft_;
  Subjects& subjects_;
  json::object body_;
};

Outcome<proto::Answer> answer_on(const proto::Question& question, Draft& draft, const Rights* rights) {
  Subjects subjects(draft, rights);
  if (question.has_find()) return subjects.find_for_reader(question.find());
  if (const proto::Question::Latest& latest = question.latest(); question.has_latest())
    return subjects.latest_for_writer(latest.subject(), latest.first(), latest.registers());
  proto::Answer answer;
  if (question.has_restore()) {
    for (const proto::Pair& pair : question.restore().changes())
      if (const Status restored = draft.restore(pair.key(), pair.value()); !restored)
        return refuse(Code::not_permitted, "{}", restored.error().message);
    return answer;
  }
  RestCall call(question, draft, subjects);
  TRY(*answer.mutable_text(), call.serve());
  answer.set_is_partial(call.is_partial);
  return answer;
}

}  // namespace

proto::Answer answer_question(const proto::Question& question, const OrderedMap& map, const Rights* rights) {
  Result<Draft> draft = Draft::open(map);
  Outcome<proto::Answer> outcome =
      draft ? answer_on(question, *draft, rights) : std::unexpected(Refusal(draft.error()));
  if (outcome) {
    *outcome->mutable_command() = draft->command();
    return std::move(*outcome);
  }
  proto::Answer refusal;
  refusal.set_error_code(static_cast<int32_t>(outcome.error().code));
  refusal.set_text(to_utf8(outcome.error().message));
  return refusal;
}

}  // namespace asterism::log::registry
