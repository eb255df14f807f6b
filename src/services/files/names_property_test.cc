// Random steps on names and on a model of them: a map of whole paths. Quotas are compared with a recount.
#include <gtest/gtest.h>

#include <array>
#include <random>

#include "services/files/test_names_model.h"

namespace asterism {

using namespace names_model;

namespace names_property_test {

const Caller root{.user = "root", .groups = {}, .administrator = true, .now = {}};

class Run {
 public:
  Run(InMemoryMap& map, uint64_t seed) : map_(map), names_(map, 0755, 3), random_(seed) {}

  /// The first difference between names and model, or an empty text.
  std::string find_difference(int steps) {
    for (int i = 0; i < steps; ++i) {
      std::string wrong = take_step();
      see_counted();
      if (wrong.empty()) wrong = compare("");
      if (!wrong.empty()) return fmt::format("step {}: {}", i, wrong);
    }
    while (names_.sweep(3).value()) continue;
    for (const auto& [path, node] : model_.nodes)
      if (node.directory && !names_.set_quota(root, path.empty() ? "/" : path, {}, {}))
        return path + " keeps its quota";
    // Beside the entries, all but the root with their places, there is the next id.
    if (map_.size() != 2 * (model_.nodes.size() + model_.nameless.size()))
      return fmt::format("{} records are left", map_.size());
    return {};
  }

 private:
  size_t below(size_t end) { return random_() % end; }
  std::string path() {
    std::string path;
    for (size_t depth = 1 + below(4); depth > 0; --depth) path += std::string("/") + "abc"[below(3)];
    return path;
  }

  /// Which quotas hold already is left to the names.
  void see_counted() {
    for (const auto& [path, node] : model_.nodes)
      if (node.quota != 0)
        model_.limits[node.quota].counted = names_.quota(root, path.empty() ? "/" : path).value().counted;
  }

  std::string take_step() {
    see_counted();
    static const std::vector<Caller> callers{root,
                                             root,
                                             {.user = "ann", .groups = {}, .administrator = false, .now = {}},
                                             {.user = "bob", .groups = {}, .administrator = false, .now = {}}};
    const Caller& caller = callers[below(callers.size())];
    const uint16_t mode = std::array<uint16_t, 4>{0777, 0755, 01777, 0700}[below(4)];
    const std::string at = path();
    const std::string to = path();
    const bool flag = below(2) == 0, replace = below(2) == 0;
    const Bytes content = std::to_string(below(1000));
    const uint64_t kept = flag ? 0 : id_of(to);
    switch (below(15)) {
      case 11: {
        const auto copies = static_cast<uint8_t>(1 + below(5));
        return check("set_copies " + at, names_.set_copies(caller, at, copies),
                     model_.within_quotas([&] { return model_.set_copies(caller, at, copies); }));
      }
      case 12: {
        Limits limits;
        if (flag) limits.names_max = 1 + below(12);
        if (replace) limits.bytes_max = below(60);
        return check("set_quota " + at, names_.set_quota(caller, at, limits.names_max, limits.bytes_max),
                     model_.set_quota(caller, at, limits));
      }
      case 13:
        return count();
      case 0:
        return check("make_directory " + at, names_.make_directory(caller, at, mode, flag),
                     model_.within_quotas([&] { return model_.make_directory(caller, at, mode, flag); }));
      case 1: {
        const auto made = names_.make_file(caller, at, mode, Content::of(content));
        return check("make_file " + at, made ? Status() : fail(made.error()), model_.within_quotas([&] {
          return model_.make_file(caller, at, mode, content, made ? made->id : 0);
        }));
      }
      case 2:
        return check("write " + at, names_.write(caller, at, Content::of(content)),
                     model_.within_quotas([&] { return model_.write(caller, at, content); }));
      case 3:
        return check("set_mode " + at, names_.set_mode(caller, at, mode), model_.set_mode(caller, at, mode));
      case 4:
        swept_ &= !flag;
        return check("remove " + to, repeat(to, [&] { return names_.remove(caller, to, flag, kept != 0); }),
                     model_.remove(caller, to, flag, kept));
      case 5: {
        const auto swept = names_.sweep(1 + below(3));
        swept_ = swept && !*swept;
        return swept ? "" : swept.error().to_string();
      }
      case 6: {
        if (model_.nameless.empty()) return {};
        const uint64_t id =
            std::next(model_.nameless.begin(), static_cast<ptrdiff_t>(below(model_.nameless.size())))->first;
        return check(fmt::format("close {}", id), names_.remove(caller, by_id(id), false), model_.close(caller, id));
      }
      case 7:
      case 8: {
        const std::string there =
            std::next(model_.nodes.begin(), static_cast<ptrdiff_t>(below(model_.nodes.size())))->first;
        const std::string from = there.empty() ? at : there;
        const auto linked = names_.link(caller, from, to);
        return check("link " + from + " " + to, linked ? Status() : fail(linked.error()),
                     model_.within_quotas([&] { return model_.link(caller, from, to); }));
      }
      default:
        return check("rename " + at + " " + to,
                     repeat(at, [&] { return names_.rename(caller, at, to, replace, kept != 0); }),
                     model_.within_quotas([&] { return model_.rename(caller, at, to, replace, kept); }));
    }
  }

  /// A portion of one quota, or all of it.
  std::string count() {
    for (auto& [path, node] : model_.nodes) {
      if (node.quota == 0 || model_.limits[node.quota].counted || below(2) == 0) continue;
      const bool all = below(2) == 0;
      bool more = true;
      do {
        const auto counted = names_.count(root, path.empty() ? "/" : path);
        if (!counted) return counted.error().to_string();
        more = *counted;
      } while (all && more);
      break;
    }
    return {};
  }

