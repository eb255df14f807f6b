#include "services/queues/aws/wire.h"

#include <boost/json.hpp>
#include <map>
#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "engine/base/work.h"
#include "front/http/json_members.h"
#include "services/queues/errors.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t query_parameters_max = 2000, query_depth_max = 10, fault_bytes_max = 2000;
constexpr BytesView sns_version = "2010-03-31", target_prefix = "AmazonSQS.";

/// A list or a map of SQS: its name in JSON, and that of each of its items in a query or in XML.
struct Collection {
  BytesView whole, item;
  BytesView key{};  // of a map's item
};
constexpr Collection collections[] = {{"Attributes", "Attribute", "Name"},
                                      {"MessageAttributes", "MessageAttribute", "Name"},
                                      {"MessageSystemAttributes", "MessageSystemAttribute", "Name"},
                                      {"Tags", "Tag", "Key"},
                                      {"AttributeNames", "AttributeName"},
                                      {"MessageAttributeNames", "MessageAttributeName"},
                                      {"MessageSystemAttributeNames", "MessageSystemAttributeName"},
                                      {"TagKeys", "TagKey"},
                                      {"AWSAccountIds", "AWSAccountId"},
                                      {"Actions", "ActionName"},
                                      {"Entries", "SendMessageBatchRequestEntry"},
                                      {"Entries", "DeleteMessageBatchRequestEntry"},
                                      {"Entries", "ChangeMessageVisibilityBatchRequestEntry"},
                                      {"Messages", "Message"},
                                      {"QueueUrls", "QueueUrl"},
                                      {"queueUrls", "QueueUrl"},
                                      {"Failed", "BatchResultErrorEntry"},
                                      {"Results", "ListMessageMoveTasksResultEntry"}};

const Collection* collection_named(BytesView name, BytesView Collection::* by) {
  const auto found = std::ranges::find(collections, name, by);
  return found != std::end(collections) ? found : nullptr;
}

/// A.B=c becomes {"A": {"B": "c"}}.
Checked<void> add_parameter(json::object& tree, BytesView name, BytesView value) {
  if (!is_utf8(name) || !is_utf8(value)) return fault("MalformedQueryString", "The parameters are not UTF-8.");
  if (std::cmp_greater(std::ranges::count(name, '.'), query_depth_max))
    return fault("MalformedQueryString", "A parameter has more than {} dots.", query_depth_max);
  json::object* parent = &tree;
  for (size_t dot = name.find('.'); dot != BytesView::npos; dot = name.find('.')) {
    json::value& child = (*parent)[name.substr(0, dot)];
    parent = child.is_object() ? &child.as_object() : &child.emplace_object();
    name.remove_prefix(dot + 1);
  }
  (*parent)[name] = value;
  return {};
}

json::value shaped(json::value tree, bool is_sqs);

/// The values under the names 1, 2, …. Without numbers the object is the only item.
json::array items_of(json::object numbered, bool is_sqs) {
  std::map<int64_t, json::value*> sorted;
  for (auto& [name, value] : numbered)
    if (const auto number = parse_as<int64_t>(name)) sorted[*number] = &value;
  json::array items;
  for (const auto& [number, value] : sorted) items.push_back(shaped(std::move(*value), is_sqs));
  if (sorted.empty()) items.push_back(shaped(std::move(numbered), is_sqs));
  return items;
}

json::object map_of(json::array items) {
  json::object map;
  for (json::value& item : items) {
    if (!item.is_object()) continue;
    const Parameters entry(item.as_object());
    const Bytes key(entry.text("Name").value_or(entry.text("Key").value_or(entry.text("key").value_or(""))));
    map[key] = std::move(item.as_object()[item.as_object().contains("value") ? "value" : "Value"]);
  }
  return map;
}

/// Turns numbered parameters into lists and maps.
json::value shaped(json::value tree, bool is_sqs) {
  json::object* object = tree.if_object();
  if (object == nullptr) return tree;
  if (object->size() == 1 && object->begin()->value().is_object()) {
    auto& [name, value] = *object->begin();
    if (name == "member") return items_of(std::move(value.as_object()), is_sqs);
    if (name == "entry") return map_of(items_of(std::move(value.as_object()), is_sqs));
  }
  json::object changed;
  for (auto& [name, value] : *object) {
    const Collection* collection = is_sqs && value.is_object() ? collection_named(name, &Collection::item) : nullptr;
    if (collection == nullptr) {
      changed[name] = shaped(std::move(value), is_sqs);
      continue;
    }
    json::array items = items_of(std::move(value.as_object()), is_sqs);
    changed[collection->whole] = collection->key.empty() ? json::value(std::move(items)) : map_of(std::move(items));
  }
  return changed;
}

