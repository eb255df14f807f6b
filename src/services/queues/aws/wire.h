// The two wire forms of SQS, JSON and query with XML, and the one of SNS. Inside, all have the shape of the JSON. Pure.
#pragma once

#include <boost/json/object.hpp>

#include "front/http/http_message.h"

namespace asterism::queues::aws {

namespace json = boost::json;

struct Fault {
  Fault(std::string_view name, std::string text, int http_status = 400)
      : type(name), message(std::move(text)), status(http_status) {}
  /// Not explicit, for TRY.
  Fault(const Error& error);  // NOLINT(google-explicit-constructor)

  /// What the query form calls the type, and clients act on.
  std::string code() const;

  std::string_view type;  // a literal: the name in the JSON form
  std::string message;
  int status = 400;
};

template <class T>
using Checked = std::expected<T, Fault>;

template <class... Args>
std::unexpected<Fault> fault(std::string_view type, fmt::format_string<Args...> format, Args&&... args) {
  return std::unexpected(Fault(type, fmt::format(format, std::forward<Args>(args)...)));
}

/// The parameters of a request, or of an entry in it. One of another type counts as missing. The object must outlive
/// it.
class Parameters {
 public:
  explicit Parameters(const json::object& object) : object_(&object) {}

  std::optional<BytesView> text(std::string_view name) const;
  /// Not empty.
  Checked<BytesView> required(std::string_view name) const;
  Checked<std::optional<int64_t>> number(std::string_view name) const;
  /// `range`: the reason that the fault gives.
  Checked<std::optional<int64_t>> number(std::string_view name, int64_t least, int64_t most,
                                         std::string_view range) const;
  std::vector<BytesView> texts(std::string_view name) const;
  std::vector<Parameters> entries(std::string_view name) const;
  const json::object& map(std::string_view name) const;
  /// A value of another type is empty.
  std::vector<std::pair<BytesView, BytesView>> pairs(std::string_view name) const;

 private:
  const json::object* object_;
};

struct Request {
  enum class Form : uint8_t { sqs_json, sqs_query, sns };
  Form form = Form::sqs_query;
  std::string action{};
  json::object parameters{};

  /// The form is set even after a fault, so that it can be answered.
  Checked<void> decode(const HttpRequest& http);
  /// None: the action has no result, not even an empty one.
  HttpResponse answer(std::optional<json::object> result, std::string_view request_id) const;
  HttpResponse answer(const Fault& refusal, std::string_view request_id) const;
};

/// About the bytes of its JSON or XML, without escapes.
size_t estimated_bytes(const json::object& result);

/// Whether XML 1.0 has all its characters. Only those may be in a message.
bool is_xml_text(BytesView text);

}  // namespace asterism::queues::aws
