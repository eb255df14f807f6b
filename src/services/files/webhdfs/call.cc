#include "services/files/webhdfs/call.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "services/files/hdfs/semantics.h"

namespace asterism::webhdfs {

namespace {

namespace json = boost::json;
using hdfs::RemoteException;
namespace java = hdfs::java;

/// Hadoop's name for an anonymous user.
constexpr const char* nameless = "dr.who";
constexpr uint16_t permission_max = 07777;

constexpr std::pair<std::string_view, Names::Kind> kinds[] = {
    {"FILE", Names::Kind::file},
    {"DIRECTORY", Names::Kind::directory},
    {"SYMLINK", Names::Kind::symlink},
    {"FIFO", Names::Kind::fifo},
    {"SOCKET", Names::Kind::socket},
    {"CHARACTER_DEVICE", Names::Kind::character_device},
    {"BLOCK_DEVICE", Names::Kind::block_device},
};

/// Hadoop's, ours, the "_" with which pages avoid caches, and two options of its own that fsspec sends along. Some of
/// Hadoop's are hints that change no result, such as buffersize, or belong to operations that are refused.
constexpr std::string_view parameter_names =
    " op user.name doas delegation token renewer kind service noredirect namenoderpcaddress buffersize excludedatanodes"
    " offset length overwrite blocksize replication permission unmaskedpermission createflag createparent destination"
    " renameoptions recursive skiptrash sources newlength owner group modificationtime accesstime fsaction startafter"
    " xattr.name xattr.value flag encoding aclspec storagepolicy ecpolicy namespacequota storagespacequota storagetype"
    " snapshotname oldsnapshotname snapshotdiffstartpath snapshotdiffindex allusers"
    " data request keep ranges append type target device modificationtimeus accesstimeus hold _ tempdir permissions ";

template <class T>
Result<T> parse_number(const std::string& name, const std::string& text, int base, T otherwise, T max) {
  if (text.empty()) return otherwise;
  const auto number = parse_as<T>(text, base);
  if (!number || *number > max)
    return invalid_parameter(name, fmt::format("'{}' is no {}number of this range", text, base == 8 ? "octal " : ""));
  return *number;
}

int status_of(std::string_view java_class) {
  if (java_class == java::file_not_found) return 404;
  if (java_class == java::illegal_argument || java_class == java::unsupported_operation) return 400;
  return 403;
}

int64_t ms_of(WallTime time) { return time.us / 1000; }

}  // namespace

const std::string& Call::text(const std::string& name) const {
  static const std::string none;
  const auto found = parameters.find(name);
  return found == parameters.end() ? none : found->second;
}

Result<bool> Call::flag(const std::string& name, bool otherwise) const {
  const std::string value = folded(text(name));
  if (value.empty()) return otherwise;
  if (value != "true" && value != "false") return invalid_parameter(name, "it is neither true nor false");
  return value == "true";
}

Result<uint64_t> Call::number(const std::string& name, uint64_t otherwise) const {
  return parse_number<uint64_t>(name, text(name), 10, otherwise, INT64_MAX);
}

Result<uint16_t> Call::permission(uint16_t otherwise) const {
  return parse_number<uint16_t>("permission", text("permission"), 8, otherwise, permission_max);
}

Result<std::set<std::string>> Call::words(const std::string& name,
                                          std::initializer_list<std::string_view> known) const {
  std::set<std::string> found;
  for (const auto part : std::views::split(text(name), ',')) {
    std::string word = in_capitals({part.begin(), part.end()});
    if (std::ranges::find(known, word) == known.end())
      return invalid_parameter(name, fmt::format("'{}' is none of {}", to_utf8(word), fmt::join(known, ", ")));
    found.insert(std::move(word));
  }
  return found;
}

Result<std::optional<WallTime>> Call::time(const std::string& name) const {
  if (const std::string in_us = name + "us"; !text(in_us).empty()) {
    TRY(const int64_t us, parse_number<int64_t>(in_us, text(in_us), 10, 0, INT64_MAX));
    return WallTime{us};
  }
  TRY(const int64_t ms, parse_number<int64_t>(name, text(name), 10, -1, INT64_MAX / 1000));
  if (ms == -1) return std::nullopt;
  if (ms < INT64_MIN / 1000) return invalid_parameter(name, "it is too early");
  return WallTime{ms * 1000};
}

Status Call::check_names() const {
  for (const auto& [name, value] : parameters)
    if (!name.empty() && (name.contains(' ') || !parameter_names.contains(" " + name + " ")))
      return invalid_parameter(to_utf8(name), "there is no such parameter");
  return {};
}

std::string Call::from_client(std::string_view given) const {
  return is_hadoop ? hdfs::show_colons(given) : std::string(given);
}

std::string Call::to_client(std::string_view name) const {
  return is_hadoop ? hdfs::hide_colons(name) : std::string(name);
}

Result<Names::Kind> Call::kind() const {
  for (const auto& [name, kind] : kinds)
    if (name == text("type")) return kind;
  return invalid_parameter("type", "it is no type of a file");
}

Result<Files::Edit> Call::edit() const {
  Files::Edit edit;
  TRY(edit.append, flag("append", false));
  if (!text("length").empty()) {
    TRY(edit.length, number("length", 0));
  }
  const std::string& ranges = text("ranges");
  for (size_t at = 0; at < ranges.size();) {
    const size_t end = std::min(ranges.find(',', at), ranges.size());
    const size_t middle = std::min(ranges.find('-', at), end);
    Files::Range range;
    TRY(range.offset, parse_number<uint64_t>("ranges", ranges.substr(at, middle - at), 10, 0, INT64_MAX));
    TRY(range.bytes,
        parse_number<uint64_t>("ranges", ranges.substr(std::min(middle + 1, end), end - middle - 1), 10, 0, INT64_MAX));
    edit.ranges.push_back(range);
    at = end + 1;
  }
  return edit;
}

Call parse_call(const HttpRequest& request) {
  Call call;
  call.method = request.method;
  for (const auto& [name, value] : request.query) {
    call.parameters.try_emplace(folded(name), value);
    if (folded(name) == "xattr.name" && !value.empty()) call.attribute_names.push_back(value);
  }
  const std::string* agent = request.header("User-Agent");
  call.is_hadoop = agent != nullptr && agent->starts_with("Java/");
  call.operation = in_capitals(call.text("op"));
  const std::string_view path = std::string_view(request.path).substr(std::min(root_path.size(), request.path.size()));
  for (const char c : path)
    if (c != '/' || !call.path.ends_with('/')) call.path += c;
  if (call.path.ends_with('/')) call.path.pop_back();
  if (!call.path.starts_with('/')) call.path.insert(0, "/");
  call.path = call.from_client(call.path);
  const std::string& proxied = call.text("doas");
  const std::string& user = proxied.empty() ? call.text("user.name") : proxied;
  call.user = FileUser::named(user.empty() ? nameless : user);
  call.user.request = call.number("request", 0).value_or(0);
  return call;
}

std::unexpected<Error> invalid_parameter(std::string_view name, std::string_view why) {
  return fail(ErrorCode::invalid_argument, "Invalid value for webhdfs parameter \"{}\": {}", name, why);
}

std::string data_location(const Call& call, std::string_view origin) {
  std::string location =
      fmt::format("{}{}{}?op={}", origin, root_path, percent_encode(call.to_client(call.path), "/"), call.operation);
  for (const auto& [name, value] : call.parameters)
    if (name != "op" && name != "data") location += fmt::format("&{}={}", percent_encode(name), percent_encode(value));
  return location + "&data=true";
}

HttpResponse json_response(const json::object& json) { return HttpResponse::json(200, json::serialize(json)); }
HttpResponse boolean_response(bool value) { return json_response({{"boolean", value}}); }
HttpResponse empty_response(int status) {
  return {.status = status, .headers = {{"Content-Type", "application/octet-stream"}}, .body = {}};
}

HttpResponse error_response(const RemoteException& exception) {
  // The class that clients of this protocol look for.
  const std::string name =
      exception.java_class == java::illegal_argument ? "java.lang.IllegalArgumentException" : exception.java_class;
  return HttpResponse::json(status_of(exception.java_class),
                            json::serialize(json::object{{"RemoteException",
                                                          {{"exception", name.substr(name.rfind('.') + 1)},
                                                           {"javaClassName", name},
                                                           {"message", exception.message}}}}));
}

json::object file_status(std::string_view name, const Names::Entry& entry) {
  const bool directory = entry.kind == Names::Kind::directory;
  json::object status{{"accessTime", ms_of(entry.accessed)},
                      {"blockSize", hdfs::block_size_of(entry)},
                      {"childrenNum", entry.children},
                      {"fileId", entry.id},
                      {"group", entry.group},
                      {"length", entry.bytes},
                      {"modificationTime", ms_of(entry.modified)},
                      {"owner", entry.owner},
                      {"pathSuffix", name},
                      {"permission", fmt::format("{:o}", entry.mode)},
                      {"replication", hdfs::replication_of(entry)},
                      {"storagePolicy", 0},
                      {"type", directory ? "DIRECTORY" : "FILE"},
                      {"accessTimeUs", entry.accessed.us},
                      {"modificationTimeUs", entry.modified.us},
                      {"changeTimeUs", entry.changed.us},
                      {"links", entry.links}};
  if (entry.kind > Names::Kind::file) {
    for (const auto& [word, kind] : kinds)
      if (kind == entry.kind) status["kind"] = word;
    status["device"] = entry.device;
  }
  return status;
}

Result<Bytes> parse_attribute(std::string_view value) {
  Bytes bytes;
  const std::string_view coded = value.substr(std::min<size_t>(2, value.size()));
  const auto starts = [&](char letter) {
    return value.size() >= 2 && value[0] == '0' && (value[1] == letter || value[1] == letter - ('a' - 'A'));
  };
  bool good = true;
  if (starts('x'))
    good = from_hex(coded, bytes);
  else if (starts('s'))
    good = coded.empty() || from_base64(coded, bytes, 2 * Names::attributes_bytes_max);
  else if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"'))
    bytes = value.substr(1, value.size() - 2);
  else
    bytes = value;
  if (!good) return invalid_parameter("xattr.value", "it is neither hex digits behind 0x nor Base64 behind 0s");
  return bytes;
}

std::string print_attribute(BytesView value, std::string_view encoding) {
  if (encoding == "TEXT") return fmt::format("\"{}\"", value);
  return encoding == "BASE64" ? "0s" + to_base64(value) : "0x" + to_hex(value);
}

}  // namespace asterism::webhdfs
