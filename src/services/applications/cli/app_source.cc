#include "services/applications/cli/app_source.h"

#include <sstream>

#include "engine/base/utf8.h"
#include "engine/runtime/real/files.h"
#include "services/applications/release.h"

#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

namespace asterism {

namespace {

constexpr std::string_view lua_suffix = ".lua", byte_order_mark = "\xef\xbb\xbf";

Result<std::string> read_app_text(const std::string& path) {
  TRY(std::string text, read_file(path, applications::Release::source_bytes_max));
  if (!is_utf8(text)) return fail(ErrorCode::invalid_argument, "{} is not UTF-8 text: save it as UTF-8", path);
  if (text.starts_with(byte_order_mark)) text.erase(0, byte_order_mark.size());
  return text;
}

/// Settings are strings. None for an array or a table.
std::optional<std::string> setting_text(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* integer = node.as_integer()) return fmt::to_string(integer->get());
  if (const auto* real = node.as_floating_point()) {
    const std::string text = fmt::to_string(real->get());
    return text.find_first_not_of("-0123456789") == text.npos ? text + ".0" : text;
  }
  if (!node.is_value()) return std::nullopt;
  std::ostringstream text;
  text << toml::toml_formatter(node);
  return text.str();
}

/// The node rejects options that it does not know.
Status read_app_options(const std::string& path, AppSource& source) {
  TRY(const std::string text, read_app_text(path));
  const toml::parse_result parsed = toml::parse(text);
  if (!parsed)
    return fail(ErrorCode::invalid_argument, "{} line {}: {}", path, parsed.error().source().begin.line,
                parsed.error().description());
  const auto refuse = [&](const toml::key& key, const char* problem) {
    return fail(ErrorCode::invalid_argument, "{} line {}: {} {}", path, key.source().begin.line, key.str(), problem);
  };
  for (const auto& [key, node] : parsed.table()) {
    if (key == "settings" && node.is_table()) {
      boost::json::object& settings = source.release["settings"].emplace_object();
      for (const auto& [name, value] : *node.as_table()) {
        const auto setting = setting_text(value);
        if (!setting) return refuse(name, "is not one value: write it as a string, such as one of JSON");
        settings[name.str()] = *setting;
      }
    } else if (key == "name" && node.is_string()) {
      source.name = node.as_string()->get();
    } else if (node.is_string() && key != "files") {
      source.release[key.str()] = node.as_string()->get();
    } else if (node.is_integer()) {
      source.release[key.str()] = node.as_integer()->get();
    } else if (node.is_boolean()) {
      source.release[key.str()] = node.as_boolean()->get();
    } else {
      return refuse(key, "is unknown, or has the wrong type");
    }
  }
  return {};
}

/// Adds the Lua files in and below `folder`, which is empty or ends in a slash. Hidden ones are left out.
Status read_lua_files(const std::string& root, const std::string& folder, boost::json::object& files) {
  TRY(const auto names, list_folder(root + "/" + folder));
  for (const std::string& name : names) {
    if (name.starts_with('.')) continue;
    const std::string file = folder + name, path = root + "/" + file;
    // Only a folder has this entry. The kernel ends a cycle of links.
    if (file_exists(path + "/.")) {
      TRY_STATUS(read_lua_files(root, file + "/", files));
    } else if (name.ends_with(lua_suffix)) {
      if (files.size() == applications::Release::files_max)
        return fail(ErrorCode::too_large, "{} has more than {} Lua files", root, files.size());
      TRY(files[file], read_app_text(path));
    }
  }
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
    TRY_STATUS(read_lua_files(path, "", files));
    source.release["main"] = "main";
    if (file_exists(path + "/app.toml")) TRY_STATUS(read_app_options(path + "/app.toml", source));
  }
  source.release["files"] = std::move(files);
  return source;
}

}  // namespace asterism