Checked<json::object> query_tree(const HttpRequest& http) {
  if (http.query.size() + std::ranges::count(http.body, '&') >= query_parameters_max)
    return fault("MalformedQueryString", "A request has at most {} parameters.", query_parameters_max);
  json::object tree;
  for (const auto& [name, value] : http.query) TRY_STATUS(add_parameter(tree, name, value));
  for (const auto part : std::views::split(http.body, '&')) {
    const BytesView pair(part);
    const size_t equals = std::min(pair.find('='), pair.size());
    const auto name = percent_decode(pair.substr(0, equals), true);
    const auto value = percent_decode(pair.substr(std::min(equals + 1, pair.size())), true);
    if (!name || !value) return fault("MalformedQueryString", "The body has a malformed escape.");
    TRY_STATUS(add_parameter(tree, *name, *value));
  }
  return tree;
}

/// The length of the first character if XML lacks it, or 0. The text is UTF-8.
size_t lacking_in_xml(BytesView text) {
  if (static_cast<uint8_t>(text[0]) < ' ') return BytesView("\t\n\r").contains(text[0]) ? 0 : 1;
  return text[0] == '\xef' && (text.starts_with("\xef\xbf\xbe") || text.starts_with("\xef\xbf\xbf")) ? 3 : 0;
}

class XmlWriter {
 public:
  XmlWriter(Bytes& out, const Request& request) : out_(out), request_(request) {}

  void members(const json::object& object) {
    for (const auto& [name, value] : object)
      request_.form == Request::Form::sns ? sns_member(name, value) : sqs_member(name, value);
  }
  void element(BytesView name, const json::value& value) {
    enclose(name, [&] {
      if (value.is_object()) return members(value.get_object());
      if (value.is_string()) return text(value.get_string());
      out_ += json::serialize(value);
    });
  }
  void enclose(BytesView name, const std::function<void()>& content) {
    fmt::format_to(std::back_inserter(out_), "<{}>", name);
    content();
    fmt::format_to(std::back_inserter(out_), "</{}>", name);
  }

 private:
  void text(BytesView rest) {
    constexpr size_t escaped_bytes_per_work = 16;
    while (!rest.empty()) {
      if (rest.size() % escaped_bytes_per_work == 0) spend_work(1);
      const size_t lacking = lacking_in_xml(rest);
      if (lacking > 0)
        out_ += "\xef\xbf\xbd";
      else if (rest[0] == '<' || rest[0] == '>' || rest[0] == '&' || rest[0] == '"')
        out_ += rest[0] == '<' ? "&lt;" : rest[0] == '>' ? "&gt;" : rest[0] == '&' ? "&amp;" : "&quot;";
      else if (rest[0] == '\r')
        out_ += "&#xD;";
      else
        out_ += rest[0];
      rest.remove_prefix(std::max<size_t>(lacking, 1));
    }
  }
  void entry(BytesView name, BytesView key_name, BytesView value_name, const json::key_value_pair& pair) {
    enclose(name, [&] {
      enclose(key_name, [&] { text(pair.key()); });
      element(value_name, pair.value());
    });
  }
  void sqs_member(BytesView name, const json::value& value) {
    const Collection* collection = collection_named(name, &Collection::whole);
    if (value.is_array()) {
      const Bytes item = collection != nullptr ? Bytes(collection->item) : request_.action + "ResultEntry";
      for (const json::value& each : value.get_array()) element(item, each);
    } else if (collection != nullptr && value.is_object()) {
      for (const auto& pair : value.get_object()) entry(collection->item, collection->key, "Value", pair);
    } else {
      element(name, value);
    }
  }
  void sns_member(BytesView name, const json::value& value) {
    if (!value.is_structured()) return element(name, value);
    enclose(name, [&] {
      if (value.is_array())
        for (const json::value& each : value.get_array()) element("member", each);
      else
        for (const auto& pair : value.get_object()) entry("entry", "key", "value", pair);
    });
  }

  Bytes& out_;
  const Request& request_;
};

