// A request of WebHDFS taken apart, and its answers as their clients know them. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <expected>
#include <map>
#include <set>

#include "front/http/http_message.h"
#include "services/files/files.h"
#include "services/files/hdfs/errors.h"

namespace asterism::webhdfs {

inline constexpr std::string_view root_path = "/webhdfs/v1";

struct Call {
  HttpMethod method = HttpMethod::get;
  std::string operation;  // in capitals
  std::string path;       // from '/' on, without another one at its end
  FileUser user;
  std::map<std::string, std::string> parameters;  // their names in small letters
  std::vector<std::string> attribute_names;       // each xattr.name
  bool is_hadoop = false;                         // Hadoop's own client: see hdfs::hide_colons

  /// A path or name of the client as the files have it, and the reverse.
  std::string from_client(std::string_view given) const;
  std::string to_client(std::string_view name) const;

  /// "" where there is none.
  const std::string& text(const std::string& name) const;
  // Errors: invalid_argument.
  Result<bool> flag(const std::string& name, bool otherwise) const;
  Result<uint64_t> number(const std::string& name, uint64_t otherwise) const;
  Result<uint16_t> permission(uint16_t otherwise) const;
  /// The words of a list with commas, in capitals. Each has to be among the `known` ones.
  Result<std::set<std::string>> words(const std::string& name, std::initializer_list<std::string_view> known) const;
  /// `name` in milliseconds or `name`us in microseconds, also before 1970. None where it is missing or -1 ms.
  Result<std::optional<WallTime>> time(const std::string& name) const;
  /// Whether all parameters have names that WebHDFS or we define.
  Status check_names() const;
  /// A type of a file, as file_status() has it.
  Result<Names::Kind> kind() const;
  /// ranges=OFFSET-BYTES,OFFSET-BYTES, length=BYTES and append=true.
  Result<Files::Edit> edit() const;
};

Call parse_call(const HttpRequest& request);
/// In the words by which Java's client knows that it has to try another operation.
std::unexpected<Error> invalid_parameter(std::string_view name, std::string_view why);

/// Where the client sends the same call with its bytes: there it has the parameter `data`. `origin`: "http://n1:9870".
std::string data_location(const Call& call, std::string_view origin);

HttpResponse json_response(const boost::json::object& json);
/// {"boolean":true}
HttpResponse boolean_response(bool value);
HttpResponse empty_response(int status = 200);
HttpResponse error_response(const hdfs::RemoteException& exception);

/// `name`: in the directory that is listed; "" for what was asked for itself. Beside what Hadoop knows it has times in
/// microseconds, `links`, and the `kind` of what is neither a file nor a directory.
boost::json::object file_status(std::string_view name, const Names::Entry& entry);

/// As in parameters and answers: "text" in quotes, 0x and hex digits, or 0s and Base64. Errors: invalid_argument.
Result<Bytes> parse_attribute(std::string_view value);
/// `encoding`: TEXT, BASE64 or else hex.
std::string print_attribute(BytesView value, std::string_view encoding);

}  // namespace asterism::webhdfs
