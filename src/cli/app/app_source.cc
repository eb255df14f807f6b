#include "cli/app/app_source.h"

#include <CLI/CLI.hpp>
#include <charconv>
#include <sstream>

#include "application/release.h"
#include "base/utf8.h"
#include "runtime/real/files.h"

namespace asterism {

namespace {

constexpr std::string_view lua_suffix = ".lua", byte_order_mark = "\xef\xbb\xbf";

Result<std::string> read_app_text(const std::string& path) {
  TRY(std::string text, read_file(path, application::Release::source_bytes_max));
  if (!is_utf8(text)) return fail(ErrorCode::invalid_argument, "{} is not UTF-8 text: save it as UTF-8", path);
  if (text.starts_with(byte_order_mark)) text.erase(0, byte_order_mark.size());
  return text;
}

/// The node rejects options that it does not know.
Status read_app_options(const std::string& path, AppSource& source) {
  TRY(const std::string text, read_app_text(path));
  std::istringstream lines(text);
  boost::json::object settings;
  for (const CLI::ConfigItem& item : CLI::ConfigTOML().from_config(lines)) {
    if (item.name == "++" || item.name == "--") continue;  // where sections begin and end
    const bool is_setting = item.parents == std::vector<std::string>{"settings"};
    if (item.inputs.size() != 1 || (!is_setting && (!item.parents.empty() || item.name == "files")))
      return fail(ErrorCode::invalid_argument, "{}: {} is unknown, or is not one value", path, item.fullname());
    const std::string& value = item.inputs[0];
    int64_t number = 0;
    const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
    if (is_setting)
      settings[item.name] = value;
    else if (item.name == "name")
      source.name = value;
    else if (value == "true" || value == "false")
      source.release[item.name] = value == "true";
    else if (error == std::errc() && end == value.data() + value.size())
      source.release[item.name] = number;
    else
      source.release[item.name] = value;
  }
  if (!settings.empty()) source.release["settings"] = std::move(settings);
  return {};
}

}  // namespace

Result<AppSource> read_app_source(const std::string& path) {
  if (!file_exists(path)) return fail(ErrorCode::not_found, "{} does not exist", path);
  TRY(std::string whole, absolute_path(path));
  while (whole.ends_with('/') || whole.ends_with("/.")) whole.pop_back();
  AppSource source{whole.substr(whole.rfind('/') + 1), {}};
  boost::json::object files;
  if (source.name.ends_with(lua_suffix)) {
    TRY(files[source.name], read_app_text(path));
    source.name.resize(source.name.size() - lua_suffix.size());
    source.release["main"] = source.name;
  } else {
    if (!file_exists(path + "/main.lua"))
      return fail(ErrorCode::invalid_argument, "{} is neither a file NAME.lua nor a folder with main.lua", path);
    TRY(const auto names, list_folder(path));
    for (const std::string& name : names) {
      if (!name.ends_with(lua_suffix) || name.starts_with('.')) continue;
      TRY(files[name], read_app_text(path + "/" + name));
    }
    source.release["main"] = "main";
    if (file_exists(path + "/app.toml")) TRY_STATUS(read_app_options(path + "/app.toml", source));
  }
  source.release["files"] = std::move(files);
  return source;
}

}  // namespace asterism
