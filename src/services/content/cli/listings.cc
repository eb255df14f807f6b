// The subcommands of `asterism ipfs` about directories, pins, names and peers.
#include <fmt/ranges.h>

#include <boost/json/serialize.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "services/content/cli/ipfs_run.h"

namespace asterism {

namespace {

/// The strings of an array, each behind the prefix.
std::string ipfs_each(const boost::json::object& line, const char* member, const char* prefix,
                      const char* between = "\n") {
  std::vector<std::string> parts;
  for (const boost::json::value& each : array_member(line, member))
    parts.push_back(prefix + printable(each.as_string()));
  return fmt::to_string(fmt::join(parts, between));
}

}  // namespace

Task<Status> IpfsRun::list() {
  IpfsCall call = call_of("ls");
  call.query.emplace_back("stream", "true");
  return tell(std::move(call), [](const boost::json::object& line) {
    constexpr int64_t directory_type = 1;
    std::vector<std::string> rows;
    for (const boost::json::value& object : array_member(line, "Objects")) {
      for (const boost::json::value& each : array_member(object.as_object(), "Links")) {
        const boost::json::object& link = each.as_object();
        const bool is_directory = integer_member(link, "Type") == directory_type;
        rows.push_back(fmt::format("{}  {:>12}  {}{}", text_member(link, "Hash"),
                                   is_directory ? "-" : std::to_string(integer_member(link, "Size")),
                                   text_member(link, "Name"), is_directory ? "/" : ""));
      }
    }
    return fmt::to_string(fmt::join(rows, "\n"));
  });
}

Task<Status> IpfsRun::add_pins() {
  IpfsCall call = call_of("pin/add");
  call.query.emplace_back("progress", "true");
  return tell(std::move(call), [](const auto& line) { return ipfs_each(line, "Pins", "pinned "); });
}

Task<Status> IpfsRun::remove_pins() {
  return tell(call_of("pin/rm"), [](const auto& line) { return ipfs_each(line, "Pins", "unpinned "); });
}

Task<Status> IpfsRun::list_pins() {
  for (const char* type : {"recursive", "direct"}) {
    IpfsCall call{.command = "pin/ls", .query = {{"type", type}, {"stream", "true"}, {"names", "true"}}};
    CO_TRY_STATUS(co_await tell(std::move(call), [&](const boost::json::object& pin) {
      const std::string name = text_member(pin, "Name");
      return fmt::format("{} {}{}{}", text_member(pin, "Cid"), type, name.empty() ? "" : " ", name);
    }));
  }
  co_return Status();
}

Task<Status> IpfsRun::collect_garbage() {
  uint64_t removed = 0;
  CO_TRY_STATUS(co_await client_.lines(
      call_of("repo/gc"), [&](const boost::json::object&) { show_progress(plural(with_commas(++removed), "block")); }));
  bar_.clear();
  print_line(options_.json ? JsonLine().number("Removed", static_cast<int64_t>(removed)).str()
                           : "removed " + plural(with_commas(removed), "block"));
  co_return Status();
}

Task<Status> IpfsRun::generate_key() {
  return tell(call_of("key/gen"), [](const auto& key) { return text_member(key, "Id"); });
}

Task<Status> IpfsRun::remove_key() {
  return tell(call_of("key/rm"), [this](const auto&) { return "removed " + printable(options_.operands.at(0)); });
}

Task<Status> IpfsRun::publish() {
  IpfsCall call = call_of("name/publish");
  call.query.emplace_back("allow-offline", "true");
  return tell(std::move(call), [this](const boost::json::object& name) {
    return fmt::format("{}/ipns/{} leads to {}", client_.gateway(), text_member(name, "Name"),
                       text_member(name, "Value"));
  });
}

Task<Status> IpfsRun::resolve() {
  return tell(call_of("name/resolve"), [](const auto& line) { return text_member(line, "Path"); });
}

Task<Status> IpfsRun::list_names() {
  return tell(call_of("asterism/names"), [](const boost::json::object& name) {
    const std::string value = text_member(name, "Value");
    return fmt::format("{}  {}  {}", text_member(name, "Name"), text_member(name, "Key"), value.empty() ? "-" : value);
  });
}

Task<Status> IpfsRun::show_id() {
  CO_TRY(const boost::json::object node, co_await client_.last_line(call_of("id")));
  if (array_member(node, "Addresses").empty())
    co_return fail(ErrorCode::unavailable, "the node does not listen for peers: it needs ipfs_address in node.toml");
  print_line(options_.json ? boost::json::serialize(node) : ipfs_each(node, "Addresses", ""));
  co_return Status();
}

Task<Status> IpfsRun::connect() {
  return tell(call_of("swarm/connect"), [](const auto& line) { return ipfs_each(line, "Strings", ""); });
}

Task<Status> IpfsRun::disconnect() {
  return tell(call_of("swarm/disconnect"), [](const auto& line) { return ipfs_each(line, "Strings", ""); });
}

Task<Status> IpfsRun::list_peers() {
  return tell(call_of("asterism/peers"), [](const boost::json::object& peer) {
    const auto bytes = [&](const char* name) { return byte_words(static_cast<uint64_t>(integer_member(peer, name))); };
    return fmt::format("{}/p2p/{}  {}  at {}  sent {}, received {}", text_member(peer, "Address"),
                       text_member(peer, "Peer"), text_member(peer, "Agent"), ipfs_each(peer, "Nodes", "", ","),
                       bytes("SentBytes"), bytes("ReceivedBytes"));
  });
}

}  // namespace asterism
