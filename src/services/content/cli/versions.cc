// The subcommands of `asterism ipfs` about the versions of a directory.
#include "engine/base/utf8.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "services/content/cli/ipfs_run.h"
#include "services/content/cli/text_diff.h"

namespace asterism {

Task<Status> IpfsRun::commit() {
  return tell(call_of("asterism/commit"), [this](const boost::json::object& made) {
    std::string version = text_member(made, "Version");
    if (options_.quiet) return version;
    const std::string gateway = client_.gateway();
    return fmt::format("{} {}\n  this version  {}/ipfs/{}/tree/\n  the latest    {}/ipns/{}/",
                       made.at("IsNew").as_bool() ? "committed" : "nothing has changed since", version, gateway,
                       version, gateway, text_member(made, "Name"));
  });
}

Task<Status> IpfsRun::log() {
  return tell(call_of("asterism/log"), [](const boost::json::object& version) {
    return fmt::format("{}  {}  {}  {}", text_member(version, "Version"), text_member(version, "Time"),
                       text_member(version, "Author"), text_member(version, "Message"));
  });
}

static std::string change_words(const boost::json::object& change) {
  return fmt::format("{:<8} {}", text_member(change, "Change"), text_member(change, "Path"));
}

/// None for a directory, and for a file that is large or no text. An empty CID stands for an empty text.
Task<Result<std::optional<std::string>>> IpfsRun::read_text(std::string cid) {
  constexpr size_t text_bytes_max = 4 << 20;
  std::string text;
  if (cid.empty()) co_return text;
  CO_TRY(const auto stat, co_await client_.last_line({.command = "files/stat", .query = {{"arg", "/ipfs/" + cid}}}));
  if (text_member(stat, "Type") != "file" || integer_member(stat, "Size") > int64_t{text_bytes_max})
    co_return std::nullopt;
  CO_TRY_STATUS(co_await client_.bytes({.command = "cat", .query = {{"arg", cid}}}, [&](BytesView bytes) {
    text += bytes;
    return Status();
  }));
  co_return is_utf8(text) && !text.contains('\0') ? std::optional(text) : std::nullopt;
}

Task<Status> IpfsRun::diff() {
  if (!options_.patch || options_.json) co_return co_await tell(call_of("asterism/diff"), change_words);
  std::vector<boost::json::object> changes;
  CO_TRY_STATUS(co_await client_.lines(call_of("asterism/diff"), [&](const auto& line) { changes.push_back(line); }));
  for (const boost::json::object& change : changes) {
    CO_TRY(const auto before, co_await read_text(text_member(change, "Before")));
    CO_TRY(const auto after, co_await read_text(text_member(change, "After")));
    print_line(change_words(change));
    if (!before || !after) continue;
    std::string path = text_member(change, "Path");
    if (path.empty()) path = printable(options_.operands.back().substr(options_.operands.back().rfind('/') + 1));
    const std::string hunks = unified_diff(*before, *after);
    std::string patch =
        fmt::format("--- a/{0}\n+++ b/{0}\n{1}", path, is_terminal(1) ? printable_paragraph(hunks) : hunks);
    patch.pop_back();
    print_line(patch);
  }
  co_return Status();
}

Task<Status> IpfsRun::status() {
  return tell(call_of("asterism/status"), [](const boost::json::object& line) {
    if (line.contains("Change")) return change_words(line);
    return std::string(integer_member(line, "Changes") == 0 ? "nothing has changed since the latest version" : "");
  });
}

Task<Status> IpfsRun::prune() {
  return tell(call_of("asterism/prune"), [](const boost::json::object& pruned) {
    const std::string kept = plural(integer_member(pruned, "Kept"), "version");
    if (!pruned.at("HasDropped").as_bool())
      return fmt::format("there {} only {}", kept == "1 version" ? "is" : "are", kept);
    return fmt::format("kept {}, of which the latest is now {}; asterism ipfs gc frees the others at once", kept,
                       text_member(pruned, "Version"));
  });
}

/// A line for each path in the answer's member, which begins with the verb.
static std::string path_lines(const boost::json::object& answer, const std::string& member, std::string_view verb) {
  std::string lines;
  const boost::json::array& paths = array_member(answer, member);
  for (const boost::json::value& path : paths) lines += fmt::format("{} {}\n", verb, printable(path.as_string()));
  if (const int64_t more = integer_member(answer, member + "Count") - std::ssize(paths); more > 0)
    lines += fmt::format("{} {} more\n", verb, more);
  return lines;
}

Task<Status> IpfsRun::checkout() {
  return tell(call_of("asterism/checkout"), [this](const boost::json::object& written) {
    const std::string lacking = path_lines(written, "Removed", "removed") + path_lines(written, "Kept", "kept");
    return fmt::format("{}wrote {}: {}, {}", lacking, printable(options_.operands.at(1)),
                       plural(with_commas(static_cast<uint64_t>(integer_member(written, "Files"))), "file"),
                       byte_words(static_cast<uint64_t>(integer_member(written, "Bytes"))));
  });
}

}  // namespace asterism
