#include "services/content/cli/ipfs_run.h"

#include <boost/json/serialize.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/output.h"

namespace asterism {

namespace {

/// Kubo counts the blocks of a pin; our own commands count files and bytes.
std::string ipfs_progress_words(const boost::json::value& progress) {
  if (!progress.is_object()) return boost::json::serialize(progress) + " blocks";
  const auto count = [&](const char* name) {
    return static_cast<uint64_t>(integer_member(progress.get_object(), name));
  };
  return fmt::format("{}, {}", plural(with_commas(count("Files")), "file"), byte_words(count("Bytes")));
}

}  // namespace

IpfsCall IpfsRun::call_of(std::string command) const {
  IpfsCall call{.command = std::move(command)};
  for (const std::string& operand : options_.operands) call.query.emplace_back("arg", operand);
  for (const auto& [name, value] : options_.passed)
    if (value) call.query.emplace_back(name, *value);
  return call;
}

void IpfsRun::show_progress(const std::string& words, uint64_t done, uint64_t total) {
  if (clock_.now() < next_shown_) return;
  next_shown_ = clock_.now() + show_every;
  bar_.show(total == 0 ? -1 : static_cast<double>(done) / static_cast<double>(total), words);
}

Task<Status> IpfsRun::tell(IpfsCall call, Wording wording) {
  co_return co_await client_.lines(std::move(call), [&](const boost::json::object& line) {
    if (text_member(line, "Type") == "error") return;  // the call fails with it
    if (line.contains("Progress") && array_member(line, "Pins").empty())
      return show_progress(ipfs_progress_words(line.at("Progress")));
    std::string words = wording(line);  // also with --json, since it may note a failure
    if (options_.json) words = boost::json::serialize(line);
    if (words.empty()) return;
    bar_.clear();
    print_line(words);
  });
}

}  // namespace asterism
