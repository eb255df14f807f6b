#include "services/applications/release.h"

#include <algorithm>

#include "engine/base/ascii.h"

namespace asterism::applications {

namespace {

constexpr size_t name_bytes_max = 48, file_name_bytes_max = 100;
constexpr std::string_view reserved_names[] = {"erlang", "erpc", "net_kernel", "rex"};

bool is_name_character(char c) { return (c >= 'a' && c <= 'z') || is_digit(c) || c == '_' || c == '-'; }

Status check_files(const Release& release) {
  const auto items = release.files.items();
  if (!release.files.is(Term::Kind::map) || release.files.find(release.main + ".lua") == nullptr)
    return fail(ErrorCode::invalid_argument, "files must be an object that has the main file");
  size_t bytes = 0;
  for (size_t i = 0; i < items.size(); i += 2) {
    const BytesView name = items[i].text();
    const auto allowed = [](char c) { return is_name_character(to_lower(c)) || c == '.' || c == '/'; };
    if (name.size() > file_name_bytes_max || !name.ends_with(".lua") || !std::ranges::all_of(name, allowed) ||
        !items[i + 1].is(Term::Kind::binary))
      return fail(ErrorCode::invalid_argument,
                  "the file {:.100} must be text, named with at most 100 letters, digits, _ and -, and .lua", name);
    bytes += items[i + 1].text().size();
  }
  if (items.size() > 2 * Release::files_max || bytes > Release::source_bytes_max)
    return fail(ErrorCode::invalid_argument, "an application has at most {} files with {} KiB in all",
                Release::files_max, Release::source_bytes_max >> 10);
  return {};
}

Status take_member(Release& release, BytesView key, const Term& value) {
  const auto number = [&](int64_t& to, int64_t least, int64_t most) -> Status {
    to = value.number();
    if (value.is(Term::Kind::integer) && to >= least && to <= most) return {};
    return fail(ErrorCode::invalid_argument, "{} must be a number from {} to {}", key, least, most);
  };
  if (key == "port") return number(release.port, 1024, UINT16_MAX);
  if (key == "memory_mib") return number(release.memory_mib, 1, 1024);
  if (key == "busy_ms") return number(release.busy_ms, 100, 3'600'000);
  if (key == "files")
    release.files = value;
  else if (key == "main" && value.is(Term::Kind::binary))
    release.main = value.text();
  else if (key == "node" && value.is(Term::Kind::binary))
    release.node = value.text();
  else if (key == "move_back" && (value.is_atom("true") || value.is_atom("false")))
    release.move_back = value.is_atom("true");
  else if (key == "objects" && (value.is_atom("true") || value.is_atom("false")))
    release.objects = value.is_atom("true");
  else if (key == "settings" && value.is(Term::Kind::map) && value.weight() <= Release::settings_weight_max)
    release.settings = value;
  else
    return fail(ErrorCode::invalid_argument, "the option {:.64} is unknown, too large or of the wrong type", key);
  return {};
}

}  // namespace

Status check_application_name(std::string_view name) {
  if (name.empty() || name.size() > name_bytes_max || name[0] < 'a' || !std::ranges::all_of(name, is_name_character))
    return fail(ErrorCode::invalid_argument,
                "an application's name has 1 to {} of a-z, 0-9, _ and -, and begins with a letter", name_bytes_max);
  if (std::ranges::find(reserved_names, name) != std::end(reserved_names))
    return fail(ErrorCode::invalid_argument, "the name {} is Erlang's", name);
  return {};
}

Result<Release> Release::from(const Term& map) {
  Release release;
  for (size_t i = 0; map.is(Term::Kind::map) && i < map.items().size(); i += 2)
    TRY_STATUS(take_member(release, map[i].text(), map[i + 1]));
  TRY_STATUS(check_files(release));
  if (release.move_back && release.node.empty()) return fail(ErrorCode::invalid_argument, "move_back needs a node");
  return release;
}

}  // namespace asterism::applications
