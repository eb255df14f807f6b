// What the names should do, as a map of whole paths: for names_property_test.cc.
#pragma once

#include <algorithm>
#include <set>

#include "services/files/names.h"

namespace asterism::names_model {

using Caller = Names::Caller;
/// Why a step must fail. Which of them is told is left to the names; none: it must succeed.
using Reasons = std::set<ErrorCode>;

inline constexpr uint16_t read_right = 4;
inline constexpr uint16_t write_right = 2;
inline constexpr uint16_t pass_right = 1;

struct Node {
  bool directory = true;
  std::string owner;
  uint16_t mode = 0;
  Bytes content;
  uint64_t file = 0;  // its id: two names may have the same
  uint8_t copies = 0;
  uint64_t quota = 0;  // of a directory: among Model::limits
  bool operator==(const Node&) const = default;
};

struct Limits {
  std::optional<uint64_t> names_max, bytes_max;
  bool counted = false;
};

/// The root is "" here.
class Model {
 public:
  /// A file that was removed while it was open.
  struct Nameless {
    Node node;
    std::string remover;
  };
  std::map<uint64_t, Nameless> nameless;  // by their ids
  std::map<std::string, Node> nodes{{"", {.directory = true, .owner = "root", .mode = 0755, .content = {}}}};

  std::map<uint64_t, Limits> limits;

  /// Of a directory and all below it.
  Names::Quota count(const std::string& top) const {
    Names::Quota found;
    for (const auto& [path, node] : nodes) {
      if (!is_within(path, top)) continue;
      ++found.names;
      found.bytes += node.content.size() * (node.copies != 0 ? node.copies : Names::usual_copies);
    }
    return found;
  }

  /// What a quota does not allow does not happen.
  template <class Step>
  Reasons within_quotas(Step step) {
    const auto count_all = [this] {
      std::map<uint64_t, Names::Quota> found;
      for (const auto& [path, node] : nodes)
        if (node.quota != 0 && limits[node.quota].counted) found[node.quota] = count(path);
      return found;
    };
    const auto before = count_all();
    if (before.empty()) return step();
    const auto old_nodes = nodes;
    const auto old_nameless = nameless;
    Reasons reasons = step();
    if (!reasons.empty()) return reasons;
    const auto exceeds = [](std::optional<uint64_t> max, uint64_t was, uint64_t is) {
      return max && is > was && is > *max;
    };
    for (const auto& [id, now] : count_all())
      if (exceeds(limits[id].names_max, before.at(id).names, now.names) ||
          exceeds(limits[id].bytes_max, before.at(id).bytes, now.bytes))
        reasons.insert(ErrorCode::no_space);
    if (reasons.empty()) return reasons;
    nodes = old_nodes;
    nameless = old_nameless;
    return reasons;
  }

  Reasons set_copies(const Caller& caller, const std::string& path, uint8_t copies) {
    Reasons reasons = reach_existing(caller, path);
    Node* node = find(path);
    if (!node) return reasons;
    if (node->directory) reasons.insert(ErrorCode::invalid_argument);
    need(reasons, may(caller, *node, write_right));
    if (reasons.empty()) node->copies = copies;
    share(*node);
    return reasons;
  }

  Reasons set_quota(const Caller& caller, const std::string& path, const Limits& wanted) {
    Reasons reasons = reach_existing(caller, path);
    Node* node = find(path);
    if (!node) return reasons;
    need(reasons, caller.administrator);
    if (!node->directory) reasons.insert(ErrorCode::invalid_argument);
    if (!reasons.empty()) return reasons;
    if (!wanted.names_max && !wanted.bytes_max) {
      limits.erase(std::exchange(node->quota, 0));
      return reasons;
    }
    if (node->quota == 0) node->quota = ++last_quota_;
    limits[node->quota].names_max = wanted.names_max;
    limits[node->quota].bytes_max = wanted.bytes_max;
    return reasons;
  }

  Reasons make_directory(const Caller& caller, const std::string& path, uint16_t mode, bool parents) {
    Reasons reasons = reach(caller, path);
    if (parents) reasons.erase(ErrorCode::not_found);
    if (const Node* there = find(path)) {
      if (!parents || !there->directory) reasons.insert(ErrorCode::already_exists);
      return reasons;
    }
    std::string above = parent(path);
    while (!find(above)) above = parent(above);
    need(reasons, may(caller, nodes[above], write_right));
    if (!reasons.empty()) return reasons;
    nodes[path] = {.directory = true, .owner = caller.user, .mode = mode, .content = {}};
    for (std::string made = parent(path); made != above; made = parent(made))
      nodes[made] = {
          .directory = true, .owner = caller.user, .mode = static_cast<uint16_t>(mode | 0300), .content = {}};
    return reasons;
  }

  Reasons make_file(const Caller& caller, const std::string& path, uint16_t mode, const Bytes& content, uint64_t id) {
    Reasons reasons = reach(caller, path);
    if (find(path)) reasons.insert(ErrorCode::already_exists);
    if (const Node* above = find(parent(path))) need(reasons, may(caller, *above, write_right));
    if (reasons.empty())
      nodes[path] = {.directory = false, .owner = caller.user, .mode = mode, .content = content, .file = id};
    return reasons;
  }

  Reasons link(const Caller& caller, const std::string& from, const std::string& to) {
    Reasons reasons = reach_existing(caller, from);
    reasons.merge(reach(caller, to));
    const Node* node = find(from);
    if (!node) return reasons;
    if (node->directory) reasons.insert(ErrorCode::invalid_argument);
    if (find(to)) reasons.insert(ErrorCode::already_exists);
    need(reasons, caller.user == node->owner || may(caller, *node, read_right | write_right));
    if (const Node* above = find(parent(to))) need(reasons, may(caller, *above, write_right));
    if (reasons.empty()) nodes[to] = Node(*node);
    return reasons;
  }
  uint64_t links(uint64_t file) const {
    return static_cast<uint64_t>(
        std::ranges::count_if(nodes, [&](const auto& node) { return node.second.file == file; }));
  }