HttpResponse with_xml(const Request& request, int status, const std::string& root, const json::object& members) {
  HttpResponse response{.status = status, .headers = {{"Content-Type", "text/xml"}}, .body = {}};
  const BytesView space = request.form == Request::Form::sns ? "http://sns.amazonaws.com/doc/2010-03-31/"
                                                             : "http://queue.amazonaws.com/doc/2012-11-05/";
  response.body.reserve(estimated_bytes(members));
  response.body += fmt::format(R"(<?xml version="1.0"?><{} xmlns="{}">)", root, space);
  XmlWriter writer(response.body, request);
  for (const auto& [name, value] : members) writer.element(name, value);
  response.body += fmt::format("</{}>", root);
  return response;
}

HttpResponse with_json(int status, const json::object& body) {
  constexpr size_t written_bytes_per_work = 64;
  HttpResponse response{.status = status, .headers = {{"Content-Type", "application/x-amz-json-1.0"}}, .body = {}};
  json::serializer serializer;
  serializer.reset(&body);
  char buffer[16 << 10];
  while (!serializer.done()) {
    const BytesView piece = serializer.read(buffer);
    if (response.body.empty() && !serializer.done()) response.body.reserve(estimated_bytes(body));
    response.body += piece;
    spend_work(piece.size() / written_bytes_per_work);
  }
  return response;
}

size_t estimated_value_bytes(const json::value& value) {
  size_t bytes = 96;  // for its name and its tags
  if (value.is_string()) bytes += value.get_string().size();
  if (value.is_object()) bytes += estimated_bytes(value.get_object());
  if (value.is_array())
    for (const json::value& each : value.get_array()) bytes += estimated_value_bytes(each);
  return bytes;
}

}  // namespace

size_t estimated_bytes(const json::object& result) {
  size_t bytes = 0;
  for (const auto& member : result) bytes += estimated_value_bytes(member.value());
  return bytes;
}

Fault::Fault(const Error& error) : type("ServiceUnavailable"), message(words_for_client(error)), status(503) {
  const auto set = [this](std::string_view name, int http_status) {
    std::tie(type, status) = std::pair(name, http_status);
  };
  if (error.code == ErrorCode::unauthorized) set("AccessDeniedException", 403);
  if (error.code == ErrorCode::not_found) set("QueueDoesNotExist", 400);
  if (error.code == ErrorCode::not_found) message = "The specified queue does not exist.";
  if (error.code == ErrorCode::invalid_argument || error.code == ErrorCode::too_large)
    set("InvalidParameterValueException", 400);
  if (error.code == ErrorCode::unsupported) set("UnsupportedOperation", 400);
  if (error.code == ErrorCode::wrong_epoch) set("ConcurrentAccess", 503);
}

std::string Fault::code() const {
  constexpr std::pair<BytesView, BytesView> others[] = {
      {"QueueDoesNotExist", "AWS.SimpleQueueService.NonExistentQueue"},
      {"QueueNameExists", "QueueAlreadyExists"},
      {"InvalidParameterValueException", "InvalidParameterValue"},
      {"MissingRequiredParameterException", "MissingParameter"},
      {"AccessDeniedException", "AccessDenied"}};
  constexpr BytesView prefixed[] = {"BatchEntryIdsNotDistinct", "BatchRequestTooLong",          "EmptyBatchRequest",
                                    "InvalidBatchEntryId",      "TooManyEntriesInBatchRequest", "UnsupportedOperation"};
  for (const auto& [name, code] : others)
    if (name == type) return Bytes(code);
  return Bytes(std::ranges::count(prefixed, type) > 0 ? "AWS.SimpleQueueService." : "").append(type);
}

std::optional<BytesView> Parameters::text(std::string_view name) const {
  const json::value* value = object_->if_contains(name);
  if (value == nullptr || !value->is_string()) return std::nullopt;
  return value->get_string();
}

Checked<BytesView> Parameters::required(std::string_view name) const {
  if (const BytesView value = text(name).value_or(""); !value.empty()) return value;
  return fault("MissingRequiredParameterException", "The request must contain the parameter {}.", name);
}

Checked<std::optional<int64_t>> Parameters::number(std::string_view name) const {
  const json::value* value = object_->if_contains(name);
  if (value == nullptr || value->is_null()) return std::nullopt;
  if (value->is_int64()) return value->get_int64();
  if (const auto parsed = parse_as<int64_t>(text(name).value_or(""))) return parsed;
  return fault("InvalidParameterValueException", "Value {} for parameter {} is invalid. Reason: Must be an integer.",
               json::serialize(*value), name);
}

