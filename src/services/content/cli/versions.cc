// The subcommands of `asterism ipfs` about the versions of a directory.
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "services/content/cli/ipfs_run.h"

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

Task<Status> IpfsRun::diff() {
  return tell(call_of("asterism/diff"), [](const boost::json::object& change) {
    return fmt::format("{:<8} {}", text_member(change, "Change"), text_member(change, "Path"));
  });
}

Task<Status> IpfsRun::checkout() {
  return tell(call_of("asterism/checkout"), [this](const boost::json::object& written) {
    return fmt::format("wrote {}: {}, {}", printable(options_.operands.at(1)),
                       plural(with_commas(static_cast<uint64_t>(integer_member(written, "Files"))), "file"),
                       byte_words(static_cast<uint64_t>(integer_member(written, "Bytes"))));
  });
}

}  // namespace asterism