  Reasons write(const Caller& caller, const std::string& path, const Bytes& content) {
    Reasons reasons = reach_existing(caller, path);
    Node* node = find(path);
    if (!node) return reasons;
    if (node->directory) reasons.insert(ErrorCode::invalid_argument);
    need(reasons, may(caller, *node, write_right));
    if (reasons.empty()) node->content = content;
    share(*node);
    return reasons;
  }

  Reasons set_mode(const Caller& caller, const std::string& path, uint16_t mode) {
    Reasons reasons = reach_existing(caller, path);
    Node* node = find(path);
    if (!node) return reasons;
    need(reasons, caller.administrator || caller.user == node->owner);
    if (reasons.empty()) node->mode = mode;
    share(*node);
    return reasons;
  }

  /// `kept`: the id of a file that is open there, or 0.
  Reasons remove(const Caller& caller, const std::string& path, bool recursive, uint64_t kept) {
    Reasons reasons = reach_existing(caller, path);
    if (!find(path)) return reasons;
    need(reasons, may_unlink(caller, path));
    if (is_full(path) && !recursive) reasons.insert(ErrorCode::already_exists);
    if (!reasons.empty()) return reasons;
    keep(caller, path, kept);
    std::erase_if(nodes, [&](const auto& node) { return is_within(node.first, path); });
    return reasons;
  }

  Reasons close(const Caller& caller, uint64_t id) {
    Reasons reasons;
    const Nameless& closed = nameless[id];
    need(reasons, caller.administrator || caller.user == closed.node.owner || caller.user == closed.remover);
    if (reasons.empty()) nameless.erase(id);
    return reasons;
  }

  Reasons rename(const Caller& caller, const std::string& from, const std::string& to, bool replace, uint64_t kept) {
    Reasons reasons = reach_existing(caller, from);
    reasons.merge(reach(caller, to));
    if (!find(from)) return reasons;
    if (from != to && is_within(to, from)) reasons.insert(ErrorCode::invalid_argument);
    if (const Node* there = find(to)) {
      if (!replace) reasons.insert(ErrorCode::already_exists);
      if (from == to || (there->file != 0 && there->file == find(from)->file)) return reasons;
      if (there->directory != find(from)->directory) reasons.insert(ErrorCode::invalid_argument);
      if (is_full(to)) reasons.insert(ErrorCode::already_exists);
      need(reasons, may_unlink(caller, to));
    }
    need(reasons, may_unlink(caller, from));
    if (const Node* above = find(parent(to))) need(reasons, may(caller, *above, write_right));
    if (!reasons.empty()) return reasons;
    keep(caller, to, kept);
    std::map<std::string, Node> renamed;
    for (const auto& [path, node] : nodes)
      if (is_within(path, from)) renamed[to + path.substr(from.size())] = node;
    std::erase_if(nodes, [&](const auto& node) { return is_within(node.first, from); });
    for (auto& [path, node] : renamed) nodes[path] = node;
    return reasons;
  }

 private:
  uint64_t last_quota_ = 0;

  static std::string parent(const std::string& path) { return path.substr(0, path.rfind('/')); }
  static bool is_within(const std::string& path, const std::string& top) {
    return path == top || path.starts_with(top + "/");
  }
  void keep(const Caller& caller, const std::string& path, uint64_t id) {
    if (id != 0 && !nodes[path].directory && links(id) == 1) nameless[id] = {nodes[path], caller.user};
  }
  /// A file is the same under all of its names.
  void share(const Node& changed) {
    if (changed.directory) return;
    for (auto& [path, node] : nodes)
      if (node.file == changed.file) node = Node(changed);
  }
  static void need(Reasons& reasons, bool allowed) {
    if (!allowed) reasons.insert(ErrorCode::unauthorized);
  }
  /// The model's users have no groups.
  static bool may(const Caller& caller, const Node& node, uint16_t right) {
    return caller.administrator || ((caller.user == node.owner ? node.mode >> 6 : node.mode) & right) == right;
  }

  Node* find(const std::string& path) {
    const auto found = nodes.find(path);
    return found == nodes.end() ? nullptr : &found->second;
  }
  bool is_full(const std::string& path) {
    return std::ranges::any_of(nodes, [&](const auto& node) { return node.first.starts_with(path + "/"); });
  }
  bool may_unlink(const Caller& caller, const std::string& path) {
    const Node& above = nodes[parent(path)];
    const bool owns = caller.administrator || caller.user == above.owner || caller.user == nodes[path].owner;
    return may(caller, above, write_right) && ((above.mode & 01000) == 0 || owns);
  }
  /// What is wrong with the directories above.
  Reasons reach(const Caller& caller, const std::string& path) {
    Reasons reasons;
    for (size_t end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
      const Node* above = find(path.substr(0, end));
      if (!above) {
        reasons.insert(ErrorCode::not_found);
        break;
      }
      if (!above->directory) {
        reasons.insert(ErrorCode::invalid_argument);
        break;
      }
      need(reasons, may(caller, *above, pass_right));
    }
    return reasons;
  }
  Reasons reach_existing(const Caller& caller, const std::string& path) {
    Reasons reasons = reach(caller, path);
    if (!find(path)) reasons.insert(ErrorCode::not_found);
    return reasons;
  }
};

}  // namespace asterism::names_model