Checked<std::optional<int64_t>> Parameters::number(std::string_view name, int64_t least, int64_t most,
                                                   std::string_view range) const {
  TRY(const std::optional<int64_t> value, number(name));
  if (!value || (*value >= least && *value <= most)) return value;
  return fault("InvalidParameterValueException", "Value {} for parameter {} is invalid. Reason: {}.", *value, name,
               range);
}

std::vector<BytesView> Parameters::texts(std::string_view name) const {
  std::vector<BytesView> all;
  if (const json::value* list = object_->if_contains(name); list != nullptr && list->is_array())
    for (const json::value& each : list->get_array())
      if (each.is_string()) all.emplace_back(each.get_string());
  return all;
}

std::vector<Parameters> Parameters::entries(std::string_view name) const {
  std::vector<Parameters> all;
  if (const json::value* list = object_->if_contains(name); list != nullptr && list->is_array())
    for (const json::value& each : list->get_array())
      if (each.is_object()) all.emplace_back(each.get_object());
  return all;
}

const json::object& Parameters::map(std::string_view name) const { return object_member(*object_, name); }

std::vector<std::pair<BytesView, BytesView>> Parameters::pairs(std::string_view name) const {
  std::vector<std::pair<BytesView, BytesView>> all;
  for (const auto& [key, value] : map(name))
    all.emplace_back(key, value.is_string() ? BytesView(value.get_string()) : "");
  return all;
}

Checked<void> Request::decode(const HttpRequest& http) {
  if (const std::string* target = http.header("X-Amz-Target")) {
    form = Form::sqs_json;
    action = target->starts_with(target_prefix) ? target->substr(target_prefix.size()) : *target;
    auto body = http.body.empty() ? json::object() : parse_json_object(http.body);
    if (!body) return fault("SerializationException", "The body is no JSON object.");
    parameters = std::move(*body);
    return {};
  }
  TRY(json::object tree, query_tree(http));
  const Parameters given(tree);
  action = given.text("Action").value_or("");
  const bool names_topic = action.contains("Topic") || action.contains("ubscri") || action.starts_with("Publish") ||
                           tree.contains("TopicArn") || tree.contains("ResourceArn");
  form = given.text("Version") == sns_version || names_topic ? Form::sns : Form::sqs_query;
  if (action.empty()) return fault("MissingAction", "The request must contain the parameter Action.");
  // With the action the tree is neither a list nor a map.
  parameters = std::move(shaped(std::move(tree), form == Form::sqs_query).as_object());
  return {};
}

HttpResponse Request::answer(std::optional<json::object> result, std::string_view request_id) const {
  HttpResponse response;
  if (form == Form::sqs_json) {
    response = with_json(200, std::move(result).value_or(json::object()));
  } else {
    json::object members;
    if (result) members[action + "Result"] = std::move(*result);
    members["ResponseMetadata"].emplace_object()["RequestId"] = request_id;
    response = with_xml(*this, 200, action + "Response", members);
  }
  response.headers.emplace_back("x-amzn-RequestId", request_id);
  return response;
}

HttpResponse Request::answer(const Fault& refusal, std::string_view request_id) const {
  const Bytes message(cut_utf8(to_utf8(refusal.message), fault_bytes_max));
  const BytesView side = refusal.status < 500 ? "Sender" : "Receiver";
  HttpResponse response;
  if (form == Form::sqs_json) {
    response = with_json(refusal.status,
                         {{"__type", fmt::format("com.amazonaws.sqs#{}", refusal.type)}, {"message", message}});
    response.headers.emplace_back("x-amzn-query-error", fmt::format("{};{}", refusal.code(), side));
  } else {
    const Bytes code = form == Form::sns ? Bytes(refusal.type) : refusal.code();
    const json::object error{{"Type", side}, {"Code", code}, {"Message", message}};
    response = with_xml(*this, refusal.status, "ErrorResponse", {{"Error", error}, {"RequestId", request_id}});
  }
  response.headers.emplace_back("x-amzn-RequestId", request_id);
  return response;
}

bool is_xml_text(BytesView text) {
  if (!is_utf8(text)) return false;
  for (size_t i = 0; i < text.size(); ++i)
    if (lacking_in_xml(text.substr(i)) > 0) return false;
  return true;
}

}  // namespace asterism::queues::aws