  /// As steps are sent: what needs a count comes again after a portion of it.
  template <class Step>
  Status repeat(const std::string& path, Step step) {
    while (true) {
      Status done = step();
      if (done || done.error().code != ErrorCode::overloaded) return done;
      if (const auto counted = names_.count(root, path); !counted) return fail(counted.error());
    }
  }

  static std::string check(const std::string& step, const Status& status, const Reasons& reasons) {
    if (status ? reasons.empty() : reasons.contains(status.error().code)) return {};
    std::string expected;
    for (const ErrorCode reason : reasons) expected += std::string(" ") + to_string(reason);
    return fmt::format("{}: {}, expected:{}", step, status ? "done" : status.error().to_string(), expected);
  }

  static std::string by_id(uint64_t id) { return fmt::format("/.reserved/.inodes/{}", id); }
  /// 0 where nothing is there.
  uint64_t id_of(const std::string& path) {
    const auto found = names_.find(root, path);
    return found ? found->id : 0;
  }

  std::string compare(const std::string& top) {
    for (const auto& [id, kept] : model_.nameless) {
      const auto content = names_.read(root, by_id(id));
      if (!content || content->data() != kept.node.content) return fmt::format("the open file {} is another one", id);
    }
    std::map<std::string, Node> found;
    if (const std::string wrong = collect(top, found); !wrong.empty()) return wrong;
    for (const auto& [path, node] : model_.nodes)
      if (!found.contains(path)) return path + " is missing";
    for (const auto& [path, node] : found) {
      const auto expected = model_.nodes.find(path);
      if (expected == model_.nodes.end()) return path + " should not be there";
      if (node != expected->second) return path + " differs";
      if (node.quota == 0 || !model_.limits[node.quota].counted) continue;
      const Names::Quota quota = names_.quota(root, path.empty() ? "/" : path).value(), recount = model_.count(path);
      if (!quota.counted || quota.names != recount.names || quota.bytes != recount.bytes)
        return fmt::format("{} has {} names and {} bytes, not {} and {}", path, recount.names, recount.bytes,
                           quota.names, quota.bytes);
    }
    return {};
  }

  /// Everything at and below `path`, through listings of one to three entries.
  std::string collect(const std::string& path, std::map<std::string, Node>& found) {
    const std::string asked = path.empty() ? "/" : path;
    const auto entry = names_.find(root, asked);
    if (!entry) return entry.error().to_string();
    Node& node = found[path];
    node = {
        .directory = entry->kind == Names::Kind::directory, .owner = entry->owner, .mode = entry->mode, .content = {}};
    node.copies = entry->copies;
    node.quota = model_.nodes[path].quota;
    if (!node.directory) {
      node.content = names_.read(root, asked).value().data();
      node.file = entry->id;
      return !swept_ || entry->links == model_.links(entry->id) ? ""
                                                                : fmt::format("{} has {} links", asked, entry->links);
    }
    uint64_t children = 0, directories = 0;
    std::string after;
    for (bool more = true; more;) {
      const auto page = names_.list(root, asked, after, 1 + below(3));
      if (!page) return page.error().to_string();
      for (const auto& [name, listed] : page->entries) {
        ++children;
        directories += listed.kind == Names::Kind::directory ? 1 : 0;
        after = name;
        if (const std::string wrong = collect(path + "/" + name, found); !wrong.empty()) return wrong;
      }
      more = page->more;
    }
    if (entry->links != 2 + directories) return fmt::format("{} has {} links", asked, entry->links);
    return children == entry->children ? ""
                                       : fmt::format("{} has {} entries, not {}", asked, children, entry->children);
  }

  InMemoryMap& map_;
  Names names_;
  Model model_;
  std::mt19937_64 random_;
  bool swept_ = true;  // what removed directories held
};

constexpr uint64_t seeds = 20;
constexpr int steps_each = 500;

/// Runs until a seed finds a difference.
template <class Map>
std::string find_difference() {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    Map map;
    const std::string difference = Run(map, seed).find_difference(steps_each);
    if (!difference.empty()) return fmt::format("seed {}, {}", seed, difference);
  }
  return {};
}

/// Planted: what a batch removes before it puts it is gone.
class ReversedMap : public InMemoryMap {
 public:
  Status apply(std::span<const Change> changes) override {
    const std::vector<Change> reversed(changes.rbegin(), changes.rend());
    return InMemoryMap::apply(reversed);
  }
};

/// Planted: a batch is torn before its last change.
class TornMap : public InMemoryMap {
 public:
  Status apply(std::span<const Change> changes) override {
    return InMemoryMap::apply(changes.size() > 3 ? changes.first(changes.size() - 1) : changes);
  }
};

/// Planted: a quota now and then keeps its old counts.
class ForgetfulMap : public InMemoryMap {
 public:
  Status apply(std::span<const Change> changes) override {
    std::vector<Change> kept(changes.begin(), changes.end());
    std::erase_if(kept, [&](const Change& change) {
      return change.key.starts_with('q') && change.value && get(change.key).value() && ++seen_ % 5 == 0;
    });
    return InMemoryMap::apply(kept);
  }

 private:
  int seen_ = 0;
};

TEST(NamesProperty, NamesAreAMapOfWholePaths) { EXPECT_EQ(find_difference<InMemoryMap>(), ""); }

TEST(NamesProperty, PlantedBugsAreFound) {
  EXPECT_NE(find_difference<ReversedMap>(), "");
  EXPECT_NE(find_difference<TornMap>(), "");
  EXPECT_NE(find_difference<ForgetfulMap>(), "");
}

}  // namespace names_property_test
}  // namespace asterism
